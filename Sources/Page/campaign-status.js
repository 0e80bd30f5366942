// Says whether a campaign is running, waiting or sent, and where its card belongs.
import { href, names } from './api.js';
import { h, t, clock, day, DAY } from './ui.js';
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
 * @property {?('starting'|'running'|'paused'|'ended'|'scheduled'|'waiting'|'sending'|'sent'|'unconfirmed'|'unsent')} status
 */

// Customers can enter for an hour after the send, or after the quiet hours. Delivery usually takes minutes.
const SPREAD_MS = 3600000,
  DELIVERY_MS = 600000;

/** @type {(campaign: ?Campaign, key: string) => number} */
const total = (campaign, key) => campaign?.arms.reduce((sum, arm) => sum + arm[key], 0) ?? 0;

/** @type {(campaign: ?Campaign, sentAt: number, isActive: boolean, isQuiet: boolean) => Card['status']} */
function oneOffStatus(campaign, sentAt, isActive, isQuiet) {
  if (isActive && sentAt > Date.now()) return 'scheduled';
  const postponed = campaign?.postponed_until,
    enteredBy = postponed ? Date.parse(postponed) + SPREAD_MS : sentAt,
    recipients = total(campaign, 'entered'),
    hasSkips = Object.values(campaign?.skipped ?? {}).some(Boolean),
    hasEntered = postponed ? Date.now() > enteredBy : recipients > 0 || hasSkips;
  if (hasEntered && total(campaign, 'delivered') >= recipients) return recipients ? 'sent' : 'unsent';
  if (isActive && Date.now() < enteredBy + (recipients ? DELIVERY_MS : SPREAD_MS)) return isQuiet ? 'waiting' : 'sending';
  return recipients ? 'unconfirmed' : 'unsent';
}

/** @type {(answer: {campaigns: Campaign[], quiet_until: ?string}, edits: ?Object) => Card[]} */
export function cardsOf({ campaigns, quiet_until: quietUntil }, edits) {
  const groups = new Map(playbooksOf(edits).map(({ name }) => [`playbook ${name}`, { id: name, phases: [] }]));
  for (const campaign of campaigns) {
    const id = campaign.playbook ?? campaign.name,
      key = `${campaign.kind} ${id}`,
      others = groups.get(key)?.phases ?? [];
    // Only the configured phase has a trigger.
    groups.set(key, { id, phases: campaign.selection?.trigger ? [campaign, ...others] : [...others, campaign] });
  }
  const cards = [...groups.values()].map(({ id, phases, phases: [current] }) => {
    if (current && current.kind !== 'playbook')
      return { id, phases, selection: current.selection, startedAt: Date.parse(current.first_entry_at) || 0 };
    const { definition, paused } = playbooksOf(edits).find(({ name }) => name === id) ?? {},
      selection = current?.selection ?? (definition && { trigger: definition.trigger, where: definition.when }),
      once = selection?.trigger.once,
      adds = ({ kind, name, before }) => kind === 'playbook' && name === id && !before,
      defines = ({ kind, name, after }) => kind === 'playbook' && name === id && after,
      edited = edits?.history.find(({ changes }) => changes.some(once ? defines : adds)),
      startedAt = Math.max(Date.parse(edited?.time) || 0, Date.parse(once) || 0),
      usual = paused ? 'paused' : current?.selection ? 'running' : definition ? 'starting' : 'ended',
      isActive = !edits || Boolean(definition),
      status = once && !paused ? oneOffStatus(current, startedAt, isActive, Boolean(quietUntil)) : usual;
    return { id, phases, selection, definition: latestDefinition(edits, id), startedAt, status };
  });
  // Entries and verdicts do not move a card. What began within a day is first, and the playbooks in use follow.
  const rank = ({ startedAt, status }) =>
    Date.now() - startedAt < DAY ? 0 : ['starting', 'running', 'paused'].includes(status) ? 1 : 2;
  return cards.sort((a, b) => rank(a) - rank(b) || b.startedAt - a.startedAt || a.id.localeCompare(b.id));
}

/** @type {(card: Card) => boolean} Whether its numbers may change by the second. */
export const isChanging = ({ status, startedAt }) =>
  Boolean(status) && Math.abs(Date.now() - startedAt) < (status === 'sending' ? DELIVERY_MS : 60000);

/** @type {(card: Card, quietUntil: ?string) => Array} What the status means, unless that is obvious. */
export function statusNotes({ status, startedAt, phases: [current] }, quietUntil) {
  const counts = { a: total(current, 'delivered'), b: total(current, 'entered') },
    link = status === 'unconfirmed' && h('a', { class: 'text', href: href('operations') }, t('nav.operations'));
  return [
    status === 'scheduled' &&
      h('p', {}, t('campaign.scheduled', { day: day(startedAt), time: clock(startedAt), zone: names.zone })),
    current?.waiting > 0 && h('p', {}, t('campaign.waiting', { n: current.waiting })),
    ['running', 'waiting', 'unconfirmed'].includes(status) && quietNotice(quietUntil),
    ['sending', 'unconfirmed', 'unsent'].includes(status) && h('p', {}, t(`campaign.status.${status}.text`, counts), link),
  ];
}
