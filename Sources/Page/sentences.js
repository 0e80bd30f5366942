// Words a comparison as a manager would say it, with the values of the fit in force.
import { names } from './api.js';
import { h, t, rich, num, pct, exactMoney, money, describedFeature, DAY } from './ui.js';
import { COMPARISON, STATISTIC, lowered } from './terms.js';

const MODEL_VALUE = /(?<![\w.])(churn_risk|base_risk|p_alive|expected_orders|expected_spend|horizon)\b/;
const SILENCE = { recency: 'silence', since_order: 'silence', idle: 'absence' };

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
  return (!hasModel() && MODEL_VALUE.test(text)) || fittedValue(right) === null ? false : null;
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

/** @type {(feature: string, right: string) => ?string} The right side of a comparison. */
function limit(feature, right) {
  const [, number, isDays] = right.match(/^([\d.]+)(d)?$/) ?? [];
  if (number) return quantity(feature, number * (isDays ? DAY : 1), true);
  const [, factor, gap, extra] = bare(right).match(/^(?:([\d.]+)\*)?(usual_gap|typical_gap)(?:\+(\d+)d)?$/) ?? [];
  if (gap) {
    const what = t(`term.${gap}`),
      x = factor ? t('term.times', { x: factor, what }) : what;
    return extra ? t('term.plus', { x, days: t('n.days', { n: +extra }) }) : x;
  }
  const value = fittedValue(right);
  return typeof value === 'number' ? quantity(feature, value, false) : null;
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

/** @type {(text: string) => ?HTMLElement} What a multiple of the forecast period comes to today. */
export function horizonDays(text) {
  const bound = text.includes('horizon') ? recencyBound(text) : null;
  return bound && h('span', { class: 'fitted' }, t('aside', { x: t('n.days', { n: bound.days }) }));
}

/** @type {(text: string) => ?number} `churn_risk >= (a + b * base_risk) / (a + b)` is a fall by a / (a + b). */
export function fallInChance(text) {
  const [, a, b = 1, sum] = bare(text).match(/^churn_risk>=\(([\d.]+)\+(?:([\d.]+)\*)?base_risk\)\/([\d.]+)$/) ?? [];
  return sum > 0 && Math.abs(sum - a - b) < 1e-9 ? a / sum : null;
}

/** @type {(text: string) => ?string} Returns null if the comparison has only its literal wording. */
export function sentence(text) {
  const [, feature, days, sign, right] = text.match(COMPARISON) ?? [];
  if (!describedFeature(feature) || feature === 'today') return null;
  if (bare(text) === 'orders_total==1') return t('say.once');
  const bound = recencyBound(text),
    value = bound ? t('n.days', { n: bound.days }) : limit(feature, right),
    origin = standing(text),
    x = t(`bound.${sign}`, { x: value });
  if (origin && right.startsWith('percentile')) return value ? origin + t('colon') + x : origin;
  if (!value || (!origin && /^[a-z]+\(/.test(right))) return null;
  const aside = origin ? t('aside', { x: lowered(origin) }) : '';
  if (feature in SILENCE && /[<>]/.test(sign)) return t(`say.${SILENCE[feature]}.${sign[0]}`, { x }) + aside;
  if (feature === 'orders' || feature === 'orders_total') return t(`say.${feature}`, { x, n: +days }) + aside;
  return t('say.value', { what: subject(feature, days), x }) + aside;
}
