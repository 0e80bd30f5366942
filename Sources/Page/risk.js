// Shows a customer's churn risk over time, and a radar of their scores.
import { names } from './api.js';
import { h, s, t, card, num, pct, money, ago, dated, isPresent, tip, DAY, plainTable } from './ui.js';
import { asTable, path, plot, text, gridLines } from './charts.js';
import { noModel, provisionalTag } from './fit.js';

// Formats a risk. The model is never certain, so a risk is never shown as 0 % or 100 %.
export const riskText = x =>
  x === undefined ? '–' : x < 0.005 ? `<${pct(0.01)}` : x >= 0.995 ? `>${pct(0.99)}` : pct(x);

// Says how often a customer orders. One or two gaps are too few to call anything usual, and so is a burst of orders.
export function rhythm(row) {
  const { usual_gap_days: gap, purchase_days: days, orders_total: orders, returned } = row;
  if (returned?.orders && days <= 3) return t('rhythm.returned', { all: orders + returned.orders, n: returned.orders });
  if (!gap) return orders === 1 ? t('rhythm.once') : t('rhythm.one.day', { n: orders });
  if (days <= 2) return t('rhythm.two.days', { n: gap });
  if (days === 3) return t('rhythm.three.days');
  if (statedGap(row) > gap) return t('rhythm.irregular', { n: statedGap(row) });
  return t(gap === 1 ? 'rhythm.daily' : 'rhythm.usual', { n: gap });
}

/** @type {(row: Object) => ?number} The usual gap in days, or the mean gap of a customer who orders in bursts. */
export const statedGap = row => row.irregular_gap_days ?? row.usual_gap_days;

function curve({ first_day: firstDay, past, future }, label, now) {
  const risks = [...past, ...future],
    today = past.length - 1,
    date = i => Date.parse(firstDay) + i * DAY,
    present = isPresent(now) ? 'day.today' : 'risk.latest',
    kind = i => t(i < today ? 'origin.reconstructed' : i > today ? 'risk.future' : present),
    caption = i => `${dated(date(i), true)} · ${kind(i)}`;
  const chart = plot(190, label, width => {
    const [left, top, bottom] = [40, 22, 166],
      x = i => left + (i / (risks.length - 1)) * (width - left),
      y = risk => bottom - risk * (bottom - top),
      line = (from, to) => path(risks.slice(from, to).map((risk, i) => [x(from + i), y(risk)]));
    const point = event => {
      const part = (event.clientX - event.currentTarget.getBoundingClientRect().left) / (width - left),
        i = Math.max(0, Math.min(risks.length - 1, Math.round(part * (risks.length - 1))));
      tip(event.clientX, event.clientY, h('strong', {}, riskText(risks[i])), h('div', {}, caption(i)));
    };
    const box = { y: top, height: bottom - top },
      hover = { onpointermove: point, onpointerleave: () => tip() };
    return [
      s('rect', { ...box, x: x(today), width: width - x(today), class: 'ahead' }),
      gridLines(1, left, width, y, pct),
      s('path', { class: 'line measured', d: line(0, today + 1) }),
      s('path', { class: 'line measured forecast', d: line(today) }),
      s('line', { class: 'today', x1: x(today), x2: x(today), y1: top - 4, y2: bottom }),
      text(x(today), 12, ago(0, now), { class: 'middle segment' }),
      text(left, 184, dated(date(0), true)),
      text(width, 184, dated(date(risks.length - 1), true), { class: 'end' }),
      s('rect', { ...box, ...hover, x: left, width: width - left, class: 'hit' }),
    ];
  });
  const columns = [
      { head: t('day'), cell: caption },
      { head: t('risk'), num: true, cell: i => riskText(risks[i]) },
    ],
    rows = [...risks.keys()].filter(i => (i - today) % 14 === 0);
  return [chart, asTable(t('risk.title'), plainTable(t('risk.title'), columns, rows))];
}

export function riskCard({ fit, scores, risk_over_time: series, expected_loss: loss, as_of: now }) {
  const title = t('risk.title');
  // A ladder with the name of one of these fields replaces the field with its rung.
  if ([fit, scores, series].some(field => typeof field === 'string')) return null;
  if (!series) return null;
  const label = t('risk.now', { x: riskText(scores.churn_risk), n: scores.horizon, base: riskText(scores.base_risk) });
  return card(
    { kind: 'risk', title, note: t('risk.note'), more: provisionalTag(fit) },
    h('p', { 'aria-hidden': 'true' }, label),
    +loss ? h('p', {}, t('risk.loss', { x: money(loss) })) : null,
    curve(series, label, now),
  );
}

export function scoresCard({ scores }) {
  if ((scores?.value_score ?? null) === null) return null;
  const axes = ['r_score', 'f_score', 'm_score'].map(name => ({
    score: scores[name],
    words: `${t(`feature.${name}`)} ${scores[name]}`,
  }));
  const radar = plot(176, axes.map(axis => axis.words).join(', '), width => {
    const corner = (axis, score) => {
        const angle = (axis * 2 * Math.PI) / axes.length;
        return [width / 2 + Math.sin(angle) * score * 17, 108 - Math.cos(angle) * score * 17];
      },
      shape = score => `${path(axes.map((axis, i) => corner(i, score ?? axis.score)))}Z`;
    return [
      [1, 2, 3, 4, 5].map(score => s('path', { class: 'ring', d: shape(score) })),
      s('path', { class: 'radar', d: shape() }),
      axes.map((axis, i) => {
        const [x, y] = corner(i, 5);
        return text(x, y + (i ? 19 : -9), axis.words, { class: 'middle value' });
      }),
    ];
  });
  return card({ title: t('scores', { x: scores.value_score }) }, radar);
}

// The statistics and caveats of both cards, for the view's disclosure.
export function scoreNotes({ fit, scores, orders_total: total }) {
  if (!total || [fit, scores].some(field => typeof field === 'string')) return null;
  const scale = scores?.r_score && t('scores.note', { n: names.score_window });
  if (!scores?.horizon) return [noModel(fit), scale];
  const orders = t('n.orders', { n: num(scores.expected_orders, 1) }),
    expected = t(scores.expected_orders < 0.05 ? 'scores.expected.none' : 'scores.expected', {
      n: scores.horizon,
      orders,
      x: money(scores.expected_spend),
    });
  return [expected, scale];
}
