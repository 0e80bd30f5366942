// Describes in words how an edit changes a ladder, a warning, a tag or a playbook.
import { h, t, clock, day, labelled, ladderName, ownName, pct, playbookName, rungName, tagName, warningName, expander } from './ui.js';
import { inWords } from './meaning.js';

/** @typedef {{kind: string, name: string, before: ?Object, after: ?Object}} Change */

// The keys of a definition that have words. Others appear as the configuration spells them.
const SETTINGS = ['when', 'label', 'trigger', 'to', 'holdout', 'wait', 'again', 'with', 'arms', 'grace', 'hold', 'margin'];

/** @type {(object: {kind: string, name: string}) => string} */
export const objectName = ({ kind, name }) =>
  ({ ladder: ladderName, warning: warningName, tag: tagName })[kind]?.(name) ?? playbookName(name);

/** @type {(change: Change) => boolean} */
export const isOneOff = ({ before, after }) => Boolean((after ?? before)?.trigger?.once);

/** @type {(text: string) => string} Words a duration such as 30d, and leaves other text as it is. */
export const span = text =>
  text.replace(/^(\d+)([dh])$/, (_, n, unit) => t(unit === 'd' ? 'n.days' : 'n.hours', { n: +n }));

/** @type {(trigger: Object) => string} */
function triggerName({ warning, tag, ladder, from, to, once }) {
  const rungs = list => [list ?? []].flat().map(name => rungName(ladder, name)).join(t('comma')) || '…';
  if (ladder) return `${rungs(from)} → ${rungs(to)}`;
  return warning ? warningName(warning) : tag ? tagName(tag) : t('edit.once', { day: day(once), time: clock(once) });
}

/** @type {(key: string, value: *) => (string | HTMLElement)} */
function valueInWords(key, value) {
  if (key === 'when') return inWords(String(value));
  if (key === 'trigger') return triggerName(value);
  if (key === 'to') return ownName(value);
  if (key === 'holdout' && !isNaN(value)) return pct(+value, 2);
  if (key === 'arms') return value.map(arm => arm.name + (arm.with?.code ? t('aside', { x: arm.with.code }) : '')).join(t('comma'));
  if (typeof value !== 'object') return span(String(value));
  if (key === 'label') return [...new Set(Object.values(value))].join(' / ');
  return Object.entries(value).map(([name, x]) => name + t('colon') + valueInWords('', x)).join(t('comma'));
}

/** @type {(before: ?Object, after: ?Object, rung?: string) => HTMLElement[]} One row for each key that differs. */
function rows(before, after, rung) {
  return Object.keys({ ...before, ...after }).flatMap(key => {
    const [was, is] = [before?.[key], after?.[key]],
      hasWords = SETTINGS.includes(key);
    if (JSON.stringify(was) === JSON.stringify(is)) return [];
    if (key === 'rungs')
      return [...new Set([...(is ?? []), ...(was ?? [])].map(({ name }) => name))].flatMap(name => {
        const [old, next] = [was, is].map(list => list?.find(each => each.name === name));
        // A new rung renumbers the others, which changes nothing about them.
        const renumbered = old && next && is.length !== was.length && { rank: old.rank, lost: old.lost };
        return rows(old, renumbered ? { ...next, ...renumbered } : next, labelled({ name, labels: (old ?? next).label }));
      });
    // What is added or removed as a whole is summarised.
    if (!(before && after) && (!hasWords || key === 'label')) return [];
    // A change to a formula, or to a part that does not apply today, shows only in the rule's text.
    const isHidden = key === 'when' && was && is && inWords(String(was)).textContent === inWords(String(is)).textContent;
    const side = (tag, x) => x !== undefined && h(tag, {}, isHidden ? h('code', {}, x) : valueInWords(key, x)),
      subject = [rung, !(rung && key === 'when') && (hasWords ? t(`setting.${key}`) : key)].filter(Boolean).join(' · ');
    return [h('dt', {}, subject), h('dd', {}, side('del', was), side('ins', is))];
  });
}

/** @type {(a: ?Object, b: ?Object) => boolean} A definition may leave out its name. */
export const differs = (a, b) => rows({ ...a, name: '' }, { ...b, name: '' }).length > 0;

/** @type {(change: Change, index: number, all: Change[]) => HTMLElement} Many changes, such as a preset's, are folded. */
export function difference(change, _, all) {
  const { kind, before, after } = change,
    [added, removed] = kind === 'pause' ? ['paused', 'resumed'] : isOneOff(change) ? ['sent', 'ended'] : [],
    verb = after ? (before && kind !== 'pause' ? 'changed' : (added ?? 'added')) : (removed ?? 'removed'),
    title = h('b', {}, t(`edit.${verb}`, { name: objectName(change) })),
    list = h('dl', {}, verb !== 'ended' && rows(before, after));
  // The rows of a ladder name their rungs.
  const isNamed = all.length === 1 && before?.rungs && after && !differs({ ...before, rungs: [] }, { ...after, rungs: [] });
  if (all.length <= 2) return h('div', { class: 'difference' }, !(isNamed && list.firstChild) && title, list);
  return expander({ class: 'difference' }, title, list);
}
