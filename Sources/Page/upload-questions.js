// The import's questions as a form, and the answers that an upload was read with. An answer is a text `OPTION=VALUE`.
import { h, t, translation, icon, card } from './ui.js';

/**
 * @typedef {{name: string, detail: string, example: ?string, answers: string[]}} Choice
 * @typedef {{option: string, text: string, table: ?string, column: ?string, example: ?string, takes_list: boolean,
 *   suggestion: ?string, choices: Choice[], answers_if_none?: string[]}} Question
 */

// The options that name a column, and that column's role.
const ROLES = {
  buyer: 'customer',
  time: 'time',
  amount: 'amount',
  order: 'order',
  quantity: 'quantity',
  refunded: 'refunded',
  'currency-column': 'currency',
};
const CONSENT_OPTIONS = ['grants', 'refusals', 'undecided'];

/** @type {(answer: string) => [string, string]} */
const parsed = answer => answer.split(/=(.*)/s, 2);

/** @type {(option: string, value: string) => ?string} The words for a value that is not a text from the file. */
const valueName = (option, value) => translation(`answer.${option}.${value}`);

/** @type {(option: string, value: string) => string} The option `table` has a list of `NAME=ROLE`. */
const valueText = (option, value) =>
  option === 'table'
    ? value.replace(/=([a-z-]+)(?=,|$)/g, (_, role) => t('aside', { x: valueName(option, role) ?? role }))
    : (valueName(option, value) ?? value);

/** @type {(choice: Choice) => Array} */
function choiceLabel({ name, detail, example, answers }) {
  const [[option, value], ...others] = answers.map(parsed),
    words = CONSENT_OPTIONS.includes(option) ? t(`answer.${option}`) : valueName(option, name);
  if (words) return [words];
  if (option === 'sales' && name === 'yes') return [t('question.yes')];
  const [, quantity] = others.find(([other]) => other === 'quantity') ?? [],
    formula = option === 'amount' && quantity && quantity !== 'none' ? `${value} × ${quantity}` : name,
    hint = example ? t('question.example', { example }) : detail;
  return [h('bdi', {}, formula), hint && h('small', {}, hint)];
}

/** @type {(question: Question, index: number) => HTMLElement} */
function questionField(question, index) {
  const { option, text, choices, takes_list: isList, suggestion } = question,
    name = `question-${index}`,
    words = translation(`question.${option}`, question) ?? h('span', { lang: 'en' }, text),
    control = value => h('input', { type: isList ? 'checkbox' : 'radio', name, value, required: !isList }),
    entry = h('input', { name, value: suggestion, required: true, 'aria-labelledby': name });
  return h(
    'fieldset',
    { class: 'card' },
    h('legend', { id: name }, words),
    // The import asks about dates for two reasons, and only its sentence tells them apart.
    option === 'dates' && text.includes('swapped') && h('p', { class: 'warning' }, t('question.swapped')),
    option === 'buyer' && h('p', { class: 'small' }, t('question.nobody')),
    isList && h('p', { class: 'small' }, t('question.list')),
    choices.length
      ? choices.map((choice, value) => h('label', {}, control(value), h('span', {}, choiceLabel(choice))))
      : h('span', { class: 'entry' }, entry),
  );
}

/** @type {(question: Question, values: string[]) => string[]} Turns a question's form values into answers. */
function answersTo({ option, choices, answers_if_none: ifNone }, values) {
  if (!choices.length) return [`${option}=${values[0].trim()}`];
  return values.length ? values.flatMap(value => choices[value].answers) : ifNone;
}

/**
 * @param {{message: string, questions: Question[]}} refusal
 * @param {(answers: string[]) => void} submit
 * @param {HTMLElement} cancelButton
 * @returns {HTMLElement}
 */
export function questionsForm({ message, questions }, submit, cancelButton) {
  const onsubmit = event => {
    event.preventDefault();
    const values = new FormData(event.target);
    submit(questions.flatMap((question, index) => answersTo(question, values.getAll(`question-${index}`))));
  };
  const reason = h('div', {}, h('p', { class: 'verbatim', lang: 'en' }, message)),
    // Whoever is offered to leave a table out must know what is wrong with it.
    open = questions.some(({ option }) => option === 'table');
  return h(
    'form',
    { class: 'stack', onsubmit },
    questions.map(questionField),
    h('div', { class: 'buttons' }, cancelButton, h('button', { class: 'primary' }, t('question.continue'))),
    h('details', { class: 'about', open }, h('summary', {}, icon('right', 12), t('question.why')), reason),
  );
}

/** @type {(upload: {answers: string[], remembered: boolean}, reset: () => void) => ?HTMLElement} */
export function answersCard({ answers, remembered }, reset) {
  if (!answers.length) return null;
  // An option that was answered twice counts with its last value, unless its values form a list.
  const isList = option => option === 'no-sales' || CONSENT_OPTIONS.includes(option),
    values = new Map();
  for (const [option, value] of answers.map(parsed))
    values.set(option, [...((isList(option) && values.get(option)) || []), valueText(option, value)]);
  // The import notes which statuses it has asked about, but that is no answer of the user's.
  values.delete('statuses');
  const line = ([option, texts]) => {
    const subject = option in ROLES ? t(`role.${ROLES[option]}`) : (translation(`answer.${option}`) ?? option);
    return h('p', {}, subject, t('colon'), h('b', {}, h('bdi', {}, texts.join(t('comma')))));
  };
  return card(
    {
      title: t(remembered ? 'answers.remembered' : 'answers.given'),
      note: remembered ? null : t('answers.note'),
      kind: 'answers',
      more: h('button', { type: 'button', class: 'button', onclick: reset }, t('answers.change')),
    },
    [...values].map(line),
  );
}
