// Charts as plain SVG. What can be opened in them is a link for the mouse; the table beside each chart has the same for the keyboard.
import { behind } from './api.js';
import {
  h,
  s,
  t,
  num,
  money,
  roundMoney,
  dated,
  monthName,
  rungName,
  ordered,
  colour,
  mark,
  tip,
  DAY,
  pct,
  expander,
  meter,
  sum,
} from './ui.js';
import { originOf, originTag } from './reconstruction.js';

// Drawn for the width that it has, and anew when that changes. `label` is the chart in a sentence.
export function plot(height, label, draw) {
  const canvas = h('div', { style: { height: `${height}px` } });
  let width = 0;
  new ResizeObserver(() => {
    const now = Math.floor(canvas.clientWidth);
    if (!now || now === width) return;
    width = now;
    canvas.replaceChildren(
      s('svg', { width, height, viewBox: `0 0 ${width} ${height}`, 'aria-hidden': 'true' }, draw(width)),
    );
  }).observe(canvas);
  return h('div', { class: 'plot' }, h('p', { class: 'sr' }, label), canvas);
}
export const text = (x, y, words, props) => s('text', { x, y, ...props }, words);
// Labelled lines at zero, at `most` and halfway.
export const gridLines = (most, left, right, y, format) =>
  [0, most / 2, most].map(value => [
    s('line', { class: 'grid', x1: left, x2: right, y1: y(value), y2: y(value) }),
    text(left - 8, y(value) + 4, format(value), { class: 'end' }),
  ]);
