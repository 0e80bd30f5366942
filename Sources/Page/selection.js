// The filter by attribute and tag, which stands above every view that follows it.
import { names, ask, href, change, scope, scopeKeys, unscoped, spellings, Refusal } from './api.js';
import { h, t, small, icon, tagName, zh } from './ui.js';
import { groupingName, groupName } from './labels.js';
import { grouped } from './regions.js';

const MAX_AGE_MS = 300000;

/** @type {() => Object[]} The attributes that rules can read. */
const attributes = () => (names.attributes ?? []).filter(attribute => attribute.type !== 'contact');

/** @type {(texts: string[]) => string} The URL's value for these texts. `spellings` reverses it. */
const encoded = texts => (texts.length === 1 && !texts[0].startsWith('[') ? texts[0] : JSON.stringify(texts));

/** @type {(attribute: Object, chosen: string) => string} Words for a value from the URL. */
function chosenName(attribute, chosen) {
  if (attribute.type === 'text') return spellings(chosen).join(' / ');
  const [from, to] = chosen.split('..').map(end => (end === '' ? null : +end));
  return groupName(attribute, { value: chosen === 'true', from, to });
}

/** @type {(q: Object<string, string>) => string[]} The keys of the filter by attribute and tag that are in use. */
const usedKeys = q => scopeKeys(q).filter(key => key !== 'segment' && scope({ [key]: q[key] }));

/** @type {(key: string, value: string) => [string, string]} A label and the value in words. */
function described(key, value) {
  const attribute = attributes().find(({ name }) => key === `is.${name}`);
  return attribute ? [groupingName(attribute), chosenName(attribute, value)] : [t('tag'), tagName(value)];
}

/** @type {(q: Object<string, string>) => string} The segment's name and the rest of the filter, in words. */
export const scopeName = q =>
  [q.segment, ...usedKeys(q).map(key => described(key, q[key]).join(t('colon')))].filter(Boolean).join(' · ');

/** @type {() => Promise<Map<string, string[]>>} The values of each attribute and dimension, as the URL writes them. */
async function loadValues() {
  const all = await ask('portraits', { days: 365 }),
    values = new Map(all.dimensions.map(({ name, by_customers: top }) => [name, top.map(x => encoded([x.value]))]));
  for (const { name, type, other, values: groups } of all.attributes) {
    if (type !== 'text') {
      values.set(
        name,
        groups.map(({ value, from, to }) => (value === null ? `${from ?? ''}..${to ?? ''}` : String(value))),
      );
      continue;
    }
    // A distribution has only the commonest values. The comparison of regions lists many more.
    const rows =
      all.regions?.attribute === name
        ? all.regions.rows
        : other
          ? (await ask('portraits', { region: name })).regions.rows
          : groups;
    values.set(
      name,
      grouped(name, rows).groups.map(group => encoded(group.spellings)),
    );
  }
  return values;
}

// The values cost a scan of all customers, so they are loaded only when the filter is opened.
const cache = { names: null, at: 0, values: null };

const isFresh = () => cache.names === names && Date.now() - cache.at < MAX_AGE_MS;

/** @type {typeof loadValues} */
export async function knownValues() {
  if (!isFresh()) Object.assign(cache, { names, at: Date.now(), values: await loadValues() });
  return cache.values;
}

/** @type {(attributes: Object, options: string[][], chosen: ?string, act: (value: string) => void) => HTMLElement} */
export function dropDown(attributes, options, chosen, act) {
  const items = options.map(([value, words]) => h('option', { value, selected: value === chosen }, words)),
    select = h('select', { ...attributes, onchange: event => act(event.target.value) }, items);
  return h('span', { class: `select ${chosen && !options[0][0] ? 'set' : ''}` }, select, icon('down', 14));
}

/** @type {(key: string, label: string, options: string[][], chosen?: string, all?: string) => HTMLElement} */
export function field(key, label, options, chosen, all = t('all')) {
  const select = dropDown({ id: key }, [['', all], ...options], chosen, value => change({ [key]: value }));
  return h('div', { class: 'field' }, h('label', { for: key }, label), select);
}

/** @type {(chosen: Object<string, string>) => HTMLElement[]} */
function fields(chosen) {
  // The Chinese page sorts by pinyin. The English page serves all other locales, so it sorts as the browser's does.
  const { compare } = new Intl.Collator(zh() ? 'zh-CN' : undefined, { numeric: true }),
    sorted = options => options.toSorted(([, a], [, b]) => compare(a, b));
  const ofAttribute = attribute => {
    const key = `is.${attribute.name}`,
      values = new Set([...(cache.values.get(attribute.name) ?? []), chosen[key]].filter(Boolean)),
      options = [...values].map(value => [value, chosenName(attribute, value)]);
    return field(key, groupingName(attribute), attribute.type === 'text' ? sorted(options) : options, chosen[key]);
  };
  const tags = sorted((names.tags ?? []).map(({ name }) => [name, tagName(name)]));
  return [...attributes().map(ofAttribute), ...(tags.length ? [field('tagged', t('tag'), tags, chosen.tagged)] : [])];
}

/** @type {(chosen: Object<string, string>) => HTMLElement} */
function picker(chosen) {
  const isLoaded = () => cache.names === names,
    panel = h('div', { class: 'card fields' }, isLoaded() ? fields(chosen) : t('loading'));
  const ontoggle = async event => {
    if (!event.target.open || (isFresh() && panel.children.length)) return;
    try {
      await knownValues();
      panel.replaceChildren(...fields(chosen));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      panel.replaceChildren(t('unanswered'));
    }
  };
  return h('details', { ontoggle }, h('summary', { class: 'button' }, icon('right', 12), t('scope')), panel);
}

/** @type {(label: string, words: string | Node, without: string) => HTMLElement} A filter that a click removes. */
export const removable = (label, words, without) =>
  h(
    'a',
    { class: 'chip', href: without },
    h('span', {}, label, t('colon'), h('bdi', {}, words)),
    icon('close', 12),
    h('span', { class: 'sr' }, t('remove')),
  );

/**
 * Returns the filter's controls, or null if there is nothing to filter by.
 * @param {{view: string, q: Object<string, string>}} address
 * @param {{customers: number, omitted: string[]} | undefined} report What a filtered report says about its filter.
 * @returns {?HTMLElement}
 */
export function scopeBar({ view, q }, report) {
  if (!attributes().length && !names.tags?.length) return null;
  const keys = usedKeys(q),
    without = changes => href(view, { ...q, page: null, ...changes }),
    chip = key => removable(...described(key, q[key]), without({ [key]: null }));
  // The charts explain the other omissions themselves.
  const omitted = ['old_orders', 'alerts']
    .filter(name => report?.omitted.includes(name))
    .map(name => [' ', t(`omitted.${name}`)]);
  return h(
    'section',
    { class: 'scope', 'aria-label': t('scope') },
    picker(Object.fromEntries(keys.map(key => [key, q[key]]))),
    keys.map(chip),
    keys.length > 1 ? h('a', { class: 'text', href: without(unscoped()) }, t('scope.clear')) : null,
    report && small(t('scope.count', { n: report.customers }), omitted),
  );
}

/** @type {() => HTMLElement} Stands in for a view whose filter matches nobody. */
export const nobody = () => h('header', {}, h('h1', {}, t('customers.none')));
