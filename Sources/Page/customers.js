// Which customers are it? Found by what they did, or by a rule.
import { names, ask, href, filter, may, days, unscoped, Refusal, chosenSegment, countsOnlyBuyers } from './api.js';
import { h, t, table, pages, named, rung, rungName, ladderName, num, money, ago, heading, warningTag, signed, pct } from './ui.js';
import { exportActions } from './export.js';
import { campaignActions } from './one-off.js';
import { noModel } from './fit.js';
import { moved } from './selection.js';
import { daysName } from './periods.js';
import { riskText } from './risk.js';
import { ruleForm } from './filter-bar.js';
import { newSegmentButton, segmentActions, segmentDescription } from './segments.js';

const usual = () => `-spend(${days()}d)`;
// The order by change ends when its filter is removed.
const sortOf = q => (q.sort && (q.split || !q.sort.endsWith('split_change')) ? q.sort : usual());

const isByRisk = sort => sort.endsWith('revenue_at_risk');

const backTo = q => h('p', {}, h('a', { class: 'text', href: href('customers', { ...q, rule: null }) }, t('customer.back')));

const number = (head, sort, cell, kind = 'hide-s') => ({ head, sort, cell, num: true, class: kind });

// The amounts behind a row of the overview's waterfall.
function changeColumns(split) {
  const [, before, now] = split.split(','),
    change = r => (r.split_change === null ? '–' : signed(r.split_change, money));
  return [
    number(daysName(before), null, r => money(r.split_before), 'm-c'),
    number(daysName(now), null, r => money(r.split_now), 'm-d'),
    number(t('change'), 'split_change', r => h('b', {}, change(r)), 'm-b'),
  ];
}

/** @type {(ladder: string, row: Object) => HTMLElement} Marks a prospect whom the tier's size does not count. */
function tier(ladder, row) {
  const isApart = row.orders_total === 0 && countsOnlyBuyers(ladder, row[ladder]);
  return rung(ladder, row[ladder], rungName(ladder, row[ladder]) + (isApart ? t('aside', { x: t('rung.prospect') }) : ''));
}

// The sort order names a column's expression, with "-" for falling.
function columns({ rows, fit, sum, as_of: now }, sort, split) {
  const [ladder] = names.ladders,
    n = days(),
    spend = r => r.spend[`${n}d`],
    // The total is shown only if it says more than the column beside it.
    hasTotal = sort.endsWith('spend_total') || rows.some(r => +r.spend_total !== +spend(r));
  const spendColumns = [
    number(t('orders.in', { n }), `-orders(${n}d)`, r => num(r.orders[`${n}d`])),
    number(t('spend.in', { n }), usual(), r => h('b', {}, money(spend(r))), 'm-b'),
    hasTotal && number(t('feature.spend_total'), '-spend_total', r => money(r.spend_total), 'hide-s hide-m'),
  ];
  const riskColumns = [
    number(t('kpi.revenue_at_risk'), '-revenue_at_risk', r => h('b', {}, money(r.revenue_at_risk)), 'm-b'),
    number(t('ring.share'), null, r => (sum > 0 ? pct(r.revenue_at_risk / sum, 1) : '–')),
  ];
  return [
    { head: t('customer'), class: 'm-a', sort: 'customer_id', cell: r => named(r, warningTag(r.warnings)) },
    ladder && { head: ladderName(ladder.name), class: split ? 'hide-s' : 'm-c', cell: r => tier(ladder.name, r) },
    number(t('last.order'), 'recency', r => ago(r.recency, now), split ? 'hide-s' : 'm-d'),
    ...(split ? changeColumns(split) : isByRisk(sort) ? riskColumns : spendColumns),
    !fit.no_model &&
      number(t('risk.in', { n: fit.horizon }), '-churn_risk', r => (r.recency === null ? '–' : riskText(r.scores.churn_risk))),
  ].filter(Boolean);
}

function header({ total, sum }, q) {
  const selection = { where: filter(q).where, q: q.q, ...moved(q), sort: sortOf(q) },
    segment = chosenSegment(q),
    sumKey = isByRisk(sortOf(q)) ? 'customers.at.risk' : 'customers.sum',
    portrait = href('portraits', { ...q, sort: null, page: null });
  return heading(
    t('n.customers', { n: total }),
    // A row of the waterfall is about its two periods, so a sum over other days would seem to contradict it.
    [sum !== null && total > 1 && !q.split && t(sumKey, { n: days(), x: money(sum) }), segmentDescription(segment)],
    total > 0 && [
      campaignActions(selection),
      may('export') && exportActions('customers.csv', selection, total),
      h('a', { href: portrait }, t('portraits.open')),
    ],
    !total && !segment && newSegmentButton(q),
    segmentActions(segment),
  );
}

export default {
  // A refused rule is an answer too: it is shown below its field.
  async load({ q }) {
    const { where, shift } = filter(q),
      sort = sortOf(q);
    try {
      return await ask('customers', {
        where,
        q: q.q,
        ...moved(q),
        sort,
        sum: isByRisk(sort) ? null : `spend(${days()}d)`,
        page: q.page,
        limit: 20,
      });
    } catch (error) {
      if (!(error instanceof Refusal) || error.status !== 422 || error.problem.parameter !== 'where' || !q.rule)
        throw error;
      return { refusal: { detail: error.message, offset: (error.problem.offset ?? 0) - shift } };
    }
  },
  figures: (x, { q }) => x.refusal || x.total || Object.keys(q).length,
  render(x, { q }) {
    if (x.refusal) return h('div', { class: 'stack' }, heading(t('rule.refused')), ruleForm(q, x.refusal), backTo(q));
    const sort = sortOf(q),
      { where } = filter(q);
    const order = (c, sorted) => {
      const next = sorted ? (sort.startsWith('-') ? sort.slice(1) : `-${sort}`) : c.sort;
      return href('customers', { ...q, page: null, sort: next === usual() ? null : next });
    };
    return h(
      'div',
      { class: 'stack' },
      header(x, q),
      q.moved && q.restated && h('p', { class: 'restated' }, t('restated')),
      h(
        'section',
        { class: 'card' },
        x.rows.length
          ? table(columns(x, sort, q.split), x.rows, { caption: t('nav.customers'), sort, order })
          : h(
              'p',
              { class: 'none' },
              t('customers.none'),
              ' ',
              q.q && where
                ? h('a', { class: 'text', href: href('customers', { ...unscoped(), q: q.q }) }, t('customers.everywhere'))
                : null,
            ),
        pages('customers', q, x),
      ),
      x.fit.no_model && h('p', { class: 'foot' }, noModel(x.fit)),
    );
  },
};
