// A manager's tools in the Rules view: Apply, labels, presets, removal, and the history with Undo.
import { address, ask, href, keep, typed } from './api.js';
import { h, t, small, clock, day, rungName, topTier, zh, DAY, whose, caution } from './ui.js';
import { inputField, openDialog, selectField } from './dialog.js';
import { difference, differs, isOneOff, objectName } from './difference.js';
import { apply, editButton, review } from './edits.js';
import { foldedCard } from './fit.js';
import { withReminder } from './templates.js';
import { authorName, knownReason } from './refusals.js';

/**
 * @typedef {import('./edits.js').Edits} Edits
 * @typedef {{key?: string, ladder?: string, rung?: string, warning?: string, tag?: string}} Rule
 */

const PAGE_SIZE = 5;

/** @type {(edits: Edits, rule: Rule) => (Object | undefined)} The ladder, warning or tag that a rule belongs to. */
const objectOf = (edits, rule) => edits.objects.find(({ kind, name, definition }) => definition && rule[kind] === name);

/** @type {(edits: Edits, rules: Rule[], alter: (part: Object, rule: Rule) => void) => import('./edits.js').Edit[]} */
const changesTo = (edits, rules, alter) =>
  edits.objects.flatMap(object => {
    const own = rules.filter(rule => objectOf(edits, rule) === object),
      { kind, name, definition } = JSON.parse(JSON.stringify(object));
    for (const rule of own) alter(definition.rungs?.find(({ name }) => name === rule.rung) ?? definition, rule);
    return own.length ? [{ kind, name, definition }] : [];
  });

/** @type {(edits: Edits, changed: () => Rule[]) => HTMLElement} Applies the draft that the address holds. */
export const applyButton = (edits, changed) =>
  editButton(t('edit.apply'), 'primary', async () => {
    // The draft still has the last valid number of such a field.
    const invalid = document.querySelector('.editor input[aria-invalid=true]');
    if (invalid) return invalid.focus();
    const { q } = address(),
      changes = changesTo(edits, changed(), (part, rule) => (part.when = typed(q[rule.key]))),
      revision = /^\d+$/.test(q.revision) ? Math.min(+q.revision, edits.revision) : edits.revision;
    // Once the user knows of the other change, their draft continues from it.
    const onConflict = () => keep({ ...q, revision: null });
    const draft = { revision, file: edits.file, changes: withReminder(edits, topTier(), changes) };
    if (!(await review(draft, { title: t('edit.review'), onConflict }))) return;
    location.hash = href('rules');
    scrollTo(0, 0);
  });

/** @type {(edits: Edits, rule: Rule) => void} */
function rename(edits, rule) {
  const language = zh() ? 'zh' : 'en',
    title = t('edit.rename.title', { name: rungName(rule.ladder, rule.rung) }),
    labels = objectOf(edits, rule).definition.rungs.find(({ name }) => name === rule.rung)?.label ?? {},
    fields = [...new Set([language, 'en', 'zh', ...Object.keys(labels)])].map(key =>
      inputField(key, { en: 'English', zh: '中文' }[key] ?? key, { value: labels[key], required: key === language }),
    );
  openDialog({ title, action: t('edit.next'), fields }, values => {
    const label = Object.fromEntries(Object.entries({ ...labels, ...values }).filter(([, text]) => text.trim())),
      changes = changesTo(edits, [rule], rung => (rung.label = label));
    return review({ revision: edits.revision, file: edits.file, changes }, { title });
  });
}

/** @type {(edits: ?Edits, rule: Rule) => ?HTMLElement} Renames a rung, or removes an object that an edit defines. */
export function ruleButton(edits, rule) {
  const object = edits && objectOf(edits, rule),
    label = (key, x) => [t(key), whose(x)];
  if (object && rule.rung)
    return editButton(label('edit.rename', rungName(rule.ladder, rule.rung)), 'text', () => rename(edits, rule));
  if (object?.source !== 'edit') return null;
  const draft = { revision: edits.revision, changes: [{ kind: object.kind, name: object.name, definition: null }] };
  return editButton(label('edit.remove', objectName(object)), 'text', () => review(draft, { title: t('edit.review') }));
}

/** @type {(edits: Edits) => HTMLElement} */
export const presetButton = ({ presets, revision }) =>
  editButton(t('edit.preset'), 'button', () => {
    const title = t('edit.preset.title'),
      fields = [selectField('preset', title, presets.map(name => [name, t(`preset.${name}`)]))];
    openDialog({ title, text: t('edit.preset.text'), action: t('edit.next'), fields }, ({ preset }) =>
      review({ revision, preset }, { title: t(`preset.${preset}`) }),
    );
  });

/** @type {(history: Object[], change: Object) => Object} The newest change to the same object. */
const latest = (history, { kind, name }) =>
  history.flatMap(({ changes }) => changes).find(other => other.kind === kind && other.name === name);

/** @type {(entry: Object) => boolean} Whether it ends overridden edits. Release 0.4.0 did that by itself, as `rfmd`. */
const isOverride = ({ discards_overridden, author, changes }) =>
  discards_overridden || (author === 'rfmd' && !changes.some(isOneOff));

/** @type {(entry: Object) => boolean} */
const isOfRules = entry => !isOverride(entry) && entry.changes.every(({ kind }) => !['playbook', 'pause'].includes(kind));

/** @type {(edits: ?Edits, rule: Rule) => boolean} */
export function isJustChanged(edits, rule) {
  const last = edits?.history[0],
    isRecent = last && Date.now() - Date.parse(last.time) < DAY;
  return Boolean(isRecent && isOfRules(last) && last.changes.some(each => rule[each.kind] === each.name));
}

