// The Revenue view: revenue by month, and how many customers order again after their first month.
import { address, ask, behind, scope, url } from './api.js';
import {
  h,
  s,
  t,
  about,
  icon,
  card,
  table,
  num,
  pct,
  money,
  shortMoney,
  roundMoney,
  monthName,
  zh,
  heading,
  footnote,
  whose,
  plainTable,
  sections,
} from './ui.js';
import { asTable, explain, plot, round, scrolling, text, wide, gridLines } from './charts.js';
import { download, openDialog, selectField } from './dialog.js';
import { dateRange, dayCount, during } from './periods.js';
import { scopeName } from './selection.js';

/**
 * @typedef {{month: string, from: string, to: string, complete: boolean, revenue: number, orders: ?number,
 *   buyers: ?number, new_revenue: ?number, year_before: ?number, growth: ?number, moved: ?Object,
 *   awaits_refunds?: boolean}} Month
 * @typedef {{month: string, customers: ?number, share: ?number, complete: boolean, moved: ?Object}} Retained
 * @typedef {{month: string, customers: number, includes_earlier: boolean, moved: Object, retained: Retained[]}} Cohort
 */

const longName = month => monthName(month, { month: 'long', year: 'numeric' });
const shortName = month => monthName(month, { month: 'short', year: 'numeric' });
const linked = (link, words) => (link ? h('a', { class: 'text', href: link }, words) : words);
const isOpen = month => !month.complete || month.awaits_refunds;
const count = value => (value === null ? '–' : num(value));

/** @type {(month: Month) => [string, number][]} The parts of a month's bar, from the bottom up. */
const parts = ({ revenue, new_revenue: fresh }) =>
  fresh === null
    ? [['unsplit', revenue]]
    : [
        ['returning', revenue - fresh],
        ['new', fresh],
      ];

/**
 * Describes the latest whole month, or else the latest.
 * @type {(response: {months: Month[], within_noise: boolean, large_change: boolean, filter?: Object,
 *   many_refunds?: boolean, awaits_refunds?: boolean, sales_change?: Object}) => HTMLElement}
 */
function headline(response) {
  const { months, filter, awaits_refunds: isOnSales } = response,
    month = months.findLast(m => m.complete) ?? months.at(-1),
    { revenue, sales, refunds, year_before: before, new_revenue: fresh } = month,
    { growth, within_noise, large_change } = isOnSales ? (response.sales_change ?? {}) : { ...response, growth: month.growth },
    period = month.complete ? t('during', { days: longName(month.month) }) : during(`${month.from}..${month.to}`),
    isNoise = within_noise && !large_change,
    isWithheld = filter?.selects_on_behaviour,
    isChanged = Math.abs(growth) >= 0.0005 && !isNoise && !isWithheld,
    isPerDay = isChanged && dayCount(months[months.indexOf(month) - 1]) !== dayCount(month),
    words = { x: shortMoney(revenue), period, change: pct(Math.abs(growth), 1) };
  const move = `${isPerDay ? 'daily.' : ''}${growth > 0 ? 'rose' : 'fell'}`,
    key = isOnSales ? `refunds.${move}` : `revenue.${move}`,
    title = isChanged ? t(key, { ...words, x: shortMoney(isOnSales ? sales : revenue) }) : t('overview.revenue', words);
  const lead = [
    response.many_refunds && sales !== null && t('refunds.sum', { ...words, sales: shortMoney(sales), refunds: shortMoney(refunds) }),
    isOnSales && t(Number.isFinite(growth) ? 'refunds.awaited' : 'refunds.not.compared'),
    isWithheld ? t('shift.withheld') : isNoise && t('revenue.noise'),
    before > 0 && !isOnSales && t('revenue.year.before', { x: shortMoney(before) }),
    revenue > 0 && fresh !== null && t('revenue.share', { x: pct(fresh / revenue) }),
  ].filter(Boolean);
  return heading(title, lead.join(' '), reportButton(months));
}

/** @type {(month: Month) => HTMLElement[]} */
function tooltip(month) {
  const row = (words, value) => h('div', { class: 'tip-row' }, words, h('b', {}, money(value)));
  return [
    h('strong', {}, month.complete ? longName(month.month) : t('revenue.part', { days: dateRange(month) })),
    row(t('money'), month.revenue),
    ...(month.new_revenue === null ? [] : parts(month).map(([kind, value]) => row(t(`revenue.${kind}`), value))),
    ...(month.year_before === null ? [] : [row(t('revenue.before'), month.year_before)]),
    ...(month.awaits_refunds ? [h('div', {}, t('revenue.awaiting'))] : []),
  ];
}

