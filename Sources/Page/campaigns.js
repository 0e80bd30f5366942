// The Campaigns view: which playbooks and campaigns pay. It also has the card of a customer's playbooks.
import { ask, href, isFiles, knownUntil, scope, Refusal } from './api.js';
import { h, t, small, about, card, heading, menu, num, pct, money, day, clock, playbookName, footnote, whose, plainTable, caution, paragraph } from './ui.js';
import { audience } from './audience.js';
import { variantsOf } from './campaign-draft.js';
import { cardsOf, isChanging, statusNotes } from './campaign-status.js';
import { campaignTools, formLink, mayEditCampaigns } from './one-off.js';
import { loadEdits, mayManage } from './edits.js';
import { playbookControls, playbooksOf, reachFigures } from './playbooks.js';
import { editNotices } from './edit-notices.js';
import { notice as emptyState } from './states.js';
import { armName, figuresTable, fold, groupsTable, tierBreakdown, verdictOf, verdictTag } from './uplift.js';

/** @typedef {import('./uplift.js').Campaign} Campaign */

const REACH_MAX_AGE_MS = 300000;

/** @type {(current: Campaign[], action: *) => HTMLElement} */
function headline(current, action) {
  const list = new Intl.ListFormat(document.documentElement.lang),
    judged = verdict => current.filter(campaign => verdictOf(campaign) === verdict),
    paying = judged('pays');
  const sentence = verdict => {
    const some = judged(verdict).map(({ name }) => t('campaign.quoted', { name: playbookName(name) })),
      n = some.length;
    return n > 0 && t(`summary.${verdict}`, { n, names: n > 3 ? t('summary.many', { n }) : list.format(some) });
  };
  const profit = paying
    .flatMap(campaign => campaign.arms.filter(arm => arm.verdict === 'pays'))
    .reduce((sum, arm) => sum + +arm.total_profit, 0);
  const isOpen = judged('too_early').length > 0 && !judged('costs').length,
    lead = paragraph(
      paying.length && t('summary.profit', { x: money(profit) }),
      ...['costs', 'broken', 'no_useful_effect', 'inconclusive', 'too_early'].map(sentence),
      current.length && current.every(campaign => campaign.verdict === null) && t('summary.uncontrolled'),
    );
  return heading(sentence('pays') || t(isOpen ? 'summary.open' : 'summary.none'), lead, action);
}

/** @type {(campaign: Campaign, isCurrent: boolean) => ?HTMLElement} What the verdict means, and what to do. */
function explanation(campaign, isCurrent) {
  const { problem, entered, measured, customers_needed: needed } = campaign,
    verdict = verdictOf(campaign);
  if (entered && campaign.unmeasurable === entered) return caution(t('explanation.unmeasurable'));
  if (problem) return caution(t(`problem.${problem}`));
  if (campaign.comparison === 'before_after') return caution(t('difference.warning'));
  if (verdict === 'pays') return null;
  if (verdict !== 'too_early') return h('p', {}, t(`explanation.${verdict}`));
  if (!entered) return campaign.selection?.trigger?.once ? null : h('p', {}, t('explanation.empty'));
  if (!measured) return null;
  const words = paragraph(
    t('explanation.too_early'),
    needed && t(isCurrent || needed <= entered - measured ? 'campaign.needs' : 'explanation.closed', { n: needed }),
  );
  return h('p', {}, words);
}

/** @type {(campaign: Campaign) => string} */
function entryDates({ first_entry_at: first, last_entry_at: last }) {
  if (first === null) return '';
  return day(first) === day(last) ? day(first) : t('range', { a: day(first), b: day(last) });
}

/** @type {(campaign: Campaign) => ?HTMLElement} While customers still enter, a verdict has only an earliest date. */
function dueDate(campaign) {
  const { next_result_at: next, last_result_at: last, selection } = campaign;
  const hasVerdict = campaign.measured && campaign.verdict && verdictOf(campaign) !== 'too_early';
  if (!next || hasVerdict) return null;
  if (Date.parse(next) <= (knownUntil ? Date.parse(knownUntil) : Date.now())) return h('p', {}, t('campaign.measuring'));
  const due = (key, time) => h('p', {}, paragraph(t(key, { day: day(time) }), knownUntil && t('campaign.next.file')));
  if (verdictOf(campaign) !== 'too_early' || campaign.measured) return due('campaign.next', next);
  return selection?.trigger && !selection.trigger.once ? due('campaign.earliest', next) : due('campaign.verdict', last);
}

/** @type {(campaign: Campaign) => HTMLElement} How far the measuring is. */
function progress({ entered, measured, unmeasurable, held_out_sharing_inbox: shared, window_days: n }) {
  const words = paragraph(
    t('campaign.measured', { a: measured, b: entered, days: t('n.days', { n }) }),
    unmeasurable && t('campaign.unmeasurable', { n: unmeasurable }),
    shared && t('campaign.shared', { n: shared }),
  );
  return footnote(words);
}

