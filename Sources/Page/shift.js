// The change in revenue against the earlier period: the overview's first sentence, and the card that explains it.
import { behind } from './api.js';
import { h, t, rich, card, fieldName, num, pct, money, shortMoney } from './ui.js';

const signed = (x, format) => `${x > 0 ? '+' : x < 0 ? '−' : ''}${format(Math.abs(x))}`;
const isNews = change => Boolean(change?.significant || change?.causes.length);

function causeName(cause) {
  const x = cause.before > 0 ? signed(cause.now / cause.before - 1, pct) : t('shift.from.nothing');
  return [
    h('a', { class: 'cause', href: behind(cause) }, h('bdi', {}, cause.value)),
    t(`shift.cause.${cause.measure}`, { field: fieldName(cause.field).toLowerCase(), x }),
  ];
}

/** Returns the parts of the sentence, or null if nothing changed beyond the usual noise. */
export function shiftSentence(change) {
  if (!isNews(change)) return null;
  const size = change.now.revenue / change.before.revenue - 1,
    way = size < 0 ? 'fell' : 'rose',
    total = change.significant ? t(`shift.${way}`, { x: pct(Math.abs(size)) }) : null,
    leading = change.causes.filter(cause => cause.leading),
    stop = t('full.stop').trim();
  if (!leading.length) return [total, stop];
  const theirs = leading[0].now < leading[0].before ? 'fell' : 'rose',
    withTotal = theirs === way ? 'shift.especially' : `shift.but.${theirs}`,
    names = leading.map((cause, index) => [index ? t('shift.and') : null, causeName(cause)]);
  return [total, rich(total ? withTotal : `shift.only.${theirs}`, { causes: h('span', {}, names) }), stop];
}

const row = (name, detail, difference, format = shortMoney) =>
  h(
    'li',
    {},
    h('span', {}, name, ' ', h('small', {}, detail)),
    h('b', { class: difference < 0 ? 'worse' : difference > 0 ? 'better' : null }, signed(difference, format)),
  );
const column = (title, rows) => (rows.length ? h('div', {}, h('h3', {}, title), h('ul', {}, rows)) : null);

function causeRow(cause) {
  const format = cause.measure === 'revenue' ? shortMoney : n => t('n.orders', { n });
  return row(causeName(cause), null, cause.now - cause.before, format);
}

function splits({ customers, now, before, from_orders, from_order_size }) {
  const average = ({ revenue, orders }) => (orders ? money(revenue / orders) : '–');
  return [
    column(
      t('shift.who'),
      customers.map(part => row(t(`shift.${part.kind}`), t('n.customers', { n: part.customers }), part.change)),
    ),
    column(t('shift.how'), [
      row(t('shift.orders'), `${num(before.orders)} → ${num(now.orders)}`, from_orders),
      row(t('shift.size'), `${average(before)} → ${average(now)}`, from_order_size),
    ]),
  ];
}

export function shiftCard(change) {
  if (!isNews(change)) return null;
  return card(
    { title: t('shift'), kind: 'shift' },
    column(t('shift.where'), change.causes.map(causeRow)),
    splits(change),
  );
}

/** Returns the sentences for the view's disclosure. */
export const shiftNotes = change => [
  change && t('shift.method'),
  isNews(change) && t('shift.kinds'),
  change?.causes.some(cause => cause.measure === 'orders') && t('shift.no.amounts'),
];
