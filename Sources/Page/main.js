// The shell: which view, how fresh it is, language and light.
// A view is { load(address), render(answer, address), figures(answer, address): whether there are any, every: ms }.
// While an answer `isChanging`, it is asked for every `pace` ms.
import {
  address,
  ask,
  href,
  change,
  learn,
  loadSegments,
  session,
  hasContacts,
  isDemo,
  isFiles,
  knownUntil,
  setKnownUntil,
  mayUpload,
  Refusal,
} from './api.js';
import { h, t, icon, language, zh, clock, day, isPresent, tip } from './ui.js';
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
import { loading, empty, refused } from './states.js';
import { fileBadge, sourceNotice } from './source.js';
import { nobody, scopeBar } from './selection.js';
import { segmentBar } from './segments.js';
import { leave } from './entry.js';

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
};
// The views of the keys 1 to 9, which do not follow the order of the menu.
const SHORTCUTS = [...Object.keys(VIEWS).filter(view => view !== 'campaigns' && view !== 'upload'), 'campaigns'];
// These views follow the filter by attribute and tag.
const FILTERED = [overview, followUp, tiers, customers, revenue, portraits, campaigns];
// On a phone the others are behind a button.
const FIRST = 4;
const app = document.getElementById('app'),
  live = document.getElementById('live'),
  root = document.documentElement;
const kept = {
  get: key => {
    try {
      return localStorage.getItem(`rfmd.${key}`);
    } catch {
      return null;
    }
  },
  set: (key, value) => {
    try {
      localStorage.setItem(`rfmd.${key}`, value);
    } catch {
      /* a browser that keeps nothing */
    }
  },
};

// What is on the screen: the answer, the address it belongs to, when it came; and whether the daemon answers since.
let shown = null,
  isLost = false,
  isKnown = false,
  version = null,
  waiting = null,
  turn = 0,
  timer = 0,
  touched = 0;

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

/* The frame */

const item = view =>
  h(
    'a',
    { href: href(view), class: 'nav-item', 'data-view': view, title: t(`nav.${view}`) },
    icon(view),
    h('span', {}, t(`nav.${view}`)),
  );
function find(event) {
  event.preventDefault();
  const text = new FormData(event.target).get('q').trim(),
    a = here();
  if (!text) {
    if (a.q.q) change({ q: null });
    return;
  }
  // Who types a whole id means that customer.
  ask('customers', { q: text, sort: 'customer_id', limit: 20 })
    // If nothing matches, the text may be an id as an export spells it, such as 17850.0.
    .then(x => (x.rows.length ? x.rows.find(r => r.customer_id === text) : ask('customer', { id: text })))
    .then(
      found => found?.customer_id,
      () => null,
    )
    .then(id => {
      location.hash = id
        ? href('customers', {}, id)
        : href('customers', a.view === 'customers' && a.id === null ? { ...a.q, q: text, page: null, groups: null } : { q: text });
    });
}
function frame() {
  const settings = () =>
    h(
      'div',
      { class: 'settings' },
      h(
        'button',
        {
          type: 'button',
          class: 'quiet',
          lang: zh() ? 'en' : 'zh-CN',
          onclick: async () => {
            const next = zh() ? 'en' : 'zh-CN';
            await language(next);
            kept.set('lang', next);
            frame();
          },
        },
        zh() ? 'English' : '中文',
      ),
      h(
        'button',
        {
          type: 'button',
          class: 'quiet square',
          'aria-label': t('theme'),
          title: t('theme'),
          onclick: () => {
            light(root.dataset.theme === 'dark' ? 'light' : 'dark', true);
            frame();
          },
        },
        icon(root.dataset.theme === 'dark' ? 'sun' : 'moon'),
      ),
      h('div', { class: 'me' }),
    );
  const brand = () =>
    h(
      'a',
      { class: 'brand', href: href('overview'), 'aria-label': 'rfmd' },
      h('img', { src: 'icon.svg', alt: '', width: 22, height: 22 }),
      h('b', {}, 'rfmd'),
    );
  const back = whereabouts();
  app.replaceChildren(
    h(
      'a',
      {
        class: 'skip',
        href: '#main',
        onclick: e => {
          e.preventDefault();
          main().focus();
        },
      },
      t('skip'),
    ),
    h(
      'aside',
      { class: 'side', 'aria-label': 'rfmd' },
      brand(),
      h('nav', { 'aria-label': t('nav') }, Object.keys(VIEWS).map(item)),
      settings(),
    ),
    h(
      'div',
      { class: 'page' },
      h(
        'header',
        { class: 'top' },
        brand(),
        h(
          'form',
          { class: 'search', role: 'search', onsubmit: find },
          icon('search', 14),
          h('input', {
            id: 'search',
            name: 'q',
            type: 'search',
            placeholder: t('search'),
            'aria-label': t('search'),
            autocomplete: 'off',
            spellcheck: 'false',
          }),
          h('kbd', { 'aria-hidden': 'true' }, '/'),
        ),
        h('div', { id: 'fresh' }),
      ),
      h('div', { id: 'banner', role: 'status' }),
      h('main', { id: 'main', tabindex: -1 }),
    ),
    h(
      'nav',
      { class: 'tabs', 'aria-label': t('nav') },
      Object.keys(VIEWS).slice(0, FIRST).map(item),
      h(
        'details',
        { class: 'more' },
        h('summary', { class: 'nav-item' }, icon('more'), t('nav.more')),
        h('div', { class: 'sheet' }, Object.keys(VIEWS).slice(FIRST).map(item), settings()),
      ),
    ),
  );
  greet();
  if (shown) put(shown.node ? shown.node() : rendered(shown));
  back();
}
// Who is here, and the way out.
function greet() {
  for (const link of app.querySelectorAll('[data-view=upload]')) link.hidden = !mayUpload();
  for (const attribute of ['placeholder', 'aria-label'])
    document.getElementById('search').setAttribute(attribute, t(hasContacts() ? 'search.names' : 'search'));
  for (const place of document.querySelectorAll('.me'))
    place.replaceChildren(
      session.people
        ? h(
            'button',
            { type: 'button', class: 'quiet', onclick: () => leave().then(forget), title: t('leave') },
            icon('leave', 14),
            h('span', {}, session.name ? t('leave.name', { name: session.name }) : t('leave')),
          )
        : '',
    );
}
// Nothing of what one person saw is left for the next.
function forget() {
  isKnown = false;
  shown = null;
  draw();
}
const main = () => document.getElementById('main'),
  folds = () => [...main().querySelectorAll('details')];

