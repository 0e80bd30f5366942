// How are we doing, and what needs us now?
import { names, session, ask, href, behind } from './api.js';
import {
  h,
  t,
  rich,
  icon,
  card,
  choices,
  period,
  periods,
  table,
  person,
  happening,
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
  dated,
} from './ui.js';
import { asTable, amount, shares, spark, trend } from './charts.js';
import { begun, changes } from './changes.js';
import { deadline, reason, stake } from './follow-up.js';

const worth = (x, unit) =>
  x === null ? '–' : unit === 'money' ? shortMoney(x) : unit === 'share' ? pct(x, x < 0.1 ? 1 : 0) : num(x);
const sum = (rows, key) => rows.reduce((all, row) => all + (row[key] ?? 0), 0);

// Against another time: an arrow tells the direction, its colour whether that is good.
function change({ value, previous, unit, better }) {
  const diff = value - previous,
    part = Math.abs(diff) / (unit === 'share' ? 0.01 : previous),
    size = unit === 'share' ? t('points', { x: num(part, 1) }) : pct(part, part < 0.1 ? 1 : 0);
  if (!diff || part < (unit === 'share' ? 0.05 : 0.0005)) return h('span', { class: 'same' }, t('change.none'));
  const isUp = diff > 0;
  return h(
    'span',
    { class: isUp === (better === 'up') ? 'better' : 'worse' },
    icon(isUp ? 'rise' : 'fall', 12),
    h('span', { class: 'sr' }, t(isUp ? 'change.up' : 'change.down')),
    Number.isFinite(part) ? size : worth(Math.abs(diff), unit),
  );
}

function figures(x, q) {
  const best = bestName(),
    was = q.compare === 'year' ? 'was.year' : 'was';
  const figure = k => {
    const to = k.id === 'value_at_risk' ? href('follow-up') : behind(k),
      since = x.since?.[['revenue', 'repeat_rate'].includes(k.id) ? 'orders' : 'changes'],
      isCompared = k.value !== null && k.previous !== null;
    return h(
      to ? 'a' : 'div',
      { class: 'figure', href: to },
      h('span', { class: 'figure-name' }, t(`kpi.${k.id}`, { tier: best })),
      h('span', { class: 'figure-row' }, h('b', {}, worth(k.value, k.unit)), spark(k.series)),
      h(
        'span',
        { class: 'figure-note' },
        isCompared
          ? [change(k), h('span', {}, t(was, { x: worth(k.previous, k.unit) }))]
          : k.value === null
            ? begun(since)
            : t('was.unknown'),
      ),
    );
  };
  const shown = x.kpis.filter(k => best || !['best', 'churn_rate'].includes(k.id));
  return h('section', { class: 'card figures', 'aria-label': t('kpis') }, shown.map(figure));
}

// The first sentence: how the best customers fare; without ladders, what came in.
function headline(x, q) {
  const [ladder] = x.ladders,
    best = ladder && ways(ladder)[0],
    days = t('n.days', { n: x.period_days }),
    [people, spend] = [sum(ladder?.rungs ?? [], 'customers'), sum(ladder?.rungs ?? [], 'spend')];
  if (!best) {
    const { value } = x.kpis.find(k => k.id === 'revenue');
    return [
      value === null
        ? x.queue.all.customers
          ? t('follow.some', { n: x.queue.all.customers })
          : t('follow.nobody')
        : t('overview.revenue', { x: shortMoney(value), days }),
    ];
  }
  const tier = rungName(ladder.name, best.rung),
    diff = best.customers_before === null ? null : best.customers - best.customers_before,
    n = h('a', { href: href('tiers', { period: q.period }) }, num(Math.abs(diff))),
    when = q.compare === 'year' ? t('ago.year') : t('ago.period', { days });
  return [
    diff === null
      ? rich('overview.now', { tier, n: best.customers, all: people })
      : diff === 0
        ? t('overview.same', { tier, when })
        : rich(diff < 0 ? 'overview.fewer' : 'overview.more', { tier, n, when }),
    spend > 0 && people
      ? t('overview.part', { a: pct(best.customers / people), b: pct(best.spend / spend), days })
      : null,
  ];
}

