// Shows whom to call and why: today's calls, and the whole lists behind them.
import { names, ask, href, isFiles, may, outside, renew, scope } from './api.js';
import { h, t, rich, icon, about, table, pages, note, named, titleOf, heading, warningTag } from './ui.js';
import { bestName, rungName, warningName, num, pct, money } from './ui.js';
import { ago, day, dated, dayNumber, isPresent, moment } from './ui.js';
import { exportActions } from './export.js';
import { campaignActions } from './one-off.js';
import { callButton, callWords, editOutcome, mayRecord, putOff, removeCall, writeCall } from './outcome.js';
import { contactLinks, refusalsOf } from './portrait.js';
import { noModel } from './fit.js';
import { addressAdvice } from './refusals.js';
import { rhythm, riskText, statedGap } from './risk.js';

const ROWS_PER_PAGE = 20,
  RECENT_RETURN_DAYS = 90,
  // Today's list is one page, however many call-backs are due.
  MAX_ROWS = 1000,
  OPEN = ['regular', 'one-time', 'rising'],
  CLOSED = ['put-off', 'done'];

const isOneTime = row => row.purchase_days === 1;
// Only a call that is still to be made has an urgency.
export const isOpen = row => Boolean(row.urgency);
const warningOf = reason => names.warnings.find(w => w.name === reason);

// A return says more about a customer than their silence does.
export function reason(row, now) {
  const { returned, partly_returned: partly, recency: n } = row,
    when = returned?.orders && ago(returned.recency, now),
    isLatest = returned?.recency < n;
  if (isLatest && !['near-top', 'falling'].includes(row.reason) && !row.put_off?.returns_on)
    return t('reason.returned', { fact: rhythm(row), when, n });
  const plain = plainReason(row, now);
  if (isLatest || returned?.recency < RECENT_RETURN_DAYS) return t('reason.also.returned', { fact: plain, when });
  if (partly?.recency < RECENT_RETURN_DAYS) return t('reason.partly.returned', { fact: plain, when: ago(partly.recency, now) });
  return plain;
}

// A sentence made of what is known of the customer, not of the rule's text.
function plainReason(row, now) {
  const [ladder] = names.ladders,
    n = row.recency;
  if (row.reason === 'near-top')
    return t('reason.rising', { x: money(row.spend_total / row.orders_total), tier: bestName() });
  if (row.reason === 'falling' && row.due)
    return t('reason.falling', { tier: rungName(ladder.name, row[ladder.name]), day: day(row.due) });
  if (row.put_off?.returns_on) return t('reason.again', { fact: rhythm(row) });
  if (['routine-call', 'call-back'].includes(row.reason)) {
    const recent = isPresent(now) ? 'reason.recent' : 'reason.recent.day';
    return t(isOneTime(row) ? 'reason.first' : recent, { fact: rhythm(row), when: ago(n, now) });
  }
  const rule = warningOf(row.reason)?.rule ?? '';
  if (/\bactivity_trend\b/.test(rule) && row.activity_trend !== null && row.activity_trend < 1)
    return row.activity_trend < 0.01
      ? t('reason.gone', { n })
      : t('reason.slipping', { x: pct(1 - row.activity_trend), n });
  // A warning is named unless the customer's rhythm explains it.
  const isAboutSilence = !rule || (n > statedGap(row) && /\b(recency|since_order|churn_risk|p_alive)\b/.test(rule));
  return t('reason.silent', { fact: isAboutSilence ? rhythm(row) : warningName(row.reason), n });
}

// A yearly buyer who is late has no spend within a year, so their usual order is what is at stake.
const atStake = row =>
  row.usual_order > 0 ? t('call.usual', { x: money(row.usual_order) }) : money(row.yearly_spend);

// A visit on the day of the last order is no news.
function lastSeen({ last_event: seen, last_order: order }, now) {
  if (!names.has_clicks || !seen || dayNumber(seen) <= dayNumber(order)) return null;
  return h('small', {}, t('call.seen', { when: ago(Math.max(0, dayNumber(now) - dayNumber(seen)), now) }));
}

// Records a call for all colleagues.
async function tick(row) {
  try {
    const [call] = (await writeCall({ id: row.customer_id, keep_call_back: 1 }, { done: true })).calls;
    const undo = [t('undo'), () => removeCall(row, call)];
    const words = call.until ? t('later.kept', { day: dated(call.until) }) : t('done.said', { id: titleOf(row) });
    note(words, [t('outcome.add'), () => editOutcome(row, call)], undo);
  } catch (error) {
    note(addressAdvice(error.problem) ?? t('done.failed', { id: titleOf(row) }));
  }
  renew();
}

function ticker(row) {
  const id = row.customer_id,
    isDone = !isOpen(row);
  const onclick = e => {
    // A double click must not undo the call that its first click has recorded.
    if (e.detail > 1) return null;
    if (isDone) return removeCall(row, row.done ?? row.put_off);
    // Whoever works through the list by keyboard goes on with the next one.
    e.currentTarget.closest('tr').nextElementSibling?.querySelector('.tick')?.focus();
    return tick(row);
  };
  const label = t(isDone ? 'done.undo' : 'done.mark', { id }),
    attributes = { class: `over button tick ${isDone ? 'on' : ''}`, 'aria-label': label, onclick };
  return callButton(id, attributes, t(isDone ? 'undo' : 'done.mark.short'));
}

