// Who brings the money, and who moves?
import { names, ask, href, behind, scope } from './api.js';
import {
  h,
  t,
  rich,
  about,
  card,
  choices,
  table,
  mark,
  rung,
  rungName,
  ladderName,
  ordered,
  bestName,
  colour,
  num,
  pct,
  money,
  fineMoney,
  roundMoney,
  day,
  dated,
} from './ui.js';
import { asTable, flows, sum } from './charts.js';
import { begun } from './changes.js';
import { pendingMoves } from './delays.js';
import { mayManage } from './edits.js';
import { period, periodBar, periodName } from './periods.js';
import { hasOnlyProspects, nonBuyersNote } from './prospects.js';
import { bounds, originDetails, originOn, originTag, runningNotice } from './reconstruction.js';

const to = (link, words) => (link ? h('a', { href: link }, words) : words);

// Links to those who moved in the period. The server names the days, as it counted them, in each flow.
const movers = (x, by) => behind({ moved: { moved: x.flows[0].moved.moved, on: x.ladder, where: x.filter?.where, ...by } });
const origin = x => (x.flows ? originOn(x.reconstruction, bounds(x.period)) : null);

// Which way is up is known for the main ladder, and for any other that declares its ranks.
const isRanked = x => names.ladders.some((l, i) => l.name === x.ladder && (!i || l.ranks_declared));

// Revenue is grouped by the tiers at the start of the period, or by the latest ones if those are unknown.
const groupingDay = x => (x.at_start ? dated(x.period.from) : day(x.as_of));

// The first sentence: what the best are worth, or those who bring most, and how many came and went.
function headline(x, days) {
  const earners = x.at_start ?? x.rungs,
    earnerOf = row => earners.find(r => r.rung === row.rung),
    spendOf = row => earnerOf(row)?.spend ?? 0,
    best = x.rungs.reduce((a, b) => ((isRanked(x) ? b.rank < a.rank : spendOf(b) > spendOf(a)) ? b : a)),
    [people, spend] = [sum(x.rungs, 'customers'), sum(earners, 'spend')],
    members = earners.filter(r => r.rung !== null);
  const tier = rungName(x.ladder, best.rung),
    count = (n, by) => to(n && movers(x, by), num(n));
  return [
    spend > 0 && earnerOf(best)
      ? t('tiers.title', {
          tier,
          a: pct(earnerOf(best).customers / sum(members, 'customers')),
          b: pct(spendOf(best) / spend),
          days,
          day: groupingDay(x),
        })
      : t('overview.now', { tier, n: best.customers, all: people, day: day(x.as_of) }),
    best.left === null
      ? begun(x.since) + t('full.stop')
      : x.filling
        ? t('tiers.filling')
        : rich('tiers.moved', {
            tier,
            days,
            n: count(best.left, { from: best.rung }),
            m: count(best.entered, { to: best.rung }),
          }),
  ];
}

const share = (x, r, part) =>
  h(
    'span',
    { class: `share ${colour(x.ladder, r.rung)}` },
    pct(part),
    h('span', { class: 'bar', 'aria-hidden': 'true' }, h('i', { style: { width: `${Math.max(0, part) * 100}%` } })),
  );

const ranked = x => ordered(x.ladder).flatMap(name => x.rungs.filter(r => r.rung === name));

function revenue(x, days) {
  const rows = x.at_start ?? ranked(x).filter(r => r.customers),
    spend = sum(rows, 'spend'),
    title = t('tiers.revenue');
  if (spend <= 0) return null;
  const columns = [
    { head: ladderName(x.ladder), cell: r => (r.rung === null ? t('revenue.new') : rung(x.ladder, r.rung)) },
    { head: t('people'), num: true, cell: r => num(r.customers) },
    { head: t('money'), num: true, cell: r => h('b', {}, money(r.spend)) },
    { head: t('of.money'), class: 'hide-s', num: true, cell: r => share(x, r, r.spend / spend) },
    {
      head: t('average.order'),
      class: 'hide-s',
      num: true,
      cell: r => (r.average_order === null ? '–' : fineMoney(r.average_order)),
    },
    { head: t('orders.each'), class: 'hide-s hide-m', num: true, cell: r => num(r.orders_per_customer, 1) },
  ];
  return card(
    { title, note: t('tiers.revenue.note', { day: groupingDay(x), days }), kind: 'tier-revenue' },
    table(columns, rows, { caption: title, kind: 'plain' }),
  );
}