const queue = x =>
  card(
    {
      title: t('now'),
      note: x.rows.length ? t(`sorted.${x.queue.sorted_by}`) : null,
      more: x.rows.length
        ? h('a', { class: 'button', href: href('follow-up') }, t('now.all', { n: x.queue.all.customers }))
        : null,
    },
    x.rows.length
      ? h(
          'ol',
          { class: 'lines' },
          x.rows.map(row =>
            h(
              'li',
              {},
              h('div', {}, person(row.customer_id, true), h('p', {}, reason(row))),
              h(
                'div',
                { class: 'num' },
                h('b', {}, stake(row)),
                h('p', {}, row.due ? [t('by'), deadline(row, x.as_of)] : null),
              ),
            ),
          ),
        )
      : h('p', { class: 'quiet-text' }, t('follow.nobody')),
  );

function alerts(x) {
  const tier = bestName();
  const row = a => {
    const days = t('n.days', { n: parseInt(a.moved?.moved ?? '7d') }),
      words = { tier, days, n: a.unit === 'count' ? a.value : 0, x: worth(a.value, a.unit) };
    return h(
      'li',
      { class: a.severity },
      icon(a.severity === 'opportunity' ? 'chance' : 'alert'),
      h(
        'div',
        {},
        h('a', { class: 'cover', href: behind(a) ?? href(a.view) }, t(`alert.${a.id}`, words)),
        h('p', {}, a.usual ? t('alert.usual', { x: worth(a.usual, a.unit) }) : t(`alert.${a.id}.note`)),
      ),
      icon('right', 14),
    );
  };
  return card(
    { title: t('alerts'), note: t('alerts.note') },
    x.alerts.length
      ? h('ul', { class: 'lines alerts' }, x.alerts.map(row))
      : h('p', { class: 'quiet-text' }, t('alerts.none')),
  );
}

const ways = ladder => ordered(ladder.name).flatMap(name => ladder.rungs.filter(r => r.rung === name));
const signed = n => (n === 0 ? '=' : `${n > 0 ? '+' : '−'}${num(Math.abs(n))}`);

// Who brings the money?
function structure(ladder, days) {
  const rows = ways(ladder),
    [people, spend] = [sum(rows, 'customers'), sum(rows, 'spend')],
    isPast = rows.some(r => r.customers_before !== null);
  if (!people) return null;
  const parts = rows.map(r => ({
    rung: r.rung,
    people: r.customers / people,
    money: Math.max(0, r.spend) / spend,
    link: behind(r),
  }));
  const label = t('overview.part', { a: pct(parts[0].people), b: pct(parts[0].money), days });
  return card(
    { title: t('structure'), note: t('structure.note', { days }) },
    spend > 0 ? shares(ladder.name, parts, label) : null,
    table(
      [
        {
          head: ladderName(ladder.name),
          cell: r => h('a', { class: 'cover', href: behind(r) }, rung(ladder.name, r.rung)),
        },
        { head: t('people'), num: true, cell: r => h('b', {}, num(r.customers)) },
        isPast ? { head: t('change'), num: true, cell: r => signed(r.customers - r.customers_before) } : null,
        { head: t('money'), num: true, cell: r => shortMoney(r.spend) },
      ].filter(Boolean),
      rows,
      { caption: t('structure'), kind: 'plain' },
    ),
  );
}