/** @type {(campaign: Campaign) => ?HTMLElement} What its results assume, and what they could reveal. */
function assumptions(campaign) {
  const { name, margin, spend_limit: limit, detectable_lift: lift } = campaign,
    hasHoldout = campaign.comparison === 'holdout',
    groups = [hasHoldout && campaign.baseline, ...campaign.arms].filter(Boolean),
    hidden = groups.reduce((sum, group) => sum + +group.hidden_revenue, 0);
  const words = paragraph(
    hasHoldout && t(margin === 1 ? 'campaign.no.margin' : 'campaign.margin', { x: pct(margin, 1) }),
    limit !== null && t('campaign.limit', { x: money(limit), hidden: money(hidden) }),
    campaign.verdict === 'too_early' && lift !== null && t('explanation.lift', { x: pct(lift) }),
  );
  if (!campaign.measured || !words) return null;
  return h('p', {}, h('b', {}, h('bdi', {}, playbookName(name))), t('aside', { x: entryDates(campaign) }), t('colon'), words);
}

/** @type {(skipped: Object<string, number>, title: string, owner: string) => ?HTMLElement} */
function skips(skipped, title, owner) {
  const rows = Object.entries(skipped)
    .filter(([, count]) => count)
    .toSorted(([, a], [, b]) => b - a);
  if (!rows.length) return null;
  const columns = [
    { head: t('why'), cell: ([reason]) => t(`skipped.${reason}`) },
    { head: t('skipped.times'), num: true, cell: ([, count]) => num(count) },
  ];
  const total = t('aside', { x: rows.reduce((sum, [, count]) => sum + count, 0) });
  return fold(title + total, owner, plainTable(title, columns, rows));
}

/** @type {(campaign: Campaign, isCurrent: boolean) => Array} */
const results = (campaign, isCurrent) => [explanation(campaign, isCurrent), dueDate(campaign), campaign.entered > 0 && groupsTable(campaign)];

/** @type {(campaign: Campaign, owner: string) => Array} */
const details = (campaign, owner) => [
  campaign.entered > 0 && [figuresTable(campaign), progress(campaign)],
  tierBreakdown(campaign, owner),
  skips(campaign.skipped, t('skipped.title'), owner),
];

// The reach costs a replay of all customers, so the view does not wait for it, and does not repeat it at each refresh.
const reachCache = { version: null, at: 0, response: null };

/** @type {(name: string, version: string) => HTMLElement} Whom a playbook would have reached last quarter. */
function reach(name, version) {
  if (reachCache.version !== version || Date.now() - reachCache.at > REACH_MAX_AGE_MS)
    Object.assign(reachCache, { version, at: Date.now(), response: ask('playbooks/reach') });
  const title = h('h3', {}, t('reach.title')),
    node = h('div', { class: 'reach' }, title, small(t('loading')));
  const show = ({ estimate, playbooks }) => {
    const found = playbooks.find(playbook => playbook.name === name);
    if (!found) return node.remove();
    node.replaceChildren(...reachFigures(found, estimate));
  };
  reachCache.response.then(show, error => {
    if (!(error instanceof Refusal)) throw error;
    reachCache.at = 0;
    node.replaceChildren(title, small(error.status ? error.message : t('unanswered')));
  });
  return node;
}

/** @type {(definition: Object) => ?HTMLElement} What tells the variants apart. */
function offers(definition) {
  const variants = variantsOf(definition),
    words = variants.map(({ name, code }) => armName(name) + (code && t('aside', { x: code }))).join(t('comma'));
  if (variants.length < 2 || !variants.some(({ code }) => code)) return null;
  return h('p', { class: 'audience' }, h('b', {}, t('setting.arms'), t('colon')), words);
}