function actions(row) {
  const id = row.customer_id,
    // The focus is restored by label, and only an id is unique.
    label = t('later.title', { id }),
    title = t('later.title', { id: titleOf(row) }),
    later = { class: 'over square', 'aria-label': label, title, onclick: () => putOff(row) };
  return [isOpen(row) && callButton(id, later, icon('wait')), ticker(row)];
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

const listOf = q => ([...OPEN, ...CLOSED].includes(q.list) ? q.list : 'today');
const selected = (list, q) => ({ ...(list === 'rising' ? { reason: 'near-top' } : { list }), where: scope(q) });

function headline(x, list, q) {
  const selection = selected(list, q),
    n = x.shown.customers,
    exports = n > 0 && [
      OPEN.includes(list) && campaignActions({ list: 'follow-up', ...selection }),
      may('export') && exportActions('follow-up.csv', selection, n),
    ];
  if (list !== 'today') return heading(t(`list.${list}`, { n }), t(`list.${list}.note`), exports);
  const left = x.rows.filter(isOpen),
    [first] = left;
  if (!n) return heading(t('follow.nobody'), t('follow.nobody.note'));
  if (!first) return heading(t('follow.done'), t('follow.done.note', { n }), exports);
  const name = h('bdi', {}, titleOf(first));
  return heading(
    t('now.left', { n: left.length }),
    left.length < n ? t('follow.progress', { done: n - left.length, n }) : t('follow.day', { x: money(x.shown.yearly_spend) }),
    h('a', { href: href('customers', {}, first.customer_id) }, h('span', {}, rich('follow.first', { name }))),
    exports,
  );
}

function explanation(row, x) {
  const call = row.done ?? row.put_off,
    // A shard that lags may not have seen a refusal yet.
    mayLink = !(x.without_consent && x.shards.stale.length);
  if (!isOpen(row))
    return [
      `${moment(call.at, x.as_of)} · `,
      callWords(call, mayRecord() && row),
      call.returns_on && !call.until && h('small', {}, t('later.returns', { day: dated(call.returns_on) })),
    ];
  return [
    reason(row, x.as_of),
    refusalsOf(row).map(tag => [' ', tag]),
    lastSeen(row, x.as_of),
    call && h('div', {}, `${moment(call.at, x.as_of)} · `, callWords(call)),
    mayLink && contactLinks(row),
  ];
}

function calls(rows, x, list) {
  const hasRisk = !x.fit.no_model && list !== 'rising';
  const columns = [
    { head: t('customer'), class: 'm-a', cell: r => named(r, isOpen(r) && warningTag(r.warnings)) },
    { head: t('why'), class: 'wide m-c', cell: r => explanation(r, x) },
    hasRisk && {
      head: t('risk.in', { n: x.fit.horizon }),
      num: true,
      class: 'hide-s',
      cell: r => riskText(r.scores?.churn_risk),
    },
    { head: t('spend.in', { n: 365 }), num: true, class: 'm-b', cell: r => h('b', {}, atStake(r)) },
    (names.customer_link || mayRecord()) && {
      head: h('span', { class: 'sr' }, t('actions')),
      class: 'm-e',
      cell: r => [mayRecord() ? actions(r) : null, elsewhere(r.customer_id)],
    },
  ];
  return table(columns, rows, { caption: t(`tab.${list}`), kind: 'rows calls' });
}

function tabs(x, q) {
  const tab = (list, count) =>
    h(
      'a',
      {
        class: 'tab',
        href: href('follow-up', { ...q, page: null, list: list === 'today' ? null : list }),
        'aria-current': listOf(q) === list ? 'true' : null,
      },
      // Files may be old, so their words name no day.
      h('span', {}, t(list === 'today' && isFiles() ? 'tab.now' : `tab.${list}`)),
      count !== undefined && h('b', {}, num(count)),
    );
  const lists = [...OPEN, ...CLOSED].filter(list => x.counts[list] || list === q.list);
  return h(
    'nav',
    { class: 'tab-list', 'aria-label': t('lists') },
    tab('today'),
    lists.map(list => tab(list, x.counts[list])),
  );
}

export default {
  every: 30000,
  async load({ q }) {
    const list = listOf(q),
      isRising = list === 'rising',
      size = list === 'today' ? { limit: MAX_ROWS } : { limit: ROWS_PER_PAGE, page: q.page };
    // The rising customers are not among the call lists, so one more request counts them, or counts the call lists.
    const [x, other] = await Promise.all([
      ask('follow-up', { ...selected(list, q), ...size }),
      ask('follow-up', { ...selected(isRising ? 'today' : 'rising', q), limit: 1 }),
    ]);
    const sums = { ...(isRising ? other : x).lists, rising: (isRising ? x : other).shown };
    return { ...x, counts: Object.fromEntries(Object.entries(sums).map(([name, sum]) => [name, sum.customers])) };
  },
  figures: x => Object.values(x.counts).some(Boolean),
  render(x, { q }) {
    const list = listOf(q),
      left = x.without_consent,
      n = x.shown.customers,
      rows = n ? calls(x.rows, x, list) : h('p', { class: 'none' }, t('customers.none'));
    return h(
      'div',
      { class: 'stack' },
      headline(x, list, q),
      tabs(x, q),
      (n > 0 || list !== 'today') && h('section', { class: 'card' }, rows, pages('follow-up', q, x)),
      about(
        t('follow.rules'),
        t(x.fit.no_model ? 'sorted.yearly_spend' : 'sorted.priority') + t('full.stop'),
        noModel(x.fit) ?? t('follow.risk'),
        left?.customers && t('follow.no.consent', { n: left.customers, x: money(left.yearly_spend) }),
      ),
    );
  },
};
