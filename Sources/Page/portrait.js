// One customer's portrait: their attributes and tags, their indices, and what they like.
import { names } from './api.js';
import { h, t, small, card, fieldName, tagName, actionName, dated, day, num, expander, meter, warnedTag } from './ui.js';
import { hourName, truthName, weekdayName } from './labels.js';
import { bars } from './why.js';

const MAX_FAVOURITES = 3,
  MAX_ORDER_VALUES = 3;

/** @type {(member: *) => ?Object} A ladder with the name of a member replaces the member with its rung. */
const structure = member => (typeof member === 'object' ? member : null);

const pairs = rows =>
  h(
    'dl',
    { class: 'pairs' },
    rows.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
  );

/** @type {(type: string, value: ?(string | number | boolean)) => string | HTMLElement} */
function valueOf(type, value) {
  if (value === null) return h('span', { class: 'quiet-text' }, t('unknown'));
  if (type === 'date') return dated(value, true);
  if (type === 'number') return num(value, 6);
  if (type === 'consent' && !value) return warnedTag(truthName(type, value));
  return typeof value === 'boolean' ? truthName(type, value) : h('bdi', {}, value);
}

/** @type {(row: {tags?: string[]}) => string[]} */
export const tagNames = row => (structure(row.tags) ?? []).map(tagName);

/** @type {(row: {consents?: Object<string, ?boolean>}) => HTMLElement[]} Marks the consents that a customer refused. */
export const refusalsOf = row =>
  Object.entries(structure(row.consents) ?? {})
    .filter(([, isGranted]) => isGranted === false)
    .map(([name]) => warnedTag(fieldName(name), t('colon'), t('consent.refused')));

// A contact gets a link if its name and its value fit. A refused consent with such a name withholds the link.
const CHANNELS = [
  {
    name: /phone|mobile|(^|_)(tel|cell|calls?)($|_)/,
    value: /^\(?\+?([ ()./-]*\d){5,15}$/,
    target: text => `tel:${text.replace(/^(\+\d+) ?\(0\)/, '$1').replace(/[^+\d]/g, '')}`,
  },
  {
    name: /mail|newsletter/,
    value: /^[^\s@,;]+@[^\s@,;]+$/,
    target: text => `mailto:${text.split('@').map(encodeURIComponent).join('@')}`,
  },
];

/** @type {(row: Object) => ?HTMLElement} Phone and mail links. The server sends contacts only to editors. */
export function contactLinks(row) {
  const [contacts, consents] = [row.contacts, row.consents].map(member => Object.entries(structure(member) ?? {}));
  const links = CHANNELS.flatMap(({ name, value, target }) => {
    const [, text] = contacts.find(([key, text]) => name.test(key) && value.test(text ?? '')) ?? [],
      isRefused = consents.some(([key, isGranted]) => isGranted === false && name.test(key));
    return text && !isRefused ? [h('a', { class: 'over', href: target(text) }, h('bdi', {}, text))] : [];
  });
  return links.length ? h('p', { class: 'contacts' }, links) : null;
}

/** @type {(values: Object<string, string | string[]>) => HTMLElement} An order's first values of each dimension. */
export function orderValues(values) {
  const shortened = all => {
    const first = all.slice(0, MAX_ORDER_VALUES).join(t('comma')),
      n = all.length - MAX_ORDER_VALUES;
    return n > 0 ? t('values.more', { first, n }) : first;
  };
  const lists = Object.values(values)
    .map(some => shortened([some].flat()))
    .filter(Boolean);
  return h('small', { class: 'order-values' }, h('bdi', {}, lists.join(' · ')));
}

/** @type {(customer: Object) => ?HTMLElement} */
function attributesCard(customer) {
  // A read-only user gets no contacts, and sees no rows for them.
  const values = Object.assign({}, ...[customer.contacts, customer.attributes, customer.consents].map(structure)),
    rows = (names.attributes ?? [])
      .filter(({ name }) => Object.hasOwn(values, name))
      .map(({ name, type }) => [fieldName(name), valueOf(type, values[name])]),
    rules = customer.portrait.tag_rules ?? [],
    active = rules.filter(rule => rule.active);
  if (!rows.length && !rules.length) return null;
  const reason = ({ tag, rule, conditions }) =>
    expander({}, h('span', { class: 'tag persona' }, tagName(tag)), bars(rule, conditions, customer.fit));
  return card(
    { title: t('portrait'), kind: 'portrait' },
    rows.length ? pairs(rows) : null,
    rules.length ? h('h3', {}, t('tags')) : null,
    rules.length && !active.length ? small(t('portrait.no.tags')) : active.map(reason),
  );
}

/** @type {(indices: Object<string, ?number>) => HTMLElement} */
function indicesCard(indices) {
  const row = name => {
    const value = indices[name],
      note = value ? `index.${name}.note` : `index.${name}.lowest`;
    return h(
      'li',
      {},
      h('span', {}, t(`index.${name}`)),
      h('b', {}, value === null ? '–' : num(value)),
      meter(value / 100),
      h('span', { class: 'small' }, value === null ? t('indices.absent') : t(note, { x: value })),
    );
  };
  return card(
    { title: t('indices'), kind: 'indices' },
    h('ul', { class: 'stages' }, ['spending_power', 'activity', 'loyalty'].map(row)),
  );
}

/** @type {(customer: Object) => (HTMLElement | false)} */
export function preferencesCard(customer) {
  const rows = Object.entries(structure(customer.portrait)?.favourites ?? {})
    .filter(([, values]) => values.length)
    .map(([name, values]) => [fieldName(name), h('bdi', {}, values.slice(0, MAX_FAVOURITES).map(({ value }) => value).join(t('comma')))]);
  return rows.length > 0 && card({ title: t('preferences'), kind: 'preferences' }, pairs(rows));
}

/** @type {(portrait: Object) => (HTMLElement | false)} When the customer orders, and what they click. */
function habitsCard({ actions = {}, busiest_hour: busiest, weekdays }) {
  const counted = (name, n) => [name, ' ', h('small', {}, t('n.orders', { n }))],
    most = Math.max(...weekdays);
  const rows = [
    ...(most ? [[t('feature.weekday'), counted(weekdayName(weekdays.indexOf(most) + 1), most)]] : []),
    ...(busiest ? [[t('feature.hour'), counted(hourName(busiest.hour), busiest.orders)]] : []),
    ...Object.entries(actions)
      .filter(([, action]) => action.last)
      .map(([name, action]) => [
        actionName(name),
        [
          t('portrait.clicks', { n: action.clicks_30d }),
          ' ',
          h('small', {}, t('portrait.last', { day: day(action.last) })),
        ],
      ]),
  ];
  return rows.length > 0 && card({ title: t('habits'), kind: 'habits' }, pairs(rows));
}

/** @type {(customer: Object) => Array} */
export const portraitCards = customer =>
  structure(customer.portrait)
    ? [attributesCard(customer), habitsCard(customer.portrait), indicesCard(customer.portrait.indices)]
    : [];
