// Why does he stand where he stands, and what happens next?
import { names, session, ask, href, outside, days, knownUntil } from './api.js';
import {
  h,
  t,
  small,
  rich,
  icon,
  about,
  card,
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
  ago,
  day,
  happening,
  lastDay,
  nameOf,
  titleOf,
  heading,
  warningTag,
  fineMoney,
  sections,
  expander,
  fact,
  factsCard,
} from './ui.js';
import { playbooksCard } from './campaigns.js';
import { changes, worthShowing } from './changes.js';
import { folded } from './charts.js';
import { tolerance } from './delays.js';
import { bars } from './why.js';
import { originOf, originTag } from './reconstruction.js';
import { callsCard, recordButton } from './outcome.js';
import { orderValues, portraitCards, refusalsOf, contactLinks, preferencesCard, tagNames } from './portrait.js';
import { rightsButtons } from './rights.js';
import { rhythm, riskCard, scoreNotes, scoresCard, riskText } from './risk.js';

const strongestOf = alerts => alerts.find(a => a.warning === strongest(alerts.map(each => each.warning)));
const openWarnings = c => c.alerts.filter(a => a.active).map(a => a.warning);
const openWarning = c => strongestOf(c.alerts.filter(a => a.active));

const marginOf = ladder => names.ladders.find(l => l.name === ladder)?.margin;

// The rung he is on, or for him who meets no rule, that; and what the next better one takes.
function why(stand, isFirst, { fit, returned }) {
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
    isFirst && returned && small(t('why.returned')),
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
      h('td', { class: 'num' }, fineMoney(o.amount)),
    );
  const list = some =>
    h('table', { class: 'plain' }, h('caption', { class: 'sr' }, t('orders.kept')), h('tbody', {}, some.map(row)));
  return folded(c.orders_kept, 4, list);
}

// The first change that leaves him lower than he stands today.
function fall(c, ladder) {
  const place = name => ordered(ladder).indexOf(name);
  return ladder && c.ahead.find(x => x.ladder === ladder && place(x.to) > place(c[ladder]));
}

// The first sentence: where he stands, and until when.
function title(c, ladder) {
  if (c.orders_total === 0 && c.returned?.orders) return t('customer.returned');
  // A profile creates a customer who may never have visited.
  if (c.orders_total === 0 && !c.orders_kept.length && names.attributes?.length) return t('customer.no.order');
  if (c.orders_total === 0)
    return t(c.orders_kept.length || !names.has_clicks ? 'customer.refunded' : 'customer.prospect');
  if (!ladder) return null;
  const next = fall(c, ladder),
    tier = h('span', { class: `name ${colour(ladder, c[ladder])}` }, rungName(ladder, c[ladder]));
  // There is no downgrade to rule out for a customer on the worst rung.
  if (ordered(ladder).at(-1) === c[ladder]) return tier;
  return next
    ? rich('customer.falls', { tier, day: day(next.at, true), to: rungName(ladder, next.to) })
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

function who(c, ladder) {
  const link = outside(c.customer_id),
    back = h('a', { href: href('customers') }, t('nav.customers')),
    background = [t('customer.since', { day: day(c.first_seen, true) }), ...tagNames(c)].join(' · '),
    standing = [ladder && mark(ladder, c[ladder]), ' ', title(c, ladder), h('span', { class: 'aside' }, background)];
  return heading(
    h(
      'div',
      {},
      h('p', { class: 'crumbs' }, back, icon('right', 12), nameOf(c) && h('bdi', {}, c.customer_id)),
      h('h1', {}, h('bdi', {}, titleOf(c)), warningTag(openWarnings(c)), refusalsOf(c)),
      h('p', { class: 'lead standing' }, standing),
      contactLinks(c),
      merges(c),
    ),
    null,
    recordButton(c, c.callHistory),
    link && h('a', { href: link, target: '_blank', rel: 'noreferrer' }, icon('out', 14), t('crm')),
    rightsButtons(c),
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
    hasRisk = c.scores?.horizon && c.orders_total > 0,
    hasRhythm = c.orders_total > (c.returned?.orders ? 0 : 1),
    // A total is named only if it says more than the figure above it.
    orders = c.orders_total !== c.orders[key] && t('total.orders', { n: c.orders_total }),
    spend = +c.spend_total !== +c.spend[key] && t('total.spend', { x: money(c.spend_total) });
  return factsCard(
    fact(t(c.returned?.recency < (c.recency ?? Infinity) ? 'last.order.kept' : 'last.order'), ago(c.recency, c.as_of), hasRhythm && rhythm(c)),
    hasRisk ? fact(t('risk'), riskText(c.scores.churn_risk), t('risk.fact', { n: c.scores.horizon })) : null,
    fact(t('orders.in', { n }), num(c.orders[key]), orders),
    fact(t('spend.in', { n }), money(c.spend[key]), spend),
  );
}

// What happens if the customer stays silent.
function next(c) {
  const row = (at, words) => h('li', {}, h('time', {}, at), h('div', {}, words)),
    rows = worthShowing(c.ahead, openWarnings(c)).map(x => row(day(x.at), happening(x)));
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
      return h('header', {}, h('h1', {}, h('bdi', {}, titleOf(c))), merges(c));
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
      expander({}, [`${ladderName(o.ladder)}: `, h('b', {}, rungName(o.ladder, o.rung))], why(o, false, c));
    const refunded = c.orders_kept.filter(o => o.refunded).length,
      ordersNote = refunded > 0 && t('orders.kept.refunded', { n: refunded });
    const reasons = [
      worst && warned(worst),
      waiting !== worst && held(waiting),
      c.ladders.map(stand => pending(stand, c)),
      first && card({ title: t('why.here', { tier: rungName(first.ladder, first.rung) }) }, why(first, true, c)),
      others.length > 0 && card({ title: t('other.ladders') }, others.map(fold)),
    ];
    // Whoever calls the customer needs these cards. The others are folded.
    const columns = [
      [c.orders_kept.length > 0 && card({ title: t('orders.kept'), note: ordersNote }, orders(c))],
      [callsCard(c, c.callHistory), preferencesCard(c)],
    ].filter(cards => cards.some(Boolean));
    return h(
      'div',
      { class: 'stack' },
      who(c, ladder),
      facts(c),
      h('div', { class: 'columns half' }, columns.map(cards => h('div', { class: 'column' }, cards))),
      sections({
        why: [reasons.flat(), card({ title: t('next'), note: t(knownUntil ? 'next.files' : 'next.note') }, next(c))],
        profile: [portraitCards(c), scoresCard(c)],
        history: [riskCard(c), playbooksCard(c), c.past && changes(c.past, c.as_of)],
      }),
      about(scoreNotes(c)),
    );
  },
};
