// Whom shall we follow up now, why, and until when?
import { names, session, ask, href, may, outside, renew, scope } from './api.js';
import {
  h,
  t,
  rich,
  icon,
  table,
  pages,
  person,
  named,
  nameOf,
  rung,
  rungName,
  ladderName,
  warningName,
  num,
  pct,
  money,
  shortMoney,
  day,
  moment,
  note,
  dayNumber,
  lastDay,
  isDueToday,
} from './ui.js';
import { portraitsLink } from './customers.js';
import { exportControl } from './export.js';
import { campaignButton } from './one-off.js';
import { editOutcome, outcomeOf } from './outcome.js';
import { refusalsOf } from './portrait.js';
import { noModel } from './fit.js';
import { riskText } from './risk.js';

// A sentence made of what is known of the customer, not of the rule's text.
export function reason(row) {
  const [ladder] = names.ladders,
    n = row.recency;
  if (row.reason === 'falling' && row.due)
    return t('reason.falling', { tier: rungName(ladder.name, row[ladder.name]), day: day(row.due) });
  const rule = names.warnings.find(w => w.name === row.reason)?.rule ?? '';
  if (/\bactivity_trend\b/.test(rule) && row.activity_trend !== null && row.activity_trend < 1)
    return row.activity_trend < 0.01
      ? t('reason.gone', { n })
      : t('reason.slipping', { x: pct(1 - row.activity_trend), n });
  // A warning about anything but silence is named, because the customer's rhythm would not explain it.
  if (rule && !/\b(recency|since_order|churn_risk|p_alive)\b/.test(rule))
    return t('reason.other', { warning: warningName(row.reason), n });
  if (row.typical_gap_days === null) return t('reason.once', { n });
  if (row.typical_gap_days < 1) return t('reason.burst', { n });
  if (Math.round(row.typical_gap_days) === 1) return t('reason.daily', { n });
  const gap = t('n.days', { n: Math.round(row.typical_gap_days) });
  return t('reason.overdue', { gap, n });
}

const hasRisk = row => row.risk_weighted_spend !== null;
// The two factors by which the list is sorted.
export const stake = row => (hasRisk(row) ? `${riskText(row.scores.churn_risk)} × ` : '') + money(row.yearly_spend);
const riskBefore = row =>
  hasRisk(row) ? h('small', {}, t('risk.before', { x: riskText(row.scores.base_risk) })) : null;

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

// Whom it helped to be followed up: a hint, since nobody drew lots.
function effect({ days, done, others }) {
  if (!done.customers || !others.customers) return null;
  const part = x => pct(x.ordered / x.customers);
  return t('effect', {
    days: t('n.days', { n: days }),
    a: part(done),
    n: done.customers,
    b: part(others),
    m: others.customers,
  });
}

const isUrgent = (due, now) => due && dayNumber(Date.parse(due) - 1) - dayNumber(now) <= 1;
export const deadline = (row, now) =>
  row.due ? h('span', { class: isUrgent(row.due, now) ? 'soon' : null }, lastDay(row.due, now)) : '–';
export const by = (row, now) => (row.due && !isDueToday(row.due, now) ? t('by') : null);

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

const tabName = reason => (['falling', 'done'].includes(reason) ? t(`tab.${reason}`) : warningName(reason));

function headline(x, q) {
  const [first] = x.rows,
    week = x.due_this_week,
    [ladder] = names.ladders,
    [plain, orElse] =
      first?.due && isDueToday(first.due, x.as_of) ? ['follow.today', 'follow.today.or'] : ['follow.by', 'follow.or'];
  if (!x.all.customers && q.reason !== 'done')
    return h('header', {}, h('h1', {}, t('follow.nobody')), h('p', { class: 'lead' }, t('follow.nobody.note')));
  if (q.reason === 'done') return h('header', {}, h('h1', {}, t('done.some', { n: x.shown.customers })));
  if (!first || q.reason || q.sort || q.due || x.page > 1)
    return h(
      'header',
      {},
      h('h1', {}, t('follow.some', { n: x.shown.customers })),
      h('p', { class: 'lead' }, t('follow.some.note', { x: money(x.shown.yearly_spend) })),
    );
  return h(
    'header',
    {},
    h('h1', {}, rich('follow.first', { id: person(first.customer_id, false, nameOf(first)), n: x.all.customers })),
    h(
      'p',
      { class: 'lead' },
      reason(first),
      t('full.stop'),
      first.due && first.then
        ? t(first.reason === 'falling' ? plain : orElse, {
            day: lastDay(first.due, x.as_of),
            tier: rungName(ladder.name, first.then),
          })
        : '',
      h(
        'span',
        { class: 'aside' },
        t(`sorted.${x.sorted_by}`),
        t('full.stop'),
        week.customers ? t('follow.week', { n: week.customers }) : null,
      ),
    ),
  );
}

const selected = q => ({ reason: q.reason, due: q.due, sort: q.sort, where: scope(q) });

// No rule selects exactly the customers of this list, so the link says that it leads to all who have a warning.
function warnedPortraits({ reason }) {
  if (!names.warnings.length || ['falling', 'done'].includes(reason)) return null;
  const rule = names.warnings.map(w => `warned("${w.name}")`).join(' || ');
  return portraitsLink(reason ? { warning: reason } : { rule }, t('portraits.warned'));
}