/** @type {(objects: Object[]) => string} */
const namesOf = objects => objects.map(objectName).join(t('comma'));

/** @type {(edits: Edits) => HTMLElement} It needs no preview, because the file decides these objects either way. */
const discardOverriddenButton = ({ revision, file, overridden }) =>
  editButton(t('edit.overridden.discard'), 'text', () => {
    const title = t('edit.overridden.discard'),
      text = t('edit.overridden.text', { name: namesOf(overridden) });
    openDialog({ title, text, action: title }, () => apply({ revision, file, discard: 'overridden' }));
  });

/** @type {(edits: Edits, only?: string) => Array} Says which edits are not in force, of `only` one kind or of all. */
export function editNotices(edits, only) {
  const { revision, file, settled, history } = edits,
    isShown = ({ kind }) => kind === (only ?? kind),
    inForce = ({ kind, name }) => objectOf(edits, { [kind]: name })?.definition ?? null,
    overridden = edits.overridden.filter(isShown),
    // An edit that was moved into the file is not lost.
    lost = overridden.filter(each => differs(each.definition, inForce(each))),
    moved = overridden.filter(each => !lost.includes(each)),
    sentence = (key, objects) => objects.length > 0 && [t(key, { name: namesOf(objects) }), ' '];
  const leftOut = ({ kind, name, problem }) => {
    // Undo would not do, because the edit before this one may be just as unusable.
    const draft = { revision, file, changes: [{ kind, name, definition: inForce({ kind, name }) }] },
      discard = editButton(t('edit.discard'), 'text', () => review(draft, { title: t('edit.discard') })),
      x = knownReason(problem) ?? problem;
    return caution(h('span', {}, t('edit.unusable', { name: objectName({ kind, name }), x }), ' ', discard));
  };
  return [
    !settled && !only && caution(t('edit.pending')),
    overridden.length > 0 &&
      caution(h('span', {}, sentence('edit.overridden', lost), sentence('edit.moved', moved), discardOverriddenButton(edits))),
    history.flatMap(entry => entry.changes).filter(each => isShown(each) && each.problem).map(leftOut),
  ];
}

/** @type {(preview: {undo: Object}) => Array} What an undo restores, and what it cannot take back. */
function undoOutlook({ undo }) {
  const count = (key, n) => n > 0 && [' ', t(key, { n })],
    limits = h('p', {}, t('edit.undo.sent'), count('edit.undo.entered', undo.entered_since));
  const reason = undo.reason && t(`edit.undo.${undo.reason}`);
  if (undo.reason === 'nothing_to_restore') return [h('p', {}, reason)];
  if (reason) return [caution(undo.reason === 'unknown' ? reason : `${reason} ${t('edit.undo.remains')}`), limits];
  const waits = [count('edit.undo.waits', undo.waits_restored), count('edit.undo.ends', undo.waits_ended)];
  return [h('p', {}, t('edit.undo.restores'), waits, ' ', t('edit.undo.unsent')), limits];
}

/**
 * Returns null if a later change or the file has replaced the entry. A one-off campaign can only be stopped.
 * @type {(entry: Object, history: Object[], kind: string, label?: string) => ?HTMLElement}
 */
function undoButton({ revision: n, changes, undoes }, history, kind, label) {
  const isSend = changes.some(isOneOff),
    isRestored = each => each.kind !== 'pause' && JSON.stringify(latest(history, each).after) === JSON.stringify(each.after),
    stands = each => each.state !== 'overridden' && (each.state !== 'replaced' || isRestored(each));
  if (!changes.every(stands) || (isSend && changes[0].before)) return null;
  const title = label ?? t(isSend ? 'edit.stop' : 'edit.undo', { n }),
    stops = changes.every(each => each.kind === 'playbook' && !each.before),
    body = preview => (stops ? caution(t('edit.stop.text')) : (preview.undo.restores || !undoes) && undoOutlook(preview)),
    options = { title, action: isSend ? title : t('undo'), body };
  return editButton(title, kind, () => review({ revision: history[0].revision, undo: n }, options));
}

/** @type {(edits: Edits) => *} */
export const undoLastButton = ({ history, history: [last] }) =>
  last && !last.undoes && isOfRules(last) && undoButton(last, history, 'text', t('edit.undo.last'));

/** @type {(entry: Object, history: Object[]) => HTMLElement} */
function historyEntry(entry, history) {
  const { revision, author, time, comment, undoes, changes } = entry,
    undo = undoButton(entry, history, 'text'),
    when = h('time', { datetime: time }, `${day(time)} ${clock(time)}`);
  return h(
    'li',
    {},
    h('div', { class: 'rule-head' }, h('span', {}, `#${revision} · `, when), undo),
    small(h('bdi', {}, authorName(author)), comment && [t('colon'), comment]),
    isOverride(entry) && small(t('edit.retired')),
    changes.some(each => each.state === 'overridden') && small(t('edit.outdated')),
    undoes && !changes.some(isOneOff) && small(t('edit.undoes', { n: undoes })),
    changes.map(difference),
  );
}

/** @type {(edits: Edits) => ?HTMLElement} */
export function historyCard({ history }) {
  if (!history.length) return null;
  const list = h('ol', { class: 'rules' }),
    entries = [...history];
  const extend = async () => {
    const shown = list.children.length;
    if (shown === entries.length) entries.push(...(await ask('edits', { before: entries.at(-1).revision })).history);
    const next = entries.slice(shown, shown + PAGE_SIZE);
    list.append(...next.map(entry => historyEntry(entry, entries)));
    older.hidden = !(next.at(-1)?.revision > 1);
  };
  const older = editButton(t('edit.older'), 'text', extend);
  extend();
  return foldedCard({ title: t('edit.history'), kind: 'edit-history' }, list, older);
}
