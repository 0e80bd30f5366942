// Who brings the money, and who moves?
import { names, ask, href, behind } from './api.js';
import {
  h,
  t,
  rich,
  card,
  choices,
  period,
  periods,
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
  shortMoney,
} from './ui.js';
import { asTable, flows } from './charts.js';
import { begun } from './changes.js';

const sum = (rows, key) => rows.reduce((all, row) => all + (row[key] ?? 0), 0);
const to = (link, words) => (link ? h('a', { href: link }, words) : words);

// Which way is up is known for the main ladder, and for any other that declares its ranks.
const isRanked = x => names.ladders.some((l, i) => l.name === x.ladder && (!i || l.ranks_declared));

// The first sentence: what the best are worth, or those who bring most, and how many came and went.
function headline(x, days) {
  const best = x.rungs.reduce((a, b) => ((isRanked(x) ? b.rank < a.rank : b.spend > a.spend) ? b : a)),
    [people, spend] = [sum(x.rungs, 'customers'), sum(x.rungs, 'spend')];
  const tier = rungName(x.ladder, best.rung),
    moved = { moved: `${x.period_days}d`, on: x.ladder };
  return [
    spend > 0
      ? t('tiers.title', { tier, a: pct(best.customers / people), b: pct(best.spend / spend) })
      : t('overview.now', { tier, n: best.customers, all: people }),
    best.left === null
      ? begun(x.since) + t('full.stop')
      : rich('tiers.moved', {
          tier,
          days,
          n: to(behind({ moved: { ...moved, from: best.rung } }), num(best.left)),
          m: to(behind({ moved: { ...moved, to: best.rung } }), num(best.entered)),
        }),
  ];
}

function rungs(x, days) {
  const rows = ordered(x.ladder).flatMap(name => x.rungs.filter(r => r.rung === name)),
    [people, spend] = [sum(rows, 'customers') || 1, sum(rows, 'spend') || 1],
    moved = { moved: `${x.period_days}d`, on: x.ladder };
  const share = (r, part) =>
    h(
      'span',
      { class: `share ${colour(x.ladder, r.rung)}` },
      pct(part),
      h('span', { class: 'bar', 'aria-hidden': 'true' }, h('i', { style: { width: `${Math.max(0, part) * 100}%` } })),
    );
  const move = (sign, n, by) =>
    n
      ? h('a', { class: 'over', href: behind({ moved: { ...moved, ...by } }) }, `${sign}${num(n)}`)
      : h('span', {}, '0');
  return h(
    'section',
    { class: 'card' },
    table(
      [
        {
          head: ladderName(x.ladder),
          class: 'm-a',
          cell: r => h('a', { class: 'cover', href: behind(r) }, rung(x.ladder, r.rung)),
        },
        { head: t('people'), class: 'm-b', num: true, cell: r => h('b', {}, num(r.customers)) },
        { head: t('of.people'), class: 'hide-s hide-m', num: true, cell: r => share(r, r.customers / people) },
        {
          head: t('of.money'),
          class: 'm-c',
          num: true,
          cell: r => [h('span', { class: 'only-s' }, t('money'), ' '), share(r, r.spend / spend)],
        },
        { head: t('average.order'), class: 'hide-s', num: true, cell: r => money(r.average_order) },
        {
          head: t('orders.each'),
          class: 'hide-s hide-m',
          num: true,
          cell: r => (r.orders_per_customer === null ? '–' : num(r.orders_per_customer, 1)),
        },
        {
          head: t('mean.recency'),
          class: 'hide-s hide-m',
          num: true,
          cell: r => (r.mean_recency === null ? '–' : t('n.days', { n: Math.round(r.mean_recency) })),
        },
        {
          head: t('in.out', { days }),
          class: 'm-d',
          num: true,
          cell: r =>
            r.left === null
              ? '–'
              : h(
                  'span',
                  { class: 'in-out' },
                  move('+', r.entered, { to: r.rung }),
                  move('−', r.left, { from: r.rung }),
                ),
        },
      ],
      rows,
      { caption: ladderName(x.ladder) },
    ),
  );
}

function moves(x, days) {
  const title = t('flows');
  if (!x.flows?.length)
    return card({ title }, h('p', { class: 'quiet-text' }, x.flows ? t('flows.none') : begun(x.since), t('full.stop')));
  const rows = [...x.flows].sort((a, b) => b.customers - a.customers),
    end = name => (name === null ? t('newcomers') : rung(x.ladder, name));
  const all = sum(rows, 'customers'),
    link = behind({ moved: { moved: `${x.period_days}d`, on: x.ladder } });
  return card(
    {
      title,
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
function matrix({ recency, spend, cells }, ladder) {
  const most = Math.max(...cells.map(c => c.value), 1),
    ago = ([a, b]) => (b === null ? t('band.days.over', { a: a - 1 }) : t('band.days', { a, b })),
    worth = ([a, b]) => {
      const words = { a: a !== null && shortMoney(a, 0), b: b !== null && shortMoney(b, 0) };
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
    { title: t('matrix'), note: t('matrix.note') },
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
function funnel(steps) {
  const tier = bestName(),
    all = steps[0].customers || 1;
  return card(
    { title: t('funnel'), note: t('funnel.note') },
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

export default {
  every: 60000,
  load: async ({ q }) =>
    names.ladders.length ? ask('tiers', { period: period(q), ladder: q.ladder ?? names.ladders[0].name }) : {},
  figures: x => !x.rungs || x.funnel.some(step => step.customers),
  render(x, { q }) {
    if (!x.rungs)
      return h('header', {}, h('h1', {}, t('tiers.without')), h('p', { class: 'lead' }, t('rules.none.note')));
    const days = t('n.days', { n: x.period_days }),
      [first, second] = headline(x, days),
      ladders = names.ladders.map((l, i) => [
        ladderName(l.name),
        href('tiers', { ...q, ladder: i ? l.name : null }),
        l.name === x.ladder,
      ]);
    return h(
      'div',
      { class: 'stack' },
      h(
        'header',
        { class: 'who' },
        h('div', {}, h('h1', {}, first), second && h('p', { class: 'lead' }, second)),
        h('div', { class: 'tools' }, ladders.length > 1 ? choices(t('ladders'), ladders) : null, periods('tiers', q)),
      ),
      rungs(x, days),
      h(
        'div',
        { class: 'columns half' },
        moves(x, days),
        x.matrix.cells.length ? matrix(x.matrix, names.ladders[0].name) : null,
      ),
      funnel(x.funnel),
    );
  },
};
