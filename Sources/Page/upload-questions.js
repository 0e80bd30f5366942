// The import's questions as a form, and the answers that an upload was read with. An answer is a text `OPTION=VALUE`.
import { h, t, plainButton, translation, card, clock, day, totalMoney } from './ui.js';
import { tableName } from './source.js';
import { problemBox, reportButton } from './upload-problems.js';

/**
 * @typedef {{name: string, example: ?string, answers: string[]}} Choice
 * @typedef {{option: string, kind?: string, table: ?string, column: ?string, example: ?string, takes_list: boolean,
 *   suggestion: ?string, choices: Choice[], answers_if_none?: string[]}} Question
 */

// The options that name a column, and that column's role.
export const ROLES = {
  buyer: 'customer',
  guest: 'guest',
  time: 'time',
  amount: 'amount',
  quantity: 'quantity',
  refunded: 'refunded',
  'currency-column': 'currency',
};
const CONSENT_OPTIONS = ['grants', 'refusals', 'undecided'];

/** @type {(answer: string) => [string, string]} */
const parsed = answer => answer.split(/=(.*)/s, 2);

/** @type {(option: string, value: string) => ?string} The words for a value that is not a text from the file. */
const valueName = (option, value) => translation(`answer.${option}.${value}`);

/** @type {(option: string, value: string) => string} Some options have values of the form `SUBJECT=WORD`. */
function valueText(option, value) {
  const aside = (_, word) => t('aside', { x: valueName(option, word) ?? word });
  if (option === 'earlier') return valueName(option, parsed(value)[1]);
  if (option === 'meaning') return value.replace(/=([a-z]+)$/, aside).replace('=', t('colon'));
  if (['sales', 'no-sales', ...CONSENT_OPTIONS].includes(option))
    return value.split(',').map(each => valueName(option, each) ?? each).join(t('comma'));
  return option === 'table' ? value.replace(/=([a-z-]+)(?=,|$)/g, aside) : (valueName(option, value) ?? value);
}

/** @type {(choice: Choice) => Array} */
function choiceLabel({ name, example, answers }) {
  const [[option, value], ...others] = answers.map(parsed),
    words = CONSENT_OPTIONS.includes(option) ? t(`answer.${option}`) : valueName(option, name);
  if (words) return [words];
  if (option === 'sales' && name === 'yes') return [t('yes')];
  const [, quantity] = others.find(([other]) => other === 'quantity') ?? [],
    formula = option === 'amount' && quantity && quantity !== 'none' ? `${value} × ${quantity}` : name;
  return [h('bdi', {}, formula), example && h('small', {}, t('question.example', { example }))];
}

/** @type {(question: Object) => string} One of the orders that disagree with earlier ones. */
function conflictExample(question) {
  const [a, b] = [question.time, question.earlier_time].map(time => `${day(time)} ${clock(time)}`);
  return t('question.earlier.example', { ...question, n: Number(question.count), a, b });
}

/** @type {(question: Question, index: number, isOptional?: boolean) => HTMLElement} */
export function questionField(question, index, isOptional) {
  const { option, kind, choices, takes_list: isList, suggestion, rows, total } = question,
    name = `question-${index}`,
    values = { ...question, table: tableName(question.table), example: question.example || t('rows.empty') },
    words = translation(`question.${option}${kind ? `.${kind}` : ''}`, values) ?? t('question.other'),
    control = value => h('input', { type: isList ? 'checkbox' : 'radio', name, value, required: !isList && !isOptional }),
    entry = h('input', { name, value: suggestion, required: true, 'aria-labelledby': name });
  return h(
    'fieldset',
    { class: 'card' },
    h('legend', { id: name }, words, isOptional && t('aside', { x: t('question.optional') })),
    rows && h('p', { class: 'small' }, `${t('rows.count', { n: Number(rows) })} · ${totalMoney(total)}`),
    option === 'earlier' && h('p', { class: 'small' }, conflictExample(question)),
    option === 'buyer' && h('p', { class: 'small' }, t('question.nobody')),
    isList && h('p', { class: 'small' }, t('question.list')),
    choices.length
      ? choices.map((choice, value) => h('label', {}, control(value), h('span', {}, choiceLabel(choice))))
      : h('span', { class: 'entry' }, entry),
  );
}

/** @type {(question: Question, values: string[]) => string[]} Turns a question's form values into answers. */
function answersTo({ option, choices, answers_if_none: ifNone = [] }, values) {
  if (!choices.length) return [`${option}=${values[0].trim()}`];
  return values.length ? values.flatMap(value => choices[value].answers) : ifNone;
}

/** @type {(questions: Question[], values: FormData) => string[]} */
export const formAnswers = (questions, values) =>
  questions.flatMap((question, index) => answersTo(question, values.getAll(`question-${index}`)));

/** @type {(upload: Object, submit: (answers: string[]) => void) => ?HTMLElement} Offers a built-in mapping once. */
export function mappingOffer({ result: { suggested_mapping: name }, answers }, submit) {
  if (!name || answers.includes(`mapping=${name}`)) return null;
  const accept = plainButton(t('upload.mapping.use'), () => submit([`mapping=${name}`]));
  return h('div', { class: 'strip' }, h('p', {}, t('upload.mapping.offer', { name: valueText('mapping', name) })), accept);
}

/** @type {(refusal: Object, submit: (answers: string[]) => void, cancelButton: HTMLElement) => HTMLElement} */
export function questionsForm({ message, problems, questions }, submit, cancelButton) {
  const onsubmit = event => {
    event.preventDefault();
    submit(formAnswers(questions, new FormData(event.target)));
  };
  // A column that rfmd has only failed to recognise is no fault of the file's.
  const isAsked = ({ kind, table, column }) =>
    kind === 'columns' && !column && questions.some(each => each.table === table && each.option in ROLES);
  const faults = problems.filter(problem => !isAsked(problem));
  return h(
    'form',
    { class: 'stack', onsubmit },
    faults.length > 0 && problemBox(null, { problems: faults }),
    problems.some(isAsked) && h('p', {}, t('question.columns')),
    questions.map((question, index) => questionField(question, index)),
    h('div', { class: 'buttons' }, cancelButton, h('button', { class: 'primary' }, t('question.continue'))),
    reportButton(message),
  );
}

/** @type {(upload: {answers: string[], remembered: boolean}, reset: () => void) => ?HTMLElement} */
export function answersCard({ answers, remembered }, reset) {
  if (!answers.length) return null;
  // An option that was answered twice counts with its last value, unless its values form a list.
  const isList = option => ['no-sales', 'meaning', 'earlier', ...CONSENT_OPTIONS].includes(option),
    latest = new Map(answers.map((answer, index) => [answer.match(/^meaning=.*=/s)?.[0] ?? index, answer])),
    values = new Map();
  for (const [option, value] of [...latest.values()].map(parsed))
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
      more: plainButton(t('answers.change'), reset),
    },
    [...values].map(line),
  );
}
