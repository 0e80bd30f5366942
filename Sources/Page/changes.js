// What changed lately: of everybody, or of one customer.
import { names } from './api.js';
import { dated, h, t, card, happening, moment, nameOf, person } from './ui.js';
import { originDetails, originOf, originTag } from './reconstruction.js';

// Since when something is known of the past.
export const begun = since => (since ? t('past.since', { day: dated(since.slice(0, 10)) }) : t('past.none'));

// What one order, or one midnight, changed about somebody stands together.
function together(rows) {
  const groups = new Map();
  for (const row of rows) {
    const key = `${row.at} ${row.customer_id}`;
    groups.set(key, [...(groups.get(key) ?? []), row]);
  }
  const place = row => (row.ladder ? names.ladders.findIndex(l => l.name === row.ladder) : -1);
  return [...groups.values()].map(group => group.sort((a, b) => place(a) - place(b)));
}

// `most`: so many entries are shown.
export function changes({ rows, reconstruction }, now, { title, note, most, isOne }) {
  if (!rows.length) return null;
  const groups = together(rows).slice(0, most),
    origins = groups.map(group => originOf(group.find(row => row.estimated) ?? group[0])),
    // An origin that all entries share is marked once, on the card.
    isMixed = new Set(origins).size > 1,
    cause = ({ kind }) => t(kind === 'event' && !names.has_clicks ? 'cause.order' : `cause.${kind}`);
  const entry = ([first, ...more], i) =>
    h(
      'li',
      {},
      h('time', { datetime: first.at }, moment(first.at, now)),
      isOne ? null : person(first.customer_id, false, nameOf(first)),
      h(
        'div',
        {},
        [first, ...more].map(x => h('span', { class: 'happening' }, happening(x))),
      ),
      h('span', { class: 'quiet-text' }, cause(first.cause), isMixed ? originTag(origins[i]) : null),
    );
  return card(
    { title, note, kind: 'changes', more: isMixed ? null : originTag(origins[0]) },
    h('ol', { class: `feed ${isOne ? 'of-one' : ''}` }, groups.map(entry)),
    isOne ? originDetails(reconstruction, origins) : null,
  );
}
