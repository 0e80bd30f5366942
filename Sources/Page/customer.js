// Why does he stand where he stands, and what happens next?
import { names, session, ask, href, outside, days, knownUntil } from './api.js';
import {
  h,
  s,
  t,
  small,
  rich,
  icon,
  about,
  card,
  rung,
  rungName,
  ladderName,
  warningName,
  isRepetition,
  strongest,
  ordered,
  colour,
  mark,
  num,
  money,
  exactMoney,
  pct,
  ago,
  day,
  happening,
  month,
  calendar,
  lastDay,
  nameOf,
  tip,
  DAY,
} from './ui.js';
import { plot, text, wide } from './charts.js';
import { playbooksCard } from './campaigns.js';
import { begun, changes, worthShowing } from './changes.js';
import { tolerance } from './delays.js';
import { bars } from './why.js';
import { originOf, originTag } from './reconstruction.js';
import { callsCard } from './outcome.js';
import { orderValues, portraitCards, refusalsOf, tagsOf } from './portrait.js';
import { rhythm, riskCard, scoreNotes, scoresCard } from './risk.js';

const refundedOrders = c => c.orders_kept.filter(o => o.refunded).length;

const strongestOf = alerts => alerts.find(a => a.warning === strongest(alerts.map(each => each.warning)));
const openWarning = c => strongestOf(c.alerts.filter(a => a.active));

// The orders behind him, and the rungs ahead if he stays silent.
function life(c, ladder) {
  const moves = c.ahead.filter(x => x.ladder === ladder),
    now = Date.parse(c.as_of),
    oldest = Date.parse(c.orders_kept.at(-1)?.at ?? c.as_of),
    from = Math.min(now - 30 * DAY, oldest - 3 * DAY),
    behind = now - from;
  const to =
      now +
      Math.min(
        Math.max(behind, 30 * DAY),
        Math.max(30 * DAY, ...moves.slice(0, 4).map(x => (Date.parse(x.at) - now) * 1.15)),
      ),
    most = Math.max(...c.orders_kept.map(o => +o.amount), 1);
  const ground = 118,
    band = 134;
  const refunded = refundedOrders(c),
    label = t(refunded ? 'life.label.refunded' : 'life.label', { n: c.orders_kept.length, refunded });
  return plot(210, label, width => {
    const x = ms => 1 + ((ms - from) / (to - from)) * (width - 2),
      today = x(now),
      months = [];
    for (let at = from; at < to; at += DAY) if (calendar(at).day === 1) months.push(at);
    const rare = Math.ceil((months.length * 34) / width);
    const stays = [{ at: now, to: c[ladder] }, ...moves.map(f => ({ at: Date.parse(f.at), to: f.to }))];
    return [
      s('rect', { x: today, y: 0, width: width - today, height: 172, class: 'ahead' }),
      s('line', { x1: 0, x2: width, y1: ground, y2: ground, class: 'ground' }),
      months.map((at, i) =>
        s(
          'g',
          {},
          s('line', { x1: x(at), x2: x(at), y1: 172, y2: 177, class: 'ground' }),
          i % rare === 0 && x(at) < width - 34
            ? [
                text(x(at) + 4, 189, month(at)),
                i && calendar(months[i - rare]).year === calendar(at).year
                  ? null
                  : text(x(at) + 4, 204, String(calendar(at).year), { class: 'value' }),
              ]
            : null,
        ),
      ),
      c.orders_kept.map(o => {
        const at = x(Date.parse(o.at)),
          y = ground - 12 - Math.sqrt(Math.max(0, +o.amount) / most) * 76;
        return s(
          'g',
          {
            class: `stem ${o.refunded ? 'refunded' : ''}`,
            onpointermove: e =>
              tip(
                e.clientX,
                e.clientY,
                h('strong', {}, exactMoney(o.amount)),
                h('div', {}, day(o.at), o.refunded ? ` · ${t('refunded')}` : ''),
              ),
            onpointerleave: () => tip(),
          },
          s('line', { x1: at, x2: at, y1: ground, y2: y }),
          s('circle', { cx: at, cy: y, r: 3.6 }),
          s('rect', { x: at - 6, y: y - 8, width: 12, height: ground - y + 8, class: 'hit' }),
        );
      }),
      stays.map((stay, i) => {
        const a = x(stay.at),
          b = Math.min(width - 1, x(stays[i + 1]?.at ?? to)),
          words = rungName(ladder, stay.to);
        return b - a < 2
          ? null
          : s(
              'g',
              {},
              s('rect', {
                x: a + 0.75,
                y: band,
                width: Math.max(0.5, b - a - 1.5),
                height: 22,
                rx: 3,
                class: `soft ${colour(ladder, stay.to)}`,
              }),
              b - a > wide(words) + 16 ? text(a + 9, band + 15, words, { class: 'segment' }) : null,
            );
      }),
      s('line', { x1: today, x2: today, y1: 0, y2: 172, class: 'today' }),
      width - today > 110 ? text(today + 7, 13, t('life.ahead'), { class: 'segment' }) : null,
    ];
  });
}

