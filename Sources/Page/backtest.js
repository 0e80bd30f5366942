// Shows how the churn model, the warnings and the ladders would have done on the shop's own past.
import { ask, Refusal } from './api.js';
import { h, s, t, small, card, table, num, pct, money, dated, tip, rung, ordered, ladderName, warningName } from './ui.js';
import { asTable, path, plot, text } from './charts.js';
import { caution } from './fit.js';

const share = x => (x === null ? '–' : pct(x));
const plain = (caption, columns, rows) => table(columns, rows, { caption, kind: 'plain' });
const estimate = ({ estimated }) =>
  estimated.length ? [' ', h('span', { class: 'tag' }, t('origin.estimated'))] : null;

// Plots the share of customers who churned against their predicted risk. A dot's area grows with its customers.
function calibration(x) {
  const bins = x.calibration.filter(bin => bin.customers),
    recentError = x.last_year.calibration_error,
    title = t('backtest.calibration'),
    label = t('backtest.error', { x: num(x.calibration_error * 100, 1) });
  const chart = plot(250, label, width => {
    const [left, right, top, bottom] = [40, width - 14, 30, 210],
      at = (predicted, observed) => [left + predicted * (right - left), bottom - observed * (bottom - top)];
    const dot = bin => {
      const [cx, cy] = at(bin.predicted, bin.observed),
        words = t('backtest.bin', { n: bin.customers, a: pct(bin.predicted), b: pct(bin.observed) });
      return s('circle', {
        class: 'fill measured',
        cx,
        cy,
        r: 3 + 7 * Math.sqrt(bin.customers / x.customers),
        onpointermove: event => tip(event.clientX, event.clientY, words),
        onpointerleave: () => tip(),
      });
    };
    return [
      text(0, 12, t('backtest.observed')),
      [0, 0.5, 1].map(part => {
        const [across, down] = at(part, part);
        return [
          s('line', { class: 'grid', x1: left, x2: right, y1: down, y2: down }),
          text(left - 8, down + 4, pct(part), { class: 'end' }),
          text(across, bottom + 18, pct(part), { class: 'middle' }),
        ];
      }),
      s('path', { class: 'version', d: path([at(0, 0), at(1, 1)]) }),
      bins.map(dot),
      text((left + right) / 2, 246, t('backtest.predicted'), { class: 'middle' }),
    ];
  });
  const columns = [
    { head: t('backtest.predicted'), cell: bin => pct(bin.predicted) },
    { head: t('backtest.observed'), num: true, cell: bin => pct(bin.observed) },
    { head: t('nav.customers'), num: true, cell: bin => num(bin.customers) },
  ];
  return [
    h('h3', {}, title, estimate(x)),
    h('p', { class: 'small', 'aria-hidden': 'true' }, label),
    recentError === null ? null : small(t('backtest.error.last.year', { x: num(recentError * 100, 1) })),
    chart,
    asTable(title, plain(title, columns, bins)),
  ];
}

// Compares the call list of the day of the cut with calling as many of the top spenders.
function calls({ call_list: check }) {
  if (!check || check.list.spend_share === null) return null;
  const [a, b] = [check.list, check.top_spenders].map(score => pct(score.spend_share));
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
    all.misses_most ? caution(t('backtest.missed')) : null,
    weak.map(row => caution(t('backtest.weak', { name: warningName(row.name) }))),
    plain(t('warnings'), columns, rows),
    rows.some(row => !row.raised && row.early_recall) ? small(t('backtest.outside')) : null,
  ];
}

function warningNotes({ warning_period: period, horizon }) {
  if (!period) return null;
  return [
    h('h3', {}, t('warnings')),
    small(t('backtest.period', { a: dated(period.from, true), b: dated(period.to, true), n: horizon })),
    small(t('backtest.columns')),
    period.no_model_reason ? small(t('backtest.period.no.model')) : null,
  ];
}

function separation(ladder) {
  const columns = [
    { head: ladderName(ladder.name), cell: row => rung(ladder.name, row.name) },
    { head: t('nav.customers'), num: true, cell: row => share(row.customer_share) },
    { head: t('backtest.revenue'), num: true, cell: row => share(row.revenue_share) },
  ];
  const title = t('backtest.separation', { name: ladderName(ladder.name), x: share(ladder.separation) });
  const order = ordered(ladder.name),
    rows = ladder.rungs.toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  return [h('h3', {}, title, estimate(ladder)), plain(title, columns, rows)];
}

const summary = x => (x.customers ? [verdict(x), calls(x), warnings(x)] : small(t('backtest.short')));

function details(x) {
  if (!x.customers) return null;
  const gaps = new Set([x, ...x.warnings, ...x.ladders].flatMap(part => part.estimated));
  return [
    h('h2', {}, t('backtest.title')),
    small(t('backtest.cut', { day: dated(x.cut, true), n: x.customers, days: x.horizon })),
    x.sampled_share < 1 ? small(t('backtest.sample', { x: pct(x.sampled_share, 1) })) : null,
    x.provisional ? small(t('backtest.provisional')) : null,
    x.expected_loss === null ? null : small(t('backtest.loss', { a: money(x.expected_loss), b: money(x.actual_loss) })),
    x.calibration.length ? calibration(x) : null,
    warningNotes(x),
    x.ladders.map(separation),
    x.ladders.length ? small(t('backtest.separation.note')) : null,
    [...gaps].map(gap => small(t(`estimated.${gap}`))),
  ];
}

// The latest response. The view is redrawn whenever a count changes, and the card must not go blank each time.
let latest = null;

// Returns the card with the verdicts, and the statistics for the view's disclosure. They load by themselves, because a
// backtest can take seconds. `version` is the rules version that the view shows.
export function backtestParts(version) {
  const known = latest?.version === version ? latest.result : null,
    body = h('div', { 'aria-busy': 'true' }, known ? summary(known) : small(t('backtest.loading'))),
    statistics = h('div', { class: 'backtest-details' }, known && details(known)),
    show = content => body.replaceWith(h('div', { 'aria-busy': 'false' }, content));
  ask('backtest').then(
    result => {
      latest = { version, result };
      statistics.replaceChildren(h('div', {}, details(result)));
      show(summary(result));
    },
    error => {
      if (!(error instanceof Refusal)) throw error;
      show(small(t(error.status === 422 ? 'backtest.unknown' : 'backtest.failed')));
    },
  );
  return { card: card({ kind: 'backtest', title: t('backtest.title') }, body), statistics };
}
