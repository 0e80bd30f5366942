// One-off campaigns: creating one from a selection, downloading its recipients, and deleting a campaign.
import { names, session, ask, href, isFiles, may, renew, url } from './api.js';
import { h, t, icon, note } from './ui.js';
import { download, inputField, InvalidField, openDialog } from './dialog.js';
import { formatParameters } from './export.js';

/**
 * A cockpit stores campaigns if it can store its history. Files bring no later orders to measure a campaign by.
 * @type {() => boolean}
 */
export const mayEditCampaigns = () => may('export') && session.history && !isFiles();

/** @type {(name: string) => string} */
const campaignPath = name => `campaigns/${encodeURIComponent(name)}`;

/** @type {(name: string) => string} */
const recipientsURL = name => url(`${campaignPath(name)}/recipients`, formatParameters());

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
    holdout: read('holdout', x => x < 100, t('oneoff.holdout.invalid'), 100),
    days: read('days', x => Number.isInteger(x) && x > 0 && x <= 365, t('oneoff.days.invalid')),
    margin: read('margin', x => x > 0 && x <= 100, t('oneoff.margin.invalid'), 100),
    cost: cost('cost'),
    cost_per_order: cost('cost_per_order'),
  };
}

/** @type {(selection: Object<string, ?string>, values: Object<string, string>) => Promise<void>} */
async function create(selection, values) {
  const created = await ask('campaigns', { ...selection, sort: null, ...settings(values) }, {}).catch(error => {
    throw error.status === 409 ? new InvalidField('name', t('oneoff.taken')) : error;
  });
  download(recipientsURL(created.name));
  const words = t('oneoff.created', { a: created.recipients, b: created.held_out, c: created.left_out });
  note(words, [t('nav.campaigns'), () => (location.hash = href('campaigns'))]);
}

/** @type {(selection: () => Object<string, ?string>) => ?HTMLElement} The button that opens the form. */
export function campaignButton(selection) {
  if (!mayEditCampaigns()) return null;
  const amount = (name, unit, attributes) =>
    inputField(name, t(`oneoff.${name}`), { inputmode: 'decimal', ...attributes }, unit);
  const onclick = () => {
    const byDefault = { placeholder: t('oneoff.default') },
      fields = [
        inputField('name', t('oneoff.name'), { required: true }),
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
    openDialog({ title: t('oneoff.title'), text: t('oneoff.text'), action: t('oneoff.create'), fields }, values =>
      create(selection(), values),
    );
  };
  return h('button', { type: 'button', class: 'button', onclick }, icon('campaigns', 14), t('oneoff.open'));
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
