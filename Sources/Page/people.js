// The card of Settings in which an owner invites colleagues, resets their passwords, and changes or removes them.
import { ask, renew, session } from './api.js';
import { h, t, plainButton, card, clock, copier, day, menu, menuItem, warnedTag } from './ui.js';
import { inputField, openDialog, selectField } from './dialog.js';
import { confirmWithPassword } from './password.js';

/** @typedef {{name: string, role: string, state: string}} Person */

const ROLES = ['viewer', 'editor', 'manager', 'owner'];

/** @type {(chosen: string) => HTMLElement} */
const roleField = chosen =>
  selectField('role', t('access.role'), ROLES.map(role => [role, t(`access.${role}.choice`)]), chosen);

/** @type {(content: Object, path: string, fixed?: Object) => void} Asks for a link, and shows it once. */
async function makeLink(content, path, fixed = {}) {
  let made = null;
  await confirmWithPassword({ ...content, action: t('access.link.make') }, async values => {
    const request = { ...values, ...fixed };
    request.name = request.name.trim();
    made = { name: request.name, ...(await ask(path, {}, request)) };
    renew();
  });
  if (!made) return;
  const link = new URL(made.link, location.href).href,
    text = t('access.link.text', { name: made.name, time: `${day(made.expires)} ${clock(made.expires)}` }),
    isLocal = ['localhost', '127.0.0.1', '[::1]'].includes(location.hostname);
  const fields = [
    h('span', { class: 'command' }, h('code', {}, link), copier(link, t('access.link.copy'))),
    isLocal && h('p', {}, t('access.link.local')),
  ];
  openDialog({ title: t('access.link'), text, action: t('access.link.done'), fields, isDone: true }, () => true);
}

/** @type {() => void} */
const invite = () =>
  makeLink(
    { title: t('access.invite'), fields: [inputField('name', t('enter.name'), { required: true }), roleField('editor')] },
    'people/invite',
  );

/** @type {(person: Person) => HTMLElement[]} */
function actions({ name, role, state }) {
  const send = path => values => ask(path, {}, { ...values, name }).then(renew),
    title = key => t(`${key}.title`, { name });
  const reset = () => makeLink({ title: title('access.reset'), text: t('access.reset.text') }, 'people/reset', { name });
  const changeRole = () =>
    confirmWithPassword({ title: title('access.change'), action: t('access.change'), fields: roleField(role) }, send('people/role'));
  const remove = () =>
    confirmWithPassword({ title: title('access.remove'), text: t('access.remove.text'), action: t('access.remove') }, send('people/remove'));
  return [state !== 'invited' && [menuItem('access.reset', reset), menuItem('access.change', changeRole)], menuItem('access.remove', remove)];
}

/** @type {(people: Person[]) => HTMLElement} */
export function peopleCard(people) {
  const line = person =>
    h(
      'li',
      {},
      h('div', {}, h('b', {}, h('bdi', {}, person.name)), h('p', {}, t(`access.${person.role}`))),
      person.state !== 'active' && warnedTag(t(`access.${person.state}`)),
      person.name === session.name ? h('span', { class: 'tag' }, t('access.you')) : menu(person.name, actions(person)),
    );
  const more = plainButton(t('access.invite'), invite);
  return card({ title: t('access'), more }, h('ul', { class: 'lines' }, people.map(line)));
}
