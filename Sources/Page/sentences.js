// Words a comparison as a manager would say it, with the values of the fit in force.
import { names } from './api.js';
import { h, t, rich, num, pct, exactMoney, money, describedFeature, DAY } from './ui.js';
import { COMPARISON, MULTIPLE, STATISTIC, lowered } from './terms.js';

const MODEL_VALUE = /(?<![\w.])(churn_risk|base_risk|p_alive|expected_orders|expected_spend|horizon)\b/;
export const SILENCE = { recency: 'silence', since_order: 'silence', idle: 'absence' };
const IDIOMS = { 'orders_total==1': 'say.once', 'usual_gap>=1d': 'say.repeated' };
const GAP = /^(usual|typical)_gap$/,
  MONTHLY_GAP = 30;

const bare = text => text.replace(/\s/g, '');

let draftStatistics = {};

/** @type {(fit?: {statistics?: Object<string, number>}) => void} Supplies the values that only a draft uses. */
export function useDraftFit(fit) {
  draftStatistics = fit?.statistics ?? {};
}

/** @type {(term: string) => ?number | undefined} It is null without a fit, and undefined if no rule uses the term. */
const fittedValue = term =>
  Object.entries({ ...draftStatistics, ...names.fitted }).find(([name]) => bare(name) === bare(term))?.[1];

export const hasModel = () => fittedValue('horizon') > 0;

/** @type {(text: string) => ?boolean} A condition's result, if the fit alone decides it. Its strings must be masked. */
export function decidedByFit(text) {
  if (text === 'fitted') return hasModel();
  const [, feature, , , right] = text.match(COMPARISON) ?? [];
  if (!describedFeature(feature)) return null;
  return (!hasModel() && MODEL_VALUE.test(text)) || fittedValue(right.match(MULTIPLE)[2]) === null ? false : null;
}

/** @type {(text: string) => ?{sign: string, days: number}} A bound on `recency` in whole days, if the text is one. */
export function recencyBound(text) {
  const [, sign, plain, factor = 1] = bare(text).match(/^recency([<>]=?)(?:([\d.]+)|(?:([\d.]+)\*)?horizon)$/) ?? [];
  if (!sign || (!plain && !hasModel())) return null;
  const days = +(plain ?? (factor * fittedValue('horizon')).toFixed(6));
  return { sign, days: sign === '>=' || sign === '<' ? Math.ceil(days) : Math.floor(days) };
}

/** @type {(feature: string, x: number, isExact: boolean) => string} A duration is given in ms. */
function quantity(feature, x, isExact) {
  const { unit } = describedFeature(feature),
    digits = isExact ? 6 : 2,
    days = n => t('n.days', { n: Number.isInteger(n) ? n : num(n, digits) });
  if (unit === 'money') return isExact || x < 100 ? exactMoney(x) : money(x);
  if (unit === 'ratio') return pct(x, digits);
  if (unit === 'orders') return t('n.orders', { n: Number.isInteger(x) ? x : num(x, digits) });
  return unit === 'days' ? days(x) : unit === 'duration' ? days(x / DAY) : num(x, digits);
}

/** @type {(feature: string, right: string, scale?: number) => ?string} The right side, times `scale`. */
function limit(feature, right, scale = 1) {
  const [, number, isDays] = right.match(/^(-?[\d.]+)(d)?$/) ?? [];
  if (number) return quantity(feature, scale * number * (isDays ? DAY : 1), scale === 1);
  const [, factor = 1, term, extra = 0] = right.match(MULTIPLE),
    [times, days] = [factor * scale, extra * scale],
    value = fittedValue(term);
  if (!GAP.test(term)) return typeof value === 'number' ? quantity(feature, times * value + days * DAY, false) : null;
  const what = t(`term.${term}`),
    x = times === 1 ? what : t('term.times', { x: num(times, 6), what });
  return days ? t('term.plus', { x, days: t('n.days', { n: days }) }) : x;
}

/** @type {(feature: string, days: string | undefined) => string} */
const subject = (feature, days) =>
  feature === 'spend' && days === '365' ? t('say.yearly_spend') : t(`feature.${feature}`, { n: +days });

/** @type {(text: string) => ?string} Says where a threshold comes from, if it ranks or averages the same feature. */
export function standing(text) {
  const [, feature, days, sign, right] = text.match(COMPARISON) ?? [],
    [, kind, other, otherDays, percent] = right?.match(STATISTIC) ?? [];
  if (!describedFeature(feature) || other !== feature || otherDays !== days || !/[<>]/.test(sign)) return null;
  if (kind === 'mean') return t('say.mean');
  if (!percent) return null;
  const what = lowered(subject(feature, days));
  return sign[0] === '>' ? t('say.top', { x: num(100 - percent, 6), what }) : t('say.bottom', { x: percent, what });
}

/**
 * Words a comparison with a percentile of the same feature around a field. Returns null for any other comparison.
 * @type {(text: string, field: (isFromTop: boolean) => *) => ?Array}
 */
export function editableStanding(text, field) {
  const [, feature, days, sign, right] = text.match(COMPARISON) ?? [];
  if (!standing(text) || !right.startsWith('percentile')) return null;
  const [isTop, x] = [sign[0] === '>', limit(feature, right)],
    words = rich(isTop ? 'say.top' : 'say.bottom', { x: field(isTop), what: lowered(subject(feature, days)) });
  return [...words, h('span', { class: 'fitted' }, x && t('colon') + t(`bound.${sign}`, { x }))];
}

