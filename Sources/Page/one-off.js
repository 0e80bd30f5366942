// One-off campaigns from a selection of customers: exporting its recipients, leading to the form that sends it, and
// deleting it. It also has the fields that the export shares with that form.
import { names, session, address, ask, href, isFiles, may, renew, url } from './api.js';
import { h, t, small, clock, day, icon, note, playbookName, whose, caution } from './ui.js';
import { download, inputField, InvalidField, openDialog } from './dialog.js';
import { editButton, mayManage } from './edits.js';
import { formatParameters } from './export.js';
import { numberAdvice, typedNumber } from './numbers.js';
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

/** @type {(field: string, text: string, unit: string, isValid?: (x: number) => boolean) => ?number} Null if empty. */
export function readNumber(field, text, unit, isValid) {
  if (!text.trim()) return null;
  const x = typedNumber(text, unit);
  if (!(x >= 0)) throw new InvalidField(field, numberAdvice(text, unit));
  if (isValid?.(x) === false) throw new InvalidField(field, t(`oneoff.${field}.invalid`));
  return x;
}

/** @type {(text: string) => number} In percent. */
export function holdoutOf(text) {
  if (!text.trim()) throw new InvalidField('holdout', t('oneoff.holdout.invalid'));
  return readNumber('holdout', text, '%', x => x < 100);
}

/** @type {(field: string, text: string) => ?number} */
export const costOf = (field, text) => readNumber(field, text, names.currency);

/** @type {(text: string) => ?number} */
export const daysOf = text => readNumber('days', text, 'd', x => Number.isInteger(x) && x > 0 && x <= 365);

/** @type {(text: string) => ?number} In percent. */
export const marginOf = text => readNumber('margin', text, '%', x => x > 0 && x <= 100);

/** @type {(value: string) => HTMLElement[]} */
export const holdoutField = value => [
  inputField('holdout', t('oneoff.holdout'), { value, required: true, inputmode: 'decimal' }, '%'),
  h('p', { class: 'small hint' }, t('oneoff.holdout.text')),
];

/** @type {(name: string, unit: string, placeholder: number, value?: string) => HTMLElement} */
const amountField = (name, unit, placeholder, value) =>
  inputField(name, t(`oneoff.${name}`), { inputmode: 'decimal', placeholder, value }, unit);

/** @type {(defaults: {window_days: number, margin: number}, values: Object, ...more: *) => HTMLElement} */
export const measuringFields = (defaults, { days, margin }, ...more) =>
  h(
    'div',
    { class: 'pairs' },
    amountField('days', t('unit.days'), defaults.window_days, days),
    amountField('margin', '%', +(defaults.margin * 100).toFixed(2), margin),
    more,
  );

/** @type {(until: ?string) => ?HTMLElement} */
export const quietNotice = until => until && caution(t('campaign.quiet', { time: clock(until), zone: names.zone }));

/** @type {(selection: Object<string, ?string>, values: Object<string, string>) => Promise<void>} */
async function exportCampaign(selection, values) {
  const share = percent => percent && +(percent / 100).toFixed(6),
    name = values.name.trim();
  const settings = {
    holdout: share(holdoutOf(values.holdout)),
    days: daysOf(values.days),
    margin: share(marginOf(values.margin)),
    cost: costOf('cost', values.cost),
    cost_per_order: costOf('cost_per_order', values.cost_per_order),
  };
  const created = await ask('campaigns', { ...selection, name, ...settings, sort: null }, {}).catch(error => {
    throw error.status === 409 ? new InvalidField('name', t('oneoff.taken')) : error;
  });
  const words = t('oneoff.created', { a: created.recipients, b: created.held_out, c: created.left_out });
  note(words, [t('nav.campaigns'), () => (location.hash = href('campaigns'))]);
  download(recipientsURL(name));
}

/** @type {(selection: Object<string, ?string>) => Promise<void>} */
async function openExport(selection) {
  const [{ defaults }, { segment }] = [await ask('campaigns'), address().q],
    costs = ['cost', 'cost_per_order'].map(name => amountField(name, names.currency, 0));
  const fields = [
    // A name is used only once, so it has the date.
    inputField('name', t('oneoff.name'), { required: true, value: segment && `${segment} ${day(Date.now())}` }),
    holdoutField('20'),
    fold(t('oneoff.more'), t('kind.one_off'), measuringFields(defaults, {}, costs), small(t('oneoff.advice'))),
  ];
  const words = { title: t('oneoff.title'), text: t('oneoff.text'), action: t('oneoff.create') };
  openDialog({ ...words, fields }, values => exportCampaign(selection, values));
}

/** @type {(q?: Object<string, ?string>) => string} The address of the form for playbooks and campaigns. */
export const formLink = q => href('campaigns', q, 'form');

/** @type {(selection: Object<string, ?string>) => ?Array} The ways to make a campaign, the better one first. */
export function campaignActions(selection) {
  if (!mayEditCampaigns()) return null;
  // The daemons can select customers only by a rule.
  const isRule = Object.entries(selection).every(([key, value]) => !value || key === 'sort' || key === 'where'),
    open = () => (isRule ? (location.hash = formLink({ where: selection.where })) : note(t('oneoff.no.rule'))),
    send = Object.assign(editButton([icon('campaigns', 14), t('oneoff.send')], null, open), { id: 'send-campaign' }),
    file = editButton([icon('csv', 14), t('oneoff.open')], null, () => openExport(selection)),
    actions = [!selection.list && mayManage() && send, file];
  return isRule ? actions : actions.reverse();
}

/** @type {(campaign: import('./uplift.js').Campaign, isInUse: boolean) => ?Array} What an editor can do with it. */
export function campaignTools({ name: own, playbook: id = own, kind, entered, selection }, isInUse) {
  if (!mayEditCampaigns() || (kind === 'playbook' && !entered)) return null;
  const name = playbookName(own),
    isSent = Boolean(selection?.trigger?.once);
  const remove = async () => {
    await ask(campaignPath(id), {}, undefined, 'DELETE');
    note(t('campaign.deleted', { name }));
    renew();
  };
  const text = t(isInUse ? 'campaign.delete.playbook' : 'campaign.delete.text'),
    onclick = () => openDialog({ title: t('campaign.delete.title', { name }), text, action: t('delete') }, remove),
    link = { class: 'button', href: recipientsURL(id), download: true };
  return [
    (kind === 'one_off' || isSent) && h('a', link, t('oneoff.again'), whose(name)),
    // Until a sent campaign has ended, deleting its results would make it look unsent.
    !(isSent && isInUse) && h('button', { type: 'button', class: 'quiet', onclick }, t('campaign.delete'), whose(name)),
  ];
}
