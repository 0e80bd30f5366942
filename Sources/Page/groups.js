// Find groups: the groups that `rfmd suggest` proposes, counted today, each ready to be saved as a segment.
import { ask, href, loadSegments, segments, unscoped, Refusal } from './api.js';
import { h, t, small, choices, icon, money, num, pct, meter } from './ui.js';
import { inWords } from './meaning.js';
import { saveButton } from './segments.js';

/** @typedef {{where: string, customers: number, spend: number, orders?: number, recency?: number}} Group */

const METHODS = ['kmeans', 'tree', 'percentiles'],
  SPEND = 'spend(365d)';

/** @type {(where: string, method: string) => Promise<Group>} Returns sums over the customers of today. */
async function measure(where, method) {
  const sums = method === 'kmeans' ? [SPEND, 'orders(365d)', 'recency'] : [SPEND],
    counts = await Promise.all(sums.map(sum => ask('count', { where, sum }))),
    [spend, orders, recency] = counts.map(({ sum }) => +sum);
  return { where, customers: counts[0].total, spend, orders, recency };
}

/** @type {(group: Group) => ?HTMLElement} Only a cluster has these sums. */
function averages({ customers, spend, orders, recency }) {
  if (orders === undefined) return null;
  const figures = {
    days: t('n.days', { n: Math.round(recency / customers) }),
    orders: t('n.orders', { n: num(orders / customers, 1) }),
    x: money(spend / customers),
  };
  return h('p', {}, t('groups.averages', figures));
}

/** @type {(group: Group, index: number, revenue: number) => HTMLElement} The averages lead, because a rule's first case may be rare. */
function groupRow(group, index, revenue) {
  const { where, customers, spend } = group,
    saved = segments.find(segment => segment.where === where),
    list = href('customers', { ...unscoped(), ...(saved ? { segment: saved.name } : { rule: where }) }),
    size = h('a', { class: 'text', href: list }, t('n.customers', { n: customers }));
  const share = revenue > 0 && [h('b', {}, t('groups.revenue', { x: pct(spend / revenue) })), meter(spend / revenue)],
    title = h('h2', {}, saved?.name ?? t('groups.name', { n: index + 1 }));
  return h(
    'li',
    { class: 'proposed' },
    h('div', {}, title, averages(group), h('p', { class: 'sentence' }, inWords(where))),
    h('div', {}, size, share),
    saved ? small(t('groups.saved')) : saveButton(where),
  );
}

export default {
  /** @type {(address: {q: Object<string, string>}) => Promise<{method: string, groups: Group[], revenue: number}>} */
  async load({ q }) {
    const method = METHODS.includes(q.groups) ? q.groups : METHODS[0],
      // The server refuses if the history is too short to learn from.
      orNothing = error => (error instanceof Refusal && error.status === 422 ? {} : Promise.reject(error)),
      requests = [ask('suggest').catch(orNothing), ask('count', { sum: SPEND }), loadSegments({})],
      [{ proposals }, all] = await Promise.all(requests),
      proposed = proposals?.find(each => each.method === method)?.groups ?? [],
      groups = await Promise.all(proposed.map(({ where }) => measure(where, method)));
    return { method, groups: groups.filter(group => group.customers), revenue: +all.sum };
  },
  figures: () => true,
  /** @type {(answer: {method: string, groups: Group[], revenue: number}) => HTMLElement} */
  render({ method, groups, revenue }) {
    const methods = METHODS.map(name => [t(`groups.${name}`), href('customers', { groups: name }), name === method]),
      crumbs = h('p', { class: 'crumbs' }, icon('left', 12), h('a', { href: href('customers') }, t('nav.customers'))),
      lead = t(groups.length ? `groups.${method}.note` : 'groups.none');
    return h(
      'div',
      { class: 'stack' },
      h('header', {}, crumbs, h('h1', {}, t('groups')), h('p', { class: 'lead' }, lead)),
      h('div', {}, choices(t('groups.method'), methods)),
      groups.length > 0 && h('ol', { class: 'card' }, groups.map((group, index) => groupRow(group, index, revenue))),
    );
  },
};
