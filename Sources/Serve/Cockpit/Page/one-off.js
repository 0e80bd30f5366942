// One-off campaigns: creating one from a selection, sending it or downloading its recipients, and deleting it.
import { names, session, address, ask, href, isFiles, may, renew, url } from './api.js';
import { h, t, icon, note, pct } from './ui.js';
import { download, inputField, InvalidField, openDialog, selectField } from './dialog.js';
import { editButton, loadEdits, mayManage } from './edits.js';
import { inWords } from './meaning.js';
import { formatParameters } from './export.js';

/**
 * A cockpit stores campaigns if its folder is writable. Files bring no later orders to measure a campaign by.
 * @type {() => boolean}
 */
export const mayEditCampaigns = () => may('export') && (session.segments || session.history) && !isFiles();

/** @type {(name: string) => string} */
const campaignPath = name => `campaigns/${encodeURIComponent(name)}`;

/** @type {(name: string) => string} */
const recipientsURL = name => url(`${campaignPath(name)}/recipients`, { ...formatParameters(), columns: 'mail' });

/** @type {(text: string) => number} Reads 0.02, 0,02, ¥1,000 and ２０％. It returns NaN for anything else. */
function decimal(text) {
  const bare = text.normalize('NFKC').replace(/[\s\p{Sc}%]|[天元]|days?$/giu, ''),
    plain = /^[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/.test(bare) ? bare.replaceAll(',', '') : bare.replace(/[,。]/, '.');
  return /^(\d+\.?\d*|\.\d+)$/.test(plain) ? +plain : NaN;
}

/** @type {(values: Object<string, string>) => Object<string, ?(string | number)>} The form as request parameters. */
function settings(values) {
  const read = (name, isValid, message, divisor = 1) => {
    if (!values[name].trim()) return null;
    const value = decimal(values[name]);
    if (!isValid(value)) throw new InvalidField(name, message);
    return +(value / divisor).toFixed(6);
  };
  const cost = name => read(name, x => x >= 0, t('oneoff.cost.invalid'));
  return {
    name: values.name.trim(),
    holdout: read('holdout', x => x < 100, t('oneoff.holdout.invalid'), 100) ?? 0.2,
    days: read('days', x => Number.isInteger(x) && x > 0 && x <= 365, t('oneoff.days.invalid')),
    margin: read('margin', x => x > 0 && x <= 100, t('oneoff.margin.invalid'), 100),
    cost: cost('cost'),
    cost_per_order: cost('cost_per_order'),
  };
}

/** @type {(parameters: Object, words: {done: string, taken: string}) => Promise<void>} */
async function create(parameters, { done, taken }) {
  const created = await ask('campaigns', { ...parameters, sort: null }, {}).catch(error => {
    throw error.status === 409 ? new InvalidField('name', t(taken)) : error;
  });
  const words = t(done, { a: created.recipients, b: created.held_out, c: created.left_out });
  note(words, [t('nav.campaigns'), () => (location.hash = href('campaigns'))]);
}

/** @type {() => HTMLElement[]} */
function settingFields() {
  const amount = (name, unit, attributes) =>
      inputField(name, t(`oneoff.${name}`), { inputmode: 'decimal', ...attributes }, unit),
    byDefault = { placeholder: t('oneoff.default') };
  return [
    inputField('name', t('oneoff.name'), { required: true, value: address().q.segment }),
    h(
      'div',
      { class: 'pairs' },
      amount('holdout', '%', { value: 20, required: true }),
      amount('days', t('unit.days'), byDefault),
      amount('cost', names.currency, { placeholder: 0 }),
      amount('cost_per_order', names.currency, { placeholder: 0 }),
      amount('margin', '%', byDefault),
    ),
    h('p', { class: 'small' }, t('oneoff.advice')),
  ];
}

/** @type {(parameters: Object) => Promise<boolean>} Says who would get the campaign, and sends it if the user agrees. */
async function confirmAndSend(parameters) {
  const { name, where, to, holdout } = parameters,
    [all, { total }] = await Promise.all([ask('count', { where }), ask('count', { where, contactable: 1 })]),
    title = t('oneoff.confirm', { name, n: Math.ceil(total * (1 - holdout)) }),
    text = t('oneoff.confirm.text', { a: all.total, b: total, c: pct(holdout), to }),
    // The focus starts on the text, so that a repeated Enter does nothing.
    fields = [h('p', { tabindex: -1, autofocus: true }, where ? inWords(where) : t('audience.all'))];
  if (!total) throw new InvalidField('', t('oneoff.nobody'));
  let isSent = false;
  const dialog = openDialog({ title, text, action: t('oneoff.send.now'), fields }, async () => {
    // A failed request may still have taken effect. Only the same name keeps a retry from sending twice.
    await create(parameters, { done: 'oneoff.sent', taken: 'oneoff.sent.before' }).catch(error => {
      throw error.isPassing ? new InvalidField('', t('oneoff.unconfirmed')) : error;
    });
    isSent = true;
  });
  await new Promise(resolve => dialog.addEventListener('close', resolve));
  return isSent;
}

/** @type {(selection: Object<string, ?string>) => Promise<void>} */
async function openSending({ where, ...others }) {
  if (Object.entries(others).some(([key, value]) => value && key !== 'sort')) return note(t('oneoff.no.rule'));
  const options = (await loadEdits()).destinations.map(({ name, kind }) => [name, name + t('aside', { x: kind })]),
    fields = [selectField('to', t('setting.to'), options), settingFields()];
  if (!options.length) return note(t('oneoff.no.destination'));
  openDialog({ title: t('oneoff.send'), action: t('edit.next'), fields }, values =>
    confirmAndSend({ where, to: values.to, ...settings(values) }),
  );
}

/** @type {(selection: () => Object<string, ?string>) => ?Array} The buttons that open the forms. */
export function campaignButton(selection) {
  if (!mayEditCampaigns()) return null;
  const words = { title: t('oneoff.title'), text: t('oneoff.text'), action: t('oneoff.create') },
    button = (key, act) => editButton([icon('campaigns', 14), t(key)], 'button', act);
  const save = async values => {
    await create({ ...selection(), ...settings(values) }, { done: 'oneoff.created', taken: 'oneoff.taken' });
    download(recipientsURL(values.name.trim()));
  };
  const send = button('oneoff.send', () => openSending(selection()));
  send.id = 'send-campaign';
  return [
    mayManage() && !selection().list && send,
    button('oneoff.open', () => openDialog({ ...words, fields: settingFields() }, save)),
  ];
}

/** @type {(campaign: {name: string, kind: string, entered: number}) => ?HTMLElement} What an editor can do with it. */
export function campaignTools({ name, kind, entered }) {
  if (!mayEditCampaigns() || (kind === 'playbook' && !entered)) return null;
  const remove = async () => {
    await ask(campaignPath(name), {}, undefined, 'DELETE');
    note(t('campaign.deleted', { name }));
    renew();
  };
  const text = t(kind === 'playbook' ? 'campaign.delete.playbook' : 'campaign.delete.text'),
    onclick = () => openDialog({ title: t('campaign.delete.title', { name }), text, action: t('delete') }, remove),
    which = () => h('span', { class: 'sr' }, t('aside', { x: name })),
    link = { class: 'button', href: recipientsURL(name), download: true };
  return h(
    'div',
    { class: 'buttons' },
    kind === 'one_off' && h('a', link, icon('csv', 14), t('oneoff.again'), which()),
    h('button', { type: 'button', class: 'quiet', onclick }, t('campaign.delete'), which()),
  );
}