/** @type {(months: Month[]) => HTMLElement} */
function bars(months) {
  const most = round(Math.max(...months.flatMap(month => [month.revenue, month.year_before ?? 0]))),
    [height, top, bottom] = [280, 12, 240],
    days = dateRange({ from: months[0].from, to: months.at(-1).to });
  return plot(height, t('revenue.label', { days }), width => {
    const left = Math.max(wide(roundMoney(most)), wide(roundMoney(most / 2))) + 10,
      step = (width - left) / months.length,
      thickness = Math.min(56, step * 0.68),
      labelEvery = Math.ceil(40 / step),
      y = value => bottom - (Math.max(0, value) / most) * (bottom - top);
    let labelledYear = '';
    const label = ({ month }, x) => {
      const year = month.slice(0, 4),
        isNewYear = year !== labelledYear;
      labelledYear = year;
      return [
        text(x, bottom + 17, monthName(month, { month: 'short' }), { class: 'middle' }),
        isNewYear ? text(x, bottom + 33, year, { class: 'middle value' }) : null,
      ];
    };
    const bar = (month, i) => {
      const x = left + (i + 0.5) * step,
        box = (from, to) => ({ x: x - thickness / 2, width: thickness, y: y(to), height: y(from) - y(to) });
      let sum = 0;
      // Refunds can make a part negative. The bar still ends at the month's revenue.
      const stacked = parts(month).map(([kind, value]) => {
        const from = sum;
        sum = Math.min(month.revenue, sum + Math.max(0, value));
        return s('rect', { ...box(from, sum), class: `fill part-${kind}` });
      });
      const [reach, before] = [thickness / 2 + Math.min(4, step * 0.1), y(month.year_before)];
      return s(
        'a',
        {
          href: behind(month),
          tabindex: -1,
          class: ['month', !month.complete && 'unfinished', month.awaits_refunds && 'awaiting'].filter(Boolean).join(' '),
          ...explain(...tooltip(month)),
        },
        s('rect', { class: 'hit', x: x - step / 2, y: top, width: step, height: bottom - top }),
        stacked,
        isOpen(month) ? s('rect', { ...box(0, month.revenue), class: 'outline' }) : null,
        month.year_before === null
          ? null
          : s('line', { class: 'year-before', x1: x - reach, x2: x + reach, y1: before, y2: before }),
        (months.length - 1 - i) % labelEvery ? null : label(month, x),
      );
    };
    return [
      gridLines(most, left, width, y, roundMoney),
      months.map(bar),
    ];
  });
}

/** @type {(response: {months: Month[], many_refunds?: boolean}) => HTMLElement} */
function monthsCard({ months, many_refunds: showsRefunds }) {
  const title = t('revenue.title'),
    hasYearBefore = months.some(month => month.year_before !== null),
    keys = [
      ...new Set(months.flatMap(month => parts(month).map(([kind]) => kind))),
      hasYearBefore && 'before',
      months.some(month => !month.complete) && 'unfinished',
      months.some(month => month.awaits_refunds) && 'awaiting',
    ].filter(Boolean);
  const name = month => [
    shortName(month.month),
    month.complete ? null : h('span', { class: 'tag' }, t('revenue.part', { days: dateRange(month) })),
    month.awaits_refunds && h('span', { class: 'tag' }, t('revenue.awaiting')),
  ];
  const columns = [
    { head: t('period.month'), cell: name },
    showsRefunds && { head: t('refunds.sales'), num: true, cell: month => money(month.sales) },
    showsRefunds && { head: t('refunds'), num: true, cell: month => money(month.refunds) },
    { head: t('money'), num: true, cell: month => h('b', {}, money(month.revenue)) },
    { head: t('revenue.new'), num: true, cell: month => money(month.new_revenue) },
    hasYearBefore && { head: t('revenue.before'), num: true, cell: month => money(month.year_before) },
    { head: t('orders.kept'), num: true, cell: month => count(month.orders) },
    { head: t('revenue.buyers'), num: true, cell: month => linked(behind(month), count(month.buyers)) },
  ].filter(Boolean);
  return card(
    { title, note: t('revenue.note'), kind: 'months' },
    h(
      'ul',
      { class: 'legend' },
      keys.map(key => h('li', {}, h('i', { class: `part-${key}` }), t(`revenue.${key}`))),
    ),
    bars(months),
    asTable(title, plainTable(title, columns, months.toReversed())),
  );
}

