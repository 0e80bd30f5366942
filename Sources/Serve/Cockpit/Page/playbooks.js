// Starts a playbook from a template, and pauses, resumes or ends it.
import { may, number } from './api.js';
import { h, t, bestName, num, pct, playbookName, rich, topTier } from './ui.js';
import { inputField, InvalidField, openDialog, selectField } from './dialog.js';
import { apply, editButton, mayManage, review } from './edits.js';
import { caution } from './fit.js';
import { inWords } from './meaning.js';
import { figure } from './uplift.js';
import { definitionOf, reminderEdits, REMINDER_TAG, startingEdits, templates } from './templates.js';

/** @typedef {import('./edits.js').Edits} Edits */

/** @type {(reach: Object, isEstimate: boolean) => HTMLElement[]} Whom a playbook would have reached. */
export function reachFigures(reach, isEstimate) {
  const { detectable_lift: lift, detectable_lift_at_half: atHalf } = reach,
    count = key => figure(t(`reach.${key}`), h('b', {}, num(reach[key])));
  const sentences = [
    reach.conversion !== null && t('reach.conversion', { x: pct(reach.conversion, 1) }),
    lift !== null && t('reach.lift', { x: pct(lift) }),
    atHalf !== null && reach.holdout !== 0.5 && t('reach.half', { x: pct(atHalf) }),
    lift === null && atHalf === null && t('reach.no.lift'),
    isEstimate && t('reach.estimate'),
  ];
  return [
    h('h3', {}, t('reach.title')),
    h('dl', { class: 'results' }, ['triggered', 'entered', 'customers', 'held_out', 'actions'].map(count)),
    h('p', { class: 'footnote' }, sentences.filter(Boolean).join(' ')),
  ];
}

/** @type {(reach: Object) => Array} */
function outlook(reach) {
  if (!reach.triggered && reach.estimated.includes('clicks')) return [caution(t('reach.clicks'))];
  const verdict = reach.enough ? h('b', {}, t('reach.enough')) : caution(t(reach.holdout ? 'reach.few' : 'reach.blind'));
  return [reachFigures(reach, reach.estimated.length > 0), verdict];
}

/** @type {(preview: Object) => Array} */
const body = ({ reach }) => [h('p', {}, t('playbook.from.now')), reach.map(outlook)];

/** @type {(edits: Edits, campaigns: {name: string}[], values: Object<string, string>) => Promise<boolean>} */
function start(edits, campaigns, { template, to, holdout, code }) {
  const { tagRule, missing, ...keys } = templates(edits, topTier())[template],
    { tag } = keys.trigger,
    share = number(holdout.replace(',', '.')),
    taken = [...campaigns, ...playbooksOf(edits)].map(({ name }) => name);
  if (missing) throw new InvalidField('template', t('playbook.missing', { x: missing }));
  if (share === null || share >= 100) throw new InvalidField('holdout', t('oneoff.holdout.invalid'));
  let name = template;
  for (let n = 2; taken.includes(name); n += 1) name = `${template}_${n}`;
  const choices = { name, holdout: `${share}%`, ...(to && { to }), ...(code && { with: { code } }) },
    changes = startingEdits(edits, topTier(), { tagRule, ...keys }, choices),
    ownRule = tagRule && definitionOf(edits.objects, 'tag', tag)?.when;
  const overlaps = trigger => Object.entries(keys.trigger).every(([key, x]) => [trigger?.[key]].flat().includes(x)),
    twin = playbooksOf(edits).find(each => !each.paused && overlaps(each.definition?.trigger));
  const cautions = [
    twin && caution(t('playbook.twin', { name: playbookName(twin.name) })),
    changes.some(({ kind }) => kind === 'ladder') && caution(t('playbook.grace')),
    ownRule && ownRule !== tagRule && caution(h('span', {}, rich('playbook.own.tag', { x: inWords(ownRule) }))),
  ];
  return review(
    { revision: edits.revision, file: edits.file, changes },
    {
      title: t('playbook.title'),
      action: t('playbook.start'),
      body: preview => [cautions, body(preview)],
    },
  );
}

/** @type {(edits: ?Edits, campaigns: {name: string}[]) => (HTMLElement | false)} */
export const startButton = (edits, campaigns) =>
  mayManage() &&
  editButton(t('playbook.open'), 'primary', () => {
    const all = templates(edits, topTier()),
      choice = selectField('template', t('playbook.template'), Object.keys(all).map(key => [key, playbookName(key)])),
      description = h('p', { 'aria-live': 'polite' }),
      destinations = edits.destinations.map(({ name, kind }) => [name, name + t('aside', { x: kind })]);
    choice.onchange = () => {
      const key = choice.querySelector('select').value,
        { missing } = all[key];
      description.textContent = t(missing ? 'playbook.missing' : `audience.${key}`, { x: missing || bestName() });
    };
    choice.onchange();
    const fields = [
      choice,
      description,
      selectField('to', t('setting.to'), [...destinations, ['', t('playbook.topic')]]),
      inputField('holdout', t('oneoff.holdout'), { value: 20, required: true, inputmode: 'decimal' }, '%'),
      h('p', { class: 'small' }, t('playbook.holdout')),
      inputField('code', t('playbook.code'), { maxlength: 100 }),
    ];
    openDialog({ title: t('playbook.title'), action: t('edit.next'), fields }, values => start(edits, campaigns, values));
  });

/** @type {(edits: ?Edits) => Object[]} The running and the paused playbooks. */
export const playbooksOf = edits => edits?.objects.filter(({ kind }) => kind === 'playbook') ?? [];

/** @type {(edits: ?Edits, name: string) => ?Array} Whether a playbook is paused, and what this user may do with it. */
export function playbookControls(edits, name) {
  const playbook = playbooksOf(edits).find(each => each.name === name);
  if (!playbook) return null;
  const { paused, source, definition } = playbook,
    isOneOff = Boolean(definition?.trigger.once),
    { revision } = edits,
    which = t('aside', { x: playbookName(name) }),
    removal = kinds => ({ revision, changes: kinds.map(kind => ({ kind, name, definition: null })) });
  const button = (key, act) =>
    editButton([t(key), h('span', { class: 'sr' }, which)], 'button', () => act({ title: t(key) + which, action: t(key) }));
  const pause = words =>
    openDialog({ ...words, text: t(isOneOff ? 'playbook.end.text' : 'playbook.pause.text') }, () =>
      apply({ revision, changes: [{ kind: 'pause', name, definition: {} }] }),
    );
  const resume = words => review(removal(['pause']), { ...words, body }),
    end = words =>
      review(removal(paused ? ['playbook', 'pause'] : ['playbook']), { ...words, body: () => t('playbook.end.text') }),
    mayChange = mayManage() && !isOneOff;
  const repairs = definition?.trigger.tag === REMINDER_TAG && topTier() ? reminderEdits(edits.objects, topTier()) : [],
    isStale = repairs.length > 0;
  const buttons = [
    isStale && mayChange && button('playbook.update', words => review({ revision, changes: repairs }, words)),
    !paused && may('export') && button(isOneOff ? 'playbook.end' : 'playbook.pause', pause),
    paused && mayChange && button('playbook.resume', resume),
    source === 'edit' && mayChange && button('playbook.end', end),
  ];
  const notice = paused ? 'playbook.paused' : isStale && 'playbook.stale';
  return [notice && caution(t(notice)), h('div', { class: 'buttons' }, buttons)];
}
