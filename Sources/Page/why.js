// Why a rule holds for a customer or does not: those of its comparisons that decide, in words where we have some.
import { h, t, icon, num, pct, exactMoney, rungName, ladderName, describedFeature, DAY } from './ui.js';
import { inWords } from './meaning.js';
import { standing } from './sentences.js';
import { COMPARISON, OPPOSITE, attributeType, ruleDate, threshold } from './terms.js';

// The rule as a tree of its comparisons, which stand in it as they are written. null: it cannot be read so.
function tree(rule, conditions, isFitted) {
  let at = 0,
    next = 0;
  const take = word => {
    while (/\s/.test(rule[at] ?? '')) at += 1;
    const found = rule.startsWith(word, at);
    if (found) at += word.length;
    return found;
  };
  function one() {
    if (next < conditions.length && take(conditions[next].condition)) {
      const condition = conditions[next];
      next += 1;
      return { condition, holds: condition.holds };
    }
    if (take('!')) {
      const kid = one();
      return { not: kid, holds: !kid.holds };
    }
    if (take('(')) {
      const kid = any();
      if (!take(')')) throw at;
      return kid;
    }
    if (take('fitted')) return { condition: { condition: 'fitted', holds: isFitted }, holds: isFitted };
    if (take('true')) return { all: [], holds: true };
    if (take('false')) return { any: [], holds: false };
    throw at;
  }
  const all = () => {
    const kids = [one()];
    while (take('&&')) kids.push(one());
    return kids.length > 1 ? { all: kids, holds: kids.every(k => k.holds) } : kids[0];
  };
  const any = () => {
    const kids = [all()];
    while (take('||')) kids.push(all());
    return kids.length > 1 ? { any: kids, holds: kids.some(k => k.holds) } : kids[0];
  };
  try {
    const whole = any();
    take('');
    return at === rule.length ? whole : null;
  } catch {
    return null;
  }
}

// What holds, holds because of these; what does not, lacks these. Of several ways to a rung the shortest is told.
function telling(node, not = false) {
  if (node.condition) return [{ ...node.condition, not, holds: node.condition.holds !== not }];
  if (node.not) return telling(node.not, !not);
  const holds = node.holds !== not,
    together = (node.any === undefined) !== not,
    kids = node.all ?? node.any,
    parts = kids.filter(k => (k.holds !== not) === holds).map(k => telling(k, not));
  return together === holds ? kids.flatMap(k => telling(k, not)) : holds ? (parts[0] ?? []) : parts.flat();
}
const shortest = node =>
  node.any && !node.holds
    ? node.any.map(shortest).reduce((a, b) => (isEasier(b, a) ? b : a))
    : node.all
      ? { ...node, all: node.all.map(shortest) }
      : node;
// Nothing that a customer does can bring about a fit or a threshold that is absent, so such a way is the longest.
const effort = c =>
  c.holds ? 0 : c.condition === 'fitted' ? 10000 : c.threshold === null && c.unit !== 'condition' ? 100 : 1;
const lacks = node => telling(node).reduce((sum, c) => sum + effort(c), 0);
// Of two alternative bounds of the same thing, the wider one is enough.
const isEasier = (a, b) => lacks(a) < lacks(b) || (a.condition && b.condition && isWider(a.condition, b.condition));
export function reasons(rule, conditions, isFitted = false) {
  const whole = rule && tree(rule, conditions, isFitted);
  return whole ? telling(shortest(whole)) : conditions;
}

// Value and threshold never look the same when they are not.
function amount(x, other, unit, feature) {
  if (x === null) return t('nothing');
  if (unit === 'money') return exactMoney(x);
  if (unit === 'text') return x;
  const [a, b] = unit === 'duration' ? [x / DAY, other / DAY] : [x, other];
  const shownAs = describedFeature(feature)?.unit;
  if (shownAs === 'date') return ruleDate(x);
  if (shownAs === 'ratio') return pct(a, a !== b && pct(a) === pct(b) ? 4 : 0);
  // Elapsed time has a decimal place, so that it does not seem to contradict the count of calendar days.
  let digits = feature === 'since_order' ? 1 : 0;
  while (
    digits < 6 &&
    (a === b
      ? !Number.isInteger(+a.toFixed(6)) && digits < 2
      : num(a, digits) === num(b, digits) || (digits < 1 && Math.abs(a) < 10 && !Number.isInteger(a)))
  )
    digits += 1;
  return unit === 'duration' || shownAs === 'days'
    ? t('n.days', { n: digits ? num(a, digits) : feature === 'typical_gap' ? Math.round(a) : Math.floor(a) })
    : num(a, digits);
}

