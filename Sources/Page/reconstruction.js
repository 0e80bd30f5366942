// Marks and explains the days that rfmd did not record, but computed from the orders.
import { h, t, icon, caution, dated, DAY, footnote } from './ui.js';

/**
 * @typedef {{running: boolean, failed?: boolean, from: ?string, until: ?string,
 *   estimates: {reason: string, until: string}[]}} Reconstruction
 * @typedef {'reconstructed' | 'estimated' | null} Origin How a figure came about. It is null for a recorded one.
 */

/** @type {(row: {reconstructed: boolean, estimated: boolean}) => Origin} The origin of a trend's point or a change. */
export const originOf = row => (row.estimated ? 'estimated' : row.reconstructed ? 'reconstructed' : null);

/** @type {(reconstruction: ?Reconstruction, days: string[]) => Origin} The origin of a figure that uses these days. */
export function originOn(reconstruction, days) {
  if (!reconstruction?.until) return null;
  const computed = days.filter(day => day >= reconstruction.from && day <= reconstruction.until);
  return originOf({
    reconstructed: computed.length > 0,
    estimated: computed.some(day => reconstruction.estimates.some(estimate => day <= estimate.until)),
  });
}

/** @type {(days: {from: string, to: string}) => string[]} The two days at whose ends a period's moves are measured. */
export const bounds = ({ from, to }) => [new Date(Date.parse(from) - DAY).toISOString().slice(0, 10), to];

/** @type {(origin: Origin) => ?HTMLElement} */
export const originTag = origin =>
  origin && h('span', { class: `tag origin ${origin}`, title: t(`origin.${origin}.note`) }, t(`origin.${origin}`));

/**
 * Returns whether a trend begins with a reconstruction of the data's first week.
 * @type {(reconstruction: ?Reconstruction, first: {day: string, reconstructed: boolean}) => boolean}
 */
export const beginsWithData = (reconstruction, first) =>
  first.reconstructed &&
  Date.parse(first.day) - Date.parse(reconstruction?.from) <= 7 * DAY &&
  !reconstruction.estimates.some(({ reason }) => reason === 'rolled_up_orders');

/** @type {(reconstruction: ?Reconstruction, origins: Origin[]) => ?HTMLElement} Explains these origins. */
export function originDetails(reconstruction, origins) {
  if (!reconstruction?.until || !origins.some(Boolean)) return null;
  const reasons = origins.includes('estimated') ? reconstruction.estimates : [];
  return footnote(
    t('origin.days', { a: dated(reconstruction.from), b: dated(reconstruction.until) }),
    reasons.map(({ reason, until }) => [' ', t(`origin.${reason}`, { day: dated(until) })]),
  );
}

/** @type {(reconstruction: ?Reconstruction) => ?HTMLElement} */
export function replayNotice(reconstruction) {
  if (reconstruction?.running) return h('p', { class: 'working' }, icon('wait'), t('origin.running'));
  return reconstruction?.failed ? caution(t('origin.failed')) : null;
}
