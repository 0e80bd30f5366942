// How are we doing, and what needs us now?
import { names, session, ask, href, behind, isDemo, isFiles, mayUpload, scope } from './api.js';
import {
  h,
  t,
  about,
  icon,
  card,
  choices,
  table,
  named,
  rung,
  rungName,
  ladderName,
  ordered,
  bestName,
  num,
  pct,
  shortMoney,
  day,
  dated,
} from './ui.js';
import { amount, spark, sum, trend } from './charts.js';
import { begun, changes } from './changes.js';
import { atStake, chance, isOpen, reason } from './follow-up.js';
import { stopWords } from './operations.js';
import { dayCount, during, period, periodBar, periodName } from './periods.js';
import { beginsWithData, originDetails, originOf, originTag, runningNotice } from './reconstruction.js';
import { guestsSentence, revenueCard, shiftNotes, shiftSentence } from './shift.js';
import { hasNonBuyers, nonBuyersNote } from './prospects.js';
import { doubtNotice, knownOrdersNotice, uploadLink } from './source.js';
import { ring } from './ring.js';

// The KPIs that sum only the list of /v1/follow-up, which the page does not show.
const FOR_PROGRAMS = ['value_at_risk', 'expected_loss'],
  AT_RISK = { rule: 'spend(365d) > 0', sort: '-churn_risk * spend(365d)' };

const worth = (x, unit) =>
  x === null ? '–' : unit === 'money' ? shortMoney(x) : unit === 'share' ? pct(x, 1) : num(x);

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

// Revenue and the repeat rate come straight from the orders. The other KPIs need the tiers of past days.
const isOfOrders = k => ['revenue', 'repeat_rate'].includes(k.id);
const hasComparison = k => k.value !== null && k.previous !== null;

function figures(x, q) {
  const best = bestName(),
    was = q.compare === 'year' ? 'was.year' : 'was';
  const comparison = k => [
    x.filter?.selects_on_behaviour ? null : change({ ...k, ...k.like_for_like }),
    h('span', {}, t(was, { x: worth(k.previous, k.unit) })),
  ];
  const figure = k => {
    // A list shows customers as they are now, so a count of an earlier day has no link.
    const isListed = k.value !== null && (x.period.current || !k.at),
      to = !isListed ? null : k.id === 'revenue_at_risk' ? href('customers', AT_RISK) : behind(k),
      since = x.since?.[isOfOrders(k) ? 'orders' : 'changes'],
      when = k.id === 'revenue_at_risk' && x.risk_horizon_days ? 'after.day' : 'on.day',
      // Files have no earlier revenue at risk, and will never get one.
      isComparable = !(isFiles() && k.id === 'revenue_at_risk');
    return h(
      to ? 'a' : 'div',
      { class: 'figure', href: to },
      h('span', { class: 'figure-name' }, t(`kpi.${k.id}`, { tier: best })),
      h('span', { class: 'figure-row' }, h('b', {}, worth(k.value, k.unit)), k.withheld ? null : spark(k.series)),
      h(
        'span',
        { class: 'figure-note' },
        hasComparison(k)
          ? comparison(k)
          : !isComparable
            ? null
            : x.filter && (k.id === 'revenue_at_risk' || (isOfOrders(k) && x.filter.omitted.includes('old_orders')))
              ? t('scope.no.history')
              : k.value === null || (!k.at && since > x.period.from)
                ? begun(since)
                : k.low_until
                  ? t('was.low', { day: dated(k.low_until) })
                  : t(k.withheld ? 'was.withheld' : 'was.unknown'),
      ),
      k.like_for_like &&
        h('span', { class: 'figure-note' }, t('was.lengths', { a: dayCount(x.period), b: dayCount(x.comparison) })),
      k.at && h('span', { class: 'figure-note' }, t(when, { day: dated(k.at), n: x.risk_horizon_days })),
    );
  };
  const shown = x.kpis.filter(k => !FOR_PROGRAMS.includes(k.id) && (best || !['best', 'churn_rate'].includes(k.id)));
  return h('section', { 'aria-label': t('kpis') }, h('div', { class: 'card figures' }, shown.map(figure)));
}

// The first sentence is the largest real change. Without one, it says what came in.
function headline(x) {
  const { value } = x.kpis.find(k => k.id === 'revenue'),
    shift = shiftSentence(x.change);
  if (value === null) return [t('overview.unknown', { days: periodName(x.period) })];
  const revenue = t('overview.revenue', { x: shortMoney(value), period: t('during', { days: periodName(x.period) }) });
  const verdict = x.filter?.selects_on_behaviour ? t('shift.withheld') : x.change && t('shift.none'),
    lead = [shift ? revenue : verdict, guestsSentence(x.guests)].filter(Boolean);
  return [shift ?? revenue, lead.length > 0 && lead.join(' ')];
}