const state = holds =>
  h(
    'span',
    { class: 'state' },
    icon(holds ? 'check' : 'cross', 14),
    h('span', { class: 'sr' }, t(holds ? 'holds' : 'fails')),
  );

const READS_PORTRAIT = /\bcustomer\.|\b(top|clicks|since)\(|\b(orders|spend|average_order)\([^)]*,/;

// A condition on the portrait is shown whole, and with its value if it has one.
function portraitLine(c, kind) {
  const isDate = attributeType(c.condition.match(/^customer\.(\w+)/)?.[1]) === 'date',
    negated = /[<>=]|\bin\b/.test(c.condition) ? `!(${c.condition})` : `!${c.condition}`,
    value = () => (isDate && c.value !== null ? ruleDate(+c.value) : amount(c.value, c.threshold, c.unit));
  return h(
    'li',
    kind,
    state(c.holds),
    h('span', { class: 'condition' }, inWords(c.not ? negated : c.condition)),
    c.unit === 'condition' ? null : h('b', {}, value()),
  );
}

function thresholdOrigin(text) {
  const [base] = text.match(/\b(base_risk|usual_gap|typical_gap)\b/) ?? [];
  // The line shows the threshold's value, so it does not spell out a sum.
  return threshold(text, (_, number) => number) ?? (base && t('term.from', { what: t(`term.${base}`) }));
}

function line(c, mustStop) {
  const kind = { class: c.holds ? 'holds' : 'fails' };
  if (c.condition === 'fitted')
    return h('li', kind, state(c.holds), h('span', { class: 'condition' }, t(c.not ? 'fitted.no' : 'fitted.yes')));
  if (c.unit === 'condition' || READS_PORTRAIT.test(c.condition)) return portraitLine(c, kind);
  const [, feature, window, op, right] = c.condition.match(COMPARISON) ?? [];
  const isKnown = describedFeature(feature) !== undefined,
    isLadder = c.unit === 'text' && /^\w+$/.test(feature ?? ''),
    name = x =>
      isLadder && x !== null ? rungName(feature, x) : amount(x, x === c.value ? c.threshold : c.value, c.unit, feature);
  const origin = right && ((!c.not && standing(c.condition)) || thresholdOrigin(right)),
    sign = c.not ? OPPOSITE[op] : op,
    isDate = feature === 'today' && !isLadder,
    words = isKnown || isLadder;
  return h(
    'li',
    kind,
    state(c.holds),
    h(
      'span',
      { class: 'condition' },
      isLadder
        ? ladderName(feature)
        : isKnown
          ? t(`feature.${feature}`, { n: +window })
          : inWords(c.not ? `!(${c.condition})` : c.condition),
    ),
    h('b', {}, name(c.value)),
    h(
      'span',
      { class: 'needs' },
      c.threshold === null
        ? t('needs.absent')
        : words
          ? isDate
            ? t(`date.${sign}`, { x: name(c.threshold) })
            : t(mustStop ? 'applies' : 'needs', { x: t(`sign.${sign}`, { x: name(c.threshold) }) })
          : t('compared', { x: name(c.threshold) }),
      origin ? t('aside', { x: [origin].flat(Infinity).join('') }) : '',
    ),
  );
}
const side = c =>
  c.unit === 'text' || c.threshold === null || c.condition.startsWith('today')
    ? null
    : (c.condition
        .match(/^(\w+(?:\(\w+\))?)\s*([<>])/)
        ?.slice(1)
        .join('') ?? null);
const isWider = (a, b) =>
  side(a) !== null &&
  side(a) === side(b) &&
  a.not === b.not &&
  (side(a).endsWith('>') ? +a.threshold < +b.threshold : +a.threshold > +b.threshold);
// Of several bounds of the same thing on the same side only the narrowest decides.
const narrowest = conditions => conditions.filter(c => !conditions.some(other => isWider(c, other)));
// `fit` is the response's description of the fit. Rules see its model only if it is in force. `mustStop` says that
// the customer has to escape the conditions, so they are not worded as requirements.
export const bars = (rule, conditions, fit, mustStop = false) =>
  h(
    'ul',
    { class: 'conditions' },
    narrowest(reasons(rule, conditions, fit.state === 'in_force' && !fit.no_model))
      .filter(c => c.condition !== 'fitted' || !c.holds)
      .map(c => line(c, mustStop)),
  );