// About as wide as it is drawn: Latin letters take half of a Chinese one.
export const wide = words => [...words].reduce((sum, letter) => sum + (letter > '\u2fff' ? 12 : 7), 0);
// As much of a name as there is room for.
export function fit(words, width) {
  if (wide(words) <= width) return words;
  let part = [...words];
  while (part.length > 1 && wide(part.join('')) > width - 8) part = part.slice(0, -1);
  return `${part.join('')}…`;
}
export const scrolling = (name, table) =>
  h('div', { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': name }, table);
// The same as a table, for those who want the numbers.
export const asTable = (name, table) => expander({ class: 'as-table' }, t('as.table', { name }), scrolling(name, table));

export const explain = (...words) => ({
  onpointermove: e => tip(e.clientX, e.clientY, ...words),
  onpointerleave: () => tip(),
});
export const path = points => points.map(([x, y], i) => `${i ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`).join('');
// Lines through what is known: a gap stays one.
const lines = points =>
  points
    .reduce((parts, point) => (point ? parts.at(-1).push(point) : parts.push([]), parts), [[]])
    .filter(part => part.length > 1)
    .map(path)
    .join('');
// The next round number, for the end of an axis.
export function round(most) {
  const power = 10 ** Math.floor(Math.log10(Math.max(most, 1)));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].map(x => x * power).find(x => x >= most) ?? power * 10;
}

/**
 * Draws the revenue of each day of a period, over that of the period it is compared with.
 * @type {(label: string, periods: {key: string, from: string, values: number[]}[]) => HTMLElement}
 */
export function revenueByDay(label, periods) {
  const most = round(Math.max(...periods.flatMap(({ values }) => values))),
    length = Math.max(...periods.map(({ values }) => values.length)),
    [height, top, bottom] = [190, 6, 170],
    date = ({ from }, i, hasYear) => dated(new Date(Date.parse(from) + i * DAY).toISOString().slice(0, 10), hasYear);
  return plot(height, label, width => {
    const left = Math.max(...[most, most / 2].map(value => wide(roundMoney(value)))) + 10,
      step = (width - left) / (length - 1),
      x = i => left + i * step,
      y = value => bottom - (value / most) * (bottom - top),
      [now] = periods,
      hasYear = length > 366,
      labelWidth = wide(dated('2000-12-28', hasYear)),
      needed = Math.ceil((labelWidth + 14) / step),
      // Steps of whole weeks keep the weekday.
      every = needed > 3 ? Math.ceil(needed / 7) * 7 : needed,
      fits = i => x(i) + labelWidth <= width,
      // A date at the right edge ends at its tick, so it shares the room with the date before it.
      labelled = [...now.values.keys()].filter(i => i % every === 0 && (fits(i) || every * step >= 2 * labelWidth + 14)),
      line = ({ values }) => path(values.map((value, i) => [x(i), y(value)]));
    const row = i => one =>
      i < one.values.length ? h('div', { class: 'tip-row' }, date(one, i), h('b', {}, money(one.values[i]))) : null;
    return [
      gridLines(most, left, width, y, roundMoney),
      s('path', { class: 'area', d: `${line(now)}V${bottom}H${left}Z` }),
      periods.toReversed().map(one => s('path', { class: `line ${one.key}`, d: line(one) })),
      labelled.map(i => [
        s('line', { class: 'grid', x1: x(i), x2: x(i), y1: bottom, y2: bottom + 5 }),
        text(x(i), bottom + 17, date(now, i, hasYear), { class: fits(i) ? null : 'end' }),
      ]),
      Array.from({ length }, (_, i) => {
        const [from, to] = [x(Math.max(0, i - 0.5)), x(Math.min(length - 1, i + 0.5))];
        return s('rect', { class: 'hit', x: from, width: to - from, y: top, height: bottom - top, ...explain(periods.map(row(i)).filter(Boolean)) });
      }),
    ];
  });
}

// How many stand on each rung, week by week. Names stand at the lines' ends.
export function trend({ ladder, points, versions }) {
  const rungs = ordered(ladder).filter(name => name in points.at(-1).customers),
    last = points.at(-1),
    known = points.filter(p => p.customers[rungs[0]] !== null),
    begin = Date.parse(points[0].day),
    span = Date.parse(last.day) - begin,
    most = round(Math.max(...known.flatMap(p => rungs.map(name => p.customers[name])))),
    [first] = known,
    label = t('trend.label', {
      tier: rungName(ladder, rungs[0]),
      a: first.customers[rungs[0]],
      b: last.customers[rungs[0]],
      day: dated(first.day),
      last: dated(last.day),
    }),
    height = Math.max(220, rungs.length * 17 + 76);
  const chart = plot(height, label, width => {
    const left = Math.max(...[most, most / 2].map(x => wide(num(x)))) + 8,
      right = Math.min(
        width * 0.4,
        Math.max(...rungs.map(name => wide(rungName(ladder, name)) + wide(num(most)))) + 26,
      ),
      [top, bottom] = [24, height - 40],
      x = day => left + ((Date.parse(day) - begin) / span) * (width - left - right),
      y = n => top + (1 - n / most) * (bottom - top);
    const ends = rungs.map(name => ({ name, y: y(last.customers[name]) })).sort((a, b) => a.y - b.y);
    ends.forEach((end, i) => (end.y = Math.max(end.y, i ? ends[i - 1].y + 17 : 0)));
    // What does not fit below goes up again.
    ends.reverse().forEach((end, i) => (end.y = Math.min(end.y, i ? ends[i - 1].y - 17 : bottom + 4)));
    const cursor = s('line', { class: 'cursor', y1: top, y2: bottom, visibility: 'hidden' });
    const months = [];
    for (let at = begin; at <= begin + span; at += DAY) if (new Date(at).getUTCDate() === 1) months.push(at);
    const rare = Math.ceil((months.length * 40) / (width - left - right)),
      isShort = months.length < 2,
      labelled = (isShort ? [] : months)
        .filter((_, i) => i % rare === 0)
        .map(at => new Date(at).toISOString().slice(0, 10));
    // Each run of points with the same origin gets a band, which ends halfway to the next point.
    const edge = i => (x(points[Math.max(0, i - 1)].day) + x((points[i] ?? last).day)) / 2,
      starts = [...points.keys()].filter(i => !i || originOf(points[i]) !== originOf(points[i - 1]));
    const bands = starts.map((start, i) => {
      const origin = originOf(points[start]),
        [from, to] = [edge(start), edge(starts[i + 1] ?? points.length)],
        words = origin && t(`origin.${origin}`);
      return (
        origin && [
          s('rect', { class: `days ${origin}`, x: from, y: 0, width: to - from, height: bottom }),
          wide(words) + 8 < to - from ? text(from + 6, 15, words) : null,
        ]
      );
    });
    const show = e => {
      const part = (e.clientX - e.currentTarget.getBoundingClientRect().left) / (width - left - right),
        point = points[Math.max(0, Math.min(points.length - 1, Math.round(part * (points.length - 1))))];
      for (const end of ['x1', 'x2']) cursor.setAttribute(end, x(point.day));
      cursor.setAttribute('visibility', 'visible');
      const row = name =>
        h('div', { class: 'tip-row' }, mark(ladder, name), rungName(ladder, name), h('b', {}, amount(point, name)));
      tip(e.clientX, e.clientY, h('strong', {}, dated(point.day), ' ', originTag(originOf(point))), rungs.map(row));
    };
    // The tiers' names are beside the right edge.
    const isLate = ({ day }) => x(day) > width / 2;
    return [
      bands,
      gridLines(most, left, width - right, y, num),
      isShort
        ? [
            text(left, bottom + 17, dated(points[0].day, false)),
            text(width - right, bottom + 17, dated(last.day, false), { class: 'end' }),
          ]
        : null,
      labelled.map((day, i) => [
        text(x(day), bottom + 17, monthName(day, { month: 'short' }), { class: 'middle' }),
        labelled[i - 1]?.startsWith(day.slice(0, 4))
          ? null
          : text(x(day), bottom + 33, day.slice(0, 4), { class: 'middle value' }),
      ]),
      versions
        .filter(v => !v.refit && !v.keeps_tiers && Date.parse(v.day) > begin)
        .map(v => [
          s('line', { class: 'version', x1: x(v.day), x2: x(v.day), y1: 4, y2: bottom }),
          text(x(v.day) + (isLate(v) ? -5 : 5), top + 14, t('trend.rules'), { class: isLate(v) ? 'end' : null }),
        ]),
      rungs.map((name, i) => {
        const of = points.map(p => (p.customers[name] === null ? null : [x(p.day), y(p.customers[name])]));
        return s('path', { class: `line ${i ? '' : 'best'} ${colour(ladder, name)}`, d: lines(of) });
      }),
      cursor,
      ends.map(end =>
        s(
          'g',
          { class: colour(ladder, end.name) },
          s('circle', { class: 'fill', cx: x(last.day), cy: y(last.customers[end.name]), r: 3 }),
          text(width - right + 10, end.y + 4, fit(rungName(ladder, end.name), right - wide(num(most)) - 20), {
            class: 'name',
          }),
          text(width, end.y + 4, num(last.customers[end.name]), { class: 'end value' }),
        ),
      ),
      s('rect', {
        class: 'hit',
        x: left,
        y: top,
        width: width - left - right,
        height: bottom - top,
        onpointermove: show,
        onpointerleave: () => {
          cursor.setAttribute('visibility', 'hidden');
          tip();
        },
      }),
    ];
  });
  return chart;
}
export const amount = (point, name) => (point.customers[name] === null ? '–' : num(point.customers[name]));

// Who went from which rung to which: broad bands for many. On a ladder that is ranked up is green, down red, and what concerns
// the best rung is strong; on another a band has the colour of where it begins.
export function flows(ladder, moves, isRanked, label) {
  const order = ordered(ladder),
    place = name => (name === null ? order.length : order.indexOf(name)),
    known = moves
      .filter(m => place(m.to) >= 0)
      .sort((a, b) => place(a.from) - place(b.from) || place(a.to) - place(b.to)),
    lefts = [...order, null].filter(name => known.some(m => m.from === name)),
    rights = order.filter(name => known.some(m => m.to === name)),
    total = sum(known, 'customers'),
    count = (key, name) => known.reduce((sum, m) => sum + (m[key] === name ? m.customers : 0), 0),
    room = 36,
    height = Math.max(lefts.length, rights.length) * room + 190,
    called = name => (name === null ? t('revenue.new') : rungName(ladder, name));
  return plot(height, label, width => {
    const side = Math.min(width * 0.28, Math.max(...[...lefts, ...rights].map(name => wide(called(name)))) + 10),
      [left, right] = [side + 7, width - side - 7],
      middle = (left + right) / 2;
    const column = (names, key) => {
      const unit = (height - names.length * room) / total,
        nodes = new Map();
      let y = 0;
      for (const name of names) {
        const size = Math.max(2, count(key, name) * unit);
        nodes.set(name, { top: y + room / 2, next: y + room / 2, size, unit });
        y += size + room;
      }
      return nodes;
    };
    const [from, to] = [column(lefts, 'from'), column(rights, 'to')];
    const end = (node, n) => {
      const size = Math.max(1, n * node.unit),
        y = node.next;
      node.next += size;
      return [y, y + size];
    };
    const starts = new Map(known.map(m => [m, end(from.get(m.from), m.customers)]));
    const bands = [...known]
      .sort((a, b) => place(a.to) - place(b.to) || place(a.from) - place(b.from))
      .map(m => {
        const [[a, b], [c, d]] = [starts.get(m), end(to.get(m.to), m.customers)],
          way = isRanked ? (place(m.to) < place(m.from) ? 'up' : 'down') : colour(ladder, m.from),
          isChief = isRanked && [m.from, m.to].includes(order[0]);
        return s(
          'a',
          {
            href: behind(m),
            tabindex: -1,
            class: `band ${m.from === null ? '' : way} ${isChief ? 'chief' : ''}`,
            ...explain(
              h('strong', {}, `${called(m.from)} → ${called(m.to)}`),
              h('div', {}, t('n.customers', { n: m.customers })),
            ),
          },
          s('path', {
            d: `M${left} ${a}C${middle} ${a} ${middle} ${c} ${right} ${c}V${d}C${middle} ${d} ${middle} ${b} ${left} ${b}Z`,
          }),
        );
      });
    const node = (name, { top, size }, isLeft) => {
      const x = isLeft ? side : width - side - 7,
        at = isLeft ? side - 8 : width - side + 8,
        place = { class: `value ${isLeft ? 'end' : ''}` };
      return s(
        'g',
        { class: name === null ? '' : colour(ladder, name) },
        s('rect', { x, y: top, width: 7, height: size, rx: 1.5, class: 'fill' }),
        text(at, top + size / 2 - 2, fit(called(name), side - 8), place),
        text(at, top + size / 2 + 13, num(count(isLeft ? 'from' : 'to', name)), { class: isLeft ? 'end' : '' }),
      );
    };
    return [
      bands,
      lefts.map(name => node(name, from.get(name), true)),
      rights.map(name => node(name, to.get(name), false)),
    ];
  });
}

// One measure over the last hour. Minutes that nobody saw stay a gap.
export function minutes(values, { label, unit, times }) {
  const most = round(Math.max(...values, 0.1));
  return plot(112, label, width => {
    const right = Math.max(wide(unit(most)), 24) + 8,
      [top, bottom] = [10, 90],
      x = i => (i * (width - right)) / Math.max(1, values.length - 1),
      y = value => top + (1 - value / most) * (bottom - top),
      points = values.map((value, i) => (value === null ? null : [x(i), y(value)]));
    return [
      [0, 1].map(part => [
        s('line', { class: 'grid', x1: 0, x2: width - right, y1: y(most * part), y2: y(most * part) }),
        text(width - right + 6, y(most * part) + 4, unit(most * part)),
      ]),
      s('path', { class: 'line measured', d: lines(points) }),
      times.map((words, i) =>
        text((i / (times.length - 1)) * (width - right), 108, words, {
          class: i === 0 ? '' : i === times.length - 1 ? 'end' : 'middle',
        }),
      ),
    ];
  });
}

// Shows the first items, and the others behind a disclosure. `draw` presents some items.
export function folded(items, most, draw) {
  if (items.length <= most + 1) return [draw(items)];
  const title = t('items.more', { n: items.length - most });
  return [draw(items.slice(0, most)), expander({ class: 'fold' }, title, draw(items.slice(most)))];
}

// Makes the links of a grid one stop of the Tab key, and lets the arrow keys move between them.
export function arrowKeys(grid) {
  const links = [...grid.querySelectorAll('a')],
    stopAt = stop => links.forEach(link => (link.tabIndex = link === stop ? 0 : -1)),
    moves = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
  stopAt(links[0]);
  grid.addEventListener('focusin', e => stopAt(e.target));
  grid.addEventListener('keydown', e => {
    if (!moves[e.key] || e.altKey || e.metaKey) return;
    e.preventDefault();
    const [right, down] = moves[e.key],
      from = e.target.getBoundingClientRect();
    // A link in line wins over a nearer one to the side.
    const distances = links.map(link => {
      const { x, y } = link.getBoundingClientRect(),
        ahead = (x - from.x) * right + (y - from.y) * down;
      return ahead > 2 ? ahead + 100 * Math.abs((x - from.x) * down + (y - from.y) * right) : Infinity;
    });
    const least = Math.min(...distances);
    if (least < Infinity) links[distances.indexOf(least)].focus();
  });
  return grid;
}

/**
 * Draws each tier's share of the customers as a ring.
 * @param {string} ladder
 * @param {{rung: string, count: number, link: ?string}[]} rows The tiers, from best to worst.
 * @returns {HTMLElement}
 */
export function ring(ladder, rows) {
  const [SIZE, THICKNESS, GAP] = [150, 24, 1.5],
    total = sum(rows, 'count'),
    filled = rows.filter(row => row.count),
    label = filled.map(row => `${rungName(ladder, row.rung)} ${pct(row.count / total)}`).join(t('comma'));
  return plot(SIZE, label, width => {
    const [cx, cy] = [width / 2, SIZE / 2],
      radius = (Math.min(SIZE, width) - THICKNESS) / 2,
      around = 2 * Math.PI * radius;
    let start = 0;
    const slice = ({ rung, count, link }) => {
      const length = (count / total) * around,
        offset = start;
      start += length;
      const words = [
        h('strong', {}, rungName(ladder, rung)),
        h('div', {}, t('n.customers', { n: count }), t('aside', { x: pct(count / total, 1) })),
      ];
      return s(
        'a',
        { href: link, tabindex: -1, class: `slice ${colour(ladder, rung)}`, ...explain(...words) },
        s('circle', {
          cx,
          cy,
          r: radius,
          'stroke-width': THICKNESS,
          // A tiny tier stays visible.
          'stroke-dasharray': `${filled.length > 1 ? Math.max(1, length - GAP) : length} ${around}`,
          'stroke-dashoffset': -offset,
          transform: `rotate(-90 ${cx} ${cy})`,
        }),
      );
    };
    return [
      filled.map(slice),
      text(cx, cy + 2, num(total), { class: 'middle value total' }),
      text(cx, cy + 20, t('people'), { class: 'middle' }),
    ];
  });
}

/** @type {(rows: import('./portraits.js').Bar[], most: number) => HTMLElement} */
export const barList = (rows, most) =>
  h(
    'ul',
    { class: 'stages' },
    rows.map(({ name, link, count, aside, isRest }) =>
      h(
        'li',
        { class: isRest ? 'rank-last' : null },
        h(link ? 'a' : 'span', { class: link && 'cover', href: link }, h('bdi', {}, name)),
        h('b', {}, num(count)),
        h('span', { class: 'stage-change' }, aside),
        meter(count / most),
      ),
    ),
  );