function rungs(x, days) {
  const rows = ranked(x),
    people = sum(rows, 'customers') || 1;
  const move = (sign, n, by) =>
    n
      ? h('a', { class: 'over', href: movers(x, by) }, `${sign}${num(n)}`)
      : h('span', {}, '0');
  return card(
    { title: ladderName(x.ladder), note: t('tiers.note', { day: day(x.as_of), days }), kind: 'rungs' },
    table(
      [
        {
          head: ladderName(x.ladder),
          class: 'm-a',
          cell: r => h('a', { class: 'cover', href: behind(r) }, rung(x.ladder, r.rung)),
        },
        { head: t('people'), class: 'm-b', num: true, cell: r => h('b', {}, num(r.customers)) },
        { head: t('of.people'), class: 'm-c', num: true, cell: r => share(x, r, r.customers / people) },
        {
          head: t('mean.recency'),
          class: 'hide-s hide-m',
          num: true,
          cell: r => (r.mean_recency === null ? '–' : t('n.days', { n: Math.round(r.mean_recency) })),
        },
        x.flows && {
          head: t('in.out'),
          class: 'm-d',
          num: true,
          cell: r =>
            h('span', { class: 'in-out' }, move('+', r.entered, { to: r.rung }), move('−', r.left, { from: r.rung })),
        },
      ].filter(Boolean),
      rows.filter(r => !hasOnlyProspects(r) || r.left),
      { caption: ladderName(x.ladder) },
    ),
    pendingMoves(rows) ? h('p', { class: 'kept' }, pendingMoves(rows)) : null,
  );
}

function moves(x, days) {
  const title = t('flows');
  if (!x.flows?.length) return null;
  const rows = [...x.flows].sort((a, b) => b.customers - a.customers),
    end = name => (name === null ? t('newcomers') : rung(x.ladder, name));
  const all = sum(rows, 'customers'),
    link = movers(x);
  return card(
    {
      title: [title, ' ', originTag(origin(x))],
      kind: 'movement',
      note: t(isRanked(x) ? 'flows.note' : 'flows.plain', { days }),
      more: h('a', { class: 'button', href: link }, t('now.all', { n: all })),
    },
    flows(x.ladder, x.flows, isRanked(x), t('flows.label', { n: all, days })),
    asTable(
      title,
      table(
        [
          { head: t('from'), cell: f => end(f.from) },
          { head: t('to'), cell: f => end(f.to) },
          {
            head: t('people'),
            num: true,
            cell: f => h('a', { class: 'cover', href: behind(f) }, num(f.customers)),
          },
        ],
        rows,
        { caption: title, kind: 'plain' },
      ),
    ),
  );
}