// Puts a view or a notice in its place; the keyboard stays on the control where it was.
function put(content) {
  const a = here(),
    back = whereabouts(),
    opened = new Set(folds().map(fold => fold.open && fold.firstChild.textContent)),
    search = document.getElementById('search');
  tip();
  const bars = isKnown && FILTERED.includes(viewOf(a)) ? [segmentBar(a), scopeBar(a, shown?.answer?.filter)] : [];
  main().replaceChildren(...[...bars, content].filter(Boolean));
  for (const link of app.querySelectorAll('[data-view], .brand')) link.href = href(link.dataset.view ?? 'overview');
  for (const fold of folds()) if (opened.has(fold.firstChild.textContent)) fold.open = true;
  for (const link of app.querySelectorAll('[data-view]'))
    link.dataset.view === a.view ? link.setAttribute('aria-current', 'page') : link.removeAttribute('aria-current');
  if (document.activeElement !== search) search.value = a.view === 'customers' && a.id === null ? (a.q.q ?? '') : '';
  document.title = `${viewOf(a) === customer ? a.id : t(`nav.${a.view}`)} · rfmd`;
  tell();
  back();
}
const controls = () => [...app.querySelectorAll('a, button, input, select, summary')],
  called = e => `${e.tagName} ${e.id || e.getAttribute('aria-label') || (e.labels?.[0] ?? e).textContent}`;
// What is being typed when new figures come: it stands there again behind them.
let unsent = null;
app.addEventListener('input', e => (unsent = e.target));
app.addEventListener('change', () => (unsent = null), true);
function whereabouts() {
  const all = controls(),
    at = all.indexOf(document.activeElement);
  if (at < 0) return () => {};
  const name = called(all[at]),
    caret = all[at].selectionStart ?? null,
    text = unsent === all[at] ? all[at].value : null;
  return () => {
    if (document.activeElement === document.body) {
      const next = controls().find(e => called(e) === name) ?? main();
      next.focus({ preventScroll: true });
      if (text !== null && 'value' in next) {
        next.value = text;
        // It is still to be sent.
        next.dispatchEvent(new Event('input', { bubbles: true }));
      }
      if (caret !== null && next.setSelectionRange) next.setSelectionRange(caret, caret);
    }
  };
}

// How fresh the figures are, in words, in shape and in colour.
function tell() {
  const x = shown?.answer,
    at = x?.as_of,
    behind = !isFiles() && x?.shards?.stale.length,
    incomplete = x?.incomplete_customers || x?.filter?.incomplete_customers,
    part = x?.shards && x.shards.answering < x.shards.all,
    isOld = isLost || behind;
  const when = at && (isPresent(at) ? clock(at) : `${day(at)} ${clock(at)}`),
    state = isLost ? 'fresh.off' : behind ? 'fresh.stale' : isDemo() ? 'fresh.demo' : 'fresh.live',
    source = isKnown && sourceNotice();
  document
    .getElementById('fresh')
    .replaceChildren(
      isKnown && (isFiles() || (knownUntil && !isOld))
        ? fileBadge(knownUntil ?? session.source.until)
        : at
          ? h(
              'span',
              { class: `fresh ${isOld ? 'old' : ''}` },
              h('i', { class: 'pulse', 'aria-hidden': 'true' }),
              h('span', { class: 'fresh-state' }, t(state)),
              h('time', { datetime: at }, t('fresh.at', { time: when })),
            )
          : '',
    );
  const say = (title, text, ...more) =>
    h('div', { class: 'banner' }, icon('alert'), h('p', {}, h('b', {}, title), ' ', text), more);
  const words = [
    source ? ['source', source] : null,
    at && isLost
      ? ['lost', say(t('lost.title', { time: when }), t('lost.text'))]
      : at && behind
        ? ['stale', say(t('stale.title'), t('stale.text'))]
        : null,
    part ? ['partial', say(t('partial.title', { a: x.shards.answering, n: x.shards.all }), t('partial.text'))] : null,
    incomplete > 0
      ? ['incomplete', say(t('incomplete.title'), t('incomplete.text', { n: incomplete }))]
      : null,
    waiting
      ? [
          'new',
          say(
            t('new.title'),
            '',
            h('button', { type: 'button', class: 'text', onclick: () => show(waiting) }, t('new.show')),
          ),
        ]
      : null,
  ].filter(Boolean);
  const banner = document.getElementById('banner'),
    key = root.lang + words.map(w => w[0] + w[1].textContent).join();
  // A status that is written anew is read aloud anew.
  if (banner.dataset.key !== key) {
    banner.dataset.key = key;
    banner.replaceChildren(...words.map(w => w[1]));
  }
  main().classList.toggle('old', Boolean(at && isLost));
}

