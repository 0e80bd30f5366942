// Says what is known about imported orders: up to which day they reach, and how the files were read.
import { session, href, isFiles, mayUpload } from './api.js';
import { h, t, icon, card, table, day, dated, totalMoney, plainTable, caution, paragraph, warningStrip, withManualLinks } from './ui.js';

/** @type {(kind?: string) => ?HTMLElement} The way to the upload, for those who may use it. */
export const uploadLink = kind =>
  mayUpload() ? h('a', { class: kind, href: href('upload') }, icon('upload', 14), t('nav.upload')) : null;

/** @type {(overview: {orders_known_until: ?string, orders_are_stale: boolean}) => ?HTMLElement} The top bar has the day. */
export function knownOrdersNotice({ orders_known_until: time, orders_are_stale: isStale }) {
  if (!time || !isStale || isFiles()) return null;
  const sentences = [
    t('known.until', { day: day(time) }),
    t('known.stale'),
    !mayUpload() && t(session.uploads ? 'known.manager' : 'known.import'),
  ];
  return h('div', { class: 'strip known warned' }, icon('file'), h('p', {}, paragraph(...sentences)));
}

/** @type {(lastUpload: ?{doubts_amount: boolean}) => ?HTMLElement} Says that the import doubts the amounts. */
export function doubtNotice(lastUpload) {
  if (!(isFiles() ? session.source.reading : lastUpload)?.doubts_amount) return null;
  return warningStrip(
    [h('b', {}, t('doubt.title')), ' ', t(isFiles() ? 'doubt.files' : 'doubt.upload')],
    isFiles() && h('a', { class: 'button', href: href('operations') }, t('reading.check')),
  );
}

/** @type {(label: ?string) => ?string} Removes the English words from a label such as `a.xlsx, sheet 'May'`. */
export const tableName = label =>
  label?.replace(/, sheet '(.*?)'(?=$|, | \+ )/g, ' › $1').replace(/, from row (\d+)/g, (_, x) => ` › ${t('fault.at.row', { x })}`);

/** @type {(doubt: {kind: string, column: ?string}) => HTMLElement} A doubt's further members are values for its words. */
export function doubtWarning(doubt) {
  const { kind, column, orders, all, total } = doubt,
    text = t(`doubt.${kind}`, { ...doubt, name: column, n: +orders, all: +all }),
    sum = total && t('omitted.total', { total: totalMoney(total) }),
    reasons = ['unpaid', 'date', 'amount', 'customer'].map(key => kind === 'omitted' && doubt[key] && t(`omitted.${key}`, { n: +doubt[key] }));
  // The other doubts may quote a column of the user's file.
  return caution(kind === 'names' ? h('span', {}, withManualLinks(text)) : paragraph(text, ...reasons, sum));
}

/**
 * @param {{total: string, doubts: {kind: string, column: ?string}[], rivals: Object[]}} reading
 * @param {(answers: string[]) => void} [choose] Reads the files again with a rival's answers.
 * @returns {HTMLElement} The orders' total, and the totals that other columns would give.
 */
export function totalCard({ total, doubts, rivals }, choose) {
  const chooser = ({ formula, answers }) => {
    const label = t('rival.choose') + t('colon') + formula;
    return h('button', { class: 'button', 'aria-label': label, onclick: () => choose(answers) }, t('rival.choose'));
  };
  const columns = [
    { head: t('reading.rival'), cell: rival => rival.formula },
    { head: t('rival.total'), cell: rival => totalMoney(rival.total ?? t('rival.unknown')) },
    choose
      ? { head: h('span', { class: 'sr' }, t('rival.choose')), num: true, cell: chooser }
      : { head: t('rival.options'), cell: rival => h('code', {}, rival.options) },
  ];
  return card(
    { title: t('reading.total', { total: totalMoney(total) }), kind: 'reading' },
    h('p', {}, t('reading.total.note')),
    doubts.map(doubtWarning),
    rivals.length ? plainTable(t('reading.rival'), columns, rivals) : null,
  );
}

/** @returns {HTMLElement} The cells of one order, and the amount that they give. */
function orderCard(order) {
  const note = t('reading.order.note', { customer: order.customer_id, day: dated(order.day, true) });
  return card(
    { title: t('reading.order'), note, kind: 'reading' },
    order.rows.map(row => h('p', {}, t('reading.row', { number: `${row.number}` }), h('bdi', {}, row.formula))),
    h('p', {}, h('b', {}, `= ${totalMoney(order.amount)}`)),
  );
}

/** @returns {HTMLElement} A table's columns by role. The unread ones come last. */
function columnsCard({ name, columns }) {
  const having = role => columns.filter(({ roles }) => (roles.length ? roles.includes(role) : role === 'none')),
    found = [...new Set(columns.flatMap(column => column.roles)), 'none'].filter(role => having(role).length);
  const list = role => having(role).map((column, i) => [i ? t('comma') : '', h('bdi', {}, column.name)]);
  const heads = [
    { head: t('reading.role'), cell: role => t(`role.${role}`) },
    { head: t('reading.names'), cell: list },
  ];
  return card(
    { title: t('reading.columns'), note: tableName(name), kind: 'reading' },
    table(heads, found, { caption: tableName(name), kind: 'plain' }),
  );
}

/** @type {(reading: {order: ?Object, tables: Object[]}) => Array} One order worked out, and the columns' roles. */
export const cellCards = ({ order, tables }) => [order && orderCard(order), tables.map(columnsCard)];

/** @type {(report: string, note?: string) => HTMLElement} The report as the terminal shows it. */
const reportCard = (report, note) =>
  card({ title: t('report'), note, kind: 'report' }, h('pre', { lang: 'en', tabindex: 0 }, report));

/** @returns {HTMLElement} The Operations view for files. */
export const fileReport = () =>
  h(
    'div',
    { class: 'stack' },
    h('header', {}, h('h1', {}, t('report.title'))),
    session.source.reading && [totalCard(session.source.reading), cellCards(session.source.reading)],
    reportCard(session.source.report, session.source.files.join(t('comma'))),
  );
