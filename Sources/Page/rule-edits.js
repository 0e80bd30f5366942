// The buttons with which a manager changes the rules in the Rules view: Apply, Rename, Remove and the presets. Each makes
// a draft, which `review` previews and then applies.
import { address, href, keep, typed } from './api.js';
import { t, rungName, topTier, zh, whose } from './ui.js';
import { inputField, openDialog, selectField } from './dialog.js';
import { objectName } from './difference.js';
import { editButton, review } from './edits.js';
import { withReminder } from './templates.js';

/**
 * An edit replaces a whole object, which is a ladder, a warning or a tag. A rule is the condition of a warning, of a tag
 * or of one rung. It names its object under that object's kind, as in `{ladder: 'tier', rung: 'vip'}`.
 * @typedef {import('./edits.js').Edit} Edit
 * @typedef {import('./edits.js').Edits} Edits
 * @typedef {{key?: string, ladder?: string, rung?: string, warning?: string, tag?: string}} Rule The URL has the rule's
 *   drafted condition under `key`.
 */

const LANGUAGE_NAMES = { en: 'English', zh: '中文' };

/** @type {(rule: Rule, object: {kind: string, name: string}) => boolean} */
export const belongsTo = (rule, { kind, name }) => rule[kind] === name;

/** @type {(edits: Edits, rule: Rule) => (Object | undefined)} */
const objectOf = (edits, rule) => edits.objects.find(object => object.definition && belongsTo(rule, object));

/** @type {(definition: Object, rule: Rule) => Object} Returns the rule's rung, or else the whole definition. */
const partOf = (definition, rule) => definition.rungs?.find(({ name }) => name === rule.rung) ?? definition;

/**
 * Returns an edit for each object that has some of the rules. `alter` changes a copy of each rule's part of its object.
 * @type {(edits: Edits, rules: Rule[], alter: (part: Object, rule: Rule) => void) => Edit[]}
 */
function changesTo(edits, rules, alter) {
  const changes = [];
  for (const object of edits.objects) {
    const ownRules = rules.filter(rule => objectOf(edits, rule) === object);
    if (!ownRules.length) continue;
    const definition = JSON.parse(JSON.stringify(object.definition));
    for (const rule of ownRules) alter(partOf(definition, rule), rule);
    changes.push({ kind: object.kind, name: object.name, definition });
  }
  return changes;
}

/** @type {(edits: Edits, changedRules: Rule[]) => Promise<void>} Applies the conditions that the URL holds. */
async function applyDraft(edits, changedRules) {
  const { q } = address();
  const changes = changesTo(edits, changedRules, (part, rule) => {
    part.when = typed(q[rule.key]);
  });
  // The URL remembers the revision at which the draft began, so that the server notices another user's change since.
  const revision = /^\d+$/.test(q.revision) ? Math.min(Number(q.revision), edits.revision) : edits.revision;
  // Once the user knows of the other change, their draft continues from it.
  const onConflict = () => keep({ ...q, revision: null });
  const draft = { revision, file: edits.file, changes: withReminder(edits, topTier(), changes) };
  const isApplied = await review(draft, { title: t('edit.review'), onConflict });
  if (!isApplied) return;
  location.hash = href('rules');
  scrollTo(0, 0);
}

/** @type {(edits: Edits, changedRules: () => Rule[]) => HTMLElement} */
export function applyButton(edits, changedRules) {
  return editButton(t('edit.apply'), 'primary', async () => {
    // The draft still has the last valid number of an invalid field, which is not what the user sees.
    const invalidField = document.querySelector('.editor input[aria-invalid=true]');
    if (invalidField) invalidField.focus();
    else await applyDraft(edits, changedRules());
  });
}

/** @type {(edits: Edits, rule: Rule) => void} Asks for a rung's label in each language. Only the user's own is required. */
function renameRung(edits, rule) {
  const title = t('edit.rename.title', { name: rungName(rule.ladder, rule.rung) });
  const rung = objectOf(edits, rule).definition.rungs.find(({ name }) => name === rule.rung);
  const oldLabels = rung?.label ?? {};
  const ownLanguage = zh() ? 'zh' : 'en';
  const languages = new Set([ownLanguage, ...Object.keys(LANGUAGE_NAMES), ...Object.keys(oldLabels)]);
  const fields = [...languages].map(language =>
    inputField(language, LANGUAGE_NAMES[language] ?? language, { value: oldLabels[language], required: language === ownLanguage }),
  );
  openDialog({ title, action: t('edit.next'), fields }, entered => {
    const newLabels = Object.entries({ ...oldLabels, ...entered }).filter(([, text]) => text.trim());
    const changes = changesTo(edits, [rule], part => {
      part.label = Object.fromEntries(newLabels);
    });
    return review({ revision: edits.revision, file: edits.file, changes }, { title });
  });
}

/**
 * Returns Rename for a rung, and Remove for a warning or a tag that an edit defines. Any other rule has no button.
 * @type {(edits: ?Edits, rule: Rule) => ?HTMLElement}
 */
export function ruleButton(edits, rule) {
  const object = edits && objectOf(edits, rule);
  if (!object) return null;
  if (rule.rung) {
    const label = [t('edit.rename'), whose(rungName(rule.ladder, rule.rung))];
    return editButton(label, 'text', () => renameRung(edits, rule));
  }
  if (object.source !== 'edit') return null;
  const label = [t('edit.remove'), whose(objectName(object))];
  const removal = { revision: edits.revision, changes: [{ kind: object.kind, name: object.name, definition: null }] };
  return editButton(label, 'text', () => review(removal, { title: t('edit.review') }));
}

/** @type {(edits: Edits) => void} */
function choosePreset({ presets, revision }) {
  const title = t('edit.preset.title');
  const options = presets.map(name => [name, t(`preset.${name}`)]);
  const dialog = { title, text: t('edit.preset.text'), action: t('edit.next'), fields: [selectField('preset', title, options)] };
  openDialog(dialog, ({ preset }) => review({ revision, preset }, { title: t(`preset.${preset}`) }));
}

/** @type {(edits: Edits) => HTMLElement} */
export const presetButton = edits => editButton(t('edit.preset'), 'button', () => choosePreset(edits));
