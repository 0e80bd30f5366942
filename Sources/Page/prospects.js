// Shows prospects and visitors apart from the buyers whom the tiers count.
import { behind } from './api.js';
import { h, t } from './ui.js';

export const hasOnlyProspects = rung => rung.prospects > 0 && !rung.customers;

export const hasNonBuyers = x => x.prospects?.customers > 0 || x.visitors > 0;

export function nonBuyersNote(x) {
  if (x.former_basis) return h('p', { class: 'small non-buyers' }, t('former.basis'));
  if (!hasNonBuyers(x)) return null;
  const n = x.prospects.customers;
  return h(
    'p',
    { class: 'small non-buyers' },
    t('non.buyers'),
    n ? h('a', { class: 'text', href: behind(x.prospects) }, t('n.prospects', { n })) : null,
    x.prospects.returned_everything ? t('aside', { x: t('prospects.returned', { n: x.prospects.returned_everything }) }) : null,
    n && x.visitors ? t('comma') : null,
    x.visitors ? t('n.visitors', { n: x.visitors }) : null,
    t('full.stop'),
  );
}
