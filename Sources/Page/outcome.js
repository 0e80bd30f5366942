// The forms that record the outcome of a follow-up, or put it off.
import { ask, renew } from './api.js';
import { h, t, dated, dayNumber, note as confirm, DAY } from './ui.js';
import { field, inputField, InvalidField, openDialog, selectField } from './dialog.js';

/** @typedef {{outcome?: ?string, note?: ?string}} Outcome */

const OUTCOMES = ['reached', 'no_answer', 'will_order', 'not_interested', 'wrong_contact'],
  MAX_NOTE_BYTES = 2000,
  MAX_DAYS_AHEAD = 366;

const noteField = note => field('note', t('outcome.note'), h('textarea', { id: 'dialog-note', name: 'note' }, note));

/** @type {(id: string, mark: Object, note: string) => Promise<void>} */
async function save(id, mark, note) {
  const text = note.trim();
  if (new TextEncoder().encode(text).length > MAX_NOTE_BYTES) throw new InvalidField('note', t('outcome.too.long'));
  await ask('follow-up', { id }, { ...mark, note: text || undefined });
  renew();
}

/** @type {(id: string, current: Outcome & {until?: string}) => void} */
export function putOff(id, { until, outcome, note }) {
  const inDays = n => new Date((dayNumber(Date.now()) + n) * DAY).toISOString().slice(0, 10),
    range = { min: inDays(1), max: inDays(MAX_DAYS_AHEAD) },
    date = { type: 'date', required: true, value: until >= range.min ? until : inDays(7), ...range },
    fields = [inputField('until', t('later.date'), date), noteField(note)];
  openDialog({ title: t('later.title', { id }), text: t('later.note'), action: t('save'), fields }, async values => {
    await save(id, { done: false, until: values.until, outcome }, values.note);
    confirm(t('later.until', { day: dated(values.until) }));
  });
}

/** @type {(current: Outcome) => ?HTMLElement} */
export const noteOf = ({ note }) => (note ? h('p', { class: 'outcome-note' }, h('bdi', {}, note)) : null);

/** @type {(id: string, current?: Outcome) => void} */
export function editOutcome(id, { outcome, note } = {}) {
  const options = [['', t('outcome.none')], ...OUTCOMES.map(name => [name, t(`outcome.${name}`)])],
    fields = [selectField('outcome', t('outcome.label'), options, outcome), noteField(note)];
  openDialog({ title: t('outcome.title', { id }), action: t('save'), fields }, values =>
    save(id, { done: true, outcome: values.outcome || undefined }, values.note),
  );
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
    noteOf(current),
  ];
}
