// The forms that ask for a password: to confirm an owner's action, and to change one's own.
import { ask, session } from './api.js';
import { h, t, note } from './ui.js';
import { inputField, InvalidField, openDialog } from './dialog.js';

const MIN_LENGTH = 8;

/** @type {() => HTMLElement[]} The hidden name tells a password manager which password is meant. */
const currentPasswordField = () => [
  h('input', { hidden: true, autocomplete: 'username', value: session.name }),
  inputField('password', t('password.yours'), { type: 'password', required: true, autocomplete: 'current-password' }),
];

/** @type {() => HTMLElement[]} */
export function newPasswordFields() {
  const attributes = { type: 'password', required: true, minlength: MIN_LENGTH, autocomplete: 'new-password' };
  return [
    inputField('new_password', t('password.new', { n: MIN_LENGTH }), attributes),
    inputField('repeated', t('password.repeat'), attributes),
  ];
}

/** @type {(values: Object<string, string>) => Object<string, string>} Returns the values without the repetition. */
export function checkedPassword({ repeated, ...values }) {
  if (repeated !== values.new_password) throw new InvalidField('repeated', t('password.differs'));
  return values;
}

/** @type {typeof openDialog} Opens a form whose last field is the user's password. */
export const confirmWithPassword = (content, submit) =>
  openDialog({ ...content, fields: [content.fields, currentPasswordField()] }, submit);

/** @type {() => Promise<void>} */
export const changePassword = () =>
  openDialog(
    { title: t('password.change'), action: t('password.change'), fields: [currentPasswordField(), newPasswordFields()] },
    async values => {
      await ask('password', {}, checkedPassword(values));
      note(t('password.changed'));
    },
  );
