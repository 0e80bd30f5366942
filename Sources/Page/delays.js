// Words for what decides a tier besides its own rule: earlier rules, the margin, the hold and the grace period.
import { masked } from './api.js';
import { t, day, ladderName, ordered, pct, rungName, DAY, paragraph } from './ui.js';

/**
 * @typedef {{grace: number, hold: number, margin: string}} Settings A ladder's. The durations are in ms.
 * @typedef {{by_margin: number, by_hold: number, by_grace: number, grace_until: ?string}} Kept The customers who are on
 *   a rung although the rules select a worse one.
 */

const MOST_NAMED = 3;

/** @type {(ms: number) => string} */
const inDays = ms => t('n.days', { n: +(ms / DAY).toFixed(1) });

/** @type {(margin: string, rule?: ?string) => string} How far a customer may be from the thresholds of a rule. */
export function tolerance(margin, rule) {
  const flat = masked(rule ?? ''),
    hasOnly = (sign, opposite) => flat.includes(sign) && !flat.includes(opposite) && !/!\s*\(/.test(flat),
    side = hasOnly('>', '<') ? 'under' : hasOnly('<', '>') ? 'over' : 'both';
  return t(`margin.${side}`, { a: pct(1 - 1 / margin, 1), b: pct(margin - 1, 1) });
}

/** @type {(ladder: Settings & {rungs: {kept?: Kept}[]}) => string} It is empty without a grace period or a margin. */
export function delays({ grace, margin, rungs }) {
  const n = rungs.reduce((sum, r) => sum + (r.kept?.by_margin ?? 0), 0);
  return paragraph(
    grace && t('rules.grace', { days: inDays(grace) }),
    pendingMoves(rungs),
    margin > 1 && t('rules.leeway', { n }),
  );
}

/** @type {(ladder: Settings & {name: string, rungs: {rung: string}[]}) => string} The order, the margin and the hold. */
export const evaluation = ({ name, rungs, margin, hold }) =>
  paragraph(
    ladderName(name) + t('colon') + t('rules.order', { order: rungs.map(r => rungName(name, r.rung)).join(t('comma')) }),
    margin > 1 && t('rules.margin', { x: tolerance(margin) }),
    hold && t('rules.hold', { days: inDays(hold) }),
  );

/** @type {(ladder: {name: string, rungs: {rung: string}[]}, rung: string) => string} Ends a rung's sentence. */
export function precedence({ name, rungs }, rung) {
  const earlier = rungs.slice(0, rungs.findIndex(r => r.rung === rung)).map(r => rungName(name, r.rung)),
    list = new Intl.ListFormat(document.documentElement.lang, { type: 'disjunction' });
  if (earlier.length > MOST_NAMED) return t('rules.unless.earlier');
  return earlier.length ? t('rules.unless', { x: list.format(earlier) }) : '';
}

/** @type {(kept: ?Kept) => number} */
export const keptCount = kept => (kept ? kept.by_margin + kept.by_hold + kept.by_grace : 0);

/** @type {(kept: ?Kept, ladder: Settings, rung: string, rule: ?string) => string} It is empty if everybody qualifies. */
export function keptSentence(kept, { name, grace, hold, margin }, rung, rule) {
  if (!keptCount(kept)) return '';
  const reasons = [
    kept.by_margin && t('kept.margin', { n: kept.by_margin, x: tolerance(margin, rule) }),
    kept.by_hold && t('kept.hold', { n: kept.by_hold, days: inDays(hold) }),
    kept.by_grace && t('kept.grace', { n: kept.by_grace, days: inDays(grace), day: day(kept.grace_until) }),
  ].filter(Boolean);
  return t('kept', { tier: rungName(name, rung), x: reasons.join(t('semicolon')) });
}

/** @type {(key: string, waits: [number, ?string][]) => string} Each entry is a number of customers and a time. */
function waiting(key, waits) {
  const known = waits.filter(([, until]) => until),
    n = known.reduce((sum, [customers]) => sum + customers, 0);
  return n ? t(key, { n, day: day(Math.max(...known.map(([, until]) => Date.parse(until)))) }) : '';
}

/** @type {(rungs: {kept?: Kept}[]) => string} The downgrades that are in their grace period. */
export const pendingMoves = rungs => waiting('moves.pending', rungs.map(r => [r.kept?.by_grace, r.kept?.grace_until]));

/** @type {(moves: {customers: number, effective_at: ?string}[]) => string} A draft's moves that would have to wait. */
export const waitingMoves = moves => waiting('moves.waiting', moves.map(m => [m.customers, m.effective_at]));

/** @type {typeof waitingMoves} It counts downgrades, since the page cannot tell which of them a destination gets. */
export const waitingUpdates = moves => waiting('moves.updates', moves.map(m => [m.customers, m.effective_at]));

/** @type {(name: string) => string} Introduces a ladder beside the main one. */
export const otherLadder = name =>
  t('ladder.other.note', { name: ladderName(name), x: ordered(name).map(rung => rungName(name, rung)).join(t('comma')) });
