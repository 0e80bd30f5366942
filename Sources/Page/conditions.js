// The conditions of the segment builder, and how they are written in the rule language and read back from it.
import { names, literal, masked, typed, STRING } from './api.js';
import { t, fieldName, ladderName, ordered, rungName, tagName, warningName } from './ui.js';
import { groupingName } from './labels.js';
import { parse } from './meaning.js';
import { numberAdvice, typedNumber, unambiguous } from './numbers.js';
import { unquoted } from './terms.js';

/**
 * @typedef {{kind: keyof SIGNS, term: string, label: string, unit?: string, end?: string, name?: string,
 *   options?: [string[], string][]}} Field `end` follows a list of values. An option can have several spellings.
 * @typedef {{field: Field, sign?: string, values: string[]}} Row
 */

export const SIGNS = {
  number: ['>=', '<=', 'between', '>', '<', '=='],
  list: ['in', 'out'],
  flag: ['yes', 'no'],
  text: [],
};
const JOINTS = { and: ' && ', or: ' || ' },
  DECIMAL = /^-?\d{1,12}(\.\d{1,6})?$/,
  STRINGS = new RegExp(`^(== (${STRING.source})|in \\[((${STRING.source})(, ?)?)+\\])$`);

/** @type {() => Field[]} The last field takes any rule as text. */
export function allFields() {
  const windows = [...new Set([30, 90, 365, ...names.windows])].sort((a, b) => a - b),
    windowed = (name, unit) => windows.map(n => feature(name, unit, n));
  const feature = (name, unit, n) => {
    const label = t(`feature.${name}`, { n });
    return { kind: 'number', term: n ? `${name}(${n}d)` : name, label, unit };
  };
  const flag = (term, kind, words) => ({ kind: 'flag', term, label: t(kind) + t('colon') + words });
  const ladder = ({ name }) => {
    const options = ordered(name).map(rung => [[rung], rungName(name, rung)]);
    return { kind: 'list', term: name, label: ladderName(name), options };
  };
  const attribute = ({ name, type }) => {
    const kind = { text: 'list', number: 'number', date: 'number', flag: 'flag', consent: 'flag' }[type],
      term = type === 'date' ? `years(customer.${name})` : `customer.${name}`;
    return kind ? { kind, term, name, label: groupingName({ name, type }), unit: type === 'date' ? t('unit.years') : '' } : [];
  };
  const dimension = name => {
    const label = t('segment.bought', { what: fieldName(name) });
    return { kind: 'list', term: `orders(365d, ${name}`, end: ') > 0', name, label };
  };
  return [
    feature('recency', t('unit.days')),
    ...names.ladders.map(ladder),
    feature('churn_risk', '%'),
    feature('orders_total'),
    feature('spend_total', names.currency),
    ...windowed('orders'),
    ...windowed('spend', names.currency),
    feature('average_order', names.currency, 365),
    ...['r', 'f', 'm', 'value'].map(score => feature(`${score}_score`)),
    ...(names.attributes ?? []).flatMap(attribute),
    ...(names.dimensions ?? []).map(dimension),
    ...(names.tags ?? []).map(({ name }) => flag(`tagged("${name}")`, 'tag', tagName(name))),
    ...names.warnings.map(({ name }) => flag(`warned("${name}")`, 'warning', warningName(name))),
    { kind: 'text', term: '', label: t('segment.text') },
  ];
}

/** @type {(field: Field) => Row} */
export const emptyRow = field => ({ field, sign: SIGNS[field.kind][0], values: [] });

/** @type {(row: Row) => string[]} */
const numberTexts = ({ sign, values }) => (sign === 'between' ? [0, 1] : [0]).map(i => values[i] ?? '');

/** @type {(row: Row) => string} Why a row has no condition. */
export function rowProblem(row) {
  const { kind, unit } = row.field,
    unread = kind === 'number' && numberTexts(row).find(text => text.trim() && isNaN(typedNumber(text, unit)));
  return unread ? numberAdvice(unread, unit) : t('segment.incomplete');
}

/** @type {(row: Row) => ?string} Returns null if a value is missing or is no number. */
export function condition({ field: { kind, term, unit, end = '' }, sign, values }) {
  if (kind === 'text') return typed(values[0] ?? '') || null;
  if (kind === 'flag') return sign === 'yes' ? term : `!${term}`;
  if (kind === 'list') {
    const list = values.map(literal).join(', '),
      rule = values.length > 1 ? `${term} in [${list}]${end}` : `${term} == ${list}${end}`;
    return !values.length ? null : sign === 'in' ? rule : `!(${rule})`;
  }
  const numbers = numberTexts({ sign, values }).map(text => typedNumber(text, unit));
  if (numbers.some(isNaN)) return null;
  const [from, to] = numbers.map(x => (unit === '%' ? +(x / 100).toFixed(6) : x)).sort((a, b) => a - b);
  return sign === 'between' ? `${term} >= ${from} && ${term} <= ${to}` : `${term} ${sign} ${from}`;
}

/** @type {(parts: string[], joint: 'and' | 'or') => string} */
export const joined = (parts, joint) =>
  parts.map(part => (parts.length > 1 && /&&|\|\|/.test(masked(part)) ? `(${part})` : part)).join(JOINTS[joint]);

/** @type {(node: Object, field: Field) => ?Row} Returns null unless the field can show this part of a rule. */
function readRow(node, field) {
  const { kind, term, unit, end = '' } = field,
    row = (sign, values = []) => ({ field, sign, values }),
    written = ({ text, not, kids, joint }) => text ?? (not ? `!(${written(not)})` : joined(kids.map(written), joint));
  if (kind === 'text') return row(undefined, [written(node)]);
  if (!node.span) {
    const [first, second, ...more] = (node.kids ?? [node.not]).map(kid => readRow(kid, field));
    if (node.not) return first?.sign === 'in' ? row('out', first.values) : null;
    const isRange = node.joint === 'and' && !more.length && first?.sign === '>=' && second?.sign === '<=';
    const ends = isRange ? [...first.values, ...second.values] : [];
    return +ends[0] <= +ends[1] ? row('between', ends) : null;
  }
  const { text } = node;
  if (kind === 'flag')
    return [term, `${term} == true`].includes(text) ? row('yes') : text === `!${term}` ? row('no') : null;
  if (!text.startsWith(term) || !text.endsWith(end)) return null;
  const rest = text.slice(term.length, text.length - end.length).trim(),
    [, sign, value] = rest.match(/^([<>]=?|==)\s*(.*)$/) ?? [];
  if (kind === 'list') return STRINGS.test(rest) ? row('in', rest.match(STRING).map(unquoted)) : null;
  return DECIMAL.test(value) ? row(sign, [unit === '%' ? String(+(value * 100).toFixed(4)) : unambiguous(value)]) : null;
}

/** @type {(rule: string, fields: Field[]) => {joint: 'and' | 'or', rows: Row[]}} */
export function readRule(rule, fields) {
  const whole = parse(rule, [0, rule.length]),
    joint = whole.joint ?? 'and';
  const rows = node => {
    const row = fields.map(field => readRow(node, field)).find(Boolean);
    return row.field.kind === 'text' && node.joint === joint ? node.kids.flatMap(rows) : [row];
  };
  return { joint, rows: rule ? rows(whole) : [emptyRow(fields[0])] };
}
