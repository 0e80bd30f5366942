// Shows what the rows of an upload were taken to mean, and lets the manager correct or confirm it (docs/orders/import.md).
import { h, t, card, totalMoney, expander, plainTable } from './ui.js';
import { dropDown } from './selection.js';
import { tableName } from './source.js';
import { formAnswers, questionField } from './upload-questions.js';

/** @type {(words: string, ...parts: *) => HTMLElement} */
export const folded = (words, ...parts) =>
  expander({ class: 'about' }, words, h('div', {}, parts));

/** @type {(label: string, option: string, present: string, answers: Object<string, string[]>) => HTMLElement} */
function correction(label, option, present, answers) {
  const entry = name => [JSON.stringify(name === present ? [] : answers[name]), t(`answer.${option}.${name}`)],
    names = new Set([...Object.keys(answers), present]);
  return dropDown({ name: 'correction', 'aria-label': label }, [...names].map(entry), '[]', () => null);
}

/** @type {(column: {name: string, values: Object[]}) => HTMLElement} */
function valuesTable({ name, values }) {
  const label = ({ value }) => value || t('rows.empty');
  const columns = [
    { head: name, cell: each => [h('bdi', {}, label(each)), h('small', {}, t('rows.count', { n: each.rows }))] },
    { head: t('rival.total'), num: true, cell: each => totalMoney(each.total) },
    { head: t('reading.role'), cell: each => correction(`${name}: ${label(each)}`, 'meaning', each.meaning, each.answers) },
  ];
  return plainTable(name, columns, values);
}

/** @type {(meaning: Object, reading: {tables: Object[]}) => HTMLElement} */
function unreadTable({ table: label, amount, unread }, { tables }) {
  // A sum replaces the whole amount, so it would lose a quantity, or a discount that the formula does not name.
  const isLost = ({ name, roles }) => roles.includes('amount') && !amount.includes(name),
    isFixed = amount.includes(' × ') || tables.some(each => each.name === label && each.columns.some(isLost));
  const use = ({ name }) => {
    if (isFixed || /^#\d+$/.test(name)) return t('role.none');
    const options = [['', t('role.none')], [` + ${name}`, t('rows.add')], [` - ${name}`, t('rows.subtract')]];
    return dropDown({ name: `amount=${amount}`, 'aria-label': name }, options, '', () => null);
  };
  const columns = [
    { head: t('rows.unread'), cell: ({ name }) => h('bdi', {}, name) },
    { head: t('rival.total'), num: true, cell: ({ sum }) => Number(sum).toLocaleString(document.documentElement.lang) },
    { head: t('reading.role'), cell: use },
  ];
  return plainTable(t('rows.unread'), columns, unread);
}

/** @type {(answers: string[], read: (answers: string[]) => void) => ?HTMLElement} For what no drop-down can reverse. */
function undoButtons(answers, read) {
  const buttons = Object.entries({ amount: / [+-] /, order: /=(none|customer-day)$/ }).flatMap(([option, pattern]) => {
    const last = answers.filter(answer => answer.startsWith(`${option}=`)).pop() ?? '',
      onclick = () => read(answers.filter(answer => answer !== last));
    return pattern.test(last) ? [h('button', { type: 'button', class: 'button', onclick }, t(`rows.undo.${option}`))] : [];
  });
  return buttons.length ? h('div', { class: 'tags undo-answers' }, buttons) : null;
}

/** @type {() => HTMLElement} */
function zoneField() {
  const entry = h('input', { name: 'zone', 'aria-label': t('answer.zone') });
  return folded(t('rows.zone'), h('p', {}, t('question.zone')), h('span', { class: 'entry' }, entry));
}

/** @type {(meaning: Object, reading: Object) => HTMLElement} */
function meaningCard(meaning, reading) {
  const { table: name, order, amount, columns, unread } = meaning,
    others = columns.filter(column => !column.is_status),
    numbers = reading.tables.find(each => each.name === name)?.columns.find(({ roles }) => roles.includes('order')),
    groupings = { none: ['order=none'], 'customer-day': ['order=customer-day'] },
    line = (role, text) => h('p', {}, t(`role.${role}`), t('colon'), h('b', {}, h('bdi', {}, text)));
  return card(
    { title: t('rows.title'), note: tableName(name), kind: 'reading row-meaning' },
    line('amount', amount),
    order === 'number' && numbers && line('order', numbers.name),
    correction(t('answer.order'), 'order', order === 'row' ? 'none' : order, groupings),
    columns.filter(column => column.is_status).map(valuesTable),
    unread.length > 0 && unreadTable(meaning, reading),
    others.length > 0 && folded(t('rows.others'), others.map(valuesTable)),
  );
}

/** @type {(result: Object, values: FormData) => string[]} The answers for all that the manager has changed. */
function corrections({ meaning, questions }, values) {
  const sums = [...new Set(meaning.map(({ amount }) => `amount=${amount}`))].flatMap(formula => {
    const terms = [...new Set(values.getAll(formula))].join('');
    return terms ? [formula.replaceAll(' − ', ' - ') + terms] : [];
  });
  const chosen = values.getAll('correction').flatMap(text => JSON.parse(text)),
    zone = values.get('zone').trim();
  return [...formAnswers(questions, values), ...chosen, ...sums, ...(zone ? [`zone=${zone}`] : [])];
}

/**
 * After a correction, the form's button reads the files again, so that nobody saves figures that they have not seen.
 * @type {(upload: Object, read: (answers: string[]) => void, confirm: () => void, cancel: HTMLElement) => HTMLElement}
 */
export function confirmationForm({ result, answers, known_layout: isKnown }, read, confirm, cancel) {
  // A further table without values or numbers, such as one of refunds, has nothing to correct.
  const shown = result.meaning.filter((each, i) => !i || each.columns.length || each.unread.length),
    cards = shown.map(each => meaningCard(each, result.reading)),
    undo = undoButtons(answers, read),
    tick = h('input', { type: 'checkbox', required: true }),
    button = h('button', { class: 'primary' }, t('upload.confirm')),
    changes = event => corrections(result, new FormData(event.currentTarget));
  const oninput = event => {
    tick.disabled = changes(event).length > 0;
    button.textContent = t(tick.disabled ? 'rows.apply' : 'upload.confirm');
  };
  const onsubmit = event => {
    event.preventDefault();
    return changes(event).length ? read([...answers, ...changes(event)]) : confirm();
  };
  const question = h('fieldset', { class: 'card' }, h('legend', {}, t('rows.new')), h('label', {}, tick, t('rows.right')));
  return h(
    'form',
    { class: 'stack', oninput, onsubmit },
    result.questions.map((each, index) => questionField(each, index, true)),
    cards.length > 0 && (isKnown ? folded(t('rows.title'), cards, undo) : [cards, undo]),
    zoneField(),
    cards.length > 0 && !isKnown && question,
    h('div', { class: 'buttons' }, cancel, button),
  );
}
