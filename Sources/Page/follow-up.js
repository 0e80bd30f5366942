// Shows whom to contact and why, a day's work at a time, and the rising customers.
import { names, session, ask, href, isFiles, may, outside, renew, scope } from './api.js';
import { h, t, rich, icon, about, card, table, pages, note, person, named, nameOf, rung } from './ui.js';
import { bestName, rungName, ladderName, warningName, num, pct, money, day, dated, moment } from './ui.js';
import { portraitsLink } from './customers.js';
import { exportControl } from './export.js';
import { campaignButton } from './one-off.js';
import { editOutcome, noteOf, outcomeOf, putOff } from './outcome.js';
import { contactLinks, refusalsOf } from './portrait.js';
import { noModel } from './fit.js';
import { rhythm, riskText } from './risk.js';

const CALLS_PER_PAGE = 10,
  RISING_SHOWN = 5,
  CLOSED = ['done', 'put-off'];

const warningOf = reason => names.warnings.find(w => w.name === reason);

// A sentence made of what is known of the customer, not of the rule's text.
export function reason(row) {
  const [ladder] = names.ladders,
    n = row.recency;
  if (row.reason === 'near-top')
    return t('reason.rising', { x: money(row.spend_total / row.orders_total), tier: bestName() });
  if (row.reason === 'falling' && row.due)
    return t('reason.falling', { tier: rungName(ladder.name, row[ladder.name]), day: day(row.due) });
  const rule = warningOf(row.reason)?.rule ?? '';
  if (/\bactivity_trend\b/.test(rule) && row.activity_trend !== null && row.activity_trend < 1)
    return row.activity_trend < 0.01
      ? t('reason.gone', { n })
      : t('reason.slipping', { x: pct(1 - row.activity_trend), n });
  // A warning about anything but silence is named, because the customer's rhythm would not explain it.
  const isAboutSilence = !rule || /\b(recency|since_order|churn_risk|p_alive)\b/.test(rule);
  return t('reason.silent', { fact: isAboutSilence ? rhythm(row) : warningName(row.reason), n });
}

// A yearly buyer who is late has no spend within a year, so their usual order is what is at stake.
const atStake = row => (row.usual_order > 0 ? t('call.usual', { x: money(row.usual_order) }) : money(row.yearly_spend));

// The two factors by which the list is sorted.
export const stake = row =>
  (row.risk_weighted_spend === null ? '' : `${riskText(row.scores.churn_risk)} × `) + atStake(row);

// When to get in touch. Files may be old, so their words name no day.
function when({ urgency, put_off: later }) {
  if (urgency === 'today') return h('span', { class: 'soon' }, t(isFiles() ? 'call.now' : 'call.today'));
  if (urgency === 'this_week') return t(isFiles() ? 'call.soon' : 'call.week');
  return later?.until ? dated(later.until) : '–';
}

// Takes somebody off the list for all colleagues, or puts him back.
async function tick(id, isDone) {
  try {
    await ask('follow-up', { id }, { done: isDone });
    if (isDone)
      note(t('done.said', { id }), [t('outcome.add'), () => editOutcome(id)], [t('undo'), () => tick(id, false)]);
    else note(t('done.back', { id }));
  } catch {
    note(t('done.failed', { id }));
  }
  renew();
}
const ticker = ({ customer_id: id, done }) =>
  h(
    'button',
    {
      type: 'button',
      class: `over tick ${done ? 'on' : ''}`,
      'aria-label': t(done ? 'done.undo' : 'done.mark', { id }),
      title: t(done ? 'done.undo.short' : 'done.mark.short'),
      // Whoever works through the list by keyboard goes on with the next one.
      onclick: e => {
        e.currentTarget.closest('tr').nextElementSibling?.querySelector('.tick')?.focus();
        tick(id, !done);
      },
    },
    icon('check', 14),
  );

const rowButton = (symbol, label, onclick) =>
  h('button', { type: 'button', class: 'over square', 'aria-label': label, title: label, onclick }, icon(symbol));

function actions(row) {
  const { customer_id: id, put_off: later } = row;
  return [
    later && !row.urgency ? rowButton('close', t('done.undo', { id }), () => tick(id, false)) : null,
    rowButton('wait', t('later.title', { id }), () => putOff(id, later ?? row.done ?? {})),
    ticker(row),
  ];
}

const elsewhere = id =>
  outside(id) &&
  h(
    'a',
    {
      class: 'over square',
      href: outside(id),
      target: '_blank',
      rel: 'noreferrer',
      'aria-label': t('crm.open', { id }),
      title: t('crm'),
    },
    icon('out', 14),
  );

const tabName = reason => (warningOf(reason) ? warningName(reason) : t(`tab.${reason}`));

function headline(x, q) {
  const [first] = x.rows,
    n = x.shown.customers,
    header = (title, ...lead) => h('header', {}, h('h1', {}, title), h('p', { class: 'lead' }, lead));
  if (CLOSED.includes(q.reason)) return header(t(q.reason === 'done' ? 'done.some' : 'later.some', { n }));
  if (!n && !x.all.customers) return header(t('follow.nobody'), t('follow.nobody.note'));
  if (!first || q.reason || x.page > 1)
    return header(t('follow.some', { n }), t('follow.some.note', { x: money(x.shown.yearly_spend) }));
  const shown = x.rows.length,
    spend = x.rows.reduce((sum, row) => sum + +row.yearly_spend, 0);
  return header(
    rich('follow.first', { id: person(first.customer_id, false, nameOf(first)), n: shown }),
    spend ? t('follow.day', { x: money(spend) }) : null,
    n > shown ? t('follow.behind', { n: n - shown }) : null,
  );
}

