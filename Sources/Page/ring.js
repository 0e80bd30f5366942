// Draws each tier's share of the customers as a ring.
import { h, s, t, num, pct, rungName, colour } from './ui.js';
import { explain, plot, text } from './charts.js';

const SIZE = 150,
  THICKNESS = 24,
  GAP = 1.5;

/**
 * @param {string} ladder
 * @param {{rung: string, count: number, link: ?string}[]} rows The tiers, from best to worst.
 * @returns {HTMLElement}
 */
export function ring(ladder, rows) {
  const total = rows.reduce((sum, row) => sum + row.count, 0),
    filled = rows.filter(row => row.count),
    label = filled.map(row => `${rungName(ladder, row.rung)} ${pct(row.count / total)}`).join(t('comma')),
    radius = (SIZE - THICKNESS) / 2,
    around = 2 * Math.PI * radius;
  return plot(SIZE, label, width => {
    const [cx, cy] = [width / 2, SIZE / 2];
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
