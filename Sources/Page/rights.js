// The buttons on a customer's page for what that customer may ask of the shop.
import { ask, href, may, names, renew, session } from './api.js';
import { h, t, day, menuItem, note, paragraph, titleOf, withManualLinks, DAY } from './ui.js';
import { openDialog, save } from './dialog.js';
import { confirmWithPassword } from './password.js';
import { personalDataPage } from './personal-data.js';
import { explained } from './refusals.js';

// The cockpit follows the daemon with a short delay.
const SETTLE_MS = 1500;

/** @type {() => {name: string}[]} */
const consents = () => (names.attributes ?? []).filter(({ type }) => type === 'consent');

/** @type {(c: Object) => void} */
function optOut(c) {
  const text = paragraph(t('rights.opt.text'), consents().length > 1 && t('rights.opt.several'));
  const fields = h('p', {}, withManualLinks(t('rights.opt.reverse')));
  openDialog({ title: t('rights.opt.title', { name: titleOf(c) }), text, fields, action: t('rights.opt') }, async () => {
    await ask('customer/opt-out', {}, { id: c.customer_id });
    note(t('rights.opt.done'));
    setTimeout(renew, SETTLE_MS);
  });
}

/** @type {(c: Object) => Promise<void>} */
const downloadData = c =>
  ask('customer/data', { id: c.customer_id }).then(
    data => save(`personal-data-${c.customer_id.replace(/[^\w@.-]/g, '_')}.html`, new Blob([personalDataPage(data)], { type: 'text/html' })),
    error => note(explained(error)),
  );

/** @type {(c: Object) => void} */
function erase(c) {
  const ids = [c.customer_id, ...(Array.isArray(c.former_ids) ? c.former_ids : [])].join(t('comma')),
    days = Math.ceil((session.erasure_seconds * 1000) / DAY),
    sentences = [t('rights.erase.what', { ids, n: c.orders_total }), t('rights.erase.copies', { n: days }), t('rights.erase.stays')],
    fields = sentences.map(words => h('p', {}, words));
  confirmWithPassword({ title: t('rights.erase.title', { name: titleOf(c) }), action: t('rights.erase.confirm'), fields }, async values => {
    const { deadline } = await ask('customer/erase', {}, { ...values, id: c.customer_id });
    note(t('rights.erase.done', { day: day(deadline) }));
    location.replace(href('overview'));
  });
}

/** @type {(c: Object) => Array<HTMLElement | false>} */
export function rightsButtons(c) {
  if (!session.rights) return [];
  const button = (key, act) => menuItem(key, () => act(c));
  return [
    may('export') && consents().some(({ name }) => c.consents?.[name] !== false) && button('rights.opt', optOut),
    session.is_owner && button('rights.download', downloadData),
    session.is_owner && 'erasure_seconds' in session && button('rights.erase', erase),
  ];
}
