// Loads the view that the URL names, and keeps it up to date.
// A view is { load(address), render(answer, address), figures(answer, address): whether there are any, every: ms }.
// It may have period(answer, address), its control in the top bar. An answer that `isChanging` is loaded every `pace` ms.
import { address, ask, change, learn, loadSegments, setKnownUntil, Refusal } from './api.js';
import overview from './overview.js';
import followUp from './follow-up.js';
import tiers from './tiers.js';
import customers from './customers.js';
import customer from './customer.js';
import groups from './groups.js';
import revenue from './revenue.js';
import portraits from './portraits.js';
import campaigns from './campaigns.js';
import campaignForm from './campaign-form.js';
import rules from './rules.js';
import operations from './operations.js';
import upload from './upload.js';
import settings from './settings.js';
import { loadJoin } from './join.js';
import { loading, empty, refused } from './states.js';
import { addressAdvice } from './refusals.js';
import { note } from './ui.js';
import { filterBar } from './filter-bar.js';
import { fill, main, rememberFocus, showUser, startFrame } from './frame.js';
import { showFreshness } from './freshness.js';
import { listenToKeys } from './keys.js';
import { nobody } from './selection.js';

const VIEWS = {
  overview,
  'follow-up': followUp,
  tiers,
  customers,
  revenue,
  portraits,
  campaigns,
  rules,
  operations,
  upload,
  settings,
};
// These views follow the filter.
const FILTERED = [overview, followUp, tiers, customers, revenue, portraits, campaigns];

// What is on the screen: the answer, the address it belongs to, when it came; and whether the daemon answers since.
let shown = null,
  isLost = false,
  isKnown = false,
  needsAttention = false,
  isPaused = false,
  version = null,
  waiting = null,
  turn = 0,
  timer = 0,
  touched = 0,
  statusAt = 0;

const here = () => {
  const a = address();
  return VIEWS[a.view] ? a : { ...a, view: 'overview', id: null };
};
function viewOf({ view, id, q }) {
  if (view === 'campaigns' && id !== null) return campaignForm;
  if (view !== 'customers') return VIEWS[view];
  return id !== null ? customer : q.groups ? groups : customers;
}
const rendered = ({ view, answer, address: a }) =>
  answer?.filter?.customers === 0 ? nobody() : view.render(answer, a);
const place = a => `${a.view}/${a.id ?? ''}`;

// Puts a view or a notice in its place. The focus is noted first, because a view takes its form out of the page to keep it.
function put(render) {
  const restoreFocus = rememberFocus(),
    content = render(),
    a = here(),
    view = viewOf(a),
    answer = shown?.view === view ? shown.answer : null;
  fill(a, isKnown && FILTERED.includes(view) ? filterBar(a, answer, answer && view.period?.(answer, a)) : [], content);
  restoreFocus();
  tell();
}
const tell = () =>
  showFreshness(shown?.answer, { isKnown, isLost, needsAttention, isPaused, refresh: waiting && (() => show(waiting)) });

// Nothing of what one person saw is left for the next.
async function signOut() {
  await ask('session/end', {}, {}).catch(({ problem }) => {
    if (problem?.refused_header) note(addressAdvice(problem));
  });
  isKnown = false;
  shown = null;
  draw();
}

// Whoever has used a link is another user now. The link leaves the browser's history.
function enter() {
  isKnown = false;
  shown = null;
  location.replace('#/overview');
}

async function loadStatus() {
  const status = await ask('status');
  setKnownUntil(status.orders_known_until);
  statusAt = Date.now();
  needsAttention = status.needs_attention;
  isPaused = status.actions_paused;
  return status;
}

const again = ms => {
  clearTimeout(timer);
  timer = setTimeout(
    () => (document.hidden ? again(ms) : isLost || !shown?.answer ? draw({ quiet: true }) : beat()),
    ms,
  );
};
const isChanging = answer => answer?.isChanging || answer?.reconstruction?.running;
const order = answer => answer?.rows?.map(r => r.customer_id).join('\n') ?? '';

function show(next) {
  const isSame = shown?.view === next.view && shown.hash !== next.hash;
  waiting = null;
  shown = next;
  put(() => rendered(next));
  if (isSame) document.getElementById('live').textContent = main().querySelector('h1').textContent;
}
// The same figures, but for the moment at which they were asked for.
const isSameAnswer = (a, b) => JSON.stringify({ ...a, as_of: null }) === JSON.stringify({ ...b, as_of: null });

/** @type {() => Promise<void>} A click would be lost if its control were replaced between the press and the release. */
async function released() {
  while (document.querySelector('.page :is(a, button, summary):active')) await new Promise(done => setTimeout(done, 50));
}

