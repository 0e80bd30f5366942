// Saved segments: saving, comparing and deleting one.
import { session, ask, change, filter, href, isFiles, may, renew, unscoped } from './api.js';
import { h, t, day, identifier, money, num, ordered, pct, rung, plainTable, caution, sum } from './ui.js';
import { builder } from './builder.js';
import { inputField, InvalidField, openDialog } from './dialog.js';
import { editButton, loadEdits, mayManage, review } from './edits.js';
import { inWords } from './meaning.js';

/** @typedef {{id: number, name: string, where: string, author: ?string, time: string, problem?: string}} Segment */

const TAG_NAME = /^[a-z][a-z0-9_]{0,63}$/;

const maySave = () => Boolean(session.segments) && may('export');

/** @type {(q: Object<string, string>) => void} Lists the customers of these filters alone. */
function showCustomers(q) {
  const before = location.hash;
  location.hash = href('customers', { ...unscoped(), ...q });
  if (location.hash === before) renew();
}

/** @type {(method: string, parameters: Partial<Segment>) => Promise<void>} */
const store = (method, parameters) =>
  ask('segments', parameters, method === 'POST' ? {} : undefined, method).catch(error => {
    if (error.status !== 409) throw error;
    renew();
    throw new InvalidField(error.problem.parameter, t(`segment.conflict.${error.problem.parameter}`));
  });

/** @type {(value?: string) => HTMLElement} */
const nameField = value =>
  inputField('name', t(isFiles() ? 'segment.name.files' : 'segment.name'), { value, maxlength: 40 });

/** @type {(where: string) => (HTMLElement | false)} Saves a finished rule as a segment, and lists its customers. */
export const saveButton = where =>
  maySave() &&
  editButton(t('groups.save'), 'text', () =>
    openDialog({ title: t('segment.new'), action: t('save'), fields: [nameField()] }, async values => {
      const name = values.name.trim();
      if (!name) throw new InvalidField('name', t('segment.name.wanted'));
      await store('POST', { name, where });
      showCustomers({ segment: name });
    }),
  );

/** @type {(segment: Partial<Segment>) => void} */
function edit({ id, name: value, where }) {
  const { element, rule } = builder(where ?? ''),
    fields = [element, maySave() && nameField(value)],
    actions = maySave() ? { action: t('save'), alternative: t('segment.try') } : { action: t('segment.show') };
  openDialog({ title: t(id ? 'segment.edit' : 'segment.new'), ...actions, fields }, async (values, isTrial) => {
    const [name, where] = [isTrial ? undefined : values.name?.trim(), rule()];
    if (name === '') throw new InvalidField('name', t('segment.name.wanted'));
    await (name ? store('POST', { id, name, where }) : ask('count', { where }));
    showCustomers(name ? { segment: name } : { rule: where });
  });
}

/** @type {(segment: Segment) => void} */
function remove({ id, name }) {
  const content = { title: t('segment.delete.title', { name }), text: t('segment.delete.text'), action: t('delete') };
  openDialog(content, () => store('DELETE', { id }).then(() => change({ segment: null })));
}

/** @type {(segment: Segment) => Promise<void>} Copies the segment's rule to a tag, which the daemons maintain. */
async function makeTag({ name: label, where: when }) {
  const { revision, objects } = await loadEdits(),
    title = t('segment.tag'),
    fields = [inputField('name', t('segment.tag.name'), { value: identifier(label) })];
  openDialog({ title, text: t('segment.tag.text'), action: t('edit.next'), fields }, ({ name }) => {
    if (!TAG_NAME.test(name)) throw new InvalidField('name', t('segment.tag.invalid'));
    const isTaken = objects.some(each => each.kind === 'tag' && each.name === name),
      body = () => isTaken && caution(t('segment.tag.taken'));
    return review({ revision, changes: [{ kind: 'tag', name, definition: { name, when } }] }, { title, body });
  });
}

/** @type {(where?: string) => Promise<[*, string][]>} A selection's figures, each with its label. */
async function figures(where) {
  const sums = ['spend(365d)', 'orders(365d)'].map(sum => ask('count', { where, sum })),
    [{ ladders }, spend, orders] = await Promise.all([ask('overview', { where }), ...sums]),
    ratio = (part, whole, format) => (+whole ? format(part / whole, 1) : '–');
  const shares = ({ name, rungs }) => {
    const buyers = sum(rungs, 'customers'),
      share = key => ratio(rungs.find(one => one.rung === key)?.customers ?? 0, buyers, pct);
    return ordered(name).map(key => [rung(name, key), share(key)]);
  };
  return [
    [t('nav.customers'), num(spend.total)],
    [t('kpi.revenue'), money(spend.sum)],
    [t('segment.spend'), ratio(spend.sum, spend.total, money)],
    [t('segment.orders'), ratio(orders.sum, orders.total, num)],
    [t('segment.order.value'), ratio(spend.sum, orders.sum, money)],
    ...ladders.slice(0, 1).flatMap(shares),
  ];
}

/** @type {(segment: Segment) => Promise<void>} */
async function compare({ name, where }) {
  const [own, all] = await Promise.all([figures(where), figures()]),
    title = t('segment.compare'),
    heads = [t('segment.figure'), name, t('segment.none')],
    columns = heads.map((head, i) => ({ head, num: i > 0, cell: row => row[i] })),
    rows = own.map((row, i) => [...row, all[i][1]]),
    fields = [plainTable(title, columns, rows)],
    text = t('segment.compare.text');
  openDialog({ title, text, action: t('segment.show'), fields }, () => showCustomers({ segment: name }));
}

/** @type {(q: Object<string, string>) => HTMLElement} Opens the builder with the view's filters as its conditions. */
export const newSegmentButton = q => editButton(t('segment.new'), null, () => edit(filter({ ...q, segment: null })));

/** @type {(segment?: Segment) => ?HTMLElement} */
export const segmentDescription = segment =>
  segment && !segment.problem
    ? h('span', { class: 'aside' }, inWords(segment.where), segment.author && ` · ${segment.author}, ${day(segment.time)}`)
    : null;

/** @type {(segment?: Segment) => Array} The items of a menu. */
export function segmentActions(segment) {
  if (!segment) return [];
  const button = (key, act, kind) => editButton(t(key), kind, () => act(segment));
  return [
    !segment.problem && [button('segment.compare', compare), mayManage() && button('segment.tag', makeTag)],
    maySave() && [button('segment.edit', edit), button('segment.delete', remove, 'problem')],
  ];
}