/* Questions and answers */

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
  put(rendered(next));
  if (isSame) live.textContent = main().querySelector('h1').textContent;
}
// The same figures, but for the moment at which they were asked for.
const isSameAnswer = (a, b) => JSON.stringify({ ...a, as_of: null }) === JSON.stringify({ ...b, as_of: null });

const IN_USE = '.plot:hover, .feed:hover, .upload button:active, :is(.scope, .segments) select:focus:hover';
// `quiet`: nobody asked. Then a list is not reordered under the hand of him who reads it, nor what he selects or points at taken away.
async function draw({ quiet = false, back = null } = {}) {
  const a = here(),
    view = viewOf(a),
    mine = (turn += 1),
    isSame = shown?.answer !== undefined && shown.view === view && place(shown.address) === place(a),
    isWhole = isSame && shown.hash === location.hash,
    isNew = !shown || place(shown.address) !== place(a) || shown.address.q.page !== a.q.page;
  clearTimeout(timer);
  const slow = setTimeout(() => {
    if (quiet) return;
    if (isSame) main().classList.add('busy');
    else {
      shown = { address: a, view, node: loading };
      put(loading());
    }
  }, 300);
  try {
    if (!isKnown) {
      await learn();
      isKnown = true;
      greet();
    }
    // A segment stays as it is shown until the user acts, so that they export the customers that they see.
    if (FILTERED.includes(view) && !(quiet && isWhole)) await loadSegments(a.q).catch(whoMayEnter);
    const [answer, status] = await Promise.all([view.load(a), ask('status')]).catch(whoMayEnter);
    if (mine !== turn) return;
    setKnownUntil(status.orders_known_until);
    if (answer?.rules_version && version && answer.rules_version !== version) await learn();
    version = answer?.rules_version ?? version;
    const isEmpty = answer && !view.figures(answer, a) && !status.shards.some(x => x.customers);
    if (mine !== turn) return;
    isLost = false;
    const next = { address: a, view, answer, at: Date.now(), hash: location.hash };
    if (isEmpty) {
      shown = { address: a, view, node: empty };
      put(empty());
    } else if (quiet && isWhole && isSameAnswer(answer, shown.answer)) {
      shown = next;
      waiting = null;
      tell();
    } else if (quiet && isWhole && (!getSelection().isCollapsed || main().querySelector(IN_USE)))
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
      put(node());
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
    await ask('status');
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

/* Light, keys, the way back */

function light(name, isChosen) {
  root.dataset.theme = name;
  if (isChosen) kept.set('theme', name);
}
const system = matchMedia('(prefers-color-scheme: dark)');
light(kept.get('theme') ?? (system.matches ? 'dark' : 'light'));
// The listeners below need the catalog and the frame, so they are added only after both exist.
await language(kept.get('lang') ?? (navigator.language.startsWith('zh') ? 'zh-CN' : 'en'));
frame();
system.addEventListener('change', () => {
  if (!kept.get('theme')) {
    light(system.matches ? 'dark' : 'light');
    frame();
  }
});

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
addEventListener('hashchange', () => {
  const isNew = come();
  waiting = null;
  draw({ back: isNew ? null : (scrolled.get(entry) ?? 0) });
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
const fold = () => (document.querySelector('.more').open = false);
addEventListener('pointerdown', e => e.target.closest('.more') || fold());
addEventListener('hashchange', fold);
addEventListener('keydown', e => {
  if (e.key === 'Escape') {
    fold();
    e.target.blur?.();
  }
  if (e.ctrlKey || e.metaKey || e.altKey || /^(INPUT|SELECT|TEXTAREA)$/.test(e.target.tagName)) return;
  if (e.key === '/') {
    e.preventDefault();
    document.getElementById('search').focus();
  }
  const view = SHORTCUTS[+e.key - 1];
  if (view) location.hash = href(view);
});

if (history.state?.entry === undefined) history.replaceState({ entry }, '');
await draw();
