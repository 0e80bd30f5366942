// Says whether a campaign is running, waiting or sent, and where its card belongs.
import { href, names } from './api.js';
import { h, t, caution, clock, day, DAY } from './ui.js';
import { quietNotice } from './one-off.js';
import { latestDefinition, playbooksOf } from './playbooks.js';

/**
 * @typedef {import('./uplift.js').Campaign} Campaign
 * @typedef {Object} Card
 * @property {string} id The name in edits and events.
 * @property {Campaign[]} phases The current one is first. A paused or starting playbook may have none.
 * @property {?Object} selection
 * @property {?Object} [definition] Its latest one, if the history of edits still has it.
 * @property {number} startedAt In ms, or 0 if that is unknown.
 * @property {?('starting'|'running'|'paused'|'ended'|'scheduled'|'waiting'|'sending'|'sent'|'stopped'|'unconfirmed'|'undelivered'|'unsent')} status
 * @property {number} [skipped] The messages that the sender has skipped, because the customer or their inbox had one.
 * @property {[string, number][]} [undelivered] The messages that the sender has given up, by their cause.
 * @property {boolean} [isCorrected] Whether a later campaign was filled in from it.
 */

// Customers can enter for an hour after the send, or after the quiet hours. Delivery usually takes minutes.
const SPREAD_MS = 3600000,
  DELIVERY_MS = 600000;
// rfmd itself removes a one-off campaign only after its messages have expired.
const EXPIRY_MS = 3 * DAY;

/** @type {(campaign: ?Campaign, key: string) => number} */
const total = (campaign, key) => campaign?.arms.reduce((sum, arm) => sum + arm[key], 0) ?? 0;

/** @type {(delivery: ?{destinations: Object[]}, id: string) => number} */
const skippedBySender = (delivery, id) =>
  (delivery?.destinations ?? [])
    .flatMap(({ actions }) => actions ?? [])
    .reduce((sum, arm) => sum + (arm.playbook === id ? arm.skipped_cap + arm.skipped_again : 0), 0);

/** @type {(delivery: ?{destinations: Object[]}, id: string) => [string, number][]} */
function undeliveredOf(delivery, id) {
  const counts = new Map();
  for (const { playbook, cause, count } of (delivery?.destinations ?? []).flatMap(({ undelivered }) => undelivered ?? []))
    if (playbook === id) counts.set(cause, (counts.get(cause) ?? 0) + count);
  return [...counts];
}

/**
 * A one-off campaign is active while it is configured, and stopped if a user removed it before its messages expired.
 * @type {(campaign: ?Campaign, sentAt: number,
 *   facts: {isActive: boolean, isQuiet: boolean, isStopped: boolean, skipped: number, givenUp: number}) => Card['status']}
 */
function oneOffStatus(campaign, sentAt, { isActive, isQuiet, isStopped, skipped, givenUp }) {
  if (isActive && sentAt > Date.now()) return 'scheduled';
  const postponed = campaign?.postponed_until,
    enteredBy = postponed ? Date.parse(postponed) + SPREAD_MS : sentAt,
    recipients = total(campaign, 'entered'),
    hasSkips = Object.values(campaign?.skipped ?? {}).some(Boolean),
    hasEntered = postponed ? Date.now() > enteredBy : recipients > 0 || hasSkips;
  if (hasEntered && total(campaign, 'delivered') + skipped >= recipients) return recipients ? 'sent' : 'unsent';
  if (hasEntered && givenUp && total(campaign, 'delivered') + skipped + givenUp >= recipients)
    return total(campaign, 'delivered') ? 'sent' : 'undelivered';
  if (isStopped && recipients) return 'stopped';
  if (isActive && Date.now() < enteredBy + (recipients ? DELIVERY_MS : SPREAD_MS)) return isQuiet ? 'waiting' : 'sending';
  return recipients ? 'unconfirmed' : 'unsent';
}

/** @type {(campaign: ?Campaign, playbook: {definition: ?Object, paused: ?boolean}) => Card['status']} */
function playbookStatus(campaign, { definition, paused }) {
  if (paused) return 'paused';
  if (campaign?.selection) return 'running';
  return definition ? 'starting' : 'ended';
}

/** @type {(edits: ?Object, id: string, matches: Function) => number} The time of the latest such edit, or NaN. */
function editedAt(edits, id, matches) {
  const isWanted = change => change.kind === 'playbook' && change.name === id && matches(change);
  return Date.parse(edits?.history.find(({ changes }) => changes.some(isWanted))?.time);
}

