// A view's part of the top bar: the Filter button with every way to narrow the view, and a chip for each that is in use.
import { names, segments, change, chosenSegment, href, Refusal, typed } from './api.js';
import { h, t, small, icon, popup, ladderName, ordered, rungName, tagName, warningName, zh } from './ui.js';
import { groupingName } from './labels.js';
import { fault } from './meaning.js';
import { newSegmentButton } from './segments.js';
import { attributes, chosenName, listFilters, scopeFilters } from './selection.js';
import { dropDown } from './drop-down.js';
import { knownValues, loadedValues } from './filter-values.js';

/** @typedef {Object<string, string>} Query */

/** @type {(q: Query, key: string, label: string, options: string[][]) => (HTMLElement | false)} */
const field = (q, key, label, options) =>
  options.length > 0 &&
  h(
    'div',
    { class: 'row' },
    h('label', { for: key }, label),
    dropDown({ id: key }, [['', t('all')], ...options], q[key], value => change({ [key]: value })),
  );

/** @type {(q: Query) => HTMLElement[]} */
function attributeFields(q) {
  // The Chinese page sorts by pinyin. The English page serves all other locales, so it sorts as the browser's does.
  const { compare } = new Intl.Collator(zh() ? 'zh-CN' : undefined, { numeric: true }),
    sorted = options => options.toSorted(([, a], [, b]) => compare(a, b));
  const ofAttribute = attribute => {
    const key = `is.${attribute.name}`,
      values = new Set([...(loadedValues()?.get(attribute.name) ?? []), q[key]].filter(Boolean)),
      options = [...values].map(value => [value, chosenName(attribute, value)]);
    return field(q, key, groupingName(attribute), attribute.type === 'text' ? sorted(options) : options);
  };
  const tags = sorted((names.tags ?? []).map(({ name }) => [name, tagName(name)]));
  return [...attributes().map(ofAttribute), field(q, 'tagged', t('tag'), tags)].filter(Boolean);
}

/** @type {(rule: string) => boolean} Whether a rule holds only for customers who have clicked. */
const needsClicks = rule => /\bactivity_trend\b/.test(rule) && !/\|\||!(?!=)/.test(rule);

/** @type {(q: Query) => Array} */
function listFields(q) {
  const warnings = names.warnings.filter(w => names.has_clicks || !needsClicks(w.rule) || w.name === q.warning),
    rungs = ladder => ordered(ladder).map(name => [name, rungName(ladder, name)]);
  return [
    names.ladders.map(({ name }) => field(q, `in.${name}`, ladderName(name), rungs(name))),
    field(q, 'warning', t('warning'), warnings.map(({ name }) => [name, warningName(name)])),
  ];
}

/** @type {(q: Query, refusal?: {offset: number, detail: string}) => HTMLElement} */
export function ruleForm(q, refusal) {
  const input = h('input', {
    id: 'rule',
    autocomplete: 'off',
    spellcheck: 'false',
    autocapitalize: 'off',
    value: q.rule,
    placeholder: 'orders_total >= 3',
    'aria-label': t('rule.label'),
    'aria-invalid': refusal && 'true',
    'aria-describedby': refusal && 'rule-problem',
  });
  const onsubmit = event => {
    event.preventDefault();
    change({ rule: typed(input.value) });
  };
  const problem = { class: 'problem', id: 'rule-problem', role: 'alert' };
  return h(
    'form',
    { class: 'by-rule', onsubmit },
    input,
    h('button', { class: 'button' }, t('rule.apply')),
    refusal && h('div', problem, fault(q.rule.trim(), refusal.offset), h('p', {}, refusal.detail)),
  );
}

const fold = (title, content, open) => h('details', { open }, h('summary', {}, title, icon('right', 12)), content);

/** @type {(view: string, q: Query, isList: boolean) => HTMLElement} */
function filterMenu(view, q, isList) {
  const saved = [...new Set([...segments.map(({ name }) => name), q.segment].filter(Boolean))],
    ofAttributes = h('div', {}, attributeFields(q)),
    // A list has its own fields first, so it folds the attributes.
    isFolded = isList && (attributes().length > 0 || names.tags?.length > 0),
    isInUse = scopeFilters({ ...q, segment: '' }).length > 0;
  const element = popup(
    { id: 'filter' },
    [icon('filter', 14), t('filter')],
    field(q, 'segment', t('segment'), saved.map(name => [name, name])),
    isList && listFields(q),
    isFolded ? fold(t('filter.more'), ofAttributes, isInUse) : ofAttributes,
    h(
      'div',
      { class: 'apart' },
      newSegmentButton(q),
      h('a', { href: href('customers', { groups: 'kmeans' }) }, t('groups')),
      view === 'customers' && fold(t('rule'), ruleForm(q), Boolean(q.rule)),
    ),
  );
  // The values cost a scan of all customers, so they are loaded only when the menu is opened.
  element.addEventListener('toggle', async () => {
    if (!element.open || !attributes().length) return;
    const before = loadedValues();
    if (!before) ofAttributes.replaceChildren(small(t('loading')));
    try {
      if ((await knownValues()) !== before) ofAttributes.replaceChildren(...attributeFields(q));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      ofAttributes.replaceChildren(small(t('unanswered')));
    }
  });
  return element;
}

/** @type {(view: string, q: Query, filters: import('./selection.js').Filter[], answer: ?Object) => HTMLElement} */
function chips(view, q, filters, answer) {
  const without = keys => href(view, { ...q, page: null, ...Object.fromEntries(keys.map(key => [key, null])) }),
    report = answer?.filter,
    segment = chosenSegment(q),
    problem = segment ? segment.problem && t('segment.broken', { x: segment.problem }) : q.segment && t('segment.gone'),
    // The charts explain the other omissions themselves.
    omitted = ['old_orders', 'alerts'].filter(name => report?.omitted.includes(name));
  const chip = ({ keys, label, words }) =>
    h(
      'a',
      { class: 'chip', href: without(keys) },
      h('span', {}, label, t('colon'), h('bdi', {}, words)),
      icon('close', 12),
      h('span', { class: 'sr' }, t('remove')),
    );
  return h(
    'div',
    { class: 'chips' },
    filters.map(chip),
    filters.length > 1 && h('a', { class: 'text', href: without(filters.flatMap(each => each.keys)) }, t('filters.clear')),
    report && small(t('scope.count', { n: report.customers }), omitted.map(name => [' ', t(`omitted.${name}`)])),
    // Until there is an answer, the segments may not be known.
    answer && problem && h('p', { class: 'problem', role: 'alert' }, problem),
  );
}

/**
 * @param {{view: string, q: Query}} address
 * @param {?{filter?: Object, refusal?: Object}} answer A filtered report says what its filter selects and omits.
 * @param {?HTMLElement} period The view's control for its period.
 * @returns {HTMLElement[]}
 */
export function filterBar({ view, q }, answer, period) {
  // The view itself shows a refused rule.
  if (answer?.refusal) return [];
  // Only lists can be narrowed by what customers did. The other views would report the selection as news.
  const isList = view === 'customers' || view === 'portraits',
    filters = [...scopeFilters(q), ...(isList ? listFilters(q) : [])];
  return [filterMenu(view, q, isList), period, filters.length && chips(view, q, filters, answer)].filter(Boolean);
}
