// Words for the terms of a rule that are not plain numbers: dates, statistics, multiples and portraits.
import { names, masked, STRING } from './api.js';
import {
  h,
  t,
  rich,
  dated,
  describedFeature,
  actionName,
  fieldName,
  ladderName,
  rungName,
  tagName,
  warningName,
} from './ui.js';
import { truthName, weekdayName, yearsName } from './labels.js';

// Formats a date that is written as 2026-11-15 or 11-15, or as the number 20261115 or 1115.
export function ruleDate(date) {
  const digits = typeof date === 'number' ? date : date.split('-').reduce((sum, part) => sum * 100 + +part, 0),
    year = Math.floor(digits / 10000);
  // A date without a year is formatted in a leap year, so that 29 February exists.
  return dated(Date.UTC(year || 2000, (Math.floor(digits / 100) % 100) - 1, digits % 100), year > 0);
}

// Lowers the first letter of a phrase that does not start a sentence. An initial, as in "R score", stays as it is.
export const lowered = words => words.replace(/^[A-Z](?=[a-z])/, letter => letter.toLowerCase());

// These capture the feature, window, sign and right side, and the kind, feature, window and percent.
export const COMPARISON = /^([a-z_]+)(?:\((\d+)d\))?\s*(<=|>=|==|!=|<|>)\s*(.+)$/;
export const STATISTIC = /^(percentile|mean)\(\s*([a-z_]+)(?:\((\d+)d\))?\s*(?:,\s*([\d.]+)\s*)?\)$/;

// This matches any threshold, and captures the factor, term and days of one such as `1.1 * usual_gap + 3d`.
export const MULTIPLE = /^(?:([\d.]+)\s*\*\s*)?([^]+?)(?:\s*\+\s*(\d+)d)?$/;

/** @type {(text: string, number: (text: string) => *) => ?Array} */
function statistic(text, number) {
  const [, kind, feature, days, percent] = text.match(STATISTIC) ?? [];
  if (!describedFeature(feature) || (kind === 'percentile') !== (percent !== undefined)) return null;
  const [first, ...rest] = rich(`feature.${feature}`, { n: days && number(days) });
  return rich(`term.${kind}`, { what: [lowered(first), ...rest], x: percent && number(percent) });
}

// Returns a threshold in words, or null if it is a sum or has no words. `number(i, text)` returns what to show for the
// threshold's number i, which is written as `text`.
export function threshold(text, number) {
  let count = 0;
  const next = digits => number(count++, digits),
    [, factor, term, extra] = text.match(MULTIPLE),
    x = factor && next(factor),
    what = !TERM.test(term) ? statistic(term, next) : [t(`term.${term}`)];
  if (!what || extra) return null;
  return factor ? rich('term.times', { x, what }) : what;
}

