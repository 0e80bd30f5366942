// Writes a customer's data as a page that stands by itself, so that the shop can send it to them.
import { names } from './api.js';
import { h, t, clock, day, exactMoney, fieldName, ladderName, num, pct, playbookName, rungName, tagName, warningName } from './ui.js';
import { truthName } from './labels.js';

const STYLE = `body { font: 15px/1.5 system-ui, sans-serif; max-width: 760px; margin: 2em auto; padding: 0 1em; }
table { border-collapse: collapse; width: 100%; }
td { padding: 4px 12px 4px 0; border-top: 1px solid #ccc; vertical-align: top; white-space: pre-wrap; }
td, pre { overflow-wrap: anywhere; } pre { white-space: pre-wrap; }`;

/** @type {(at: ?string) => ?string} */
const time = at => at && `${day(at, true)} ${clock(at)}`;

/** @type {(values: string[]) => string} */
const listed = values => values.join(t('comma'));

/** @type {(key: string, rows: Array<Array<?string>>) => HTMLElement[]} */
function section(key, rows) {
  const row = cells => h('tr', {}, cells.map(cell => h('td', {}, cell)));
  return [h('h2', {}, t(`data.${key}`)), rows.length ? h('table', {}, rows.map(row)) : h('p', {}, t('data.none'))];
}

/** @type {(rows: Array<[string, *]>) => Array<[string, string]>} */
const present = rows => rows.filter(([, value]) => ![null, undefined, ''].includes(value)).map(([name, value]) => [name, `${value}`]);

/** @type {(data: Object) => Array<[string, string]>} */
function identity({ state, former_ids: formerIDs, linked_ids: linkedIDs = [], profile }) {
  const values = { ...profile.attributes, ...profile.contacts, ...profile.consents };
  const attribute = ({ name, type }) => [fieldName(name), typeof values[name] === 'boolean' ? truthName(type, values[name]) : values[name]];
  const ids = [[t('data.ids'), listed([state.customer_id, ...formerIDs])], [t('data.linked'), listed(linkedIDs)]];
  return present([...ids, ...(names.attributes ?? []).map(attribute)]);
}

/** @type {(data: Object) => Array<[string, string]>} */
const summary = ({ state, profile }) =>
  present([
    [t('data.first'), time(state.first_seen)],
    [t('data.last'), time(state.last_event)],
    [t('data.count'), num(state.orders_total)],
    [t('data.spend'), exactMoney(state.spend_total)],
    ...names.ladders.map(({ name }) => [ladderName(name), state[name] && rungName(name, state[name])]),
    [t('data.warnings'), listed(state.warnings.map(warningName))],
    [t('data.tags'), listed((profile.tags ?? []).map(tagName))],
    [t('risk'), typeof state.scores?.churn_risk === 'number' ? pct(state.scores.churn_risk) : null],
  ]);

/** @type {(order: Object) => string[]} */
function orderRow({ at, amount, refunded, values = {} }) {
  const lists = Object.entries(values).map(([name, some]) => [name, listed([some].flat())]),
    details = lists.filter(([, text]) => text).map(([name, text]) => fieldName(name) + t('colon') + text);
  return [time(at), exactMoney(amount), [refunded && t('refunded'), ...details].filter(Boolean).join('\n')];
}

/** @type {(change: Object) => string[]} */
const changeRow = ({ at, ladder, to, warning, resolved }) =>
  warning
    ? [time(at), warningName(warning), t(resolved ? 'ahead.resolved' : 'ahead.raised')]
    : [time(at), ladderName(ladder), rungName(ladder, to)];

/** @type {(data: Object) => string} The browser serialises the elements, so a customer's text stays text. */
export function personalDataPage(data) {
  const head = h('head', {}, h('meta', { charset: 'utf-8' }), h('title', {}, t('data.title')), h('style', {}, STYLE));
  const body = h(
    'body',
    {},
    h('h1', {}, t('data.title')),
    h('p', {}, t('data.lead', { time: time(data.as_of), zone: names.zone })),
    section('identity', identity(data)),
    section('summary', summary(data)),
    h('p', {}, t('data.meaning')),
    section('orders', data.orders.map(orderRow)),
    section('history', data.history.map(changeRow)),
    section('campaigns', data.campaigns.map(({ at, playbook }) => [time(at), playbookName(playbook)])),
    section('calls', data.calls.map(({ at, outcome, note }) => [time(at), outcome && t(`outcome.${outcome}`), note])),
    section('omitted', data.omitted.map(what => [t(`data.omitted.${what}`)])),
    h('details', {}, h('summary', {}, t('data.json')), h('pre', {}, JSON.stringify(data, null, 2))),
  );
  return `<!doctype html>\n${h('html', { lang: document.documentElement.lang }, head, body).outerHTML}\n`;
}
