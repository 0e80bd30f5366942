// Puts the filters of a view's URL into words. An argument `q` holds the URL's parameters.
//
// There are two groups of filters. The scope (a segment, attributes and a tag) applies to every view. The others only
// narrow a list of customers.
import { names, scope, scopeKeys, spellings, days, hasContacts, notLost } from './api.js';
import { h, t, tagName, ladderName, money, rungName, warningName } from './ui.js';
import { groupingName, groupName } from './labels.js';
import { inWords } from './meaning.js';
import { daysName, during, splitName } from './periods.js';

/**
 * @typedef {Object<string, string>} Query
 * @typedef {{keys: string[], label: string, words: string | Node}} Filter A filter that is in use. Removing it removes
 *   all of its `keys` from the URL.
 */

// ---- The scope

/** @type {() => Object[]} Returns the attributes that rules can read, which are all but the contacts. */
export const attributes = () => (names.attributes ?? []).filter(attribute => attribute.type !== 'contact');

/**
 * Returns the words for an attribute's value in the URL. That is one or more spellings of a text, `true` or `false`, or
 * a range such as `18..25`, of which either end may be missing.
 * @type {(attribute: Object, chosen: string) => string}
 */
export function chosenName(attribute, chosen) {
  if (attribute.type === 'text') return spellings(chosen).join(' / ');
  const [from, to] = chosen.split('..').map(end => (end === '' ? null : Number(end)));
  return groupName(attribute, { value: chosen === 'true', from, to });
}

/** @type {(key: string, value: string) => Filter} The key is `segment`, `tagged` or `is.ATTRIBUTE`. */
function scopeFilter(key, value) {
  const keys = [key];
  if (key === 'segment') return { keys, label: t('segment'), words: value };
  const attribute = attributes().find(({ name }) => key === `is.${name}`);
  if (attribute) return { keys, label: groupingName(attribute), words: chosenName(attribute, value) };
  return { keys, label: t('tag'), words: tagName(value) };
}

/** @type {(q: Query) => Filter[]} */
export function scopeFilters(q) {
  // An old link may name something that the shop no longer has, and that narrows nothing.
  const narrows = key => Boolean(scope({ [key]: q[key] }));
  return scopeKeys(q).filter(narrows).map(key => scopeFilter(key, q[key]));
}

/** @type {(q: Query) => string} Returns the scope in one line, such as "Regulars · Country: France". */
export function scopeName(q) {
  const text = ({ keys, label, words }) => (keys.includes('segment') ? words : label + t('colon') + words);
  return scopeFilters(q).map(text).join(' · ');
}

/** @type {() => HTMLElement} Stands in for a view whose filter matches nobody. */
export const nobody = () => h('header', {}, h('h1', {}, t('customers.none')));

// ---- The filters of a list

/**
 * Returns the filters by rung changes and by order dates as request parameters. A rule cannot express them, so they are
 * passed on beside it.
 * @type {(q: Query) => Object}
 */
export function moved(q) {
  const byMove = q.moved ? { moved: q.moved, on: q.on, from: q.from, to: q.to, restated: q.restated } : {};
  const byOrders = q.ordered ? { ordered: q.ordered, min_orders: q.min_orders } : {};
  return { ...byMove, ...byOrders, first_ordered: q.first_ordered, split: q.split };
}

/** @type {(ladder?: Object, list?: string) => ?string} Returns the labels of a list of rungs, or null if it names none. */
function rungNames(ladder, list) {
  if (!ladder || !list || list === 'none' || list === 'any') return null;
  return list.split(',').map(name => rungName(ladder.name, name)).join(' / ');
}

/**
 * Returns the words for the filter by rung changes. It selects those who moved `from` some rungs `to` others `on` a
 * ladder during the days in `moved`. A move from `none` is that of a new customer.
 * @type {(q: Query) => string}
 */
export function moveName(q) {
  const ladder = names.ladders.find(({ name }) => name === q.on) ?? names.ladders[0];
  const from = rungNames(ladder, q.from);
  const to = rungNames(ladder, q.to);
  const values = { from, to, days: during(q.moved) };
  if (q.from === 'none') return t(to ? 'moved.new.to' : 'moved.new', values);
  if (from) return t(to ? 'moved.from.to' : 'moved.from', values);
  if (to) return t('moved.to', values);
  return t('moved', { ...values, ladder: ladder ? ladderName(ladder.name) : '' });
}

/** @type {(q: Query) => string} Returns the words for the days in `ordered`, and for `min_orders` on those days. */
export function orderedName(q) {
  const n = Number(q.min_orders);
  return n > 1 ? t('filter.ordered.times', { n, days: daysName(q.ordered) }) : daysName(q.ordered);
}

/** @type {(q: Query) => Filter[]} */
export function listFilters(q) {
  const warningWords = name => warningName(name) + (notLost(q).length ? t('filter.not.lost') : '');
  // A filter is in use if the URL has its first key. `describe` gets that key's value.
  const possible = [
    ...names.ladders.map(({ name }) => ({ keys: [`in.${name}`], label: ladderName(name), describe: rung => rungName(name, rung) })),
    { keys: ['silent'], label: t('filter.silent'), describe: n => t('n.days', { n: Number(n) }) },
    { keys: ['spent'], label: t('filter.spent', { n: days() }), describe: money },
    { keys: ['total'], label: t('filter.total'), describe: money },
    { keys: ['warning'], label: t('warning'), describe: warningWords },
    { keys: ['q'], label: t(hasContacts() ? 'filter.contact' : 'filter.id'), describe: String },
    { keys: ['moved', 'on', 'from', 'to', 'restated'], label: t('filter.moved'), describe: () => moveName(q) },
    { keys: ['first_ordered'], label: t('cohorts.first'), describe: daysName },
    { keys: ['split'], label: t('orders.kept'), describe: splitName },
    { keys: ['ordered', 'min_orders'], label: t('step.ordered'), describe: () => orderedName(q) },
    { keys: ['rule'], label: t('rule.label'), describe: inWords },
  ];
  const inUse = possible.filter(({ keys }) => q[keys[0]]);
  return inUse.map(({ keys, label, describe }) => ({ keys, label, words: describe(q[keys[0]]) }));
}
