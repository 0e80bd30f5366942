// Reads what people type into a field that takes a number. Every part of the text counts, or the text is refused.
import { names } from './api.js';
import { t } from './ui.js';

const HOUR = 3_600_000,
  DAY = 24 * HOUR,
  MONTH = 30 * DAY;

/** @type {[RegExp, number][]} The units of time, each with its length in ms. */
const TIMES = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?|秒钟?)$/, 1000],
  [/^(mins?|minutes?|分钟)$/, 60_000],
  [/^(h|hrs?|hours?|个?小时)$/, HOUR],
  [/^(d|days?|天|日)$/, DAY],
  [/^(w|wks?|weeks?|周|个?星期)$/, 7 * DAY],
  [/^(mos?|months?|个?月)$/, MONTH],
  [/^(y|yrs?|years?|年|岁)$/, 365 * DAY],
];
const FACTORS = { k: 1e3, thousand: 1e3, 百: 100, 千: 1e3, 万: 1e4, 百万: 1e6, million: 1e6, 千万: 1e7, 亿: 1e8 },
  // In a field of time, these letters could mean months and weeks.
  MONEY_FACTORS = { ...FACTORS, w: 1e4, m: 1e6 },
  COUNTED = /^(orders?|points?|times?|x|[单笔次个分倍])$/,
  PARTS = /^(?<minus>-?)(?<before>[^\d.,-]*)(?<inner>-?)(?<digits>[.,]?\d(?:[\d.,' ]*\d)?)[.,]? ?(?<after>\D*)$/;

/** @type {(word: string) => number | undefined} */
const lengthOf = word => TIMES.find(([pattern]) => pattern.test(word))?.[1];

/** @type {(unit: string) => 'money' | 'percent' | 'time' | 'number'} */
const kindOf = unit =>
  unit === names.currency ? 'money' : unit === '%' ? 'percent' : lengthOf(unit) ? 'time' : 'number';

/** @type {(word: string) => boolean} Whether it is a symbol, the code or a name of the shop's currency. */
function isCurrency(word) {
  const { currency } = names,
    words = [currency, ...(currency === 'CNY' ? ['元', '块', '块钱', 'rmb'] : [])];
  for (const language of /^[A-Z]{3}$/.test(currency) ? ['en', 'zh-CN'] : [])
    for (const currencyDisplay of ['narrowSymbol', 'symbol', 'name']) {
      const parts = new Intl.NumberFormat(language, { style: 'currency', currency, currencyDisplay }).formatToParts(2);
      // "British pounds" is typed as "pounds" or "pound".
      const last = parts.find(({ type }) => type === 'currency').value.split(' ').at(-1);
      words.push(last, last.replace(/s$/, ''));
    }
  return words.some(each => each.normalize('NFKC').toLowerCase() === word);
}

/**
 * Reads digits with their separators, or returns NaN. 1,500 is a whole number, as both of the page's languages write it.
 * 1.500 is one to many readers too, so it is read only if the field `expectsFraction`, and 1,500 then is not.
 * @type {(digits: string, expectsFraction: boolean) => number}
 */
function decimal(digits, expectsFraction) {
  const [, separator] = digits.match(/^[1-9]\d{0,2}([.,])\d{3}$/) ?? [];
  if (separator) return (separator === '.') === expectsFraction ? +digits.replace(',', '') : NaN;
  // Chinese groups by four digits.
  if (/^[1-9]\d{0,3},\d{4}$/.test(digits)) return NaN;
  if (/^\d*[.,]?\d+$/.test(digits)) return +digits.replace(',', '.');
  const [, whole, , fraction = 0] = digits.match(/^([1-9]\d{0,2}([.,' ])(?:\d{3}\2)*\d{3})(?:(?!\2)[.,](\d+))?$/) ?? [];
  return whole ? +`${whole.replace(/\D/g, '')}.${fraction}` : NaN;
}

/** @type {(x: number, word: string, unit: string) => number} Converts x of `word` to `unit`, or returns NaN. */
function converted(x, word, unit) {
  const kind = kindOf(unit);
  if (!word) return x;
  if (kind === 'money') return isCurrency(word) ? x : NaN;
  if (kind === 'percent') return /^(%|percent)$/.test(word) ? x : NaN;
  if (kind === 'number') return COUNTED.test(word) ? x : NaN;
  // Twelve months are a year, not 360 days.
  const leapDays = lengthOf(word) === MONTH ? 5 * Math.floor(x / 12) : 0;
  return (x * lengthOf(word) + leapDays * DAY) / lengthOf(unit);
}

/**
 * Returns the number in the field's unit, or NaN: 90 for "3 months" in days, and 1500 for "1,5k €" in a shop of euros.
 * @param {string} text
 * @param {string} [unit] What the field shows beside it: the shop's currency, %, or a unit of time in either language.
 * @returns {number} It may be negative, and has at most six decimal places.
 */
export function typedNumber(text, unit = '') {
  const plain = text.normalize('NFKC').toLowerCase().replace(/[。’−]/g, sign => ({ '。': '.', '’': "'", '−': '-' })[sign]),
    { minus, before, inner, digits, after } = plain.trim().match(PARTS)?.groups ?? {},
    kind = kindOf(unit);
  if (!digits || (minus && inner) || (before && kind !== 'money')) return NaN;
  const expectsFraction = kind === 'percent' || (kind === 'money' && names.currency_digits === 3),
    factors = Object.entries(kind === 'money' ? MONEY_FACTORS : FACTORS).filter(([word]) => after.startsWith(word));
  // A unit can begin like a factor, as "kr" does, so each way to divide the words is tried.
  const readings = [['', 1], ...factors].map(([word, factor]) => {
    const x = decimal(digits, expectsFraction || factor > 1) * factor;
    return converted(converted(x, after.slice(word.length).trim(), unit), before.trim(), unit);
  });
  const x = readings.find(reading => reading < 1e12),
    rounded = +x?.toFixed(6);
  return x > 0 && rounded === 0 ? NaN : minus || inner ? -rounded : rounded;
}

/** @type {(text: string, unit?: string) => string} Says what to type instead of a text that could not be used. */
export const numberAdvice = (text, unit = '') =>
  (text.trim() && t('number.unclear', { x: text.trim() })) + t(`number.${kindOf(unit)}`, { currency: names.currency });

/** @type {(digits: string) => string} Writes a rule's number so that a field reads it back: 1.125 becomes 1.1250. */
export const unambiguous = digits => digits.replace(/^-?[1-9]\d{0,2}\.\d{3}$/, '$&0');
