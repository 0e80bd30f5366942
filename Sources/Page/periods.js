// The period of a view: its name, its dates, and the controls that choose it.
import { href, tryChange } from './api.js';
import { InvalidField, inputField, openDialog } from './dialog.js';
import { h, t, translation, icon, dated, menuItem, monthName, pct, zh, DAY, popup, warnedTag } from './ui.js';

/**
 * @typedef {{from: string, to: string}} Days
 * @typedef {Days & {name: string, kind: string, complete: boolean, current: boolean,
 *   earlier: ?string, later: ?string}} Period
 */

const DEFAULT = '30d';
const isCalendar = kind => kind !== 'days' && kind !== 'range';

/** @type {(query: Object<string, string>) => string} The period that a view's URL asks for. */
export const period = query => query.period || DEFAULT;

/** @type {(days: Days) => {a: string, b: string}} Two dates. A year that they share appears at most once. */
function ends({ from, to }) {
  if (from.slice(0, 4) !== to.slice(0, 4)) return { a: dated(from, true), b: dated(to, true) };
  return zh() ? { a: dated(from), b: dated(to, false) } : { a: dated(from, false), b: dated(to) };
}

/** @type {(days: Days) => string} */
export const dateRange = days => (days.from === days.to ? dated(days.to) : t('range', ends(days)));

/** @type {(days: Days) => number} */
export const dayCount = ({ from, to }) => (Date.parse(to) - Date.parse(from)) / DAY + 1;

/** @type {(parameter: string) => string} Like `daysName`, but with the preposition that a sentence needs. */
export function during(parameter) {
  const [from, to] = parameter.split('..');
  if (!(Date.parse(from) <= Date.parse(to))) return t('during', { days: daysName(parameter) });
  return from === to ? t('during.day', { day: dated(to) }) : t('during.range', ends({ from, to }));
}

/** @type {(parameter: string) => string} Words for a request parameter such as `30d` or `2011-11-01..2011-11-30`. */
export function daysName(parameter) {
  if (/^\d+d$/.test(parameter)) return t('period.last', { n: parseInt(parameter) });
  const [from, to] = parameter.split('..');
  return Date.parse(from) <= Date.parse(to) ? dateRange({ from, to }) : parameter;
}

/** @type {(parameter: string) => string} Words for the request parameter `split`. */
export function splitName(parameter) {
  const [part, before = '', now = ''] = parameter.split(',');
  return translation(`split.${part}`, { before: during(before), now: during(now) }) ?? parameter;
}

/** @type {(period: Period) => string} */
function title({ name, kind }) {
  if (!isCalendar(kind)) return daysName(name);
  if (kind === 'month') return monthName(name, { month: 'long', year: 'numeric' });
  const [year, quarter] = name.split('-Q');
  return quarter ? t('period.quarter.name', { year, quarter }) : t('period.year.name', { year });
}

/** @type {(period: Period) => string} The period as part of a sentence, such as "the last 30 days" or "Q4 2011". */
export const periodName = period => (period.complete ? title(period) : t('period.so.far', { period: title(period) }));

/** @type {(period: Period) => string} */
export const duringPeriod = period => during(period.kind === 'range' ? period.name : periodName(period));

/** @type {(before: number, now: number, format: (x: number) => string) => HTMLElement} A change in sales. */
export function changeFrom(before, now, format) {
  const title = t('sales.before', { x: format(before) }),
    size = before > 0 ? pct(Math.abs(now / before - 1)) : format(now);
  if (now === before) return h('span', { class: 'same', title }, pct(0));
  return h('span', { class: now > before ? 'better' : 'worse', title }, now > before ? '+' : '−', size);
}

/** @type {(shown: Days) => void} */
function chooseDates(shown) {
  const fields = ['from', 'to'].map(end => inputField(end, t(end), { type: 'date', required: true, value: shown[end] }));
  openDialog({ title: t('period'), action: t('rule.apply'), fields }, async ({ from, to }) => {
    await tryChange({ period: [from, to].sort().join('..') }).catch(error => {
      throw error.status === 400 ? new InvalidField('from', t('period.unknown')) : error;
    });
  });
}

/** @type {(shown: Days) => boolean} A longer period would overlap the same dates of the year before. */
export const fitsYear = shown => dayCount(shown) <= 365;

/** @type {(view: string, query: Object<string, string>, shown: Days) => Array | false} */
export const comparisons = (view, query, shown) =>
  fitsYear(shown) &&
  ['previous', 'year'].map(name => [
    t(`compare.${name}`),
    href(view, { ...query, compare: name === 'year' ? name : null }),
    (query.compare === 'year') === (name === 'year'),
  ]);

/** @type {(shown: Days, words: string, options: Array, more?: Array) => HTMLElement} See `choices`. */
export function periodMenu(shown, words, options, more) {
  const link = ([name, to, isChosen]) => h('a', { href: to, 'aria-current': isChosen && 'true' }, name),
    dates = menuItem('period.choose', () => chooseDates(shown)),
    label = [h('span', { class: 'sr' }, t('period'), t('colon')), h('span', {}, words), icon('down', 14)];
  return popup({ id: 'period' }, label, h('div', {}, options.map(link), dates), more && h('div', { class: 'apart' }, more.map(link)));
}

/** @type {(n: number) => string} */
export const lastDays = n => t('period.days', { n });

/**
 * Returns the top bar's control that chooses a period, and steps through calendar periods.
 * @type {(view: string, query: Object<string, string>, shown: Period, more?: Array) => HTMLElement}
 */
export function periodControl(view, query, shown, more) {
  const link = name => href(view, { ...query, period: name === DEFAULT ? null : name });
  const options = [
    ...[7, 30, 90].map(n => [lastDays(n), link(`${n}d`), shown.name === `${n}d`]),
    ...['month', 'quarter', 'year'].map(kind => [t(`period.${kind}`), link(kind), shown.kind === kind]),
  ];
  const step = (name, label, arrow) =>
    name
      ? h('a', { class: 'button square', href: link(name), 'aria-label': label, title: label }, icon(arrow, 14))
      : h('span', { class: 'button square off', 'aria-hidden': 'true' }, icon(arrow, 14));
  return h(
    'div',
    { class: 'period' },
    periodMenu(shown, shown.kind === 'days' ? lastDays(parseInt(shown.name)) : title(shown), options, more),
    isCalendar(shown.kind) && [step(shown.earlier, t('period.earlier'), 'left'), step(shown.later, t('period.later'), 'right')],
  );
}

/** @type {(response: {period: Period, comparison?: Days}) => HTMLElement} The dates that a view covers and compares. */
export const periodDates = ({ period: shown, comparison }) =>
  h(
    'p',
    { class: 'period-dates' },
    h('b', {}, dateRange(shown)),
    shown.complete ? null : warnedTag(t('period.unfinished')),
    comparison ? h('span', {}, t('period.compared', { days: dateRange(comparison) })) : null,
  );
