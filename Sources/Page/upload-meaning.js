// Shows what the rows of an upload were taken to mean, and lets the manager correct or confirm it (docs/orders/import.md).
import { h, t, translation, card, totalMoney, expander, plainTable } from './ui.js';
import { dropDown } from './drop-down.js';
import { tableName } from './source.js';
import { ROLES, formAnswers, questionField } from './upload-questions.js';

/** @type {(words: string, ...parts: *) => HTMLElement} */
export const folded = (words, ...parts) =>
  expander({ class: 'about' }, words, h('div', {}, parts));

/** @type {(label: string, option: string, present: string, answers: Object<string, string[]>) => HTMLElement} */
function correction(label, option, present, answers) {
  // A column of the file has no translation, and keeps its name.
  const entry = name => [JSON.stringify(name === present ? [] : answers[name]), translation(`answer.${option}.${name}`) ?? name],
    names = new Set([...Object.keys(answers), present]);
  return dropDown({ name: 'correction', 'aria-label': label }, [...names].map(entry), '[]', () => null);
}

/** @type {(column: {option: string, value: string, choices: {name: string, answers: string[]}[]}) => HTMLElement} */
function mainColumn({ option, value, choices }) {
  const label = t(`role.${ROLES[option] ?? option}`),
    answers = Object.fromEntries(choices.map(each => [each.name, each.answers]));
  return h('div', { class: 'main-column' }, h('span', {}, label), correction(label, option, value, answers));
}

/** @type {(answers: string[]) => HTMLElement} Credit notes may have the same columns as the invoices beside them. */
function tableRole(answers) {
  const label = t('rows.role');
  return h('div', { class: 'main-column' }, h('span', {}, label), correction(label, 'table', 'orders', { orders: [], refunds: answers }));
}

/** @type {(column: {name: string, values: Object[]}) => HTMLElement} */
function valuesTable({ name, values }) {
  const label = ({ value }) => value || t('rows.empty'),
    lack = ({ lacks }) => lacks && t('aside', { x: t(`rows.lack.${lacks}`) });
  const columns = [
    { head: name, cell: each => [h('bdi', {}, label(each)), h('small', {}, t('rows.count', { n: each.rows }), lack(each))] },
    { head: t('rival.total'), num: true, cell: each => totalMoney(each.total) },
    { head: t('reading.role'), cell: each => correction(`${name}: ${label(each)}`, 'meaning', each.meaning, each.answers) },
  ];
  return plainTable(name, columns, values);
}

/** @type {(meaning: Object, reading: {tables: Object[]}) => ?HTMLElement} Lets the amount be a sum of columns. */
function sumTable({ table: label, amount, unread }, { tables }) {
  // A sum replaces the whole amount, so it would lose a quantity, or a discount that the formula does not name.
  const isLost = ({ name, roles }) => roles.includes('amount') && !amount.includes(name),
    isFixed = amount.includes(' × ') || tables.some(each => each.name === label && each.columns.some(isLost)),
    terms = unread.filter(({ name }) => !/^#\d+$/.test(name));
  if (isFixed || !terms.length) return null;
  const use = ({ name }) => {
    const options = [['', t('role.none')], [` + ${name}`, t('rows.add')], [` - ${name}`, t('rows.subtract')]];
    return dropDown({ name: `amount=${amount}`, 'aria-label': name }, options, '', () => null);
  };
  const columns = [
    { head: t('reading.names'), cell: ({ name }) => h('bdi', {}, name) },
    { head: t('reading.role'), cell: use },
  ];
  return folded(t('rows.sum'), plainTable(t('rows.sum'), columns, terms));
}

/** @type {() => HTMLElement} */
function zoneField() {
  const entry = h('input', { name: 'zone', 'aria-label': t('answer.zone') });
  return folded(t('rows.zone'), h('p', {}, t('question.zone')), h('span', { class: 'entry' }, entry));
}

/** @type {(meaning: Object, reading: Object) => HTMLElement} */
function meaningCard(meaning, reading) {
  const others = meaning.columns.filter(column => !column.is_status);
  return card(
    { title: t('rows.title'), note: tableName(meaning.table), kind: 'reading row-meaning' },
    meaning.main_columns.map(mainColumn),
    meaning.as_refunds?.length > 0 && tableRole(meaning.as_refunds),
    meaning.columns.filter(column => column.is_status).map(valuesTable),
    sumTable(meaning, reading),
    others.length > 0 && folded(t('rows.others'), others.map(valuesTable)),
  );
}

/** @type {(result: {total_after_refunds: string, top_customer?: {customer_id: string, orders: number}}) => Array} */
const outcome = ({ total_after_refunds: total, top_customer: top }) => [
  h('p', {}, t('rows.total', { total: totalMoney(total) })),
  top && h('p', {}, t('rows.top', { customer: top.customer_id, n: top.orders })),
];

/** @type {(doubt: {kind: string, customer?: string, answer?: string}) => (HTMLElement | false)} */
function accountOffer({ kind, customer, answer }) {
  const box = () => h('input', { type: 'checkbox', name: 'correction', value: JSON.stringify([answer]) });
  return kind === 'account' && Boolean(answer) && h('label', { class: 'card' }, box(), t('rows.leave.out', { customer }));
}

/** @type {(result: Object, values: FormData) => string[]} The answers for all that the manager has changed. */
function corrections({ meaning, questions }, values) {
  const chosen = values.getAll('correction').flatMap(text => JSON.parse(text)),
    chosenAmount = chosen.findLast(answer => answer.startsWith('amount=')),
    zone = values.get('zone').trim();
  const sums = [...new Set(meaning.map(({ amount }) => `amount=${amount}`))].flatMap(formula => {
    const terms = [...new Set(values.getAll(formula))].join('');
    return terms ? [(chosenAmount ?? formula).replaceAll(' − ', ' - ') + terms] : [];
  });
  return [...formAnswers(questions, values), ...chosen, ...sums, ...(zone ? [`zone=${zone}`] : [])];
}

// Without an answer to these questions, the revenue may be far too low or too high.
const REQUIRED = ['unpaid', 'undated'];

/**
 * After a correction, the form's button reads the files again, so that nobody saves figures that they have not seen.
 * @type {(upload: Object, read: (answers: string[]) => void, confirm: () => void, cancel: HTMLElement) => HTMLElement}
 */
export function confirmationForm({ result, answers, known_layout: isKnown }, read, confirm, cancel) {
  // A table of refunds has nothing to correct, and a reading that an older release has stored has no main columns.
  const cards = result.meaning.filter(each => each.main_columns?.length).map(each => meaningCard(each, result.reading)),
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
  const question = () =>
    h('fieldset', { class: 'card' }, h('legend', {}, t('rows.new')), outcome(result), h('label', {}, tick, t('rows.right')));
  return h(
    'form',
    { class: 'stack', oninput, onsubmit },
    result.questions.map((each, index) => questionField(each, index, !REQUIRED.includes(each.option))),
    result.reading?.doubts.map(accountOffer),
    cards.length > 0 && (isKnown ? folded(t('rows.title'), cards, outcome(result)) : cards),
    zoneField(),
    cards.length > 0 && !isKnown && question(),
    h('div', { class: 'buttons' }, cancel, button),
  );
}
