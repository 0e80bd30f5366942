// Says in words whom a campaign selects.
import { names } from './api.js';
import { h, t, isRepetition, ladderName, rungName, tagName, warningName } from './ui.js';
import { moveName, orderedName } from './selection.js';
import { inWords } from './meaning.js';
import { daysName, splitName } from './periods.js';

/** @type {(trigger: {warning?: string, tag?: string, ladder?: string, from?: string[], to?: string[]}) => string} */
export function triggered({ warning, tag, ladder, from, to }) {
  if (warning) return t('audience.warning', { x: warningName(warning) });
  if (tag) return t('audience.tag', { x: tagName(tag) });
  const rungs = list => [list ?? []].flat().map(name => rungName(ladder, name)).join(' / ');
  // A rung that repeats another ladder's has the same name.
  const which = [from, to].flat().some(name => isRepetition(ladder, name)) ? t('aside', { x: ladderName(ladder) }) : '';
  if (!rungs(from)) return t('audience.reach', { x: rungs(to) }) + which;
  if (!rungs(to)) return t('audience.leave', { x: rungs(from) }) + which;
  return t('audience.move', { ladder: ladderName(ladder), from: rungs(from), to: rungs(to) });
}

const line = (words, label = 'audience') => h('p', { class: 'audience' }, h('b', {}, t(label), t('colon')), words);

/** @type {(campaign: {kind: string, selection: ?Object}) => HTMLElement} */
export function audience({ kind, selection }) {
  if (!selection) return line(t(kind === 'external' ? 'audience.external' : 'audience.unknown'));
  const { trigger, list, reason, due, where, moved, ordered, first_ordered: first, split } = selection;
  const parts = [
    trigger && !trigger.once && triggered(trigger),
    list && t(reason || due ? 'audience.list.part' : 'audience.list'),
    names.warnings.some(({ name }) => name === reason) && warningName(reason),
    where && inWords(String(where), Boolean(trigger)),
    moved && moveName(selection),
    ordered && t('step.ordered') + t('colon') + orderedName(selection),
    first && t('cohorts.first') + t('colon') + daysName(first),
    split && splitName(split),
    'q' in selection && t('audience.search'),
  ].filter(Boolean);
  return line(parts.length ? parts.map((part, i) => [i ? ' · ' : '', part]) : t('segment.none'), trigger && !trigger.once ? 'form.trigger' : 'audience');
}