const IN_USE = '.plot:hover, .feed:hover, .menu[open]';
// `quiet`: nobody asked. Then a list is not reordered under the hand of him who reads it, nor what he selects or points at taken away.
async function draw({ quiet = false, back = null, loaded = null } = {}) {
  const a = here(),
    view = viewOf(a),
    mine = (turn += 1),
    isSame = shown?.answer !== undefined && shown.view === view && place(shown.address) === place(a),
    isWhole = isSame && shown.hash === location.hash,
    isNew = !shown || place(shown.address) !== place(a) || shown.address.q.page !== a.q.page;
  clearTimeout(timer);
  const slow = setTimeout(() => {
    if (quiet || mine !== turn) return;
    if (isSame) main().classList.add('busy');
    else {
      shown = { address: a, view, node: loading };
      put(loading);
    }
  }, 300);
  try {
    if (address().view === 'join') {
      // What has been typed stays.
      if (quiet && shown?.isJoining) return;
      const node = await loadJoin(a.q.token, enter);
      if (mine !== turn) return;
      shown = { address: a, view, node, isJoining: true };
      put(node);
      return;
    }
    if (!isKnown) {
      await learn();
      isKnown = true;
      showUser();
    }
    // A segment stays as it is shown until the user acts, so that they export the customers that they see.
    if (FILTERED.includes(view) && !(quiet && isWhole)) await loadSegments(a.q).catch(whoMayEnter);
    // The heartbeat keeps the status fresh. An upload changes it at once.
    const needsStatus = Date.now() - statusAt > 30000 || shown?.view === upload,
      [answer, status] = await Promise.all([loaded ?? view.load(a), needsStatus ? loadStatus() : null]).catch(whoMayEnter);
    if (mine !== turn) return;
    // The rules may also have changed during a view that names no version, as an upload brings the first fit.
    if (answer?.rules_version && (version || shown) && answer.rules_version !== version) await learn();
    version = answer?.rules_version ?? version;
    const isEmpty = answer && !view.figures(answer, a) && !(status ?? (await loadStatus())).shards.some(x => x.customers);
    await released();
    if (mine !== turn) return;
    isLost = false;
    const next = { address: a, view, answer, at: Date.now(), hash: location.hash };
    if (isEmpty) {
      shown = { address: a, view, node: empty };
      put(empty);
    } else if (quiet && isWhole && isSameAnswer(answer, shown.answer)) {
      shown = next;
      waiting = null;
      tell();
    } else if (quiet && isWhole && (!getSelection().isCollapsed || document.querySelector(IN_USE)))
      tell();
    else if (quiet && isWhole && order(answer) !== order(shown.answer) && Date.now() - touched < 60000) {
      waiting = next;
      tell();
    } else show(next);
    again(isChanging(answer) ? (view.pace ?? 2000) : isEmpty ? 5000 : 10000);
  } catch (error) {
    if (mine !== turn) return;
    if (!(error instanceof Refusal)) throw error;
    const isOut = error.status === 401;
    if (isOut) isKnown = false;
    // What was answered once stays readable, but for him who may not see it any more.
    if (isWhole && error.isPassing) {
      isLost = true;
      tell();
    } else if (!(quiet && isOut && shown?.isOut)) {
      const node = () => refused(error, () => draw());
      shown = { address: a, view, node, isOut };
      waiting = null;
      put(node);
    }
    if (error.isPassing) again(error.status === 503 ? 2000 : 5000);
  } finally {
    clearTimeout(slow);
    // For tests: which address was answered.
    if (mine === turn) {
      main().classList.remove('busy');
      main().dataset.address = location.hash;
    }
    if (mine === turn && !quiet && (isNew || back !== null)) {
      scrollTo(0, back ?? 0);
      if (back === null && touched) main().focus({ preventScroll: true });
    }
  }
}

// Whoever is let in by what is said with the refusal of a session.
async function whoMayEnter(error) {
  if (error.status === 401) await ask('session');
  throw error;
}

// Views that show somebody's day are asked for anew; the others only find out whether the daemon still answers.
async function beat() {
  const isDue = shown.view.every && Date.now() - shown.at >= shown.view.every - 500;
  if (isDue || isChanging(shown.answer)) {
    draw({ quiet: true });
    return;
  }
  const mine = turn;
  try {
    await loadStatus();
    if (mine === turn) tell();
  } catch (error) {
    if (mine === turn) {
      if (error.status === 401) {
        draw();
        return;
      }
      isLost = true;
      tell();
    }
  }
  if (mine === turn) again(isLost ? 5000 : 10000);
}

// The listeners below need the catalog and the frame, so they are added only after both exist.
const views = Object.keys(VIEWS);
await startFrame({ views, refill: () => shown && put(shown.node ?? (() => rendered(shown))), signOut });
listenToKeys(views);

// Each entry of the browser's history remembers how far one had scrolled: who comes back to a list finds his place.
history.scrollRestoration = 'manual';
const scrolled = new Map();
let entry = history.state?.entry ?? 0,
  entries = entry;
addEventListener('scroll', () => scrolled.set(entry, scrollY), { passive: true });
// Whether this entry is a new one.
function come() {
  const known = history.state?.entry;
  if (known === undefined) {
    entries += 1;
    entry = entries;
    history.replaceState({ entry }, '');
  } else entry = known;
  return known === undefined;
}
addEventListener('kept', () => {
  come();
  Object.assign(shown, { address: here(), hash: location.hash });
  main().dataset.address = location.hash;
});
// `tryChange` loads a view before the address changes, and that response is then drawn.
let preloaded = null;
async function preload(q) {
  const a = here(),
    from = location.hash,
    answer = await viewOf(a).load({ ...a, q: { ...a.q, ...q } });
  if (location.hash !== from) return;
  change(q);
  if (location.hash !== from) preloaded = answer;
}
addEventListener('try', ({ detail }) => detail.resolve(preload(detail.q)));
addEventListener('hashchange', () => {
  const isNew = come();
  waiting = null;
  draw({ back: isNew ? null : (scrolled.get(entry) ?? 0), loaded: preloaded });
  preloaded = null;
});
addEventListener('renew', () => draw());
for (const kind of ['pointerdown', 'pointermove', 'keydown', 'wheel'])
  addEventListener(
    kind,
    () => {
      touched = Date.now();
    },
    { passive: true },
  );
addEventListener('visibilitychange', () => {
  // Who comes back from elsewhere has read nothing here yet; he may have opened the link that lets him in.
  if (!document.hidden && shown && (!shown.answer || Date.now() - shown.at > (shown.view.every ?? Infinity)))
    draw({ quiet: true });
});

if (history.state?.entry === undefined) history.replaceState({ entry }, '');
await draw();
