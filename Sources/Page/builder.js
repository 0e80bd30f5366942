// The segment builder: rows of field, comparison and value, with the rule that they make and its live count.
import { ask, spellings, Refusal } from './api.js';
import { h, t, icon, expander } from './ui.js';
import { InvalidField } from './dialog.js';
import { SIGNS, allFields, condition, emptyRow, joined, readRule, rowProblem } from './conditions.js';
import { fault, inWords } from './meaning.js';
import { explained } from './refusals.js';
import { dropDown } from './drop-down.js';
import { knownValues } from './filter-values.js';

/** @typedef {import('./conditions.js').Row} Row */

const PAUSE_MS = 300;

/** @type {(attributes: Object, unit?: string) => HTMLElement} */
const entry = (attributes, unit) =>
  h('span', { class: 'entry' }, h('input', { autocomplete: 'off', ...attributes }), unit && h('i', {}, unit));

/** @type {(row: Row, onChange: () => void) => Array} Checkboxes for the known values, and an input for any other. */
function checklist(row, onChange) {
  const { name, label, options } = row.field,
    list = h('div', { class: 'checklist', role: 'group', 'aria-label': label }),
    isChosen = texts => texts.every(text => row.values.includes(text));
  const choose = (texts, isOn) => {
    row.values = [...row.values.filter(text => !texts.includes(text)), ...(isOn ? texts : [])];
    onChange();
  };
  const box = ([texts, words]) => {
    const onchange = event => choose(texts, event.target.checked);
    return h('label', {}, h('input', { type: 'checkbox', checked: isChosen(texts), onchange }), h('bdi', {}, words));
  };
  const draw = async () => {
    const known = options ? [] : await knownValues().then(all => all.get(name) ?? [], () => []),
      offered = options ?? known.map(spellings).map(texts => [texts, texts.join(' / ')]),
      others = row.values.filter(text => !offered.some(([texts]) => texts.includes(text) && isChosen(texts)));
    list.replaceChildren(...[...others.map(text => [[text], text]), ...offered].map(box));
  };
  const add = event => {
    event.preventDefault();
    if (event.target.value.trim()) choose([event.target.value.trim()], true);
    event.target.value = '';
    draw();
  };
  const onkeydown = event => event.key === 'Enter' && !event.isComposing && add(event),
    other = t('segment.other');
  draw();
  return [!options && entry({ 'aria-label': other, placeholder: other, onchange: add, onkeydown }), list];
}

/** @type {(row: Row, name: string, onChange: () => void) => *} */
function valueControls(row, name, onChange) {
  const { kind, unit } = row.field;
  if (kind === 'list') return checklist(row, onChange);
  const input = (i, key) => {
    const oninput = event => {
      row.values[i] = event.target.value;
      onChange();
    };
    return entry({ name: i ? null : name, 'aria-label': t(key), value: row.values[i], oninput }, unit);
  };
  return [kind !== 'flag' && input(0, 'segment.value'), row.sign === 'between' && input(1, 'segment.upper')];
}

/**
 * Returns the builder for a dialog. `rule` throws while a row is incomplete, so that no condition is dropped.
 * It counts only the customers of the rule that `within` returns, if that is given.
 * @type {(initial: string, options?: {fields?: import('./conditions.js').Field[], within?: () => string}) =>
 *   {element: HTMLElement, rule: () => string, recount: () => void}}
 */
export function builder(initial, { fields = allFields(), within } = {}) {
  const draft = readRule(initial, fields),
    { rows } = draft,
    list = h('div'),
    result = h('div', { class: 'matches', role: 'status' });
  let timer = 0;
  function rule() {
    const parts = rows.map(condition),
      unfinished = parts.indexOf(null);
    if (unfinished >= 0) throw new InvalidField(`value-${unfinished}`, rowProblem(rows[unfinished]));
    return joined(parts, draft.joint);
  }
  async function count() {
    const unfinished = rows.find(row => !condition(row));
    if (unfinished) return [rowProblem(unfinished)];
    const own = rule(),
      where = within ? `(${own}) && ${within()}` : own;
    try {
      const { total: n } = await ask('count', { where }),
        source = expander({}, t('rules.text'), h('code', {}, own));
      return [h('b', {}, t('scope.count', { n })), inWords(own), source];
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (error.isPassing) return [t('unanswered')];
      return [h('span', { class: 'problem' }, explained(error), fault(where, error.problem.offset ?? 0))];
    }
  }
  function recount() {
    clearTimeout(timer);
    result.setAttribute('aria-busy', 'true');
    const mine = (timer = setTimeout(async () => {
      const content = await count();
      if (mine !== timer) return;
      result.replaceChildren(...content);
      result.setAttribute('aria-busy', 'false');
    }, PAUSE_MS));
  }
  // Makes a handler that changes the draft, draws it again, and gives the focus to a control.
  const redrawing = (id, change) => value => {
    change(value);
    list.replaceChildren(...rows.map(line));
    document.getElementById(id ?? `field-${rows.length - 1}`)?.focus();
    recount();
  };
  const choice = (id, key, options, chosen, change) =>
    dropDown({ id, 'aria-label': t(key) }, options, chosen, redrawing(id, change));
  function line(row, i) {
    const labels = fields.map(({ term, label }) => [term, label]),
      signs = SIGNS[row.field.kind].map(sign => [sign, t(`segment.sign.${sign}`)]),
      setField = term => (rows[i] = emptyRow(fields.find(field => field.term === term))),
      remove = { type: 'button', class: 'quiet square', onclick: redrawing(null, () => rows.splice(i, 1)) };
    return h(
      'div',
      { class: 'builder-row' },
      choice(`field-${i}`, 'segment.field', labels, row.field.term, setField),
      row.sign && choice(`sign-${i}`, 'segment.sign', signs, row.sign, sign => (row.sign = sign)),
      valueControls(row, `value-${i}`, recount),
      rows.length > 1 && h('button', { ...remove, 'aria-label': t('remove') }, icon('close', 12)),
    );
  }
  const joints = ['and', 'or'].map(joint => [joint, t(`segment.joint.${joint}`)]),
    joint = choice('joint', 'segment.joint', joints, draft.joint, value => (draft.joint = value)),
    onclick = redrawing(null, () => rows.push(emptyRow(fields[0]))),
    add = h('button', { type: 'button', class: 'text', id: 'add-condition', onclick }, t('segment.add'));
  list.append(...rows.map(line));
  recount();
  return { element: h('div', { class: 'builder' }, joint, list, add, result), rule, recount };
}
