// One-off campaigns: creating one from a selection, sending it or downloading its recipients, and deleting it.
import { names, segments, session, address, ask, href, isFiles, learn, loadSegments, may, renew, url } from './api.js';
import { h, t, small, clock, day, icon, note, ownName, playbookName } from './ui.js';
import { download, inputField, InvalidField, openDialog, selectField } from './dialog.js';
import { editButton, loadEdits, mayManage } from './edits.js';
import { inWords } from './meaning.js';
import { formatParameters } from './export.js';
import { caution } from './fit.js';
import { fold } from './uplift.js';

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

/** @type {(text: string) => number} In percent. */
export function holdoutOf(text) {
  if (decimal(text) < 100) return decimal(text);
  throw new InvalidField('holdout', t('oneoff.holdout.invalid'));
}

/** @type {() => HTMLElement[]} */
export const holdoutField = () => [
  inputField('holdout', t('oneoff.holdout'), { value: 20, required: true, inputmode: 'decimal' }, '%'),
  h('p', { class: 'small hint' }, t('oneoff.holdout.text')),
];

/** @type {(edits: import('./edits.js').Edits, ...others: [string, string][]) => HTMLElement[]} */
export function destinationField({ destinations }, ...others) {
  const options = destinations.map(({ name, kind }) => [name, ownName(name) + t('aside', { x: kind })]);
  return [selectField('to', t('setting.to'), [...options, ...others]), h('p', { class: 'small hint' }, t('oneoff.to'))];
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
    holdout: +(holdoutOf(values.holdout) / 100).toFixed(6),
    days: read('days', x => Number.isInteger(x) && x > 0 && x <= 365, t('oneoff.days.invalid')),
    margin: read('margin', x => x > 0 && x <= 100, t('oneoff.margin.invalid'), 100),
    cost: cost('cost'),
    cost_per_order: cost('cost_per_order'),
  };
}

/** @type {(parameters: Object, taken: string) => Promise<{recipients: number, held_out: number, left_out: number}>} */
const draw = (parameters, taken) =>
  ask('campaigns', { ...parameters, sort: null }, {}).catch(error => {
    throw error.status === 409 ? new InvalidField('name', t(taken)) : error;
  });

/** @type {(parameters: Object, words: {done: string, taken: string}) => Promise<void>} */
async function create(parameters, { done, taken }) {
  const created = await draw(parameters, taken);
  // The names now include the campaign. If they cannot be read, it has still been created.
  await learn().catch(() => {});
  const words = t(done, { a: created.recipients, b: created.held_out, c: created.left_out });
  if (address().view !== 'campaigns') return note(words, [t('nav.campaigns'), () => (location.hash = href('campaigns'))]);
  note(words);
  renew();
}

/** @type {(segment: ?string) => string} A name is used only once, so it has the date. */
const suggestedName = segment => (segment ? `${segment} ${day(Date.now())}` : '');

/** @type {(segment: ?string) => HTMLElement} */
const nameField = segment => inputField('name', t('oneoff.name'), { required: true, value: suggestedName(segment) });

/** @type {(defaults: {window_days: number, margin: number}) => Array} */
function settingFields({ window_days: days, margin }) {
  const amount = (name, unit, placeholder) =>
    inputField(name, t(`oneoff.${name}`), { inputmode: 'decimal', placeholder }, unit);
  const pairs = [
    amount('days', t('unit.days'), days),
    amount('margin', '%', +(margin * 100).toFixed(2)),
    ['cost', 'cost_per_order'].map(name => amount(name, names.currency, 0)),
  ];
  const more = [h('div', { class: 'pairs' }, pairs), small(t('oneoff.advice'))];
  return [holdoutField(), fold(t('oneoff.more'), t('kind.one_off'), more)];
}

/** @type {(until: ?string) => ?HTMLElement} */
export const quietNotice = until => until && caution(t('campaign.quiet', { time: clock(until), zone: names.zone }));

/** @type {(parameters: Object) => Promise<boolean>} Says who would get the campaign, and sends it if the user agrees. */
async function confirmAndSend(parameters) {
  const { name, where, to } = parameters,
    { recipients: n, held_out: held, left_out: left } = await draw({ ...parameters, preview: 1 }, 'oneoff.sent.before'),
    quiet = quietNotice((await ask('campaigns')).quiet_until),
    title = t('oneoff.confirm', { name, n }),
    text = t('oneoff.confirm.text', { a: n + held + left, b: n + held, c: held, to: ownName(to) }),
    // The focus starts on the text, so that a repeated Enter does nothing.
    fields = [h('p', { tabindex: -1, autofocus: true }, where ? inWords(where) : t('segment.none')), quiet];
  if (!n && !held) throw new InvalidField('', t('oneoff.nobody'));
  let isSent = false;
  const dialog = openDialog({ title, text, action: t(quiet ? 'oneoff.send.later' : 'oneoff.send.now'), fields }, async () => {
    // A failed request may still have taken effect. Only the same name keeps a retry from sending twice.
    await create(parameters, { done: 'oneoff.sent', taken: 'oneoff.sent.before' }).catch(error => {
      throw error.isPassing ? new InvalidField('', t('oneoff.unconfirmed')) : error;
    });
    isSent = true;
  });
  await new Promise(resolve => dialog.addEventListener('close', resolve));
  return isSent;
}