function withoutConsent({ without_consent: left }) {
  if (!left?.customers) return null;
  const words = t('follow.no.consent', { n: left.customers, x: money(left.yearly_spend) });
  return h('p', { class: 'working no-consent' }, icon('info'), words);
}

export default {
  every: 30000,
  load: ({ q }) => ask('follow-up', { ...selected(q), page: q.page, limit: 20 }),
  figures: x => x.all.customers || x.reasons.done?.customers,
  render(x, { q }) {
    const [ladder] = names.ladders,
      link = names.customer_link,
      isTicking = session.ticks && may('tick'),
      hasModel = !x.fit.no_model;
    const to = changes => href('follow-up', { ...q, page: null, ...changes });
    const tab = (key, words, sum) =>
      h(
        'a',
        { class: 'tab', href: to({ reason: key }), 'aria-current': (q.reason ?? null) === key ? 'true' : null },
        h('span', {}, words),
        h('b', {}, num(sum.customers)),
        h('small', {}, shortMoney(sum.yearly_spend)),
      );
    const only = h(
      'a',
      {
        class: `toggle ${q.due ? 'on' : ''}`,
        href: to({ due: q.due ? null : 'week' }),
        'aria-current': q.due ? 'true' : null,
      },
      q.due ? icon('check', 14) : null,
      t('this.week'),
    );
    return h(
      'div',
      { class: 'stack' },
      h('div', { class: 'with-action' }, headline(x, q), x.all.customers ? warnedPortraits(q) : null),
      withoutConsent(x),
      h(
        'section',
        { class: 'card' },
        h(
          'div',
          { class: 'tabs-row' },
          h(
            'nav',
            { class: 'tab-list', 'aria-label': t('reasons') },
            tab(null, t('tab.all'), x.all),
            Object.entries(x.reasons)
              .filter(([key, sum]) => sum.customers || key === q.reason)
              .map(([key, sum]) => tab(key, tabName(key), sum)),
          ),
          h(
            'div',
            { class: 'tools' },
            only,
            q.reason === 'done' ? null : campaignButton(() => ({ ...selected(q), list: 'follow-up' })),
            may('export') ? exportControl('follow-up.csv', () => selected(q), x.shown.customers, 'button') : null,
          ),
        ),
        x.rows.length
          ? table(
              [
                { head: t('customer'), class: 'm-a', cell: named },
                ladder
                  ? { head: ladderName(ladder.name), class: 'hide-s', cell: r => rung(ladder.name, r[ladder.name]) }
                  : null,
                {
                  head: t('why'),
                  class: 'wide m-c',
                  cell: r =>
                    r.done
                      ? [
                          t(r.done.by ? 'done.by' : 'done.at', { name: r.done.by, at: moment(r.done.at, x.as_of) }),
                          outcomeOf(r.customer_id, r.done, isTicking),
                        ]
                      : [reason(r), refusalsOf(r).map(tag => [' ', tag]), riskBefore(r)],
                },
                hasModel
                  ? {
                      head: t('risk.in', { n: x.fit.horizon }),
                      num: true,
                      class: 'm-b',
                      cell: r => [
                        h('b', {}, riskText(r.scores.churn_risk)),
                        h('span', { class: 'only-s' }, ` × ${money(r.yearly_spend)}`),
                      ],
                    }
                  : null,
                {
                  head: t('spend.in', { n: 365 }),
                  num: true,
                  class: hasModel ? 'hide-s' : 'm-b',
                  cell: r => h('b', {}, money(r.yearly_spend)),
                },
                {
                  head: t('act.by'),
                  class: 'm-d',
                  sort: 'due',
                  cell: r => [h('span', { class: 'only-s' }, by(r, x.as_of)), deadline(r, x.as_of)],
                },
                { head: t('else'), class: 'hide-s hide-m', cell: r => (r.then ? rung(ladder.name, r.then) : '–') },
                link || isTicking
                  ? {
                      head: h('span', { class: 'sr' }, t('actions')),
                      class: 'm-e',
                      cell: r => [isTicking ? ticker(r) : null, elsewhere(r.customer_id)],
                    }
                  : null,
              ].filter(Boolean),
              x.rows,
              {
                caption: t('nav.follow-up'),
                sort: q.sort,
                order: (c, sorted) => to({ sort: sorted ? null : c.sort }),
              },
            )
          : h(
              'p',
              { class: 'none' },
              q.reason === 'done'
                ? t('done.none')
                : q.reason || q.due
                  ? [t('follow.none'), ' ', h('a', { class: 'text', href: href('follow-up') }, t('follow.whole'))]
                  : t('follow.nobody'),
            ),
        pages('follow-up', q, x),
      ),
      h(
        'p',
        { class: 'foot' },
        [noModel(x.fit) ?? t('follow.risk', { n: x.fit.horizon }), t('follow.formula'), x.effect && effect(x.effect)]
          .filter(Boolean)
          .join(' '),
      ),
    );
  },
};