const selected = q => ({ reason: q.reason, where: scope(q) });

// No rule selects exactly the customers of this list, so the link says that it leads to all who have a warning.
function warnedPortraits({ reason }) {
  if (!names.warnings.length || (reason && !warningOf(reason))) return null;
  const rule = names.warnings.map(w => `warned("${w.name}")`).join(' || ');
  return portraitsLink(reason ? { warning: reason } : { rule }, t('portraits.warned'));
}

const isTicking = () => session.ticks && may('tick');

function explanation(row, x) {
  const { done, put_off: later } = row,
    // A shard that lags may not have seen a refusal yet.
    mayLink = !(x.without_consent && x.shards.stale.length);
  if (done)
    return [
      t(done.by ? 'done.by' : 'done.at', { name: done.by, at: moment(done.at, x.as_of) }),
      outcomeOf(row.customer_id, done, isTicking()),
    ];
  return [
    reason(row),
    refusalsOf(row).map(tag => [' ', tag]),
    later?.until && [
      h('small', {}, t('later.until', { day: dated(later.until) }), later.by && t('aside', { x: later.by })),
      noteOf(later),
    ],
    mayLink && contactLinks(row),
  ];
}

function calls(x, isRising) {
  const [ladder] = names.ladders,
    hasRisk = !x.fit.no_model && !isRising;
  const columns = [
    { head: t('customer'), class: 'm-a', cell: named },
    ladder && { head: ladderName(ladder.name), class: 'hide-s hide-m', cell: r => rung(ladder.name, r[ladder.name]) },
    { head: t('why'), class: 'wide m-c', cell: r => explanation(r, x) },
    hasRisk && {
      head: t('risk.in', { n: x.fit.horizon }),
      num: true,
      class: 'm-b',
      cell: r => [
        h('b', {}, riskText(r.scores.churn_risk)),
        h('span', { class: 'only-s' }, ` × ${atStake(r)}`),
      ],
    },
    {
      head: t('spend.in', { n: 365 }),
      num: true,
      class: hasRisk ? 'hide-s' : 'm-b',
      cell: r => h('b', {}, atStake(r)),
    },
    !isRising && { head: t('call.when'), class: 'm-d', cell: when },
    (names.customer_link || isTicking()) && {
      head: h('span', { class: 'sr' }, t('actions')),
      class: 'm-e',
      cell: r => [isTicking() ? actions(r) : null, elsewhere(r.customer_id)],
    },
  ];
  const caption = t(isRising ? 'rising' : 'nav.follow-up');
  return table(columns.filter(Boolean), x.rows, { caption, kind: 'rows calls' });
}

function tabs(x, q) {
  const tab = (key, words, sum) =>
    h(
      'a',
      {
        class: 'tab',
        href: href('follow-up', { ...q, page: null, reason: key }),
        'aria-current': (q.reason ?? null) === key ? 'true' : null,
      },
      h('span', {}, words),
      h('b', {}, num(sum.customers)),
    );
  const reasons = Object.entries(x.reasons)
    .filter(([key, sum]) => sum.customers || key === q.reason)
    .map(([key, sum]) => tab(key, tabName(key), sum));
  return h('nav', { class: 'tab-list', 'aria-label': t('reasons') }, tab(null, t('all'), x.all), reasons);
}

function nobody({ reason }) {
  if (reason === 'done') return t('done.none');
  if (!reason) return t('follow.nobody');
  return [t('customers.none'), ' ', h('a', { class: 'text', href: href('follow-up') }, t('follow.whole'))];
}

function risingCard(rising, q) {
  if (!rising?.rows.length) return null;
  const n = rising.shown.customers,
    all = href('follow-up', { ...q, reason: 'near-top' }),
    more = n > RISING_SHOWN && h('a', { class: 'button', href: all }, t('now.all', { n }));
  return card({ kind: 'rising', title: t('rising'), note: t('rising.note'), more }, calls(rising, true));
}

export default {
  every: 30000,
  async load({ q }) {
    const [list, rising] = await Promise.all([
      ask('follow-up', { ...selected(q), page: q.page, limit: CALLS_PER_PAGE }),
      q.reason || q.page ? null : ask('follow-up', { ...selected(q), reason: 'near-top', limit: RISING_SHOWN }),
    ]);
    // Without its time, an unchanged list of rising customers causes no redraw.
    return { ...list, rising: rising && { ...rising, as_of: null } };
  },
  figures: x => x.all.customers || x.reasons.done?.customers,
  render(x, { q }) {
    const left = x.without_consent;
    return h(
      'div',
      { class: 'stack' },
      headline(x, q),
      h(
        'section',
        { class: 'card' },
        h('div', { class: 'tabs-row' }, tabs(x, q)),
        x.rows.length ? calls(x, q.reason === 'near-top') : h('p', { class: 'none' }, nobody(q)),
        pages('follow-up', q, x),
      ),
      h(
        'div',
        { class: 'with-action' },
        may('export') ? exportControl('follow-up.csv', () => selected(q), x.shown.customers, 'button') : null,
        CLOSED.includes(q.reason) ? null : campaignButton(() => ({ ...selected(q), list: 'follow-up' })),
        x.all.customers ? warnedPortraits(q) : null,
      ),
      risingCard(x.rising, q),
      about(
        q.reason !== 'near-top' && t(`sorted.${x.sorted_by}`) + t('full.stop') + t('follow.formula'),
        noModel(x.fit) ?? t('follow.risk', { n: x.fit.horizon }),
        left?.customers && t('follow.no.consent', { n: left.customers, x: money(left.yearly_spend) }),
      ),
    );
  },
};