// The size of each rung at the end of the period, or else the latest one. `day` says which.
function sizes(ladder, x) {
  const rungs = ways(ladder),
    isKnown = rungs.every(r => r.customers_at_end !== null),
    isLatest = x.period.current || !isKnown,
    isCompared = isKnown && rungs.every(r => r.customers_before !== null);
  return {
    day: isLatest ? day(x.as_of) : dated(x.period.to),
    isCompared,
    rows: rungs.map(r => ({
      rung: r.rung,
      count: isLatest ? r.customers : r.customers_at_end,
      before: isCompared ? r.customers_before : null,
      link: isLatest ? behind(r) : null,
    })),
  };
}
const sizesNote = (x, { day, isCompared }) =>
  isCompared ? t('sizes.compared', { day, before: dated(x.comparison.to) }) : t('on.day', { day });
const covered = (link, words) => (link ? h('a', { class: 'cover', href: link }, words) : h('span', {}, words));

const queue = x =>
  card(
    {
      title: t('now'),
      note: x.rows.length ? t('now.left', { n: x.queue.left }) : t('follow.done'),
      more: h('a', { class: 'button', href: href('follow-up') }, t('now.all', { n: x.queue.all })),
    },
    h(
      'ol',
      { class: 'lines' },
      x.rows.map(row =>
        h(
          'li',
          {},
          h('div', {}, named(row), h('p', {}, reason(row, x.as_of))),
          h(
            'div',
            { class: 'num' },
            h('b', {}, atStake(row)),
            h('p', {}, chance(row)),
          ),
        ),
      ),
    ),
  );

const ALERTS_SHOWN = 3,
  SEVERITIES = ['high', 'medium', 'opportunity'];

// One row holds the most serious alerts, and a button opens the others.
function alerts(x, q) {
  const tier = bestName(),
    all = x.alerts.toSorted((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity)),
    shown = q.alerts === 'all' ? all : all.slice(0, ALERTS_SHOWN),
    toAll = href('overview', { ...q, alerts: 'all' }),
    more = shown.length < all.length && h('a', { class: 'button', href: toAll }, t('alerts.all', { n: all.length }));
  const row = a => {
    const days = during(a.moved?.moved ?? '7d'),
      words = {
        tier: a.rung ? rungName(a.ladder, a.rung) : tier,
        region: a.region,
        days,
        n: a.unit === 'count' ? a.value : 0,
        x: worth(a.value, a.unit),
        ...stopWords(a),
      },
      rise = a.clicks_rise ? [t('full.stop'), t('alert.clicks.rise', { x: pct(a.clicks_rise) })] : null,
      usual = a.usual ? t('alert.usual', { x: worth(a.usual, a.unit) }) : t(`alert.${'input' in a ? 'source' : a.id}.note`);
    return h(
      'li',
      { class: a.severity },
      icon(a.severity === 'opportunity' ? 'chance' : 'alert'),
      h(
        'div',
        {},
        h('a', { class: 'cover', href: behind(a) ?? href(a.view) }, t(`alert.${a.id}`, words)),
        h('p', {}, a.id === 'rejected' && isDemo() ? t('rejected.demo') : usual, rise),
      ),
      icon('right', 14),
    );
  };
  return card(
    { title: t('alerts'), note: t('alerts.note', { day: day(x.as_of) }), more },
    h('ul', { class: 'lines alerts across' }, shown.map(row)),
  );
}

const ways = ladder => ordered(ladder.name).flatMap(name => ladder.rungs.filter(r => r.rung === name));
const signed = n => (n === 0 ? '=' : `${n > 0 ? '+' : '−'}${num(Math.abs(n))}`);

function tierShares(ladder, x) {
  const end = sizes(ladder, x),
    people = sum(end.rows, 'count'),
    title = t('ring');
  if (!people) return null;
  const columns = [
    { head: ladderName(ladder.name), cell: r => covered(r.link, rung(ladder.name, r.rung)) },
    { head: t('ring.share'), num: true, cell: r => h('b', {}, pct(r.count / people)) },
    { head: t('people'), num: true, cell: r => num(r.count) },
    end.isCompared && { head: t('change'), num: true, cell: r => signed(r.count - r.before) },
  ];
  return card(
    { title, note: sizesNote(x, end), kind: 'tier-shares' },
    ring(ladder.name, end.rows),
    table(columns.filter(Boolean), end.rows, { caption: title, kind: 'plain' }),
  );
}

