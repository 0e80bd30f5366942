// The figures of one campaign: its groups, each arm's uplift with its interval, and the breakdown by tier.
import { names } from './api.js';
import { h, t, icon, table, num, pct, money, fineMoney, rung, ordered, ownName, playbookName } from './ui.js';
import { scrolling } from './charts.js';

/**
 * @typedef {{value: number | string, low: ?(number | string), high: ?(number | string)}} Interval
 * @typedef {Object} Campaign One element of `campaigns` in the response of /v1/campaigns.
 * @typedef {Object} Arm One of a campaign's `arms`.
 */

const VERDICT_ICONS = {
  pays: 'check',
  costs: 'fall',
  no_useful_effect: 'cross',
  inconclusive: 'info',
  too_early: 'wait',
  broken: 'alert',
};

/** @type {(judged: Campaign | Arm) => ?string} The outlook replaces "too early" if waiting will not help. */
export const verdictOf = ({ verdict, outlook }) => outlook ?? verdict;

/** @type {(value: *, format: (value: *) => string) => string} */
const orDash = (value, format) => (value === null ? '–' : format(value));

/** @type {(format: (value: number) => string) => (value: number | string) => string} */
const signed = format => value => (+value > 0 ? '+' : +value < 0 ? '−' : '') + format(Math.abs(value));

/** @type {Object<string, (value: number | string) => string>} The formats of an arm's three intervals. */
const MEASURES = {
  conversion_uplift: signed(share => {
    const points = +(share * 100).toFixed(share < 0.01 ? 2 : 1);
    return t('uplift.points', { n: points, x: num(points, 2) });
  }),
  revenue_uplift: signed(fineMoney),
  profit: signed(fineMoney),
};

/** @type {(verdict: ?string) => ?HTMLElement} */
export const verdictTag = verdict =>
  verdict && h('span', { class: `tag verdict ${verdict}` }, icon(VERDICT_ICONS[verdict], 12), t(`verdict.${verdict}`));

/** @type {(name: string) => string} The names that rfmd gives are translated, and those of the user are not. */
export const armName = name => (name === 'holdout' || name === 'action' ? t(`group.${name}`) : ownName(name));

/** @type {(title: string, owner: string, ...content: *) => HTMLElement} `owner` tells equal titles apart. */
export const fold = (title, owner, ...content) =>
  h(
    'details',
    { class: 'as-table' },
    h('summary', {}, icon('right', 12), title, h('span', { class: 'sr' }, t('aside', { x: owner }))),
    content,
  );

/** @type {(arms: Arm[], measure: string) => number} Half the width of the scale that these arms share. */
const extent = (arms, measure) =>
  Math.max(0, ...arms.flatMap(arm => Object.values(arm[measure] ?? {})).map(Math.abs)) || 1;

/** @type {(interval: ?Interval, measure: string, most: number) => Array} The value, its bar and its range. */
function intervalFigure(interval, measure, most) {
  if (!interval) return ['–'];
  const { value, low, high } = interval,
    format = MEASURES[measure],
    position = x => `${50 + (48 * x) / most}%`;
  if (low === null) return [h('b', {}, format(value)), h('small', {}, t('uplift.unbounded'))];
  return [
    h('b', {}, format(value)),
    h(
      'span',
      { class: `interval ${+low > 0 ? 'above' : +high < 0 ? 'below' : ''}`, 'aria-hidden': 'true' },
      h('i', { style: { left: position(low), right: position(-high) } }),
      h('u', {}),
      h('em', { style: { left: position(value) } }),
    ),
    h('small', {}, t('uplift.range', { a: format(low), b: format(high) })),
  ];
}

