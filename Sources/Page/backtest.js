// Shows how the churn model, the warnings and the ladders would have done on the shop's own past.
import { ask, Refusal } from './api.js';
import { h, t, small, num, pct, money, dated, rung, ordered, ladderName, warningName, DAY, plainTable, caution } from './ui.js';
import { foldedCard } from './fit.js';

const share = x => (x === null ? '–' : pct(x));
const estimate = ({ estimated }) =>
  estimated.length ? [' ', h('span', { class: 'tag' }, t('origin.estimated'))] : null;

// Compares the share of customers who churned with their predicted risk.
function calibration(x) {
  const recentError = x.last_year.calibration_error,
    title = t('backtest.predicted');
  const columns = [
    { head: t('backtest.predicted'), cell: bin => pct(bin.predicted) },
    { head: t('backtest.observed'), num: true, cell: bin => pct(bin.observed) },
    { head: t('nav.customers'), num: true, cell: bin => num(bin.customers) },
  ];
  return [
    h('h3', {}, title, estimate(x)),
    small(t('backtest.error', { x: num(x.calibration_error * 100, 1) })),
    recentError === null ? null : small(t('backtest.error.last.year', { x: num(recentError * 100, 1) })),
    plainTable(title, columns, x.calibration.filter(bin => bin.customers)),
  ];
}

// Compares the call list of the day of the cut with calling as many of the top spenders.
function calls({ call_list: check }) {
  if (!check || check.list.spend_share === null) return null;
  const [a, b] = [check.list, check.top_spenders].map(each => pct(each.spend_share));
  return h('p', {}, t('backtest.calls', { n: check.days, names: check.names, a, b }));
}

// Judges the model by its weaker result: among all buyers, or among those of the last year.
function verdict(x) {
  if (x.no_model_reason) return caution(t('backtest.no.model'));
  if (x.auc.churn_risk === null) return caution(t(x.churned ? 'backtest.everybody' : 'backtest.nobody'));
  const fails = test => x[test] === false || x.last_year[test] === false;
  if (fails('better_than_guessing')) return caution(t('backtest.guessing'));
  return fails('better_than_recency') ? caution(t('backtest.no.better')) : h('p', {}, t('backtest.better'));
}

function warnings({ warnings: rows, any_warning: all }) {
  if (!rows.length) return null;
  const columns = [
    { head: t('warning'), cell: row => [warningName(row.name), estimate(row)] },
    { head: t('backtest.raised'), num: true, cell: row => num(row.raised) },
    { head: t('backtest.right'), num: true, cell: row => share(row.precision) },
    { head: t('backtest.baseline'), num: true, cell: row => share(row.baseline) },
    { head: t('backtest.early'), num: true, cell: row => share(row.early_recall) },
  ];
  const weak = rows.filter(row => row.better_than_baseline === false);
  return [
    all.early_recall === null ? null : h('p', {}, t('backtest.caught', { x: pct(all.early_recall) })),
    all.mostly_late ? caution(t('backtest.missed')) : null,
    weak.map(row => caution(t('backtest.weak', { name: warningName(row.name) }))),
    plainTable(t('warnings'), columns, rows),
    small(t('backtest.columns')),
    rows.some(row => !row.raised && row.early_recall) ? small(t('backtest.outside')) : null,
  ];
}

function warningNotes({ warning_period: period, horizon }) {
  if (!period) return null;
  return [
    small(t('backtest.period', { a: dated(period.from, true), b: dated(period.to, true), n: horizon })),
    period.no_model_reason ? small(t('backtest.period.no.model')) : null,
  ];
}

function separation(ladder) {
  const columns = [
    { head: ladderName(ladder.name), cell: row => rung(ladder.name, row.name) },
    { head: t('nav.customers'), num: true, cell: row => share(row.customer_share) },
    { head: t('backtest.revenue'), num: true, cell: row => share(row.revenue_share) },
  ];
  const name = ladderName(ladder.name),
    title = ladder.separation === null ? name : t('backtest.separation', { name, x: pct(ladder.separation) });
  const order = ordered(ladder.name),
    rows = ladder.rungs.toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  return [h('h3', {}, title, estimate(ladder)), plainTable(title, columns, rows)];
}

function report(x) {
  if (!x.customers) return small(t('backtest.short'));
  const gaps = new Set([x, ...x.warnings, ...x.ladders].flatMap(part => part.estimated));
  return [
    small(t('backtest.cut', { day: dated(x.cut, true), n: x.customers, days: x.horizon })),
    x.sampled_share < 1 ? small(t('backtest.sample', { x: pct(x.sampled_share, 1) })) : null,
    x.provisional ? small(t('backtest.provisional')) : null,
    verdict(x),
    calls(x),
    warnings(x),
    warningNotes(x),
    x.expected_loss === null ? null : small(t('backtest.loss', { a: money(x.expected_loss), b: money(x.actual_loss) })),
    x.calibration.length ? calibration(x) : null,
    x.ladders.map(separation),
    [...gaps].map(gap => small(t(`origin.${gap}`, { day: dated(Date.parse(x.cut) + x.horizon * DAY) }))),
  ];
}

// The latest response. The view is redrawn whenever a count changes, and the card must not go blank each time.
let latest = null;

// The card loads by itself, because a backtest can take seconds. It opens if the risks cannot be relied on. `version` is
// the rules version that the view shows.
export function backtestCard(version) {
  const body = h('div', { 'aria-busy': 'true' }, latest?.version === version ? report(latest.result) : small(t('backtest.loading'))),
    card = foldedCard({ kind: 'backtest', title: t('backtest.title') }, body),
    show = content => body.replaceWith(h('div', { 'aria-busy': 'false' }, content));
  ask('backtest').then(
    result => {
      latest = { version, result };
      card.open ||= [result, result.last_year].some(each => each?.better_than_guessing === false);
      show(report(result));
    },
    error => {
      if (!(error instanceof Refusal)) throw error;
      show(small(t(error.status === 422 ? 'backtest.unknown' : 'backtest.failed')));
    },
  );
  return card;
}