/** @type {(content: import('./campaign-status.js').Card, answer: Object) => HTMLElement} */
function campaignCard(content, { rules_version: version, quiet_until: quietUntil, edits }) {
  const { id, phases: [current, ...earlier], selection, status, definition } = content,
    { name = id, kind = 'playbook', entered, measured, matching } = current ?? {},
    isInUse = status === 'running' || playbooksOf(edits).some(each => each.name === id),
    isSentOnce = Boolean(selection?.trigger?.once),
    hasResults = current && status !== 'undelivered';
  const tools = current && campaignTools(entered ? current : (earlier[0] ?? current), isInUse),
    wasStopped = isSentOnce && definition && !isInUse && status !== 'sent' && !content.isCorrected,
    label = [t('playbook.correct'), whose(name)],
    correction = wasStopped && mayManage() && h('a', { class: 'button', href: formLink({ correct: id }) }, label),
    { notice, urgent, others } = playbookControls(edits, id);
  const since = status === 'running' && current.first_entry_at,
    dates = since ? t('since', { day: day(since) }) : current && entryDates(current),
    state = h('span', { class: `status ${status ?? ''}` }, t(status ? `campaign.status.${status}` : `kind.${kind}`)),
    verdict = hasResults && entered > 0 && (verdictTag(verdictOf(current)) ?? h('span', { class: 'tag' }, t('difference.tag')));
  const phase = campaign => {
    const title = t('campaign.phase', { days: entryDates(campaign) }),
      content = [results(campaign, false), details(campaign, `${name}, ${title}`)];
    return fold([title, verdictTag(verdictOf(campaign))], name, h('div', { class: 'phase' }, content));
  };
  const variants = definition && offers(definition),
    folded = [entered > 0 && variants, hasResults && details(current, name), status === 'running' && !measured && reach(id, version), earlier.map(phase)];
  return card(
    {
      kind: 'campaign',
      title: h('bdi', {}, playbookName(name)),
      note: [state, dates],
      more: h('div', { class: 'tags' }, verdict, menu(playbookName(name), others, tools)),
    },
    audience({ kind, selection }),
    !entered && variants,
    matching > 0 && h('p', { class: 'matching' }, t('campaign.matching', { n: matching })),
    statusNotes(content, quietUntil),
    notice,
    hasResults && results(current, true),
    (urgent || correction) && h('div', { class: 'buttons' }, urgent, correction),
    folded.flat(2).some(Boolean) && fold(t('campaign.details'), name, folded),
  );
}

/** @type {(buttons: *) => HTMLElement} */
const howToStart = buttons =>
  emptyState(
    '',
    'campaigns',
    t('start.title'),
    t('start.why'),
    buttons || h('p', {}, t(isFiles() ? 'start.files' : 'start.one_off')),
    !buttons && mayEditCampaigns() && h('a', { class: 'primary', href: href('customers') }, t('start.choose')),
  );

/** @type {(customer: Object) => ?HTMLElement} Where a customer is in each playbook, and what comes next. */
export function playbooksCard({ playbooks = [], playbooks_ahead: ahead = [], playbooks_past: past = [] }) {
  const item = (at, playbook, ...sentences) => {
    const link = h('a', { class: 'text', href: href('campaigns') }, playbookName(playbook));
    return h('li', {}, h('time', {}, day(at)), h('div', {}, link, h('p', {}, paragraph(...sentences))));
  };
  const group = arm => arm && (arm === 'holdout' ? t('trial.holdout') : t('trial.arm', { arm: armName(arm) }));
  const present = playbooks.map(({ playbook, state, arm, since, until }) => {
    const end = until && t(`trial.${state}.until`, { day: day(until), time: clock(until) });
    return item(since, playbook, t(`trial.${state}`), end, group(arm));
  });
  present.unshift(...past.map(({ playbook, since }) => item(since, playbook, t('trial.past'))));
  const future = ahead.map(({ at, playbook, event, arm, reason }) =>
    item(
      at,
      playbook,
      t(`trial.next.${event}`, { reason: reason && t(`skipped.${reason}`) }),
      event === 'entered' && group(arm),
    ),
  );
  if (!present.length && !future.length) return null;
  return card(
    { title: t('nav.campaigns'), kind: 'playbooks' },
    present.length > 0 && h('ol', { class: 'next' }, present),
    future.length > 0 && [h('h3', {}, t('next.note')), h('ol', { class: 'next' }, future)],
  );
}

export default {
  every: 60000,
  async load({ q }) {
    const [edits, answer] = [await loadEdits(), await ask('campaigns', { where: scope(q) })],
      isSending = answer.campaigns.some(({ selection }) => selection?.trigger),
      // Only the sender knows what it has skipped or given up. Without its answer, such messages count as unconfirmed.
      operations = isSending ? await ask('operations').catch(() => null) : null,
      cards = cardsOf(answer, edits, operations?.delivery);
    return { ...answer, edits, cards, isChanging: cards.some(isChanging) };
  },
  figures: () => true,
  render(answer) {
    const { campaigns, cards, edits } = answer,
      launch = mayManage() && h('a', { id: 'launch', class: 'primary', href: formLink() }, t('form.title')),
      notices = mayManage() && editNotices(edits, 'playbook');
    if (!cards.length) return howToStart(launch && [notices, launch]);
    const shown = cards.filter(({ phases }) => !phases.some(({ entered, matching }) => entered && matching === 0)),
      hidden = cards.length - shown.length;
    return h(
      'div',
      { class: 'stack' },
      headline(shown.flatMap(({ status, phases }) => (status === 'undelivered' ? [] : phases.slice(0, 1))), launch),
      notices,
      hidden > 0 && small(t('campaign.hidden', { n: hidden })),
      shown.map(each => campaignCard(each, answer)),
      about(t('campaign.method'), campaigns.map(assumptions)),
    );
  },
};