// Returns the trend's card and its parts of the disclosure.
function trendParts({ ladder, points, versions, reconstruction }) {
  const rungs = ordered(ladder),
    known = points.filter(p => rungs.some(name => p.customers[name]));
  if (known.length < 2) return {};
  const title = t('trend', { day: dated(known[0].day, true) }),
    origins = known.map(originOf),
    former = known.findLast(p => p.former_basis),
    filling = known.findLast(p => p.filling),
    columns = [
      { head: t('day'), cell: p => [dated(p.day), originTag(originOf(p))] },
      ...rungs.map(name => ({ head: rungName(ladder, name), num: true, cell: p => amount(p, name) })),
    ];
  return {
    chart: card(
      { title, note: filling ? t('trend.filling', { day: dated(filling.day) }) : t('trend.note'), kind: 'trend' },
      trend({ ladder, points: points.slice(points.indexOf(known[0])), versions }),
    ),
    notes: [
      originDetails(reconstruction, origins),
      former && t('trend.former.basis', { day: dated(former.day) }),
      beginsWithData(reconstruction, known[0]) && t('trend.start'),
      h('h2', {}, title),
      h(
        'div',
        { class: 'scroll', tabindex: 0 },
        table(columns, known.toReversed(), { caption: title, kind: 'plain' }),
      ),
    ],
  };
}

// The past changes slowly, so it is not asked for as often as the rest, unless it is being reconstructed.
const kept = { at: 0 };
async function past(reconstruction, where) {
  const ladder = names.ladders[0]?.name,
    key = `${ladder} ${where}`,
    isChanging =
      reconstruction?.running || JSON.stringify(reconstruction) !== JSON.stringify(kept.answer?.reconstruction);
  if (!ladder || !session.history) return null;
  if (isChanging || Date.now() - kept.at > 600000 || kept.key !== key || kept.names !== names)
    Object.assign(kept, { answer: await ask('trend', { ladder, days: 400, where }), at: Date.now(), key, names });
  return kept.answer;
}

// Names the rungs that the churn rate counts, because several ladders may have their own idea of a lost customer.
function lostRungs() {
  const ladder = names.ladders.find(l => l.rungs.some(r => r.lost)),
    lost = ladder?.rungs.filter(r => r.lost).map(r => rungName(ladder.name, r.name));
  return ladder && t('meaning.lost', { ladder: ladderName(ladder.name), rungs: lost.join(t('comma')) });
}

const meanings = x =>
  x.kpis
    .filter(({ id }) => !['best', ...FOR_PROGRAMS].includes(id))
    .map(({ id }) =>
      h(
        'p',
        {},
        h('b', {}, t(`kpi.${id}`)),
        t('colon'),
        t(`meaning.${id}`, { n: x.risk_horizon_days }),
        ' ',
        { revenue: t('revenue.no.guests'), churn_rate: lostRungs() }[id],
      ),
    );

// A row of cards, or null if it has none.
const cards = (kind, all) => (all.some(Boolean) ? h('div', { class: `columns ${kind}` }, all) : null);

export default {
  every: 30000,
  async load({ q }) {
    const where = scope(q);
    const [x, calls, newest, uploads] = await Promise.all([
      ask('overview', { period: period(q), compare: q.compare === 'year' ? 'year' : null, where }),
      ask('follow-up', { list: 'today', limit: 1000, where }),
      session.history ? ask('changes', { limit: 30, where }) : null,
      mayUpload() ? ask('uploads') : null,
    ]);
    const { incomplete_customers } = calls,
      open = calls.rows.filter(isOpen),
      [rows, queue] = [open.slice(0, 3), { all: calls.rows.length, left: open.length }];
    const trend = await past(x.reconstruction, where);
    const lastUpload = uploads?.latest.find(entry => entry.state === 'sent');
    return { ...x, queue, rows, incomplete_customers, trend, changes: newest, lastUpload };
  },
  figures: x => hasNonBuyers(x) || x.ladders.some(l => sum(l.rungs, 'customers')),
  render(x, { q }) {
    const [first, second] = headline(x),
      [main] = x.ladders,
      { chart, notes } = x.trend ? trendParts(x.trend) : {},
      isCompared = x.kpis.some(hasComparison) || x.ladders.some(ladder => sizes(ladder, x).isCompared),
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
        x.orders_known_until ? null : uploadLink('button'),
      ),
      doubtNotice(x.lastUpload),
      knownOrdersNotice(x),
      periodBar('overview', q, isCompared ? x : { period: x.period }, choices(t('compare'), compare)),
      runningNotice(x.reconstruction),
      figures(x, q),
      revenueCard(x),
      x.alerts.length ? alerts(x, q) : null,
      cards('half', [x.queue.all ? queue(x) : null, main && tierShares(main, x)]),
      cards('even', [chart, x.changes && changes(x.changes, x.as_of, { title: t('changes'), most: 3 })]),
      nonBuyersNote(x),
      about(shiftNotes(x.change), x.kpis.some(k => k.withheld) && t('was.withheld.note'), meanings(x), notes),
    );
  },
};