const marginOf = ladder => names.ladders.find(l => l.name === ladder)?.margin;

// The rung he is on, or for him who meets no rule, that; and what the next better one takes.
function why(stand, isFirst, { fit, as_of: now }) {
  const own = stand.rungs.find(r => r.rung === stand.rung),
    order = ordered(stand.ladder),
    better = order
      .slice(0, order.indexOf(stand.rung))
      .reverse()
      .map(name => stand.rungs.find(r => r.rung === name))
      .find(r => r?.rule && r.conditions.length);
  const margin = marginOf(stand.ladder),
    delay = stand.pending_downgrade
      ? t('why.grace')
      : stand.held_until
        ? t('why.hold', { day: day(stand.held_until) })
        : own && !own.holds && margin > 1
          ? t('why.margin', { x: tolerance(margin, own.rule) })
          : null;
  return [
    delay && small(delay),
    own?.rule ? bars(own.rule, own.conditions, fit) : delay ? null : h('p', { class: 'quiet-text' }, t('why.rest')),
    isFirst && better
      ? [
          h('h3', {}, t('to.rise', { tier: rungName(stand.ladder, better.rung) })),
          bars(better.rule, better.conditions, fit),
        ]
      : null,
  ];
}

// A downgrade that waits for its grace period to end, and what would prevent it.
function pending({ ladder, pending_downgrade: downgrade }, c) {
  if (!downgrade) return null;
  const { rung, expression, must_hold: mustHold, conditions } = downgrade.prevention,
    margin = marginOf(ladder),
    words = { tier: rungName(ladder, rung), day: lastDay(downgrade.effective_at, c.as_of) };
  return card(
    {
      kind: `pending ${mustHold ? '' : 'raised'}`,
      title: t('pending', { to: rungName(ladder, downgrade.to), day: day(downgrade.effective_at) }),
    },
    h('p', {}, t(mustHold ? 'pending.hold' : 'pending.stop', words)),
    bars(expression, conditions, c.fit, !mustHold),
    mustHold && margin > 1 ? h('small', {}, t('pending.margin', { x: tolerance(margin, expression) })) : null,
  );
}

function orders(c) {
  const row = o =>
    h(
      'tr',
      {},
      h(
        'th',
        { scope: 'row' },
        day(o.at),
        o.refunded ? h('span', { class: 'tag' }, t('refunded')) : null,
        o.values && orderValues(o.values),
      ),
      h('td', { class: 'num' }, exactMoney(o.amount)),
    );
  const list = some =>
    h('table', { class: 'plain' }, h('caption', { class: 'sr' }, t('orders.kept')), h('tbody', {}, some.map(row)));
  const [first, others] = [c.orders_kept.slice(0, 6), c.orders_kept.slice(6)];
  if (!others.length) return list(first);
  return [
    list(first),
    h('details', {}, h('summary', {}, icon('right', 12), t('orders.more', { n: others.length })), list(others)),
  ];
}

// The first change that leaves him lower than he stands today.
function fall(c, ladder) {
  const place = name => ordered(ladder).indexOf(name);
  return ladder && c.ahead.find(x => x.ladder === ladder && place(x.to) > place(c[ladder]));
}

