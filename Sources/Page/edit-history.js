// The history of the edits, and Undo. The history has one entry for each revision, the newest first. An entry lists its
// changes, each with an object's definition `before` and `after`.
import { ask } from './api.js';
import { h, t, small, clock, day, DAY, caution } from './ui.js';
import { difference, isOneOff } from './difference.js';
import { editButton, review } from './edits.js';
import { foldedCard } from './fit.js';
import { authorName } from './refusals.js';
import { belongsTo } from './rule-edits.js';

/** @typedef {import('./edits.js').Edits} Edits */

const PAGE_SIZE = 5;

// ---- Kinds of entries

/** @type {(entry: Object) => boolean} */
function discardsOverridden(entry) {
  // Release 0.4.0 did that by itself, under the name with which rfmd also retires one-off campaigns.
  const isAutomatic = entry.author === 'rfmd' && !entry.changes.some(isOneOff);
  return entry.discards_overridden || isAutomatic;
}

/** @type {(entry: Object) => boolean} Whether it changes ladders, warnings or tags, and no campaign. */
function changesRules(entry) {
  const isAboutCampaign = ({ kind }) => kind === 'playbook' || kind === 'pause';
  return !discardsOverridden(entry) && !entry.changes.some(isAboutCampaign);
}

/** @type {(edits: ?Edits, rule: import('./rule-edits.js').Rule) => boolean} Whether the newest entry changed it within a day. */
export function isJustChanged(edits, rule) {
  const newest = edits?.history[0];
  if (!newest) return false;
  const isRecent = Date.now() - Date.parse(newest.time) < DAY;
  return isRecent && changesRules(newest) && newest.changes.some(change => belongsTo(rule, change));
}

// ---- Undo

/** @type {(change: Object, history: Object[]) => boolean} Whether the object is still as this change left it. */
function stillStands(change, history) {
  if (change.state === 'overridden') return false;
  if (change.state !== 'replaced') return true;
  // A later change may have put the same definition back. All pauses look alike, so that proves nothing for them.
  if (change.kind === 'pause') return false;
  const newest = history.flatMap(entry => entry.changes).find(({ kind, name }) => kind === change.kind && name === change.name);
  return JSON.stringify(newest.after) === JSON.stringify(change.after);
}

/** @type {(entry: Object, history: Object[]) => boolean} */
function canUndo({ changes }, history) {
  // Undoing the end of a one-off campaign would send it again.
  const endsOneOff = changes.some(isOneOff) && changes[0].before;
  return !endsOneOff && changes.every(change => stillStands(change, history));
}

/**
 * Says what an undo restores, and what it cannot take back. The server's `reason` says why it would only bring back the
 * earlier rules, without the customers' tiers, warnings and planned messages.
 * @type {(undo: Object) => Array}
 */
function undoOutlook(undo) {
  const counted = (key, n) => n > 0 && [' ', t(key, { n })];
  const limits = h('p', {}, t('edit.undo.sent'), counted('edit.undo.entered', undo.entered_since));
  if (!undo.reason) {
    const messages = [counted('edit.undo.waits', undo.waits_restored), counted('edit.undo.ends', undo.waits_ended)];
    return [h('p', {}, t('edit.undo.restores'), messages, ' ', t('edit.undo.unsent')), limits];
  }
  const reason = t(`edit.undo.${undo.reason}`);
  if (undo.reason === 'nothing_to_restore') return [h('p', {}, reason)];
  if (undo.reason === 'unknown') return [caution(reason), limits];
  return [caution(`${reason} ${t('edit.undo.remains')}`), limits];
}

/** @type {(entry: Object, preview: {undo: Object}) => *} Returns what the dialog says above the preview of an undo. */
function undoExplanation(entry, { undo }) {
  const createsCampaigns = entry.changes.every(change => change.kind === 'playbook' && !change.before);
  if (createsCampaigns) return caution(t('edit.stop.text'));
  // Undoing an undo makes the change again, which needs no excuse if it restores nothing.
  if (entry.undoes && !undo.restores) return false;
  return undoOutlook(undo);
}

/**
 * Returns null if the entry cannot be undone. For a one-off campaign, the button stops the unsent messages.
 * @type {(entry: Object, history: Object[], label?: string) => ?HTMLElement}
 */
function undoButton(entry, history, label) {
  if (!canUndo(entry, history)) return null;
  const sendsOneOff = entry.changes.some(isOneOff);
  const title = label ?? t(sendsOneOff ? 'edit.stop' : 'edit.undo', { n: entry.revision });
  const draft = { revision: history[0].revision, undo: entry.revision };
  const options = { title, action: sendsOneOff ? title : t('undo'), body: preview => undoExplanation(entry, preview) };
  return editButton(title, 'text', () => review(draft, options));
}

/** @type {(edits: Edits) => ?HTMLElement} Returns null unless the newest entry changes rules, and is no undo itself. */
export function undoLastButton({ history }) {
  const [newest] = history;
  if (!newest || newest.undoes || !changesRules(newest)) return null;
  return undoButton(newest, history, t('edit.undo.last'));
}

// ---- The card

/** @type {(entry: Object, history: Object[]) => HTMLElement} */
function historyItem(entry, history) {
  const { revision, author, time, comment, undoes, changes } = entry;
  const heading = h('span', {}, `#${revision} · `, h('time', { datetime: time }, `${day(time)} ${clock(time)}`));
  return h(
    'li',
    {},
    h('div', { class: 'rule-head' }, heading, undoButton(entry, history)),
    small(h('bdi', {}, authorName(author)), comment && [t('colon'), comment]),
    discardsOverridden(entry) && small(t('edit.retired')),
    changes.some(change => change.state === 'overridden') && small(t('edit.outdated')),
    undoes && !changes.some(isOneOff) && small(t('edit.undoes', { n: undoes })),
    changes.map(difference),
  );
}

/** @type {(edits: Edits) => ?HTMLElement} Shows a few entries at a time, and loads older ones when they run out. */
export function historyCard({ history }) {
  if (!history.length) return null;
  const loaded = [...history];
  const list = h('ol', { class: 'rules' });
  const olderButton = editButton(t('edit.older'), 'text', showMore);

  async function showMore() {
    const shownCount = list.children.length;
    if (shownCount === loaded.length) {
      const older = await ask('edits', { before: loaded.at(-1).revision });
      loaded.push(...older.history);
    }
    const page = loaded.slice(shownCount, shownCount + PAGE_SIZE);
    list.append(...page.map(entry => historyItem(entry, loaded)));
    const hasOlder = page.at(-1)?.revision > 1;
    olderButton.hidden = !hasOlder;
  }

  showMore();
  return foldedCard({ title: t('edit.history'), kind: 'edit-history' }, list, olderButton);
}