// Another ladder: how many stand where, and a mark where they stood.
function stages(ladder) {
  const rows = ways(ladder),
    most = Math.max(...rows.flatMap(r => [r.customers, r.customers_before ?? 0]), 1),
    isPast = rows.some(r => r.customers_before !== null);
  return card(
    { title: ladderName(ladder.name), note: isPast ? t('stages.note') : null },
    h(
      'ul',
      { class: 'stages' },
      rows.map(r =>
        h(
          'li',
          {},
          h('a', { class: 'cover', href: behind(r) }, rungName(ladder.name, r.rung)),
          h('b', {}, num(r.customers)),
          h('span', { class: 'stage-change' }, isPast ? signed(r.customers - r.customers_before) : ''),
          h(
            'span',
            { class: 'bar', 'aria-hidden': 'true' },
            h('i', { style: { width: `${(r.customers / most) * 100}%` } }),
            isPast ? h('u', { style: { left: `${(r.customers_before / most) * 100}%` } }) : null,
          ),
        ),
      ),
    ),
  );
}

function half({ ladder, points, since, versions }) {
  const rungs = ordered(ladder),
    known = points.filter(p => p.customers[rungs[0]] !== null),
    title = t('trend'),
    isWhole = known.length === points.length;
  if (known.length < 2)
    return card({ title }, h('p', { class: 'quiet-text' }, begun(since), t('full.stop'), t('trend.soon')));
  const rows = known.toReversed(),
    columns = rungs.map(name => ({ head: rungName(ladder, name), num: true, cell: p => amount(p, name) }));
  return card(
    { title, note: isWhole ? t('trend.note') : begun(since) },
    trend({ ladder, points: known, versions }),
    asTable(
      title,
      table([{ head: t('day'), cell: p => dated(p.day) }, ...columns], rows, { caption: title, kind: 'plain' }),
    ),
  );
}

// The past changes slowly, so it is not asked for as often as the rest.
const kept = { at: 0 };
async function past() {
  const ladder = names.ladders[0]?.name;
  if (!ladder || !session.history) return null;
  if (Date.now() - kept.at > 600000 || kept.ladder !== ladder || kept.names !== names)
    Object.assign(kept, { answer: await ask('trend', { ladder, days: 182 }), at: Date.now(), ladder, names });
  return kept.answer;
}

export default {
  every: 30000,
  async load({ q }) {
    const [x, queue, trend, newest] = await Promise.all([
      ask('overview', { period: period(q), compare: q.compare === 'year' ? 'year' : null }),
      ask('follow-up', { limit: 5 }),
      past(),
      session.history ? ask('changes', { limit: 30 }) : null,
    ]);
    const { rows, incomplete_customers } = queue;
    return { ...x, queue, rows, incomplete_customers, trend, changes: newest };
  },
  figures: x => x.ladders.some(l => sum(l.rungs, 'customers')),
  render(x, { q }) {
    const [first, second] = headline(x, q),
      days = t('n.days', { n: x.period_days }),
      [main, ...others] = x.ladders,
      compare = ['previous', 'year'].map(name => [
        t(`compare.${name}`),
        href('overview', { ...q, compare: name === 'year' ? name : null }),
        (q.compare === 'year') === (name === 'year'),
      ]);
    return h(
      'div',
      { class: 'stack' },
      h(
        'header',
        { class: 'who' },
        h('div', {}, h('h1', {}, h('span', {}, first)), second && h('p', { class: 'lead' }, second)),
        h('div', { class: 'tools' }, periods('overview', q), session.history ? choices(t('compare'), compare) : null),
      ),
      figures(x, q),
      h('div', { class: 'columns even' }, queue(x), alerts(x)),
      h(
        'div',
        { class: 'columns' },
        h(
          'div',
          { class: 'column' },
          x.trend ? half(x.trend) : null,
          x.changes ? changes(x.changes, x.as_of, { title: t('changes'), note: t('changes.note'), most: 8 }) : null,
        ),
        h('div', { class: 'column' }, main ? structure(main, days) : null, others.map(stages)),
      ),
      h(
        'details',
        { class: 'foot' },
        h('summary', {}, icon('right', 12), t('meanings')),
        h(
          'dl',
          {},
          ['revenue', 'repeat_rate', 'churn_rate', 'value_at_risk'].map(id => [
            h('dt', {}, t(`kpi.${id}`)),
            h('dd', {}, t(`meaning.${id}`)),
          ]),
        ),
      ),
    );
  },
};