/** @type {(campaign: Campaign) => HTMLElement} */
export function groupsTable({ name, comparison, baseline, arms }) {
  const isBefore = group => comparison === 'before_after' && group === baseline,
    count = key => ({
      head: t(`group.${key}`),
      num: true,
      cell: group => orDash(isBefore(group) && key !== 'measured' ? null : (group[key] ?? null), num),
    });
  const columns = [
    { head: t('group.name'), cell: group => h('bdi', {}, isBefore(group) ? t('group.before') : armName(group.name)) },
    count('entered'),
    count('delivered'),
    count('measured'),
    { head: t('group.conversion'), num: true, cell: group => orDash(group.conversion, x => pct(x, 1)) },
    { head: t('group.revenue'), num: true, cell: group => orDash(group.revenue_per_customer, fineMoney) },
    ...['opened', 'clicked', 'unsubscribed'].filter(key => arms.some(arm => arm[key])).map(count),
  ];
  // A phone has no room for the heads, so each cell then names itself.
  const named = ({ head, cell, ...column }, index) => ({
    ...column,
    head,
    cell: group => [index > 0 && h('small', { class: 'only-s', 'aria-hidden': 'true' }, head), cell(group)],
  });
  const caption = t('group.caption', { name: playbookName(name) });
  return scrolling(caption, table(columns.map(named), [baseline, ...arms].filter(Boolean), { caption, kind: 'plain groups' }));
}

/** @type {(label: string, ...value: *) => HTMLElement} */
export const figure = (label, ...value) => h('div', {}, h('dt', {}, label), h('dd', {}, value));

/** @type {(campaign: Campaign, arm: Arm) => HTMLElement} A comparison without a holdout shows no profit or interval. */
export function armFigures({ comparison, arms }, arm) {
  const isEffect = comparison === 'holdout',
    // Small costs would turn a profit that may be chance into a huge ROI.
    roi = arm.roi === null || !['pays', 'costs'].includes(arm.verdict) ? '–' : signed(x => `${num(x * 100)}%`)(arm.roi);
  const figures = isEffect
    ? [
        Object.keys(MEASURES).map(key => figure(t(`uplift.${key}`), intervalFigure(arm[key], key, extent(arms, key)))),
        figure(t('uplift.total'), h('b', {}, orDash(arm.total_profit, signed(money)))),
        figure(t('uplift.roi'), h('b', {}, roi), h('small', {}, t('uplift.cost', { x: money(arm.cost) }))),
      ]
    : ['conversion_uplift', 'revenue_uplift'].map(key =>
        figure(t(`difference.${key}`), h('b', {}, orDash(arm[key]?.value ?? null, MEASURES[key]))),
      );
  return h(
    'div',
    { class: 'arm' },
    h(
      'h3',
      {},
      h('bdi', {}, t(isEffect ? 'uplift.title' : 'difference.title', { arm: armName(arm.name) })),
      arms.length > 1 && verdictTag(verdictOf(arm)),
    ),
    h('dl', { class: 'results' }, figures),
  );
}

/** @type {(campaign: Campaign, owner: string) => ?HTMLElement} */
export function tierBreakdown({ by_rung: rungs }, owner) {
  if (!rungs.some(each => each.rung !== null)) return null;
  const ladder = names.ladders[0]?.name,
    order = ordered(ladder),
    rank = each => (order.includes(each.rung) ? order.indexOf(each.rung) : order.length),
    rows = rungs
      .toSorted((a, b) => rank(a) - rank(b))
      .flatMap(each => each.arms.map(arm => ({ ...arm, rung: each.rung, baseline: each.baseline }))),
    share = group => orDash(group?.conversion ?? null, x => pct(x, 1));
  const columns = [
    { head: t('breakdown.tier'), cell: row => (row.rung === null ? t('unknown') : rung(ladder, row.rung)) },
    { head: t('group.name'), cell: row => h('bdi', {}, armName(row.name)) },
    { head: t('group.measured'), num: true, cell: row => num(row.measured) },
    { head: t('group.conversion'), num: true, cell: share },
    { head: t('breakdown.holdout'), num: true, cell: row => share(row.baseline) },
    ...['revenue_uplift', 'profit'].map(key => {
      const most = extent(rows, key);
      return { head: t(`uplift.${key}`), class: 'ranged', cell: row => intervalFigure(row[key], key, most) };
    }),
  ];
  const caption = t('breakdown.title');
  return fold(
    caption,
    owner,
    scrolling(caption, table(columns, rows, { caption, kind: 'plain' })),
    h('p', { class: 'small footnote' }, t('breakdown.note')),
  );
}
