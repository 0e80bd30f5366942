// Says where the customers come from, if that is not a live shop: from files, or from the demo.
import { session, href, isDemo, isFiles, mayUpload } from './api.js';
import { h, t, rich, icon, card, table, day, dated } from './ui.js';

const MAX_NAMES = 3;

/** @returns {string} The names of the files. A long list is cut short. */
function fileNames() {
  const { files } = session.source,
    names = files.slice(0, MAX_NAMES).join(t('comma'));
  return files.length > MAX_NAMES ? t('source.more', { names, n: files.length - MAX_NAMES }) : names;
}

/** @returns {string} The day as of which the files are shown. */
const until = () => day(session.source.until, true);

/** @type {(time: string) => HTMLElement} What the top bar shows for files, in place of the data's freshness. */
export const fileBadge = time =>
  h(
    'span',
    { class: 'fresh' },
    icon('file', 14),
    h('time', { datetime: time }, t('fresh.at', { time: day(time, true) })),
  );

/** @returns {HTMLElement | null} The strip above every view, or null for a daemon. */
export function sourceNotice() {
  const strip = (name, title, text) =>
    h('div', { class: 'source' }, icon(name), h('p', {}, h('b', {}, title), ' ', text));
  if (isDemo()) return strip('info', t('source.demo'), t('source.demo.note'));
  if (!isFiles()) return null;
  const words = { n: session.source.files.length, names: h('bdi', {}, fileNames()), day: until() };
  const link = h('a', { class: 'text', href: href('operations') }, t('reading.check'));
  return strip('file', rich('source.files', words), [t('source.files.note'), ' ', link]);
}

/** @type {(kind: string) => ?HTMLElement} The way to the upload, for those who may use it. */
export const uploadLink = kind =>
  mayUpload() ? h('a', { class: kind, href: href('upload') }, icon('upload', 14), t('nav.upload')) : null;

/** @type {(overview: {orders_known_until: ?string, orders_are_stale: boolean}) => ?HTMLElement} */
export function knownOrdersNotice({ orders_known_until: time, orders_are_stale: isStale }) {
  if (!time || isFiles()) return null;
  const sentences = [
    t('known.until', { day: day(time) }),
    isStale && t('known.stale'),
    !mayUpload() && t(session.uploads ? 'known.manager' : 'known.import'),
  ];
  return h(
    'div',
    { class: `strip known ${isStale ? 'warned' : ''}` },
    icon('file'),
    h('p', {}, sentences.filter(Boolean).join(' ')),
    uploadLink('button'),
  );
}

/** @type {(lastUpload: ?{doubts_amount: boolean}) => ?HTMLElement} Says that the import doubts the amounts. */
export function doubtNotice(lastUpload) {
  if (!(isFiles() ? session.source.reading : lastUpload)?.doubts_amount) return null;
  return h(
    'div',
    { class: 'strip warned doubt' },
    icon('alert'),
    h('p', {}, h('b', {}, t('doubt.title')), ' ', t(isFiles() ? 'doubt.files' : 'doubt.upload')),
    isFiles() && h('a', { class: 'button', href: href('operations') }, t('reading.check')),
  );
}

// Separates the thousands in a total such as `EUR 1234.50 + USD 30.00`, without rounding it.
const grouped = total => total.replace(/(?<= )\d+/g, digits => BigInt(digits).toLocaleString('en'));

/**
 * @param {{total: string, warnings: string[], rivals: Object[]}} reading
 * @param {(answers: string[]) => void} [choose] Reads the files again with a rival's answers.
 * @returns {HTMLElement} The orders' total, and the totals that other columns would give.
 */
export function totalCard({ total, warnings, rivals }, choose) {
  const chooser = ({ formula, answers }) => {
    const label = t('rival.choose') + t('colon') + formula;
    return h('button', { class: 'button', 'aria-label': label, onclick: () => choose(answers) }, t('rival.choose'));
  };
  const columns = [
    { head: t('reading.rival'), cell: rival => rival.formula },
    { head: t('rival.total'), cell: rival => grouped(rival.total ?? t('rival.unknown')) },
    choose
      ? { head: h('span', { class: 'sr' }, t('rival.choose')), num: true, cell: chooser }
      : { head: t('rival.options'), cell: rival => h('code', {}, rival.options) },
  ];
  return card(
    { title: t('reading.total', { total: grouped(total) }), kind: 'reading' },
    h('p', {}, t('reading.total.note')),
    warnings.map(text => h('p', {}, h('b', {}, t('reading.doubt')), ' ', h('span', { lang: 'en' }, text))),
    rivals.length ? table(columns, rivals, { caption: t('reading.rival'), kind: 'plain' }) : null,
  );
}

/** @returns {HTMLElement} The cells of one order, and the amount that they give. */
function orderCard(order) {
  const note = t('reading.order.note', { customer: order.customer_id, day: dated(order.day, true) });
  return card(
    { title: t('reading.order'), note, kind: 'reading' },
    order.rows.map(row => h('p', {}, t('reading.row', { number: `${row.number}` }), h('bdi', {}, row.formula))),
    h('p', {}, h('b', {}, `= ${grouped(order.amount)}`)),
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
    { title: t('reading.columns'), note: name, kind: 'reading' },
    table(heads, found, { caption: name, kind: 'plain' }),
  );
}

/** @type {(reading: {order: ?Object, tables: Object[]}) => Array} One order worked out, and the columns' roles. */
export const cellCards = ({ order, tables }) => [order && orderCard(order), tables.map(columnsCard)];

/** @type {(report: string, note?: string) => HTMLElement} The report as the terminal shows it. */
export const reportCard = (report, note) =>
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
