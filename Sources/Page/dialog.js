// The page's one modal dialog, whose forms follow each other as steps. It lies outside the view, so a refresh of the
// view does not disturb what is being typed.
import { Refusal } from './api.js';
import { h, t, icon } from './ui.js';
import { explained } from './refusals.js';

/** An input that the user must correct. */
export class InvalidField extends Error {
  /**
   * @param {string} field The name of the form's control.
   * @param {string} message
   */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/** @type {(name: string, label: string, control: HTMLElement) => HTMLElement} */
export const field = (name, label, control) =>
  h('div', { class: 'field' }, h('label', { for: `dialog-${name}` }, label), control);

/** @type {(name: string, label: string, attributes: Object, unit?: string) => HTMLElement} */
export const inputField = (name, label, attributes, unit) =>
  field(
    name,
    label,
    h(
      'span',
      { class: 'entry' },
      h('input', { id: `dialog-${name}`, name, autocomplete: 'off', ...attributes }),
      unit && h('i', {}, unit),
    ),
  );

/**
 * An option is a value and its words, or the title of a group and its options.
 * @type {(name: string, label: string, options: [string, string | Array][], chosen: ?string) => HTMLElement}
 */
export function selectField(name, label, options, chosen) {
  const item = ([value, words]) =>
    Array.isArray(words)
      ? h('optgroup', { label: value }, words.map(item))
      : h('option', { value, selected: value === chosen }, words);
  const select = h('select', { id: `dialog-${name}`, name }, options.map(item));
  return field(name, label, h('span', { class: 'select' }, select, icon('down', 14)));
}

/**
 * Runs one action of a form at a time. If it is refused, `problem` says why, and the field at fault gets the focus.
 * @type {(form: HTMLFormElement, problem: HTMLElement, act: () => Promise<void>) => Promise<void>}
 */
export async function attempt(form, problem, act) {
  if (form.classList.contains('busy')) return;
  form.classList.add('busy');
  problem.textContent = '';
  for (const control of form.elements) control.removeAttribute('aria-invalid');
  try {
    await act();
  } catch (error) {
    if (!(error instanceof Refusal || error instanceof InvalidField)) throw error;
    problem.textContent = explained(error);
    const control = form.elements.namedItem(error.field ?? error.problem.parameter ?? '');
    control?.setAttribute('aria-invalid', 'true');
    control?.closest('details')?.setAttribute('open', '');
    problem.scrollIntoView({ block: 'center' });
    control?.focus();
  } finally {
    form.classList.remove('busy');
  }
}

/** @type {(target: string) => void} */
export const download = target => h('a', { href: target, download: true }).click();

/** @type {(name: string, blob: Blob) => void} Saves what the page already has as a file. */
export const save = (name, blob) => h('a', { href: URL.createObjectURL(blob), download: name }).click();

/** @type {{form: HTMLFormElement, opener: ?Element, end: () => void}[]} Only the last is in the dialog. */
const steps = [];

const dialog = h('dialog', {
  class: 'card',
  'aria-labelledby': 'dialog-title',
  // The event comes late, so the next form may be open by now.
  onclose: () => dialog.open || leave(0),
  onkeydown(event) {
    // The page's keyboard shortcuts do not apply inside a form.
    event.stopPropagation();
    if (event.key !== 'Escape' || event.isComposing) return;
    event.preventDefault();
    leave(steps.length - 1);
  },
});
addEventListener('hashchange', () => leave(0));

/** @type {(count: number) => void} Ends all steps but the first `count`, which keep what was typed into them. */
function leave(count) {
  const ended = steps.splice(count);
  if (!ended.length) return;
  if (count) {
    dialog.replaceChildren(steps.at(-1).form);
    ended[0].opener.focus();
  } else {
    dialog.close();
    dialog.remove();
    // A refresh may have replaced the button that opened the dialog.
    if (document.activeElement === document.body) document.getElementById('main').focus({ preventScroll: true });
  }
  for (const { end } of ended) end();
}

/**
 * Shows a form in the dialog, as the next step if one is shown already. The dialog closes when `submit` succeeds, and
 * otherwise shows the reason.
 * @param {{title: string, text?: string, action: string, alternative?: string, fields?: HTMLElement[],
 *   isDone?: boolean}} content `alternative` labels a second action, which ignores required fields. `isDone` means that
 *   there is nothing left to cancel.
 * @param {(values: Object<string, string>, isAlternative: boolean) => *} submit Returning false keeps the form open.
 * @returns {Promise<void>} It resolves when the user has finished or left the form.
 */
export function openDialog({ title, text, action, alternative, fields, isDone }, submit) {
  const problem = h('p', { id: 'dialog-problem', class: 'problem', role: 'alert' }),
    earlier = steps.length;
  const onsubmit = event => {
    event.preventDefault();
    const [first] = steps;
    attempt(form, problem, async () => {
      const result = await submit(Object.fromEntries(new FormData(form)), Boolean(event.submitter?.formNoValidate));
      if (result !== false && steps[0] === first) leave(0);
    });
  };
  const form = h(
    'form',
    { onsubmit },
    h('h2', { id: 'dialog-title' }, title),
    text && h('p', {}, text),
    fields,
    problem,
    h(
      'div',
      { class: 'buttons' },
      !isDone && h('button', { type: 'button', class: 'quiet', onclick: () => leave(earlier) }, t(earlier ? 'back' : 'cancel')),
      h('button', { class: 'primary' }, action),
      alternative && h('button', { class: 'button', formnovalidate: true }, alternative),
    ),
  );
  const ended = new Promise(end => steps.push({ form, opener: document.activeElement, end }));
  dialog.replaceChildren(form);
  if (earlier) form.querySelector('[autofocus], input, select, button').focus();
  else document.body.appendChild(dialog).showModal();
  return ended;
}
