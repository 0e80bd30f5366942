// Starts a playbook from a template, and pauses, resumes or ends it.
import { address, may, scope } from './api.js';
import { h, t, bestName, num, pct, playbookName, rich, topTier } from './ui.js';
import { inputField, InvalidField, openDialog, selectField } from './dialog.js';
import { apply, editButton, mayManage, review } from './edits.js';
import { caution } from './fit.js';
import { inWords } from './meaning.js';
import { destinationField, holdoutField, holdoutOf } from './one-off.js';
import { figure } from './uplift.js';
import { definitionOf, reminderEdits, REMINDER_TAG, startingEdits, templates } from './templates.js';

/** @typedef {import('./edits.js').Edits} Edits */

/** @type {(reach: Object, isEstimate: boolean) => HTMLElement[]} Whom a playbook would have reached. */
export function reachFigures(reach, isEstimate) {
  const { conversion, detectable_lift: lift, detectable_lift_at_half: atHalf } = reach,
    needed = rise => rise !== null && conversion * (1 + rise) < 1 && pct(conversion * (1 + rise), 1),
    counts = { ...reach, skipped: reach.triggered - reach.entered },
    count = (key, index) => figure(['', '− ', '− ', '= '][index] + t(`reach.${key}`), h('b', {}, num(counts[key])));
  const sentences = [
    t('reach.customers', { n: reach.customers }),
    conversion !== null && t('reach.conversion', { x: pct(conversion, 1) }),
    needed(lift) && t('reach.lift', { x: needed(lift) }),
    needed(atHalf) && needed(atHalf) !== needed(lift) && t('reach.half', { x: needed(atHalf) }),
    !needed(lift) && !needed(atHalf) && t('reach.no.lift'),
    isEstimate && t('reach.estimate'),
  ];
  return [
    h('h3', {}, t('reach.title')),
    h('dl', { class: 'results' }, ['triggered', 'skipped', 'held_out', 'actions'].map(count)),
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
    taken = [...campaigns, ...playbooksOf(edits)].map(({ name }) => name);
  if (missing) throw new InvalidField('template', t('playbook.missing', { x: missing }));
  let name = template;
  for (let n = 2; taken.includes(name); n += 1) name = `${template}_${n}`;
  const choices = { name, holdout: `${holdoutOf(holdout)}%`, ...(to && { to }), ...(code && { with: { code } }) },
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

/** @type {(edits: ?Edits, campaigns: {name: string}[]) => HTMLElement} */
export const startButton = (edits, campaigns) =>
  editButton(t('playbook.open'), 'primary', () => {
    const all = templates(edits, topTier()),
      choice = selectField('template', t('playbook.template'), Object.keys(all).map(key => [key, playbookName(key)])),
      description = h('p', { 'aria-live': 'polite' });
    choice.onchange = () => {
      const key = choice.querySelector('select').value,
        { missing } = all[key];
      description.textContent = t(missing ? 'playbook.missing' : `audience.${key}`, { x: missing || bestName() });
    };
    choice.onchange();
    const fields = [
      choice,
      description,
      scope(address().q) && h('p', { class: 'warning' }, t('playbook.unfiltered')),
      destinationField(edits, ['', t('playbook.topic')]),
      holdoutField(),
      inputField('code', t('playbook.code'), { maxlength: 100 }),
    ];
    const words = { title: t('playbook.title'), text: t('playbook.text'), action: t('edit.next') };
    openDialog({ ...words, fields }, values => start(edits, campaigns, values));
  });

/** @type {(edits: ?Edits) => Object[]} The running and the paused playbooks. */
export const playbooksOf = edits => edits?.objects.filter(({ kind }) => kind === 'playbook') ?? [];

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
  return [notice && caution(t(notice)), h('div', { class: 'buttons' }, buttons, tools)];
}