// The first sentence: where he stands, and until when.
function title(c, ladder) {
  // A profile creates a customer who may never have visited.
  if (c.orders_total === 0 && !c.orders_kept.length && names.attributes?.length) return t('customer.no.order');
  if (c.orders_total === 0)
    return t(c.orders_kept.length || !names.has_clicks ? 'customer.refunded' : 'customer.prospect');
  if (!ladder) return h('bdi', {}, c.customer_id);
  const next = fall(c, ladder),
    tier = h('span', { class: `name ${colour(ladder, c[ladder])}` }, rungName(ladder, c[ladder]));
  // There is no downgrade to rule out for a customer on the worst rung.
  if (ordered(ladder).at(-1) === c[ladder]) return tier;
  return next
    ? rich('customer.falls', { tier, day: day(next.at), to: rungName(ladder, next.to) })
    : rich('customer.stands', { tier });
}

// The ids that were merged into the customer, and whether another merge is under way. A ladder may have either name.
function merges(c) {
  const ids = Array.isArray(c.former_ids) ? c.former_ids.map((id, i) => [i ? ', ' : '', h('bdi', {}, id)]) : [];
  return [
    ids.length ? small(rich('customer.former', { ids: h('span', {}, ids) })) : null,
    c.being_merged === true ? small(t('customer.merging')) : null,
  ];
}

function who(c, ladder, others) {
  const link = outside(c.customer_id),
    worst = openWarning(c),
    raised = worst && h('span', { class: 'tag warned' }, warningName(worst.warning)),
    crumbs = [h('a', { href: href('customers') }, t('nav.customers')), icon('right', 12)],
    stands = others.map(o => ` · ${ladderName(o.ladder)}: ${rungName(o.ladder, o.rung)}`);
  return h(
    'header',
    { class: 'who' },
    h(
      'div',
      {},
      h(
        'p',
        { class: 'crumbs' },
        crumbs,
        h('b', {}, h('bdi', {}, nameOf(c) ?? c.customer_id)),
        nameOf(c) && h('bdi', {}, c.customer_id),
        raised,
        refusalsOf(c),
        tagsOf(c),
      ),
      h('h1', {}, ladder ? mark(ladder, c[ladder]) : null, h('span', {}, title(c, ladder))),
      h('p', { class: 'lead' }, t('customer.since', { day: day(c.first_seen, true) }), stands),
      merges(c),
    ),
    link && h('a', { class: 'primary', href: link, target: '_blank', rel: 'noreferrer' }, icon('out', 14), t('crm')),
  );
}

// Since when a warning has been open. The daemon raises it on the day of an import, but it may have applied long before.
function openSince({ warning, since }, past) {
  const rows = past?.rows.filter(row => row.warning === warning) ?? [],
    end = rows.findIndex(row => row.resolved),
    first = (end < 0 ? rows : rows.slice(0, end)).at(-1);
  if (first?.reconstructed && !(Date.parse(first.at) > Date.parse(since)))
    return [t('since', { day: day(first.at) }), ' ', originTag(originOf(first))];
  return since && t('since', { day: day(since) });
}

function facts(c) {
  const n = days(),
    key = `${n}d`,
    fact = (name, value, note) =>
      h('div', { class: 'fact' }, h('dt', {}, name), h('dd', {}, value, note && h('small', {}, note))),
    total = t(refundedOrders(c) ? 'total.orders.refunded' : 'total.orders', { n: c.orders_total });
  return h(
    'section',
    { class: 'card facts' },
    h(
      'dl',
      {},
      fact(t('last.order'), ago(c.recency, c.as_of), c.orders_total > 1 && rhythm(c)),
      fact(t('orders.in', { n }), num(c.orders[key]), total),
      fact(t('average.order'), money(c.average_order[key]), t('in.days', { n })),
      fact(t('spend.in', { n }), money(c.spend[key]), t('total.spend', { x: money(c.spend_total) })),
      names.has_clicks
        ? fact(t('clicks'), c.activity_trend === null ? '–' : pct(c.activity_trend), t('clicks.note'))
        : null,
    ),
  );
}