// How long ago against how much: each cell leads to who is in it.
function matrix({ recency, spend, cells }, ladder, now) {
  const most = Math.max(...cells.map(c => c.value), 1),
    ago = ([a, b]) => (b === null ? t('band.days.over', { a: a - 1 }) : t('band.days', { a, b })),
    worth = ([a, b]) => {
      const words = { a: a !== null && roundMoney(a), b: b !== null && roundMoney(b) };
      return t(a === null ? 'band.to' : b === null ? 'band.over' : 'band', words);
    };
  const cell = (row, column) => {
    const c = cells.find(x => x.spend === row && x.recency === column);
    if (!c?.customers) return h('td', {}, h('span', { class: 'cell' }, '0'));
    const words = [t('n.customers', { n: c.customers }), money(c.value), c.main_rung && rungName(ladder, c.main_rung)];
    return h(
      'td',
      {},
      h(
        'a',
        {
          class: 'cell',
          href: behind(c),
          title: words.filter(Boolean).join(' · '),
          style: { '--heat': `${Math.round(Math.sqrt(Math.max(0, c.value) / most) * 50)}%` },
        },
        c.main_rung && mark(ladder, c.main_rung),
        num(c.customers),
      ),
    );
  };
  const rows = spend.map((_, i) => spend.length - 1 - i);
  return card(
    { title: t('matrix'), note: t('matrix.note', { day: day(now) }) },
    h(
      'table',
      { class: 'matrix' },
      h('caption', { class: 'sr' }, t('matrix')),
      h(
        'thead',
        {},
        h(
          'tr',
          {},
          h('td', {}),
          recency.map(band => h('th', { scope: 'col' }, ago(band))),
        ),
      ),
      h(
        'tbody',
        {},
        rows.map(row =>
          h(
            'tr',
            {},
            h('th', { scope: 'row' }, worth(spend[row])),
            recency.map((_, column) => cell(row, column)),
          ),
        ),
      ),
    ),
  );
}

// From the first visit to the best rung: how many get so far, and what part of those before.
function funnel({ funnel: every, as_of: now }) {
  const tier = bestName(),
    steps = every.filter(x => names.has_clicks || x.step !== 'seen'),
    all = steps[0].customers || 1;
  return card(
    { title: t('funnel'), note: t('funnel.note', { day: day(now) }) },
    h(
      'ol',
      { class: 'stages' },
      steps.map((x, i) =>
        h(
          'li',
          {},
          h('a', { class: 'cover', href: behind(x) }, t(`step.${x.step}`, { tier })),
          h('b', {}, num(x.customers)),
          h('span', { class: 'stage-change' }, i ? pct(x.customers / (steps[i - 1].customers || 1)) : ''),
          h(
            'span',
            { class: 'bar', 'aria-hidden': 'true' },
            h('i', { style: { width: `${(x.customers / all) * 100}%` } }),
          ),
        ),
      ),
    ),
  );
}

const editLink = x =>
  h('div', { class: 'buttons' }, h('a', { class: 'button', href: href('rules', { edit: x.ladder }) }, t('tiers.edit')));

export default {
  every: 60000,
  load: async ({ q }) =>
    names.ladders.length
      ? ask('tiers', { period: period(q), ladder: q.ladder ?? names.ladders[0].name, where: scope(q) })
      : {},
  figures: x => !x.rungs || x.funnel.some(step => step.customers),
  render(x, { q }) {
    if (!x.rungs)
      return h('header', {}, h('h1', {}, t('tiers.without')), h('p', { class: 'lead' }, t('rules.none.note')));
    const days = periodName(x.period),
      [first, second] = headline(x, days),
      ladders = names.ladders.map((l, i) => [
        ladderName(l.name),
        href('tiers', { ...q, ladder: i ? l.name : null }),
        l.name === x.ladder,
      ]);
    return h(
      'div',
      { class: 'stack' },
      h('header', {}, h('h1', {}, first), second && h('p', { class: 'lead' }, second), mayManage() && editLink(x)),
      periodBar('tiers', q, x, ladders.length > 1 ? choices(t('ladders'), ladders) : null),
      runningNotice(x.reconstruction),
      revenue(x, days),
      rungs(x, days),
      h(
        'div',
        { class: 'columns half' },
        moves(x, days),
        x.matrix.cells.some(c => c.customers) ? matrix(x.matrix, names.ladders[0].name, x.as_of) : null,
      ),
      funnel(x),
      about(
        nonBuyersNote(x),
        t('revenue.no.guests'),
        !x.at_start && t('tiers.no.start'),
        originDetails(x.reconstruction, [origin(x)]),
      ),
    );
  },
};
