// Words for the values of attributes, and for hours and weekdays.
import { t, fieldName, monthName, num } from './ui.js';

/** @typedef {{name: string, type: 'text' | 'date' | 'number' | 'flag' | 'consent' | 'contact'}} Attribute */

/** @type {(name: string) => string} What the years since a date attribute are called. */
export const yearsName = name => (name === 'born' ? t('age') : t('years.since', { what: fieldName(name) }));

/** @type {(attribute: Attribute) => string} What customers are grouped by. A date groups them by the years since it. */
export const groupingName = ({ name, type }) => (type === 'date' ? yearsName(name) : fieldName(name));

/** @type {(type: string, isTrue: boolean) => string} */
export const truthName = (type, isTrue) =>
  type === 'consent' ? t(isTrue ? 'consent.granted' : 'consent.refused') : t(isTrue ? 'yes' : 'no');

/** @type {(type: string, from: ?number, to: ?number) => string} A band includes `from` and excludes `to`. */
function bandName(type, from, to) {
  if (to === null) return t('band.from', { a: num(from, 6) });
  if (from === null || (type === 'date' && from === 0)) return t('band.under', { b: num(to, 6) });
  if (type !== 'date') return t('band.between', { a: num(from, 6), b: num(to, 6) });
  return to - from === 1 ? num(from) : t('band', { a: from, b: to - 1 });
}

/** @type {(attribute: Attribute, group: {value: ?(string | boolean), from: ?number, to: ?number}) => string} */
export function groupName({ type }, { value, from, to }) {
  if (type === 'text') return value;
  return type === 'date' || type === 'number' ? bandName(type, from, to) : truthName(type, value);
}

/** @type {(weekday: number) => string} Monday is 1, and so was 1 January 2024. */
export const weekdayName = weekday => monthName(Date.UTC(2024, 0, weekday), { weekday: 'short' });

/** @type {(hour: number) => string} */
export const hourName = hour => `${hour}:00–${hour}:59`;