/** @type {(cohorts: Cohort[]) => ?HTMLElement} A heat table with a row for each month of first orders. */
function cohortsCard(cohorts) {
  const rows = cohorts.filter(cohort => cohort.customers),
    known = rows.flatMap(cohort => cohort.retained).filter(cell => cell.share !== null);
  if (!known.length) return null;
  const title = t('cohorts.title'),
    most = Math.max(...known.map(cell => cell.share)) || 1;
  const heat = (cohort, cell) => {
    if (!cell) return '';
    if (cell.share === null) return h('span', { class: 'cell' }, '–');
    const words = { n: cell.customers, all: cohort.customers, month: longName(cell.month) };
    return h(
      cell.customers ? 'a' : 'span',
      {
        class: cell.complete ? 'cell' : 'cell unfinished',
        href: cell.customers ? behind(cell) : null,
        title: t('cohorts.cell', words),
        style: { '--heat': `${Math.round((cell.share / most) * 50)}%` },
      },
      pct(cell.share),
      cell.complete ? null : whose(t('period.unfinished')),
    );
  };
  const columns = [
    { head: t('cohorts.first'), cell: cohort => shortName(cohort.month) + (cohort.includes_earlier ? ' *' : '') },
    { head: t('people'), num: true, cell: cohort => linked(behind(cohort), num(cohort.customers)) },
    ...Array.from({ length: Math.max(...rows.map(cohort => cohort.retained.length)) }, (_, i) => ({
      head: [
        h('span', { 'aria-hidden': 'true' }, `+${i + 1}`),
        h('span', { class: 'sr' }, t('cohorts.later', { n: i + 1 })),
      ],
      class: 'heat',
      cell: cohort => heat(cohort, cohort.retained[i]),
    })),
  ];
  return card(
    { title, note: t('cohorts.note') },
    scrolling(title, table(columns, rows, { caption: title, kind: 'cohorts' })),
    rows.some(cohort => cohort.includes_earlier) && footnote(t('cohorts.earlier')),
  );
}

/** @type {(cohorts: Cohort[]) => HTMLElement} */
function disclosure(cohorts) {
  const rows = cohorts.filter(cohort => cohort.customers),
    cells = rows.flatMap(cohort => cohort.retained),
    known = cells.filter(cell => cell.share !== null);
  return about(
    t('meaning.revenue'),
    t('revenue.meaning'),
    t('revenue.no.guests'),
    known.length && [
      known.some(cell => !cell.complete) && t('cohorts.unfinished'),
      known.length < cells.length && t('cohorts.unknown'),
    ],
  );
}

/** @type {(months: Month[]) => HTMLElement} The button that downloads the monthly report. */
function reportButton(months) {
  const option = ({ month, complete }) => [month, longName(month) + (complete ? '' : t('monthly.part'))],
    languages = Object.entries({ en: 'English', zh: '中文' });
  const onclick = () => {
    const fields = [
      selectField('month', t('period.month'), months.toReversed().map(option), months.findLast(m => m.complete)?.month),
      selectField('lang', t('monthly.language'), languages, zh() ? 'zh' : 'en'),
    ];
    openDialog({ title: t('monthly.open'), text: t('monthly.text'), action: t('monthly.download'), fields }, values =>
      download(url('report', { ...values, where: scope(address().q), filter_name: scopeName(address().q) })),
    );
  };
  return h('button', { type: 'button', onclick }, icon('file', 14), t('monthly.open'));
}

const hasRevenue = ({ months }) => months.some(month => month.revenue > 0);

export default {
  every: 60000,
  async load({ q }) {
    const where = scope(q);
    const [revenue, { cohorts }] = await Promise.all([ask('revenue', { where }), ask('cohorts', { where })]);
    return { ...revenue, cohorts };
  },
  figures: hasRevenue,
  render(response) {
    const { cohorts } = response;
    if (!hasRevenue(response)) return heading(t('revenue.none'), t('revenue.none.note'));
    const more = sections({ cohorts: [cohortsCard(cohorts)] });
    return h('div', { class: 'stack' }, headline(response), monthsCard(response), more, disclosure(cohorts));
  },
};
