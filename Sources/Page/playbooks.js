// Shows whom a playbook would have reached, and has the buttons that change, pause, resume or end it.
import { may } from './api.js';
import { h, t, num, pct, playbookName, topTier } from './ui.js';
import { openDialog } from './dialog.js';
import { apply, editButton, mayManage, review } from './edits.js';
import { caution } from './fit.js';
import { formLink } from './one-off.js';
import { figure } from './uplift.js';
import { reminderEdits, REMINDER_TAG } from './templates.js';

/** @typedef {import('./edits.js').Edits} Edits */

/** @type {(reach: Object) => HTMLElement} */
function totals(reach) {
  const counts = { ...reach, skipped: reach.triggered - reach.entered },
    count = (key, index) => figure(['', '− ', '− ', '= '][index] + t(`reach.${key}`), h('b', {}, num(counts[key])));
  return h('dl', { class: 'results' }, ['triggered', 'skipped', 'held_out', 'actions'].map(count));
}

/** @type {(reach: Object, isEstimate: boolean, figures?: typeof totals) => HTMLElement[]} Whom it would have reached. */
export function reachFigures(reach, isEstimate, figures = totals) {
  const { conversion, holdout, detectable_lift: lift, detectable_lift_at_half: atHalf } = reach,
    needed = rise => rise !== null && conversion * (1 + rise) < 1 && pct(conversion * (1 + rise), 1),
    helpsToRaise = !reach.enough && holdout < 0.5 && needed(atHalf) && needed(atHalf) !== needed(lift);
  const sentences = [
    t('reach.customers', { n: reach.customers }),
    conversion !== null && t('reach.conversion', { x: pct(conversion, 1) }),
    needed(lift) && t('reach.lift', { x: needed(lift) }),
    helpsToRaise && t('reach.half', { a: pct(+holdout, 2), x: needed(atHalf) }),
    !needed(lift) && !helpsToRaise && t('reach.no.lift'),
    isEstimate && t('reach.estimate'),
  ];
  return [h('h3', {}, t('reach.title')), figures(reach), h('p', { class: 'footnote' }, sentences.filter(Boolean).join(' '))];
}

/** @type {(reach: Object, figures?: typeof totals) => Array} The same, and whether that is enough for a verdict. */
export function outlook(reach, figures) {
  if (!reach.triggered && reach.estimated.includes('clicks')) return [caution(t('reach.clicks'))];
  const verdict = reach.enough ? h('b', {}, t('reach.enough')) : caution(t(reach.holdout ? 'reach.few' : 'reach.blind'));
  return [reachFigures(reach, reach.estimated.length > 0, figures), verdict];
}

/** @type {(playbook: {definition: ?Object, source: string}) => boolean} A one-off campaign is, until it is sent. */
export const isChangeable = ({ definition, source }) =>
  Boolean(definition) && (!definition.trigger.once || (source === 'edit' && Date.parse(definition.trigger.once) > Date.now()));

/** @type {(edits: ?Edits) => Object[]} The running and the paused playbooks. */
export const playbooksOf = edits => edits?.objects.filter(({ kind }) => kind === 'playbook') ?? [];

/** @type {(edits: ?Edits, id: ?string) => (Object | undefined)} For one that has ended, the recent history may have it. */
export const latestDefinition = (edits, id) =>
  playbooksOf(edits).find(({ name }) => name === id)?.definition ??
  edits?.history
    .flatMap(({ changes }) => changes)
    .find(({ kind, name, after }) => kind === 'playbook' && name === id && after)?.after;

/** @type {(edits: ?Edits, name: string, tools: ?Array) => *} What this user may do with a playbook, followed by `tools`. */
export function playbookControls(edits, name, tools) {
  const playbook = playbooksOf(edits).find(each => each.name === name);
  if (!playbook) return tools && h('div', { class: 'buttons' }, tools);
  const { paused, source, definition } = playbook,
    isOneOff = Boolean(definition?.trigger.once),
    { revision } = edits,
    which = t('aside', { x: playbookName(name) }),
    removal = kinds => ({ revision, changes: kinds.map(kind => ({ kind, name, definition: null })) });
  const button = (key, act) =>
    editButton([t(key), h('span', { class: 'sr' }, which)], 'button', () => act({ title: t(key) + which, action: t(key) }));
  const [stop, warning] = !isOneOff
    ? ['playbook.pause', 'playbook.pause.text']
    : isChangeable(playbook)
      ? ['playbook.cancel', 'playbook.cancel.text']
      : ['playbook.end', 'playbook.end.text'];
  const pause = words =>
    openDialog({ ...words, text: t(warning) }, () => apply({ revision, changes: [{ kind: 'pause', name, definition: {} }] }));
  const body = ({ reach }) => [h('p', {}, t('playbook.from.now')), reach.map(each => outlook(each))];
  const resume = words => review(removal(['pause']), { ...words, body }),
    end = words =>
      review(removal(paused ? ['playbook', 'pause'] : ['playbook']), { ...words, body: () => t('playbook.end.text') }),
    mayChange = mayManage() && !isOneOff;
  const repairs = definition?.trigger.tag === REMINDER_TAG && topTier() ? reminderEdits(edits.objects, topTier()) : [],
    isStale = repairs.length > 0;
  const link = { class: 'button', href: formLink({ change: name }) };
  const buttons = [
    mayManage() && isChangeable(playbook) && h('a', link, t('playbook.change'), h('span', { class: 'sr' }, which)),
    isStale && mayChange && button('playbook.update', words => review({ revision, changes: repairs }, words)),
    !paused && may('export') && button(stop, pause),
    paused && mayChange && button('playbook.resume', resume),
    source === 'edit' && mayChange && button('playbook.end', end),
  ];
  const notice = paused ? 'playbook.paused' : isStale && 'playbook.stale';
  return [notice && caution(t(notice)), h('div', { class: 'buttons' }, buttons, tools)];
}
