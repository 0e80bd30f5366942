// The frame around every view: the menu, the top bar, and the choice of language and theme.
import { address, ask, change, hasContacts, href, kept, mayUpload, session } from './api.js';
import { h, t, icon, language, zh, tip } from './ui.js';
import { changePassword } from './password.js';

// A phone shows so many views in its bottom bar. The others are behind a button.
const TABS = 4;

const app = document.getElementById('app'),
  root = document.documentElement;

/** @type {{views: string[], refill: () => void, signOut: () => void}} */
let options;

/** @type {() => HTMLElement} */
export const main = () => document.getElementById('main');

/** @type {(event: SubmitEvent) => Promise<void>} Opens the customer with exactly this id, or else lists the matches. */
async function search(event) {
  event.preventDefault();
  const text = new FormData(event.target).get('q').trim(),
    { view, id, q } = address();
  if (!text) return q.q && change({ q: null });
  const found = await ask('customers', { q: text, sort: 'customer_id', limit: 20 })
    // If nothing matches, the text may be an id as an export spells it, such as 17850.0.
    .then(({ rows }) => (rows.length ? rows.find(row => row.customer_id === text) : ask('customer', { id: text })))
    .catch(() => null);
  const filters = view === 'customers' && id === null ? { ...q, page: null, groups: null } : {};
  location.hash = found ? href('customers', {}, found.customer_id) : href('customers', { ...filters, q: text });
}

const button = (attributes, ...words) => h('button', { type: 'button', class: 'quiet', ...attributes }, words);

function manualLink() {
  const attributes = { class: 'nav-item', href: zh() ? 'manual/zh/' : 'manual/', target: '_blank', title: t('manual') };
  return h('a', attributes, icon('info'), h('span', {}, t('manual')));
}

function settings() {
  const otherLanguage = zh() ? 'en' : 'zh-CN',
    isDark = root.dataset.theme === 'dark';
  const translate = async () => {
    await language(otherLanguage);
    kept.set('lang', otherLanguage);
    build();
  };
  const relight = () => {
    kept.set('theme', isDark ? 'light' : 'dark');
    build();
  };
  return h(
    'div',
    { class: 'settings' },
    button({ lang: otherLanguage, onclick: translate }, zh() ? 'English' : '中文'),
    button({ class: 'quiet square', 'aria-label': t('theme'), onclick: relight }, icon(isDark ? 'sun' : 'moon')),
    h('div', { class: 'me' }),
  );
}

const darkSystem = matchMedia('(prefers-color-scheme: dark)'),
  setTheme = () => (root.dataset.theme = kept.get('theme') ?? (darkSystem.matches ? 'dark' : 'light'));

function build() {
  setTheme();
  const { views, refill } = options,
    restoreFocus = rememberFocus(),
    item = view =>
      h('a', { class: 'nav-item', 'data-view': view, title: t(`nav.${view}`) }, icon(view), h('span', {}, t(`nav.${view}`))),
    logo = () => h('img', { src: 'icon.svg', alt: '', width: 22, height: 22 }),
    brand = () => h('a', { class: 'brand', 'aria-label': 'rfmd' }, logo(), h('b', {}, 'rfmd'));
  const skip = event => {
    event.preventDefault();
    main().focus();
  };
  const searchForm = h(
    'form',
    { class: 'search', role: 'search', onsubmit: search },
    icon('search', 14),
    h('input', { id: 'search', name: 'q', type: 'search', autocomplete: 'off', spellcheck: 'false' }),
    h('kbd', { 'aria-hidden': 'true' }, '/'),
  );
  const allViews = h('nav', { 'aria-label': t('nav') }, views.map(item), manualLink());
  const otherViews = h(
    'details',
    { class: 'more' },
    h('summary', { class: 'nav-item' }, icon('more'), t('nav.more')),
    h('div', { class: 'sheet' }, views.slice(TABS).map(item), manualLink(), settings()),
  );
  app.replaceChildren(
    h('a', { class: 'skip', href: '#main', onclick: skip }, t('skip')),
    h('aside', { class: 'side', 'aria-label': 'rfmd' }, brand(), allViews, settings()),
    h(
      'div',
      { class: 'page' },
      h('header', { class: 'top' }, brand(), searchForm, h('div', { id: 'bar' }), h('div', { id: 'fresh' })),
      h('div', { id: 'banner', role: 'status' }),
      h('main', { id: 'main', tabindex: -1 }),
    ),
    h('nav', { class: 'tabs', 'aria-label': t('nav') }, views.slice(0, TABS).map(item), otherViews),
  );
  showUser();
  updateLinks();
  refill();
  restoreFocus();
}