const TERM = /^(usual_gap|typical_gap|horizon|base_risk)$/,
  // This captures the factor, the date of `years`, an attribute, and any other name with its opening parenthesis.
  SIDE = /^(?:([\d.]+)\s*\*\s*)?(?:years\(\s*customer\.(\w+)\s*\)|customer\.(\w+)|([a-z_]\w*)(\s*\()?)/,
  SIGN = /\s*(<=|>=|==|!=|<|>|\bin\b)\s*/;

export const OPPOSITE = { '<': '>=', '<=': '>', '>': '<=', '>=': '<', '==': '!=', '!=': '==' };

/** @type {(text: string) => string} Blanks out what parentheses and brackets enclose, in a rule with masked strings. */
export function outermost(text) {
  let depth = 0;
  return text.replace(/[^]/g, letter => {
    if (')]'.includes(letter)) depth -= 1;
    const isInside = depth > 0;
    if ('(['.includes(letter)) depth += 1;
    return isInside ? ' ' : letter;
  });
}

/**
 * Returns the opposite of a comparison, to be worded, or null. A value that can be absent fails both a bound and the
 * opposite bound, so only those of orders and spend are turned round.
 * @type {(text: string) => ?string}
 */
export function opposite(text) {
  const { 0: found, 1: sign, index } = outermost(masked(text)).match(SIGN) ?? {};
  if (!sign) return null;
  const [left, right] = [text.slice(0, index), text.slice(index + found.length)];
  if (sign === 'in' || (sign === '==' && /^["']/.test(right))) return `${left} != ${right}`;
  if (!/^(orders|spend)(_total)?\b/.test(left) || !/^[\d.]+$/.test(right)) return null;
  return `${left} ${OPPOSITE[sign]} ${right}`;
}

/** @type {(text: string) => HTMLElement} Stands for a formula that has no sentence, and names what it reads. */
export function customCondition(text) {
  const read = [...masked(text).matchAll(/(?<![\w.])([a-z_]+)(?:\((\d+)d)?/g)].filter(([, name]) => describedFeature(name)),
    x = [...new Set(read.map(([, name, days]) => lowered(t(`feature.${name}`, { n: +days }))))].join(t('comma'));
  return h('abbr', { title: text }, t('say.custom'), x && t('aside', { x }));
}

/** @type {(text: string) => string} */
export const unquoted = text => text.replace(/^(["'])([^]*)\1$/, (_, quote, inner) => inner.replace(/\\(.)/g, '$1'));

/**
 * @typedef {Object} Tools How a caller presents the parts of a rule. Each takes positions in the rule.
 * @property {(at: number, unit?: string) => *} number The first number from this position on.
 * @property {(from: number, to: number) => *} filter The filter of a function of orders.
 * @property {boolean} [isFilter] Whether the condition is in such a filter, where it is worded as a clause.
 */

/**
 * Returns one side of a comparison in words, and whether it reads a portrait. It returns null unless that side is a
 * known term, or a multiple of one.
 * @type {(rule: string, from: number, to: number, tools: Tools, isRight: boolean) =>
 *   ?{words: Array, isPortrait: boolean}}
 */
function side(rule, from, to, tools, isRight) {
  const flat = masked(rule).slice(0, to),
    [text = '', factor, years, attribute, name, call] = flat.slice(from).match(SIDE) ?? [],
    open = from + text.length;
  if (!text || to !== (call ? open + outermost(flat.slice(open - 1)).indexOf(')') : open)) return null;
  const comma = flat.indexOf(',', open),
    [first, second] = comma < 0 ? [rule.slice(open, to - 1)] : [rule.slice(open, comma), rule.slice(comma + 1, to - 1)],
    days = () => ({ n: tools.number(name === 'top' ? comma : open, '') }),
    isFiltered = second && ['orders', 'spend', 'average_order'].includes(name);
  let term = null;
  if (years || attribute) term = years ? yearsName(years) : fieldName(attribute);
  else if (name === 'top' && second) term = rich('term.top', { what: fieldName(first.trim()), ...days() });
  else if (name === 'clicks' && second) term = rich('term.clicks', { what: actionName(unquoted(second.trim())), ...days() });
  else if (name === 'since' && call) term = t('term.since', { what: actionName(unquoted(first.trim())) });
  else if (isFiltered) term = rich(`filtered.${name}`, { ...days(), x: tools.filter(comma + 1, to - 1) });
  else if (name === 'hour' || name === 'weekday') term = t(`clause.${name}`);
  else if (names.dimensions?.includes(name)) term = fieldName(name);
  const isPortrait = term !== null;
  if (names.ladders.some(ladder => ladder.name === name)) term ??= ladderName(name);
  else if (describedFeature(name)) term ??= rich(`feature.${name}`, call ? days() : {});
  if (term === null) return null;
  const [start, ...rest] = [term].flat(Infinity).filter(part => part !== ''),
    what = [isRight || tools.isFilter || factor ? lowered(start) : start, rest];
  return { words: factor ? rich('term.times', { x: tools.number(from, ''), what }) : what, isPortrait };
}

/** @type {(text: string) => ?string} Words `anniversary(customer.born, 7d, 3d)`. */
function anniversary(text) {
  const [, name, before = 0, after = 0] =
    text.replace(/\s/g, '').match(/^anniversary\(customer\.(\w+)(?:,(\d+)d)?(?:,(\d+)d)?\)$/) ?? [];
  if (!name) return null;
  const what = name === 'born' ? t('term.birthday') : t('term.anniversary', { what: lowered(fieldName(name)) }),
    [a, b] = [before, after].map(n => t('n.days', { n: +n }));
  return t(+after ? 'term.around' : +before ? 'term.coming' : 'term.today', { what, a, b });
}

/** @type {(text: string, tools: Tools) => ?string} Words for a condition such as `!has(coupon)`. */
function statement(text, { isFilter }) {
  const [, not, attribute, present, kind, name] =
    text.match(/^(!?)\s*(?:customer\.(\w+)|has\(\s*([\w.]+)\s*\)|(tagged|warned|ordered_since)\(\s*["'](\w+)["']\s*\))$/) ?? [];
  if (kind === 'ordered_since') return t(not ? 'term.unordered' : 'term.ordered', { what: actionName(name) });
  if (kind === 'tagged') return t(not ? 'text.!=' : 'text.==', { what: t('tag'), x: tagName(name) });
  if (kind === 'warned') return t(not ? 'text.!=' : 'text.==', { what: t('warning'), x: warningName(name) });
  if (present && isFilter) return t(not ? 'clause.lacks' : 'clause.has', { what: lowered(fieldName(present)) });
  if (present) return t(not ? 'term.lacks' : 'term.has', { what: fieldName(present.replace('customer.', '')) });
  if (!attribute) return anniversary(text);
  const x = lowered(truthName(attributeType(attribute), true));
  return t(not ? 'text.!=' : 'text.==', { what: fieldName(attribute), x });
}

/** @type {(name: string | undefined) => string | undefined} */
export const attributeType = name => names.attributes?.find(attribute => attribute.name === name)?.type;

/**
 * Returns a sentence if a condition only asks whether any order passes a filter, and otherwise null.
 * @type {(rule: string, from: number, to: number, tools: Tools) => ?Array}
 */
export function anyOrder(rule, from, to, tools) {
  const flat = masked(rule).slice(from, to),
    [, call, sign] = outermost(flat).match(/^(orders\s*\( +\))\s*(>|==|<=)\s*0$/) ?? [],
    comma = flat.indexOf(',');
  if (!call || comma < 0) return null;
  return rich(sign === '>' ? 'filtered.any' : 'filtered.none', {
    n: tools.number(from, ''),
    x: tools.filter(from + comma + 1, from + call.length - 1),
  });
}

/**
 * Words `3 * orders(365d, FILTER) >= 2 * orders(365d)` as a share of the orders. Returns null for anything else.
 * @type {(rule: string, from: number, to: number, tools: Tools) => ?Array}
 */
export function shareOfOrders(rule, from, to, tools) {
  const flat = masked(rule).slice(from, to),
    [, head, all, n, filter, sign, some = 1] =
      flat.match(/^((\d+) \* orders\((\d+)d,)(.+)\) ([<>]=?) (?:(\d+) \* )?orders\(\3d\)$/) ?? [];
  if (!head || !/^\d+ \* orders\( +\) [<>]/.test(outermost(flat))) return null;
  const start = from + head.length,
    share = t(`bound.${sign}`, { x: t('filtered.fraction', { a: some, b: all }) });
  return rich('filtered.share', { n, share, x: tools.filter(start, start + filter.length) });
}

/**
 * Returns a condition in words if it reads a portrait or has a list, or with `isAny` if its two sides have words.
 * @type {(rule: string, from: number, to: number, tools: Tools, isAny?: boolean) => ?(Array | string)}
 */
export function portraitCondition(rule, from, to, tools, isAny = false) {
  const found = outermost(masked(rule).slice(from, to)).match(SIGN);
  if (!found) return statement(rule.slice(from, to), tools);
  const [sign, leftEnd] = [found[1], from + found.index],
    rightStart = leftEnd + found[0].length,
    [subject, right] = [rule.slice(from, leftEnd), rule.slice(rightStart, to)],
    type = attributeType(subject.match(/^customer\.(\w+)$/)?.[1]),
    isWeekday = subject === 'weekday' && /^[[\]1-7,\s]+$/.test(right) && !/[<>]/.test(sign),
    isLiteral = isWeekday || /^(["'[]|true$|false$|\d{4}-\d\d?-\d\d?$)/.test(right),
    isNumber = /^-?\d[\d.]*[a-z]*$/.test(right),
    left = side(rule, from, leftEnd, tools, false),
    other = isLiteral || isNumber ? { words: [] } : side(rule, rightStart, to, tools, true);
  if (!left || !other || !(left.isPortrait || other.isPortrait || right[0] === '[' || isAny)) return null;
  const what = left.words;
  if (!isLiteral) {
    const unit = /^(spend|average_order)\b/.test(subject) ? names.currency : undefined,
      x = isNumber ? [right[0] === '-' ? '−' : '', tools.number(rightStart, unit)] : other.words;
    return rich(tools.isFilter ? 'clause' : 'takes', { what, x: rich(`sign.${sign}`, { x }) });
  }
  if (type === 'date' && /^["']?\d{4}-\d\d?-\d\d?["']?$/.test(right))
    return [what, t('colon'), t(`date.${sign}`, { x: ruleDate(unquoted(right)) })];
  if (/[<>]/.test(sign)) return null;
  const name = item => {
    if (isWeekday) return weekdayName(+item);
    if (item === 'true' || item === 'false') return lowered(truthName(type, item === 'true'));
    const text = unquoted(item);
    return text && names.ladders.some(ladder => ladder.name === subject) ? rungName(subject, text) : text;
  };
  const items = right.match(new RegExp(`${STRING.source}|[\\w.-]+`, 'g')) ?? [],
    list = new Intl.ListFormat(document.documentElement.lang, { type: 'disjunction' }),
    x = h('bdi', {}, list.format(items.map(name)));
  return rich(`${tools.isFilter ? 'clause.text' : 'text'}.${sign === '!=' ? '!=' : '=='}`, { what, x });
}