// What happens if the customer stays silent, and the last day before their first downgrade.
function next(c, ladder) {
  const row = (at, words, ...more) => h('li', {}, h('time', {}, at), h('div', {}, words), more),
    first = fall(c, ladder),
    act = () => row(lastDay(first.at, c.as_of), h('b', {}, t('next.act')));
  const open = c.alerts.filter(a => a.active).map(a => a.warning),
    ahead = worthShowing(c.ahead, open);
  const rows = ahead.flatMap(x => {
    const then = row(day(x.at), happening(x));
    if (x !== first) return [then];
    const last = act();
    last.className = 'act';
    return [last, then];
  });
  return h('ol', { class: 'next' }, rows.length ? rows : row('–', t('next.nothing')));
}

export default {
  every: 10000,
  async load({ id }) {
    try {
      const [customer, past] = await Promise.all([
        ask('customer', { id }),
        session.history ? ask('changes', { customer: id, limit: 50 }) : null,
      ]);
      const callHistory = session.ticks ? await ask('calls', { id: customer.customer_id }) : null;
      return { ...customer, past, callHistory, reconstruction: past?.reconstruction };
    } catch (error) {
      if (error.status === 404) return null;
      throw error;
    }
  },
  figures: () => true,
  render(c, { id }) {
    if (!c) {
      const back = h('a', { class: 'text', href: href('customers') }, t('customer.back'));
      return h('header', {}, h('h1', {}, rich('customer.unknown', { id: h('bdi', {}, id) })), h('p', {}, back));
    }
    if (c.being_merged === true && c.ladders.some(stand => stand.rung === null))
      return h('header', {}, h('h1', {}, h('bdi', {}, nameOf(c) ?? c.customer_id)), merges(c));
    const ladder = names.ladders[0]?.name,
      [first, ...others] = c.ladders.filter(stand => !isRepetition(stand.ladder, stand.rung)),
      worst = openWarning(c),
      waiting = strongestOf([worst, ...c.alerts.filter(a => a.held_until)].filter(Boolean));
    const warned = a =>
      card(
        {
          kind: 'raised',
          title: t('why.warned', { warning: warningName(a.warning) }),
          note: openSince(a, c.past),
        },
        bars(a.rule, a.conditions, c.fit),
      );
    const held = a =>
      card(
        { kind: 'held', title: t('why.held', { warning: warningName(a.warning) }) },
        small(t('why.held.note', { day: day(a.held_until) })),
        bars(a.rule, a.conditions, c.fit),
      );
    const fold = o =>
      h(
        'details',
        {},
        h('summary', {}, icon('right', 12), `${ladderName(o.ladder)}: `, h('b', {}, rungName(o.ladder, o.rung))),
        why(o, false, c),
      );
    const refunded = refundedOrders(c),
      ordersNote = refunded ? t('orders.kept.refunded', { n: refunded }) : t('orders.kept.note');
    const left = [
      c.ladders.map(stand => pending(stand, c)),
      callsCard(c.customer_id, c.callHistory),
      riskCard(c),
      card({ title: t('next'), note: t(knownUntil ? 'next.files' : 'next.note') }, next(c, ladder)),
      playbooksCard(c),
      ladder && c.orders_kept.length ? card({ title: t('life'), note: t('life.note') }, life(c, ladder)) : null,
      c.past ? changes(c.past, c.as_of, { title: t('happened'), note: begun(c.past.since), isOne: true }) : null,
    ];
    const right = [
      worst && warned(worst),
      waiting !== worst && held(waiting),
      scoresCard(c),
      first
        ? card({ title: t('why.here', { tier: rungName(first.ladder, first.rung) }) }, why(first, true, c))
        : null,
      others.length ? card({ title: t('other.ladders') }, others.map(fold)) : null,
      c.orders_kept.length ? card({ title: t('orders.kept'), note: ordersNote }, orders(c)) : null,
    ];
    return h(
      'div',
      { class: 'stack' },
      who(c, ladder, others),
      facts(c),
      portraitCards(c),
      h('div', { class: 'columns' }, h('div', { class: 'column' }, left), h('div', { class: 'column' }, right)),
      about(scoreNotes(c)),
    );
  },
};
