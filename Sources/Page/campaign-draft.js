// Converts between the campaign form's values and a playbook's definition. It writes only the values that the manager
// has changed, so a definition keeps whatever the form does not show.
import { t, calendar, clock, identifier, playbookName, topTier } from './ui.js';
import { InvalidField } from './dialog.js';
import { unambiguous } from './numbers.js';
import { costOf, daysOf, holdoutOf, marginOf, readNumber } from './one-off.js';
import { startingEdits, templates } from './templates.js';

/**
 * @typedef {import('./edits.js').Edits} Edits
 * @typedef {{name: string, code: string, cost: string, cost_per_order: string, arm: Object}} Variant
 *   `arm` is its present definition.
 * @typedef {Object<string, string> & {variants: Variant[]}} Values The text of each control. `trigger` is `now`,
 *   `later` or a key from `triggerKey`, and `audience` is a rule, or null until the manager has chosen one.
 * @typedef {Object} Form
 * @property {Edits} edits As they were when the form was opened.
 * @property {string[]} taken The identifiers of all campaigns.
 * @property {?string} id The playbook that is being changed.
 * @property {?string} corrects The stopped campaign that a new one is filled in from.
 * @property {Object} base The definition of either, or an empty one.
 * @property {Values} values
 * @property {Values} first The values that the form began with.
 * @property {string[]} otherNames The names that other campaigns go by.
 * @property {Object} defaults The shop's window and margin.
 * @property {boolean} [isNamed] Whether the manager has typed a name.
 * @property {HTMLElement} [view] The form as it is drawn, in the language `lang`.
 * @property {?Array} [previewed] The draft whose preview is shown, and that preview.
 */

/** The destination of a playbook whose arms have different ones. */
export const VARIOUS = '*';
const MINUTES = { s: 1 / 60, m: 1, h: 60, d: 1440, w: 10080 },
  MOST_DAYS = 400;

/** @type {(values: Values) => boolean} */
export const isOnce = ({ trigger }) => trigger === 'now' || trigger === 'later';

/** @type {(trigger: Object) => string} Equal triggers have equal keys. */
export const triggerKey = trigger => JSON.stringify(trigger, ['warning', 'tag', 'ladder', 'from', 'to']);

/** @type {(edits: Edits, key: string) => import('./templates.js').Template} What a trigger needs to work as meant. */
export const templateOf = (edits, key) =>
  Object.values(templates(edits, topTier())).find(({ trigger, missing }) => !missing && triggerKey(trigger) === key) ?? {};

/** @type {(time: number | string) => string} The shop's time, as a field for a date and a time has it. */
export function localTime(time) {
  const { year, month, day } = calendar(time);
  return `${new Date(Date.UTC(year, month - 1, day)).toISOString().slice(0, 10)}T${clock(time)}`;
}

/** @type {(text: string) => string} Reverses `localTime`. The second step corrects for a change of the clocks. */
function sendTime(text) {
  const wanted = Date.parse(`${text}Z`),
    closer = time => time + wanted - Date.parse(`${localTime(time)}Z`),
    time = wanted && closer(closer(wanted));
  if (time > Date.now()) return new Date(time).toISOString();
  throw new InvalidField('time', t('form.time.invalid'));
}

/** @type {(duration: string | undefined, unit: string) => string} */
function inUnit(duration, unit) {
  const [, n, own] = duration?.match(/^(\d+)\s*([smhdw])$/) ?? [];
  return n ? String(+((n * MINUTES[own]) / MINUTES[unit]).toFixed(2)) : '';
}

/** @type {(field: string, text: string, unit: string) => ?string} The configuration takes whole numbers only. */
function durationOf(field, text, unit) {
  const n = readNumber(field, text, unit === 'm' ? 'min' : unit),
    minutes = Math.round(n * MINUTES[unit]),
    whole = [unit, 'h', 'm'].find(each => minutes % MINUTES[each] === 0);
  if (minutes > MOST_DAYS * MINUTES.d) throw new InvalidField(field, t('form.too.long', { n: MOST_DAYS }));
  return n === null ? null : minutes / MINUTES[whole] + whole;
}

/** @type {(share?: string) => string} The configuration accepts both 20% and 0.2. */
const inPercent = share => (share ? String(+(parseFloat(share) * (/[%％]/.test(share) ? 1 : 100)).toFixed(2)) : '');

/** @type {(cost?: string | number) => string} */
const amount = cost => unambiguous(String(cost ?? ''));

/** @type {(definition: Object) => Variant[]} */
export const variantsOf = definition =>
  (definition.arms?.length ? definition.arms : [{ name: 'A' }]).map(arm => ({
    name: arm.name,
    code: arm.with?.code ?? definition.with?.code ?? '',
    cost: amount(arm.cost ?? definition.cost),
    cost_per_order: amount(arm.cost_per_order ?? definition.cost_per_order),
    arm,
  }));

/** @type {(variants: Variant[]) => Variant} It is like the last one, but has no offer yet. */
export const nextVariant = variants => ({
  ...variants.at(-1),
  name: [...'ABCDEFGHI'].find(letter => !variants.some(({ name }) => name === letter)),
  code: '',
});