/** @type {(group: {id: string, phases: Campaign[]}, edits: ?Object, delivery: ?Object, isQuiet: boolean) => Card} */
function cardOf({ id, phases }, edits, delivery, isQuiet) {
  const [current] = phases;
  if (current && current.kind !== 'playbook')
    return { id, phases, selection: current.selection, startedAt: Date.parse(current.first_entry_at) || 0 };

  const { definition, paused } = playbooksOf(edits).find(({ name }) => name === id) ?? {};
  const selection = current?.selection ?? (definition && { trigger: definition.trigger, where: definition.when });
  const undelivered = undeliveredOf(delivery, id);
  const card = { id, phases, selection, undelivered, definition: latestDefinition(edits, id) };
  const once = selection?.trigger.once;
  if (!once) {
    const addedAt = editedAt(edits, id, ({ before }) => !before) || 0;
    return { ...card, startedAt: addedAt, skipped: 0, status: playbookStatus(current, { definition, paused }) };
  }

  // A one-off campaign starts at its time, or at its last edit if that is later.
  const startedAt = Math.max(editedAt(edits, id, ({ after }) => after) || 0, Date.parse(once) || 0);
  const isActive = !edits || Boolean(definition);
  const isStopped = !isActive && editedAt(edits, id, ({ after }) => !after) < startedAt + EXPIRY_MS;
  const skipped = skippedBySender(delivery, id);
  const givenUp = undelivered.reduce((sum, [cause, count]) => sum + (cause === 'in_doubt' ? 0 : count), 0);
  const status = paused ? 'paused' : oneOffStatus(current, startedAt, { isActive, isQuiet, isStopped, skipped, givenUp });
  return { ...card, startedAt, skipped, status };
}

/** @type {(answer: {campaigns: Campaign[], quiet_until: ?string}, edits: ?Object, delivery?: Object) => Card[]} */
export function cardsOf({ campaigns, quiet_until: quietUntil }, edits, delivery) {
  const groups = new Map(playbooksOf(edits).map(({ name }) => [`playbook ${name}`, { id: name, phases: [] }]));
  for (const campaign of campaigns) {
    const id = campaign.playbook ?? campaign.name,
      key = `${campaign.kind} ${id}`,
      others = groups.get(key)?.phases ?? [];
    // Only the configured phase has a trigger.
    groups.set(key, { id, phases: campaign.selection?.trigger ? [campaign, ...others] : [...others, campaign] });
  }
  const cards = [...groups.values()].map(group => cardOf(group, edits, delivery, Boolean(quietUntil)));
  // A correction takes the salt of the campaign that it corrects.
  const salt = ({ id, definition }) => definition?.salt ?? id;
  for (const card of cards) card.isCorrected = cards.some(other => salt(other) === salt(card) && other.startedAt > card.startedAt);
  // Cards that began within a day come first, then the playbooks in use, then the rest.
  const rank = ({ startedAt, status }) =>
    Date.now() - startedAt < DAY ? 0 : ['starting', 'running', 'paused'].includes(status) ? 1 : 2;
  return cards.sort((a, b) => rank(a) - rank(b) || b.startedAt - a.startedAt || a.id.localeCompare(b.id));
}

/** @type {(card: Card) => boolean} Whether its numbers may change by the second. */
export const isChanging = ({ status, startedAt }) =>
  Boolean(status) && Math.abs(Date.now() - startedAt) < (status === 'sending' ? DELIVERY_MS : 60000);

/** @type {(card: Card, quietUntil: ?string) => Array} What the status means, unless that is obvious. */
export function statusNotes({ status, startedAt, skipped, undelivered = [], selection, phases: [current] }, quietUntil) {
  const counts = { a: total(current, 'delivered'), b: total(current, 'entered') },
    // The trigger of a one-off campaign ends only if its time was missed.
    missed = selection?.trigger?.once ? current?.skipped?.ended : 0,
    link = status === 'unconfirmed' && h('a', { class: 'text', href: href('operations') }, t('nav.operations'));
  return [
    status === 'scheduled' &&
      h('p', {}, t('campaign.scheduled', { day: day(startedAt), time: clock(startedAt), zone: names.zone })),
    current?.waiting > 0 && h('p', {}, t('campaign.waiting', { n: current.waiting })),
    ['running', 'waiting', 'unconfirmed'].includes(status) && quietNotice(quietUntil),
    ['sending', 'stopped', 'unconfirmed', 'unsent'].includes(status) &&
      h('p', {}, t(`campaign.status.${status}.text`, counts), link),
    missed > 0 && h('p', {}, t('campaign.missed', { n: missed })),
    skipped > 0 && h('p', {}, t('campaign.skipped', { n: skipped })),
    undelivered.map(([cause, n]) => caution(t(`campaign.undelivered.${cause}`, { n }))),
  ];
}
