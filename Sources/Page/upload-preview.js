// What an upload's files contain and what they would change, shown before the manager confirms.
import { h, t, icon, card, clock, day, dated, exactMoney, totalMoney, num, DAY, fact, plainTable, warningStrip } from './ui.js';
import { cellCards, doubtWarning, totalCard } from './source.js';
import { folded } from './upload-meaning.js';
import { downloadButton, reportButton } from './upload-problems.js';

/** @typedef {{orders: number, amount: string}} Part Some of the orders, and their sum after refunds. */
/** @typedef {{matching: number, customers: number}} OptOutReach */

// A file is late a week after the end of its last day.
const LATE_MS = 8 * DAY;

/** @type {(changed: Part & {examples: Object[]}) => ?HTMLElement} */
function changedOrders({ orders, examples }) {
  const columns = [
    { head: t('role.order'), cell: order => h('bdi', {}, order.order_id) },
    { head: t('change'), cell: order => t(`contents.change.${order.kind}`) },
    ...['before', 'after'].map(key => ({
      head: t(`contents.${key}`),
      num: true,
      cell: order => (order.kind === 'date' ? `${day(order[`${key}_time`])} ${clock(order[`${key}_time`])}` : exactMoney(order[key])),
    })),
  ];
  const caption = t('contents.examples', { a: examples.length, n: orders });
  return examples.length ? [orders > examples.length && h('h3', {}, caption), plainTable(caption, columns, examples)] : null;
}

/** @type {(comparison: {new: Part, changed: Part, known: Part, is_announced: boolean}) => HTMLElement} */
function comparisonCard(comparison) {
  const part = name => fact(t(`contents.${name}`), num(comparison[name].orders));
  const hasNews = comparison.new.orders + comparison.changed.orders > 0,
    effect = !hasNews ? 'contents.nothing' : comparison.is_announced ? 'contents.announced' : 'contents.silent';
  return card(
    { title: t('contents.comparison'), kind: 'comparison' },
    h('dl', {}, ['new', 'changed', 'known'].map(part)),
    changedOrders(comparison.changed),
    h('p', { class: effect === 'contents.announced' ? 'strip warned' : 'strip' }, icon('info'), t(effect)),
  );
}

/** @type {(upload: Object, read: (answers: string[]) => void) => Array<?HTMLElement>} The orders that the files no longer list. */
export function missingCards({ result, answers }, read) {
  return [
    missingCard(result.missing, 'contents.missing', answers, read),
    missingCard(result.missing_files, 'contents.missing.files', answers, read),
  ];
}

function missingCard(missing, titleKey, answers, read) {
  if (!missing?.orders) return null;
  const { orders: n, examples, is_cancelled: isCancelled, answers_to_cancel: toCancel } = missing;
  const title = t(titleKey, { n }),
    onclick = () => read(isCancelled ? answers.filter(answer => !toCancel.includes(answer)) : [...answers, ...toCancel]);
  const columns = [
    { head: t('role.order'), cell: order => h('bdi', {}, order.order_id) },
    { head: t('role.customer'), cell: order => h('bdi', {}, order.customer_id) },
    { head: t('role.time'), cell: order => day(order.time) },
    { head: t('role.amount'), num: true, cell: order => totalMoney(`${order.currency} ${order.amount}`) },
  ];
  return card(
    { title, kind: 'reading missing-orders' },
    h('p', { class: 'warning' }, t(isCancelled ? 'contents.missing.cancelled' : 'contents.missing.note')),
    plainTable(title, columns, examples),
    h('button', { class: 'button', onclick }, t(isCancelled ? 'contents.missing.keep' : 'contents.missing.cancel', { n })),
  );
}

/** @type {(result: Object, choose: (answers: string[]) => void) => Array} `choose` reads with a rival's amount. */
export function preview(result, choose) {
  const { orders, customers, first_order: first, last_order: last, rows, rows_left_out: leftOut } = result,
    { reading, comparison } = result,
    continuesFiles = Boolean(comparison.known_until) && comparison.is_announced && comparison.new.orders > 0,
    isLate = continuesFiles && Date.now() - Date.parse(last) > LATE_MS,
    isOmission = ({ kind }) => kind === 'omitted';
  const facts = [
    t('n.orders', { n: orders }),
    t('n.customers', { n: customers }),
    last && t('range', { a: dated(first, true), b: dated(last, true) }),
    leftOut > 0 && t('contents.left', { n: leftOut, all: rows }),
  ];
  return [
    reading.doubts.filter(isOmission).map(doubtWarning),
    comparison.is_unfamiliar && warningStrip(t('contents.unfamiliar')),
    reading.doubts_amount && warningStrip(t('contents.doubt')),
    comparison.has_gap && warningStrip(t('contents.gap', { a: dated(comparison.known_until), b: dated(first) })),
    isLate && warningStrip(t('contents.late')),
    h('p', {}, facts.filter(Boolean).join(' · ')),
    // A file of refunds alone has no total to compare.
    (orders > 0 || reading.warnings.length > 0) && totalCard({ ...reading, doubts: reading.doubts.filter(each => !isOmission(each)) }, choose),
    comparisonCard(comparison),
  ];
}

/** @type {(listed: {people: number, examples: string[], rows_left_out: number}, reach: OptOutReach) => HTMLElement} */
export const optOutsCard = ({ people: n, examples, rows_left_out: leftOut }, { matching, customers }) =>
  card(
    { title: t('optouts.title', { n }), note: leftOut > 0 && t('optouts.left', { n: leftOut }) },
    warningStrip([h('b', {}, t('optouts.matching', { n: matching, all: customers })), ' ', t('optouts.effect')]),
    plainTable(t('optouts.examples'), [{ head: t('optouts.examples'), cell: address => h('bdi', {}, address) }], examples),
  );

/** @type {(reach: OptOutReach) => HTMLElement[]} A list that stops nobody, or most, is asked about again. */
export const optOutQuestions = ({ matching, customers }) =>
  ['optouts.right', matching === 0 && 'optouts.none', 2 * matching > customers && 'optouts.most']
    .filter(Boolean)
    .map(key => h('label', {}, h('input', { type: 'checkbox', required: true }), t(key)));

/** @type {(result: {reading: Object, report: string, mapping: string}) => HTMLElement[]} */
export const readingDetails = ({ reading, report, mapping }) => [
  folded(t('reading.check'), cellCards(reading)),
  h('div', { class: 'tags' }, downloadButton(t('upload.mapping.save'), 'orders.mapping', mapping), reportButton(report)),
];