/** @type {(chosen: ?string) => HTMLElement[]} Its value is the segment's rule. */
function segmentField(chosen) {
  const usable = segments.filter(({ problem }) => !problem),
    options = [...usable.map(({ where, name }) => [where, name]), ['', t('segment.none')]],
    choice = selectField('where', t('segment'), options),
    select = choice.querySelector('select');
  // A send cannot be undone, so the form never chooses the customers itself.
  select.prepend(h('option', { disabled: true }, t('segment.choose')));
  select.selectedIndex = usable.findIndex(({ name }) => name === chosen) + 1;
  // The default no longer shows once the user has typed a name.
  select.onchange = () => (select.form.elements.name.defaultValue = suggestedName(select.selectedOptions[0].text));
  return [choice, h('a', { class: 'text hint', href: href('customers') }, t('segment.create'))];
}

/** @type {(selection?: Object<string, ?string>) => Promise<void>} Without a selection, the form asks for a segment. */
async function openSending(selection) {
  if (Object.entries(selection ?? {}).some(([key, value]) => value && key !== 'sort' && key !== 'where'))
    return note(t('oneoff.no.rule'));
  const [edits, { defaults }] = await Promise.all([loadEdits(), ask('campaigns'), selection ?? loadSegments({})]),
    { segment } = address().q,
    fields = [!selection && segmentField(segment), nameField(segment), destinationField(edits), settingFields(defaults)];
  if (!edits.destinations.length) return note(t('oneoff.no.destination'));
  openDialog({ title: t('oneoff.send'), action: t('edit.next'), fields }, values => {
    if (!selection && !('where' in values)) throw new InvalidField('where', t('segment.choose'));
    return confirmAndSend({ where: (selection ?? values).where, to: values.to, ...settings(values) });
  });
}

/** @type {(selection?: () => Object<string, ?string>) => (HTMLElement | false)} */
export function sendButton(selection) {
  const label = [icon('campaigns', 14), t('oneoff.send')],
    button = editButton(label, selection ? 'button' : 'primary', () => openSending(selection?.()));
  return mayManage() && mayEditCampaigns() && Object.assign(button, { id: 'send-campaign' });
}

/** @type {(selection: () => Object<string, ?string>) => ?Array} The buttons that open the forms. */
export function campaignButton(selection) {
  if (!mayEditCampaigns()) return null;
  const words = { title: t('oneoff.title'), text: t('oneoff.text'), action: t('oneoff.create') };
  const save = async values => {
    await create({ ...selection(), ...settings(values) }, { done: 'oneoff.created', taken: 'oneoff.taken' });
    download(recipientsURL(values.name.trim()));
  };
  const open = async () => {
    const { defaults } = await ask('campaigns');
    openDialog({ ...words, fields: [nameField(address().q.segment), settingFields(defaults)] }, save);
  };
  return [!selection().list && sendButton(selection), editButton([icon('csv', 14), t('oneoff.open')], 'button', open)];
}

/** @type {(campaign: import('./uplift.js').Campaign, isInUse: boolean) => ?Array} What an editor can do with it. */
export function campaignTools({ name: id, kind, entered, playbook }, isInUse) {
  if (!mayEditCampaigns() || (kind === 'playbook' && !entered)) return null;
  const name = playbookName(id);
  const remove = async () => {
    await ask(campaignPath(id), {}, undefined, 'DELETE');
    note(t('campaign.deleted', { name }));
    renew();
  };
  const text = t(isInUse ? 'campaign.delete.playbook' : 'campaign.delete.text'),
    onclick = () => openDialog({ title: t('campaign.delete.title', { name }), text, action: t('delete') }, remove),
    which = () => h('span', { class: 'sr' }, t('aside', { x: name })),
    link = { class: 'button', href: recipientsURL(id), download: true };
  return [
    (kind === 'one_off' || playbook) && h('a', link, icon('csv', 14), t('oneoff.again'), which()),
    // Until a sent campaign has ended, deleting its results would make it look unsent.
    !(playbook && isInUse) && h('button', { type: 'button', class: 'quiet', onclick }, t('campaign.delete'), which()),
  ];
}
