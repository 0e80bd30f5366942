// What changed about one customer, and when.
import { names } from './api.js';
import { dated, h, t, card, happening, isRepetition, moment, strongest } from './ui.js';
import { originDetails, originOf, originTag } from './reconstruction.js';

// Since when something is known of the past.
const begun = since => (since ? t('past.since', { day: dated(since.slice(0, 10)) }) : t('past.none'));

/**
 * Leaves out a warning's change if a stronger one changes alike at that time, or is open throughout. It also leaves out
 * a move that repeats another ladder's.
 * @type {(rows: Object[], open?: string[]) => Object[]} The rows are of one customer, who has the `open` warnings.
 */
export const worthShowing = (rows, open = []) =>
  rows.filter(row => {
    const isOwnMove = x => x.at === row.at && x.to && !isRepetition(x.ladder, x.to);
    if (!row.warning) return !isRepetition(row.ladder, row.to) || !rows.some(isOwnMove);
    const alike = rows.filter(x => x.warning && x.at === row.at && !x.resolved === !row.resolved).map(x => x.warning),
      lasting = open.filter(name => !rows.some(x => x.warning === name && x.resolved && x.at <= row.at));
    return strongest([...lasting, ...alike]) === row.warning;
  });

// What one order, or one midnight, changed about somebody stands together.
function together(rows) {
  const groups = new Map();
  for (const row of rows) groups.set(row.at, [...(groups.get(row.at) ?? []), row]);
  const place = row => (row.ladder ? names.ladders.findIndex(l => l.name === row.ladder) : -1);
  return [...groups.values()].map(group => worthShowing(group).sort((a, b) => place(a) - place(b)));
}

export function changes({ rows, reconstruction, since }, now) {
  if (!rows.length) return null;
  const groups = together(rows),
    origins = groups.map(group => originOf(group.find(row => row.estimated) ?? group[0])),
    // An origin that all entries share is marked once, on the card.
    isMixed = new Set(origins).size > 1,
    cause = ({ cause: { kind }, tag }) => {
      if (kind === 'deadline' && tag) return t('cause.date');
      return t(kind === 'event' && !names.has_clicks ? 'cause.order' : `cause.${kind}`);
    };
  const entry = ([first, ...more], i) =>
    h(
      'li',
      {},
      h('time', { datetime: first.at }, moment(first.at, now)),
      h(
        'div',
        {},
        [first, ...more].map(x => h('span', { class: 'happening' }, happening(x))),
      ),
      h('span', { class: 'quiet-text' }, cause(first), isMixed ? originTag(origins[i]) : null),
    );
  return card(
    { title: t('happened'), note: begun(since), kind: 'changes', more: isMixed ? null : originTag(origins[0]) },
    h('ol', { class: 'feed' }, groups.map(entry)),
    originDetails(reconstruction, origins),
  );
}
