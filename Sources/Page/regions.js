// Compares regions by revenue, repeat rate and risk, on a tile map where there is one, and as ranked bars.
import { literal } from './api.js';
import { h, t, small, card, choices, table, fieldName, num, pct, money, roundMoney, zh, meter, footnote } from './ui.js';
import { arrowKeys, explain, folded, scrolling } from './charts.js';
import { changeFrom, dateRange } from './periods.js';
import { riskText } from './risk.js';
import { mapFor } from './tiles.js';

/**
 * @typedef {{value: ?string, customers: number, where: string, repeat_rate: ?number, risk: ?number,
 *   buyers: {customers: number}, repeat_buyers: {customers: number},
 *   sales: {revenue: number, revenue_before: ?number}}} Row
 * @typedef {{tile: Object | undefined, spellings: string[], rows: Row[], customers: number}} Group
 */

const MEASURES = {
  revenue: { name: () => t('money'), text: money, short: x => roundMoney(x, 1e3) },
  repeat_rate: { name: () => t('kpi.repeat_rate'), text: pct, short: pct },
  risk: { name: () => t('risk'), text: riskText, short: riskText },
  customers: { name: () => t('people'), text: num, short: num },
};

const sum = (rows, part) => rows.reduce((total, row) => total + part(row), 0);
const shown = (region, measure) => (region[measure] === null ? '–' : MEASURES[measure].text(region[measure]));

/**
 * Finds the map for an attribute's values, and joins the values that are spellings of one of its regions.
 * @type {(attribute: string, rows: Row[]) => {map: ?Object, groups: Group[]}}
 */
export function grouped(attribute, rows) {
  // Many country codes are also codes of US states.
  const map = /country/.test(attribute) ? null : mapFor(rows),
    groups = new Map();
  for (const row of rows) {
    const tile = map?.find(row.value),
      group = groups.get(tile ?? row.value) ?? { tile, spellings: [], rows: [], customers: 0 };
    group.spellings.push(row.value);
    group.rows.push(row);
    group.customers += row.customers;
    groups.set(tile ?? row.value, group);
  }
  return { map, groups: [...groups.values()] };
}

/** @type {(rows: Row[]) => Object<string, ?number>} The measures of several rows together. */
function measures(rows) {
  const buyers = sum(rows, row => row.buyers.customers),
    rated = rows.filter(row => row.risk !== null);
  return {
    customers: sum(rows, row => row.customers),
    revenue: sum(rows, row => row.sales.revenue),
    repeat_rate: buyers ? sum(rows, row => row.repeat_buyers.customers) / buyers : null,
    risk: rated.length ? sum(rated, row => row.risk * row.customers) / sum(rated, row => row.customers) : null,
  };
}

const tileName = tile => (zh() && tile.chinese) || tile.english;

/** @type {(attribute: string, value: string, values: string[]) => string} The name of one of a few regions. */
export function regionName(attribute, value, values) {
  const { groups } = grouped(attribute, values.map(value => ({ value, customers: 1 }))),
    { tile, spellings } = groups.find(group => group.spellings.includes(value));
  // A few rows cannot tell whether DE is Delaware, and two spellings with their own amounts must stay distinct.
  return tile && spellings.length === 1 && !/^[a-z]{2}$/i.test(value) ? tileName(tile) : value;
}

/** @type {(map: Object, regions: Object[], measure: string, available: string[]) => HTMLElement} */
function tileMap(map, regions, measure, available) {
  const values = regions.filter(region => region.tile && region[measure] !== null).map(region => region[measure]),
    [least, most] = [Math.min(...values), Math.max(...values)],
    // Sums differ by orders of magnitude, so their square root keeps the smaller regions apart.
    power = measure === 'revenue' || measure === 'customers' ? 0.5 : 1,
    heat = value => (value === null ? 0 : most > least ? 8 + ((value - least) / (most - least)) ** power * 38 : 30);
  const draw = tile => {
    const region = regions.find(one => one.tile === tile),
      style = { '--x': tile.column + 1, '--y': tile.row + 1 },
      label =
        map.name === 'us'
          ? h('span', {}, tile.code)
          : zh()
            ? h('span', {}, tile.chinese)
            : [h('span', { class: 'hide-s' }, tile.english), h('span', { class: 'only-s' }, tile.code)];
    if (!region) return h('span', { class: 'cell', style, title: tileName(tile), 'aria-hidden': 'true' }, label);
    const lines = available.map(name => [MEASURES[name].name(), shown(region, name)]);
    return h(
      'a',
      {
        class: 'cell',
        href: region.link,
        'data-code': tile.code,
        'aria-label': [region.name, ...lines.map(line => line.join(' '))].join(t('comma')),
        style: { ...style, '--heat': `${Math.round(heat(region[measure]))}%` },
        ...explain(
          h('strong', {}, region.name),
          ...lines.map(([name, value]) => h('div', { class: 'tip-row' }, name, h('b', {}, value))),
        ),
      },
      label,
      h('b', {}, region[measure] === null ? '–' : MEASURES[measure].short(region[measure])),
    );
  };
  const others = regions.filter(region => !region.tile),
    other = region =>
      h('a', { class: 'tag', href: region.link }, h('bdi', {}, region.name), ' ', shown(region, measure)),
    { text } = MEASURES[measure];
  return h(
    'div',
    { class: `map ${measure}` },
    arrowKeys(h('div', { class: `tiles ${map.name}`, style: { '--columns': map.columns } }, map.tiles.map(draw))),
    values.length ? h('p', { class: 'scale small' }, text(least), h('i', {}), text(most)) : null,
    others.length ? small(t('regions.off.map')) : null,
    others.length ? folded(others, 8, some => h('p', { class: 'tags off-map' }, some.map(other))) : null,
  );
}

