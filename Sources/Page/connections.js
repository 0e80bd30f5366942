// The card of Settings in which an owner connects the shop, the marketing systems and the chats. No secret is ever shown.
import { ask, renew } from './api.js';
import { h, t, plainButton, card, menu, menuItem, note, small, translation, warnedTag, zh } from './ui.js';
import { inputField, openDialog, selectField } from './dialog.js';
import { confirmWithPassword } from './password.js';
import { explained } from './refusals.js';

/**
 * @typedef {{id: string, role: string, kind: string, name: string, address: ?string, removable: boolean,
 *   fields: string[], test_to?: ?string}} Connection
 * @typedef {{kind: string, required: string[], optional: string[]}} Kind
 */

const BOT_CHATS = ['wecom', 'dingtalk', 'feishu'];

/** @type {(kind: string) => string} */
const kindName = kind => translation(`connection.kind.${kind}`) ?? kind;

/** @type {(name: string, required: boolean) => HTMLElement} */
function secretField(name, required) {
  const label = translation(`connection.field.${name}`) ?? name.replace('header:', '');
  // A secret is no password of the user's, so the browser must neither fill it in nor offer to save it.
  const attributes = { required, spellcheck: 'false', class: name === 'url' ? null : 'masked', type: name === 'url' ? 'url' : 'text' };
  return inputField(name, required ? label : t('connection.optional', { x: label }), attributes);
}

/** @type {(kind: Kind) => Promise<void>} */
export function connect({ kind, required, optional }) {
  const fields = [required.map(name => secretField(name, true)), optional.map(name => secretField(name, false))],
    title = t('connection.add.title', { name: kindName(kind) });
  return confirmWithPassword({ title, text: t(`connection.help.${BOT_CHATS.includes(kind) ? 'bot' : kind}`), action: t('connection.save'), fields }, async values => {
    await ask('settings/connect', {}, { ...values, kind, language: zh() ? 'zh' : 'en' });
    note(t(kind === 'woocommerce' ? 'connection.fetching' : 'connection.added', { name: kindName(kind) }));
    renew();
  });
}

/** @type {(kinds: Kind[]) => void} */
function chooseKind(kinds) {
  const fields = selectField('kind', t('connection.kind'), kinds.map(({ kind }) => [kind, kindName(kind)]));
  openDialog({ title: t('connection.add'), action: t('connection.next'), fields }, ({ kind }) => {
    connect(kinds.find(each => each.kind === kind));
    return false;
  });
}

/** @type {(connection: Connection) => HTMLElement[]} */
function actions({ id, kind, removable, fields, test_to: testTo }) {
  const name = kindName(kind);
  const replace = () => {
    const inputs = fields.map(field => secretField(field, fields.length === 1 || field.startsWith('consumer_'))),
      content = { title: t('connection.replace.title', { name }), text: t('connection.replace.text'), fields: inputs };
    confirmWithPassword({ ...content, action: t('connection.save') }, async values => {
      await ask('settings/secrets', {}, { ...values, id });
      note(t('connection.replaced'));
      renew();
    });
  };
  const test = () => {
    note(t('connection.testing', { name }));
    ask('settings/test', {}, { id }).then(() => note(t('connection.works', { name })), error => note(explained(error)));
  };
  const setTestTo = () => {
    const input = inputField('test_to', t('connection.test.to.field'), { value: testTo ?? '', spellcheck: 'false' }),
      words = { title: t('connection.test.to.title', { name }), text: t('connection.test.to.text'), action: t('save') };
    confirmWithPassword({ ...words, fields: input }, values => ask('settings/test-to', {}, { ...values, id }).then(renew));
  };
  const remove = () => {
    const text = t(kind === 'woocommerce' ? 'connection.remove.shop' : 'connection.remove.text');
    confirmWithPassword({ title: t('access.remove.title', { name }), text, action: t('connection.remove') }, values =>
      ask('settings/disconnect', {}, { ...values, id }).then(renew));
  };
  return [
    menuItem('connection.replace', replace),
    removable && menuItem('connection.test', test),
    testTo !== undefined && menuItem('connection.test.to', setTestTo),
    removable && menuItem('connection.remove', remove),
  ];
}

/** @type {(settings: {connections: Connection[], kinds: Kind[]}, problems: {about?: string}[]) => HTMLElement} */
export function connectionsCard({ connections, kinds }, problems) {
  const line = connection => {
    const { kind, role, name, address, test_to: testTo } = connection,
      tests = testTo && [' · ', t('connection.test.to.set', { x: testTo })],
      isFailing = problems.some(({ about }) => about === name);
    return h(
      'li',
      {},
      h('div', {}, h('b', {}, kindName(kind)), h('p', {}, t(`connection.role.${role}`), ' · ', h('bdi', {}, address ?? name), tests)),
      isFailing && warnedTag(t('connection.failing')),
      menu(name, actions(connection)),
    );
  };
  const more = plainButton(t('connection.add'), () => chooseKind(kinds));
  return card(
    { title: t('connections'), more },
    connections.length ? h('ul', { class: 'lines' }, connections.map(line)) : small(t('connection.none')),
  );
}