/**
 * Words `recency < 2 * horizon` around a field for the days that it comes to today. It returns null for any other
 * comparison. `field` gets those days, and a function from days to the factor.
 * @type {(text: string, field: (days: string, factorOf: (days: string) => string) => *, key?: string) => ?Array}
 */
export function editableHorizon(text, field, key) {
  const { sign, days } = (bare(text).endsWith('*horizon') && recencyBound(text)) || {};
  if (!sign) return null;
  // The factor is rounded against the rounding of `recencyBound`, so that it gives the typed days again.
  const round = sign === '>=' || sign === '<' ? Math.floor : Math.ceil,
    x = field(String(days), entered => String(round((entered * 1e4) / fittedValue('horizon')) / 1e4)),
    words = key ? rich(key, { x }) : rich(`say.silence.${sign[0]}`, { x: rich(`bound.${sign}`, { x }) });
  return [...words.flat().filter(part => part !== ''), t('aside', { x: t('say.adjusted') })];
}

/** @type {(text: string) => ?number} `churn_risk >= (a + b * base_risk) / (a + b)` is a fall by a / (a + b). */
export function fallInChance(text) {
  const [, a, b = 1, sum] = bare(text).match(/^churn_risk>=\(([\d.]+)\+(?:([\d.]+)\*)?base_risk\)\/([\d.]+)$/) ?? [];
  return sum > 0 && Math.abs(sum - a - b) < 1e-9 ? a / sum : null;
}

/** @type {(feature: string, days: string | undefined, sign: string, x: string) => string} `x` is a bound in words. */
function phrase(feature, days, sign, x) {
  if (feature in SILENCE && /[<>]/.test(sign)) return t(`say.${SILENCE[feature]}.${sign[0]}`, { x });
  if (/^(orders|activity)/.test(feature)) return t(`say.${feature}`, { x, n: +days });
  return t('say.value', { what: subject(feature, days), x });
}

/** @type {(feature: string, sign: string, right: string) => ?string} "Over 2 orders" becomes "at least 3 orders". */
function boundInWords(feature, sign, right) {
  if (feature.startsWith('orders') && sign === '>' && /^\d+$/.test(right))
    return boundInWords(feature, '>=', `${+right + 1}`);
  const value = limit(feature, right);
  return value && t(`bound.${sign}`, { x: value });
}

/**
 * Words `since_order > 1.1 * usual_gap + 3d` by the example of a monthly buyer, which says more than the formula. It
 * returns null for any other comparison. `field` gets the example's days, and a function from days to the factor.
 * @type {(text: string, field: (days: string, factorOf: (days: string) => string) => *) => ?Array}
 */
export function lateness(text, field) {
  const [, feature, , sign, right = ''] = text.match(COMPARISON) ?? [],
    [, factor, term, extra] = right.match(MULTIPLE) ?? [];
  if (feature !== 'since_order' || !/[<>]/.test(sign) || !GAP.test(term) || !extra || !(factor >= 1)) return null;
  const days = field(String(+(MONTHLY_GAP * factor + +extra).toFixed(2)), x => String(+((x - extra) / MONTHLY_GAP).toFixed(6))),
    example = rich('say.late.example', { x: rich(`bound.${sign}`, { x: days }) });
  return [t(`say.late.${sign[0]}`), h('span', { class: 'example' }, example)];
}

/** @type {(text: string) => ?string} Words `spend(90d) * 1.25 >= 500` as the comparison with 400 that it is. */
function rescaled(text) {
  const [, left, operator, by, rest] = text.match(/^(\w+(?:\(\d+d\))?)\s*([*/])\s*([\d.]+)\s*([<>].+)$/) ?? [],
    [, feature, days, sign, right] = `${left}${rest}`.match(COMPARISON) ?? [],
    value = describedFeature(feature) && by > 0 && limit(feature, right, operator === '*' ? 1 / by : +by);
  return value ? phrase(feature, days, sign, t(`bound.${sign}`, { x: value })) : null;
}

/** @type {(text: string) => ?string} Returns null if the comparison has only its literal wording. */
export function sentence(text) {
  const [, feature, days, sign, right] = text.match(COMPARISON) ?? [];
  if (!describedFeature(feature) || feature === 'today') return rescaled(text);
  if (bare(text) in IDIOMS) return t(IDIOMS[bare(text)]);
  if (feature === 'orders' && /^(<=|==)0$/.test(sign + right)) return t('say.no.orders', { n: +days });
  const bound = recencyBound(text),
    x = bound ? t(`bound.${sign}`, { x: t('n.days', { n: bound.days }) }) : boundInWords(feature, sign, right),
    origin = standing(text);
  if (origin && right.startsWith('percentile')) return x ? origin + t('colon') + x : origin;
  if (!x) return null;
  return phrase(feature, days, sign, x) + (origin ? t('aside', { x: lowered(origin) }) : '');
}

/** @type {(text: string) => ?string} Words for the opposite of a comparison, if it has some of its own. */
export const negation = text => (IDIOMS[bare(text)] === 'say.repeated' ? t('say.unrepeated') : null);

/** @type {(lower: string, upper: string) => ?string} One phrase for two comparisons that enclose a range of numbers. */
export function range(lower, upper) {
  const [[, feature, days, above, from], [, other, otherDays, below, to]] = [lower, upper].map(
    text => text.match(COMPARISON) ?? [],
  );
  if (!describedFeature(feature) || feature !== other || days !== otherDays) return null;
  if (above[0] !== '>' || below[0] !== '<' || ![from, to].every(end => /^[\d.]+d?$/.test(end))) return null;
  const x = t('bound.range', { a: boundInWords(feature, above, from), b: boundInWords(feature, below, to) });
  return phrase(feature, days, below, x);
}
