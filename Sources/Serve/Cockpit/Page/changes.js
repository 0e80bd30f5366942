// What changed lately: of everybody, or of one customer.
import { names } from './api.js';
import { dated, h, t, card, happening, moment, person } from './ui.js';

// Since when something is known of the past.
export const begun = since => (since ? t('past.since', { day: dated(since.slice(0, 10)) }) : t('past.none'));

// What one order, or one midnight, changed about somebody stands together.
function together(rows) {
  const groups = [];
  for (const row of rows) {
    const last = groups.at(-1);
    if (last?.[0].at === row.at && last[0].customer_id === row.customer_id) last.push(row);
    else groups.push([row]);
  }
  const place = row => (row.ladder ? names.ladders.findIndex(l => l.name === row.ladder) : -1);
  return groups.map(group => group.sort((a, b) => place(a) - place(b)));
}

// `most`: so many entries are shown.
export function changes({ rows, since }, now, { title, note, most, isOne }) {
  const entry = ([first, ...more]) =>
    h(
      'li',
      {},
      h('time', { datetime: first.at }, moment(first.at, now)),
      isOne ? null : person(first.customer_id),
      h(
        'div',
        {},
        [first, ...more].map(x => h('span', { class: 'happening' }, happening(x))),
      ),
      h('span', { class: 'quiet-text' }, t(`cause.${first.cause.kind}`)),
    );
  return card(
    { title, note },
    rows.length
      ? h('ol', { class: `feed ${isOne ? 'of-one' : ''}` }, together(rows).slice(0, most).map(entry))
      : h('p', { class: 'quiet-text' }, t('changes.none'), note ? '' : [' ', begun(since), t('full.stop')]),
  );
}