/** @type {(regions: Object[], attribute: string, measure: string, available: string[]) => Array} */
function ranking(regions, attribute, measure, available) {
  const most = Math.max(...regions.map(region => region[measure] ?? 0)) || 1;
  const name = region => [
    h('a', { class: 'cover', href: region.link }, h('bdi', {}, region.name)),
    region.spellings.length > 1 ? h('small', {}, ' ', h('bdi', {}, region.spellings.join(' / '))) : null,
    meter(Math.max(0, region[measure] ?? 0) / most),
  ];
  const columns = [
    { head: fieldName(attribute), cell: name },
    ...available.filter(key => key === 'revenue' || key === measure).map(key => ({
      head: MEASURES[key].name(),
      num: true,
      cell: region => h(key === measure ? 'b' : 'span', {}, shown(region, key)),
    })),
  ];
  if (regions[0].soldBefore !== null)
    columns.splice(2, 0, { head: t('change'), num: true, cell: one => changeFrom(one.soldBefore, one.revenue, money) });
  const options = { caption: fieldName(attribute), kind: `plain ranking ${measure}` };
  return folded(regions, 10, some => table(columns, some, options));
}

/**
 * @param {{regions: ?Object, attributes: Object[], days: number, sales_period: Object, comparison: ?Object}} response
 * @param {import('./portraits.js').Links} links
 * @param {string | undefined} wanted The measure that the URL asks for.
 * @returns {?HTMLElement}
 */
export function regionsCard({ regions: report, attributes, days, sales_period: period, comparison, isDated }, links, wanted) {
  if (!report?.rows.length) return null;
  const { attribute, rows, unknown, all, distinct } = report,
    { map, groups } = grouped(attribute, rows),
    isMissing = { risk: all.risk === null, repeat_rate: isDated },
    available = Object.keys(MEASURES).filter(key => !isMissing[key]),
    measure = available.includes(wanted) ? wanted : 'revenue';
  const regions = groups
    .map(({ tile, spellings, rows: parts }) => ({
      ...measures(parts),
      soldBefore: comparison && sum(parts, row => row.sales.revenue_before),
      tile,
      spellings,
      name: tile ? tileName(tile) : spellings[0],
      link:
        parts.length > 1
          ? links.narrowed(`customer.${attribute} in [${spellings.map(literal).join(', ')}]`)
          : links.customers(parts[0]),
    }))
    .sort((a, b) => (b[measure] ?? -1) - (a[measure] ?? -1));
  const texts = attributes.filter(({ type, values }) => type === 'text' && values.length > 0),
    byAttribute = texts.map(({ name }) => [fieldName(name), links.view({ region: name }), name === attribute]),
    byMeasure = available.map(key => [MEASURES[key].name(), links.view({ measure: key }), key === measure]),
    total = { ...all, revenue: all.sales.revenue },
    overall = available.map(key => `${MEASURES[key].name()} ${shown(total, key)}`).join(t('comma')),
    note = isDated ? t('sales.revenue', { days: dateRange(period) }) : t('regions.note', { days: dateRange(period), n: days });
  return card(
    { title: t('regions', { what: fieldName(attribute) }), note, kind: 'regions' },
    h(
      'div',
      { class: 'period-controls' },
      choices(t('segment.figure'), byMeasure),
      texts.length > 1 ? choices(t('regions.by'), byAttribute) : null,
    ),
    regions.length
      ? h(
          'div',
          { class: map ? 'with-map' : null },
          map && tileMap(map, regions, measure, available),
          scrolling(fieldName(attribute), ranking(regions, attribute, measure, available)),
        )
      : null,
    footnote(
      t('regions.all', { x: overall }),
      distinct > rows.length ? [' ', t('regions.cut', { a: rows.length, n: distinct })] : null,
      ' ',
      unknown?.customers
        ? h('a', { class: 'text', href: links.customers(unknown) }, t('regions.unknown', { n: unknown.customers }))
        : null,
    ),
  );
}
