// Warns of the edits that are not in force, and offers to discard them. An edit is overridden if the configuration file
// has changed its object since. It is unusable if it no longer fits the file, as when a tag that it needs is gone.
import { h, t, caution } from './ui.js';
import { openDialog } from './dialog.js';
import { differs, objectName } from './difference.js';
import { apply, editButton, review } from './edits.js';
import { causeText } from './refusals.js';

/**
 * @typedef {import('./edits.js').Edit} Edit
 * @typedef {import('./edits.js').Edits} Edits
 */

/** @type {(objects: Edit[]) => string} */
const namesOf = objects => objects.map(objectName).join(t('comma'));

/** @type {(edits: Edits, edit: Edit) => ?Object} Returns how the edit's object is really defined, or null if it is not. */
function definitionInForce(edits, { kind, name }) {
  const object = edits.objects.find(each => each.definition && each.kind === kind && each.name === name);
  return object?.definition ?? null;
}

/** @type {(edits: Edits) => void} It needs no preview, because the file decides these objects either way. */
function discardOverridden({ revision, file, overridden }) {
  const title = t('edit.overridden.discard');
  const text = t('edit.overridden.text', { name: namesOf(overridden) });
  openDialog({ title, text, action: title }, () => apply({ revision, file, discard: 'overridden' }));
}

/** @type {(edits: Edits, overridden: Edit[]) => HTMLElement} */
function overriddenNotice(edits, overridden) {
  // An edit is not lost if the file now says the same.
  const lost = overridden.filter(edit => differs(edit.definition, definitionInForce(edits, edit)));
  const movedIntoFile = overridden.filter(edit => !lost.includes(edit));
  const sentence = (key, objects) => objects.length > 0 && [t(key, { name: namesOf(objects) }), ' '];
  const discard = editButton(t('edit.overridden.discard'), 'text', () => discardOverridden(edits));
  return caution(h('span', {}, sentence('edit.overridden', lost), sentence('edit.moved', movedIntoFile), discard));
}

/** @type {(edits: Edits, change: Object) => HTMLElement} */
function unusableNotice(edits, change) {
  const { kind, name } = change;
  // Discarding writes back what is in force. Undo would not do, because the edit before this one may be just as unusable.
  const changes = [{ kind, name, definition: definitionInForce(edits, change) }];
  const draft = { revision: edits.revision, file: edits.file, changes };
  const discard = editButton(t('edit.discard'), 'text', () => review(draft, { title: t('edit.discard') }));
  const reason = causeText(change.cause) ?? change.problem;
  return caution(h('span', {}, t('edit.unusable', { name: objectName({ kind, name }), x: reason }), ' ', discard));
}

/** @type {(edits: Edits, onlyKind?: string) => Array} Returns the notices about one kind of object, or about all. */
export function editNotices(edits, onlyKind) {
  const isShown = ({ kind }) => !onlyKind || kind === onlyKind;
  const overridden = edits.overridden.filter(isShown);
  const unusable = edits.history.flatMap(entry => entry.changes).filter(change => isShown(change) && change.problem);
  return [
    !edits.settled && !onlyKind && caution(t('edit.pending')),
    overridden.length > 0 && overriddenNotice(edits, overridden),
    unusable.map(change => unusableNotice(edits, change)),
  ];
}
