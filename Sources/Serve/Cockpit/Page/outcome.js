// The outcome and the note of a follow-up that is marked as done.
import { ask, renew } from './api.js';
import { h, t } from './ui.js';
import { field, InvalidField, openDialog, selectField } from './dialog.js';

/** @typedef {{outcome?: ?string, note?: ?string}} Outcome */

const OUTCOMES = ['reached', 'no_answer', 'will_order', 'not_interested', 'wrong_contact'],
  MAX_NOTE_BYTES = 2000;

/** @type {(id: string, current?: Outcome) => void} */
export function editOutcome(id, { outcome, note } = {}) {
  const options = [['', t('outcome.none')], ...OUTCOMES.map(name => [name, t(`outcome.${name}`)])],
    fields = [
      selectField('outcome', t('outcome.label'), options, outcome),
      field('note', t('outcome.note'), h('textarea', { id: 'dialog-note', name: 'note' }, note)),
    ];
  openDialog({ title: t('outcome.title', { id }), action: t('save'), fields }, async values => {
    const text = values.note.trim();
    if (new TextEncoder().encode(text).length > MAX_NOTE_BYTES) throw new InvalidField('note', t('outcome.too.long'));
    await ask('follow-up', { id }, { done: true, outcome: values.outcome || undefined, note: text || undefined });
    renew();
  });
}

/** @type {(id: string, current: Outcome, mayEdit: boolean) => Array} What the Done tab shows of it. */
export function outcomeOf(id, current, mayEdit) {
  const { outcome, note } = current,
    words = t(outcome || note ? 'outcome.edit' : 'outcome.add'),
    label = words + t('aside', { x: id }),
    onclick = () => editOutcome(id, current);
  return [
    outcome ? [' ', h('span', { class: 'tag' }, t(`outcome.${outcome}`))] : null,
    mayEdit && [' ', h('button', { type: 'button', class: 'over text', 'aria-label': label, onclick }, words)],
    note ? h('p', { class: 'outcome-note' }, h('bdi', {}, note)) : null,
  ];
}