/** @type {(edits: Edits, id: string, definition: Object) => Values} */
export function valuesOf(edits, id, definition) {
  const { trigger, when = '', wait, again, holdout, measure } = definition,
    key = trigger.once ? 'later' : triggerKey(trigger),
    own = templateOf(edits, key).when,
    isJoined = own && when.startsWith(`${own} && (`) && when.endsWith(')'),
    variants = variantsOf(definition),
    destinations = new Set(variants.map(({ arm }) => arm.to ?? definition.to ?? '')),
    unit = wait?.match(/[mhd]$/)?.[0] ?? 'd';
  return {
    name: playbookName(id),
    trigger: key,
    time: trigger.once ? localTime(trigger.once) : '',
    audience: when === own ? '' : isJoined ? when.slice(`${own} && (`.length, -1) : when,
    wait: inUnit(wait, unit),
    unit,
    again: inUnit(again, 'd'),
    to: destinations.size > 1 ? VARIOUS : [...destinations][0],
    holdout: inPercent(holdout) || '0',
    days: inUnit(measure?.for, 'd'),
    margin: inPercent(measure?.margin),
    variants,
  };
}

/** @type {(edits: Edits, key: string) => Object<string, string>} The values that a template fills in. */
export function templateValues(edits, key) {
  const { trigger, again } = templates(edits, topTier())[key];
  return { name: t(`template.${key}`), trigger: triggerKey(trigger), again: inUnit(again, 'd') };
}

/** @type {(object: Object, changes: Object) => Object} An empty value removes its key. */
function changed(object, changes) {
  const isEmpty = value => !value || (typeof value === 'object' && !Object.keys(value).length);
  return Object.fromEntries(Object.entries({ ...object, ...changes }).filter(([, value]) => !isEmpty(value)));
}

/** @type {(definition: Object, variants: Variant[]) => Object} */
function withVariants(definition, variants) {
  const filled = (target, { code = '', cost = '', cost_per_order: perOrder = '' }, index) =>
    changed(target, {
      with: changed(target.with, { code: code.trim() }),
      cost: costOf(`cost-${index}`, cost)?.toString(),
      cost_per_order: costOf(`cost_per_order-${index}`, perOrder)?.toString(),
    });
  if (variants.length === 1 && !definition.arms?.length) return filled(definition, variants[0], 0);
  const arms = variants.map((variant, index) => filled({ ...variant.arm, name: variant.name }, variant, index));
  return { ...filled(definition, {}), arms };
}

/** @type {(form: Form) => Object} Throws an InvalidField. */
function definitionFrom({ edits, id, corrects, base, values, first }) {
  const before = id ? first : corrects ? { ...first, name: '', trigger: '' } : {},
    differs = (...keys) => keys.some(key => JSON.stringify(values[key]) !== JSON.stringify(before[key])),
    [name, { when: own, on_order: onOrder }] = [values.name.trim(), templateOf(edits, values.trigger)];
  let definition = differs('variants') ? withVariants(base, values.variants) : base;
  const set = changes => (definition = changed(definition, changes));
  const measure = (key, value, unit) => set({ measure: changed(definition.measure, { [key]: value && value + unit }) });
  if (!name) throw new InvalidField('name', t('form.name.wanted'));
  if (values.audience === null) throw new InvalidField('audience', t('form.audience.choose'));
  if (differs('name')) set(isOnce(values) ? { with: { ...definition.with, label: name } } : { label: name });
  if (isOnce(values)) {
    if (differs('trigger', 'time')) set({ trigger: { once: values.trigger === 'now' ? 'now' : sendTime(values.time) } });
  } else {
    if (differs('trigger')) set({ trigger: JSON.parse(values.trigger) });
    if (differs('trigger') && onOrder !== templateOf(edits, before.trigger).on_order) set({ on_order: onOrder });
    if (differs('wait', 'unit')) set({ wait: durationOf('wait', values.wait, values.unit) });
    if (differs('again')) set({ again: durationOf('again', values.again, 'd') });
  }
  if (differs('audience', 'trigger'))
    set({ when: own && values.audience ? `${own} && (${values.audience})` : (own ?? values.audience) });
  if (differs('to')) set({ to: values.to, arms: definition.arms?.map(arm => changed(arm, { to: null })) });
  if (differs('holdout')) set({ holdout: `${holdoutOf(values.holdout)}%` });
  if (differs('days')) measure('for', daysOf(values.days), 'd');
  if (differs('margin')) measure('margin', marginOf(values.margin), '%');
  return definition;
}

/** @type {(form: Form) => (string | undefined)} A new playbook's name in events. The server names a one-off campaign. */
function newID({ taken, values, values: { name, template } }) {
  if (isOnce(values)) return undefined;
  const isTemplate = template && name === t(`template.${template}`),
    stem = isTemplate ? template : identifier(name).replace(/^tag_(?=\d)/, '').slice(0, 48) || 'campaign';
  let id = stem;
  for (let n = 2; taken.includes(id); n += 1) id = `${stem}_${n}`;
  return id;
}

/** @type {(form: Form) => import('./edits.js').Draft} The playbook comes first, and then what its trigger needs. */
export function draftOf(form) {
  const { edits, id, base, values } = form,
    { tagRule } = templateOf(edits, values.trigger),
    changes = startingEdits(edits, topTier(), { tagRule, ...definitionFrom(form) }, { name: id ?? newID(form) }),
    keepsTrigger = id && triggerKey(base.trigger) === values.trigger;
  return { revision: edits.revision, file: edits.file, changes: keepsTrigger ? changes.slice(0, 1) : changes };
}
