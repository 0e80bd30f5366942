// The change in revenue against the earlier period: the overview's first sentence, and the card that explains it.
// The server decides what the sentence says, so that the monthly report says the same.
import { behind } from './api.js';
import { h, t, rich, card, fieldName, pct, money, shortMoney } from './ui.js';
import { revenueByDay } from './charts.js';
import { dateRange } from './periods.js';

/**
 * @typedef {{field: string, value: string, measure: string, now: number, before: number, growth: ?number,
 *   switched: boolean}} Cause
 * @typedef {{revenue: number, orders: number}} Totals
 * @typedef {{significant: boolean, growth: number, per_day: boolean, subject: string, now: Totals, before: Totals,
 *   headline: {phrase: string, causes: Cause[], from: Cause[]}[], causes: Cause[], counterparts: Cause[],
 *   split: {part: string, customers: number, change: number}[], from_orders: number, from_order_size: number}} Change
 */

const signed = (x, format) => `${x > 0 ? '+' : x < 0 ? '−' : ''}${format(Math.abs(x))}`;
const tone = x => (x < 0 ? 'worse' : x > 0 ? 'better' : null);
const isNews = change => Boolean(change?.headline.length);

/** @type {(growth: number, isPerDay: boolean) => string} */
const growthText = (growth, isPerDay) =>
  isPerDay ? t('shift.per.day', { x: signed(growth, pct) }) : signed(growth, pct);
const causeLink = cause => h('a', { class: 'cause', href: behind(cause) }, h('bdi', {}, cause.value));

/** @type {(cause: Cause, change: Change, field?: string) => Array} */
function causeName(cause, change, field = fieldName(cause.field)) {
  const x = cause.growth === null ? t('shift.from.nothing') : growthText(cause.growth, change.per_day);
  return rich(`shift.cause.${cause.measure}`, { field, value: causeLink(cause), x });
}

/** @type {(change: ?Change) => ?Array} Returns the parts of the sentence, or null if there is nothing to say. */
export function shiftSentence(change) {
  if (!isNews(change)) return null;
  const named = cause =>
    rich('shift.named', { cause: h('span', {}, causeName(cause, change, fieldName(cause.field).toLowerCase())) });
  const clause = ({ phrase, causes, from }) => {
    const name = from.length ? causeLink : named,
      list = some => h('span', {}, some.map((cause, index) => [index ? t('shift.and') : null, name(cause)]));
    return rich(`shift.${phrase}`, {
      what: t(`shift.subject.${change.subject}`),
      x: pct(Math.abs(change.growth)),
      causes: list(causes),
      from: list(from),
      field: fieldName(from[0]?.field)?.toLowerCase(),
    });
  };
  return [change.headline.map(clause), t('full.stop').trim()];
}

/**
 * Returns the sentence on the orders that have no customer, or null if there are none.
 * @type {(guests: ?{revenue: number, revenue_before: ?number, total: ?number, growth: ?number, per_day: boolean,
 *   statement: ?string}) => ?string}
 */
export function guestsSentence(guests) {
  if (!guests?.statement) return null;
  const change = guests.growth === null ? null : growthText(guests.growth, guests.per_day);
  return t(`guests.${guests.statement}`, {
    x: shortMoney(guests.revenue),
    before: shortMoney(guests.revenue_before),
    total: shortMoney(guests.total),
    change,
  });
}

const row = (name, detail, difference, format = money) =>
  h(
    'li',
    {},
    h('span', {}, name, ' ', h('small', {}, detail)),
    h('b', { class: tone(difference) }, signed(difference, format)),
  );

/** @type {(change: Change, periods: {period: Object, comparison: Object}) => HTMLElement} From one total to the other. */
function waterfall({ split, now, before }, { period, comparison }) {
  let level = before.revenue;
  const steps = split.map(part => ({ part, from: level, to: (level += part.change) })),
    levels = [0, before.revenue, ...steps.map(step => step.to)],
    least = Math.min(...levels),
    share = x => `${(x / (Math.max(...levels) - least)) * 100}%`;
  const bar = (from, to, kind) =>
    h(
      'span',
      { class: 'track', 'aria-hidden': 'true' },
      h('i', { class: kind, style: { left: share(Math.min(from, to) - least), width: share(Math.abs(to - from)) } }),
    );
  const total = (days, { revenue }) =>
    h('li', {}, h('span', {}, dateRange(days)), bar(0, revenue), h('b', {}, money(revenue)));
  const step = ({ part, from, to }) =>
    h(
      'li',
      {},
      h(
        'span',
        {},
        part.customers ? h('a', { class: 'cover', href: behind(part) }, t(`shift.${part.part}`)) : t(`shift.${part.part}`),
        ' ',
        h('small', {}, t('n.customers', { n: part.customers })),
      ),
      bar(from, to, tone(part.change)),
      h('b', { class: tone(part.change) }, signed(part.change, money)),
    );
  return h(
    'ul',
    { class: 'waterfall', 'aria-label': t('shift.who') },
    total(comparison, before),
    steps.map(step),
    total(period, now),
  );
}

/** @type {(overview: Object) => ?HTMLElement} The revenue of each day in both periods. */
function chart({ period, comparison, revenue_by_day: now, revenue_by_day_before: before }) {
  if (!(now?.length > 1)) return null;
  const periods = [
    { key: 'now', ...period, values: now },
    { key: 'before', ...comparison, values: before },
  ].filter(({ values }) => values);
  const key = days => h('li', {}, h('i', { class: days.key }), dateRange(days));
  return h(
    'div',
    { class: 'by-day' },
    h('ul', { class: 'legend' }, periods.map(key)),
    revenueByDay(t('overview.chart', { days: dateRange(period) }), periods),
  );
}

/** @type {(overview: Object) => ?HTMLElement} The chart, and beside it the parts of a change that is worth naming. */
export function revenueCard(overview) {
  const { change } = overview,
    days = chart(overview);
  if (!isNews(change)) return days && card({ title: t('overview.by.day') }, days);
  const listed = [...change.causes, ...change.counterparts],
    // The list is left out if it would only repeat the headline.
    addsToHeadline = listed.length > change.headline.flatMap(clause => [...clause.causes, ...clause.from]).length;
  const causeRow = cause =>
    row(
      causeName(cause, change),
      cause.switched ? t('shift.same.customers') : null,
      cause.now - cause.before,
      cause.measure === 'revenue' ? money : n => t('n.orders', { n }),
    );
  return card(
    { title: t('shift'), note: change.per_day ? t('shift.lengths') : null, kind: 'shift' },
    days,
    h(
      'div',
      {},
      waterfall(change, overview),
      addsToHeadline ? [h('h3', {}, t('shift.where')), h('ul', {}, listed.map(causeRow))] : null,
    ),
  );
}

/** @type {(change: ?Change) => Array} Returns the sentences for the view's disclosure. */
export const shiftNotes = change =>
  isNews(change) && [
    t('shift.how', { orders: signed(change.from_orders, money), size: signed(change.from_order_size, money) }),
    t('shift.kinds'),
    change.causes.some(cause => cause.switched) && t('shift.same.customers.note'),
    change.causes.some(cause => cause.measure === 'orders') && t('shift.no.amounts'),
  ];