/** @type {(given: typeof options) => Promise<void>} `refill` is called whenever the frame has been built anew. */
export async function startFrame(given) {
  options = given;
  setTheme();
  await language(kept.get('lang') ?? (navigator.language.startsWith('zh') ? 'zh-CN' : 'en'));
  build();
  darkSystem.addEventListener('change', build);
}

/** @type {() => void} Updates the parts that depend on who is signed in. */
export function showUser() {
  const words = session.name ? t('leave.name', { name: session.name }) : t('leave'),
    signOut = () => button({ onclick: options.signOut, title: t('leave') }, icon('leave', 14), h('span', {}, words)),
    password = () => button({ onclick: changePassword, title: t('password.change') }, icon('key', 14), h('span', {}, t('password.change')));
  for (const link of app.querySelectorAll('[data-view=upload]')) link.hidden = !mayUpload();
  for (const link of app.querySelectorAll('[data-view=settings]')) link.hidden = !session.is_owner;
  const field = document.getElementById('search'),
    label = t(hasContacts() ? 'search.names' : 'search');
  field.setAttribute('aria-label', label);
  field.placeholder = innerWidth > 720 ? label : t('search.short');
  for (const place of app.querySelectorAll('.me')) place.replaceChildren(session.name ? password() : '', session.people ? signOut() : '');
}

/** @type {(current?: string) => void} The menu's links carry the filter on. */
function updateLinks(current) {
  for (const link of app.querySelectorAll('[data-view], .brand')) {
    link.href = href(link.dataset.view ?? 'overview');
    if (current && link.dataset.view === current) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
}

/**
 * Shows a view or a notice, and its part of the top bar. Open folds stay open.
 * @type {(address: {view: string, id: ?string, q: Object<string, string>}, bar: Node[], content: Node) => void}
 */
export function fill({ view, id, q }, bar, content) {
  const folds = () => [...app.querySelectorAll('.page details')],
    opened = new Set(folds().map(fold => fold.open && fold.firstChild.textContent)),
    field = document.getElementById('search'),
    isCustomers = view === 'customers';
  tip();
  document.getElementById('bar').replaceChildren(...bar);
  main().replaceChildren(content);
  for (const fold of folds()) if (opened.has(fold.firstChild.textContent)) fold.open = true;
  updateLinks(view);
  if (document.activeElement !== field) field.value = (isCustomers && id === null && q.q) || '';
  document.title = `${(isCustomers && id) || t(`nav.${view}`)} · rfmd`;
}

// The field whose text has not been submitted yet. The text survives a refresh.
let unsent = null;
app.addEventListener('input', event => (unsent = event.target));
app.addEventListener('change', () => (unsent = null), true);

const controls = () => [...app.querySelectorAll('a, button, input, select, summary')],
  nameOf = e => `${e.tagName} ${e.id || e.getAttribute('aria-label') || (e.labels?.[0] ?? e).textContent}`;

/** @type {() => () => void} Returns a function that focuses the control which has replaced the focused one. */
export function rememberFocus() {
  const focused = controls().find(control => control === document.activeElement);
  if (!focused) return () => {};
  const name = nameOf(focused),
    caret = focused.selectionStart ?? null,
    { selectionEnd } = focused,
    text = unsent === focused ? focused.value : null;
  return () => {
    if (document.activeElement !== document.body) return;
    const next = controls().find(control => nameOf(control) === name) ?? main();
    next.focus({ preventScroll: true });
    if (text !== null && 'value' in next) {
      next.value = text;
      next.dispatchEvent(new Event('input', { bubbles: true }));
    }
    if (caret !== null) next.setSelectionRange?.(caret, selectionEnd);
  };
}
