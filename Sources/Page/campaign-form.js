// The one form that makes or changes a playbook or a one-off campaign. It is a view, with its preview beside it.
import { names, segments, session, ask, href, isDemo, learn, loadSegments, membersOf, scope } from './api.js';
import { h, t, plainButton, small, bestName, day, icon, ladderName, ordered, ownName, playbookName, rungName, topTier, whose } from './ui.js';
import { triggered } from './audience.js';
import { draftOf, isOnce, localTime, nextVariant, templateValues, triggerKey } from './campaign-draft.js';
import { valuesOf, variantsOf, VARIOUS } from './campaign-draft.js';
import { FLOW_EVENT, isMarketing, previewOf } from './campaign-preview.js';
import { attempt, inputField, InvalidField, selectField } from './dialog.js';
import { apply, confirmation, loadEdits, mayManage } from './edits.js';
import { inWords } from './meaning.js';
import { holdoutField, measuringFields } from './one-off.js';
import { isChangeable, latestDefinition, nobodyQuestion, playbooksOf } from './playbooks.js';
import { templates } from './templates.js';
import { fold } from './uplift.js';

/** @typedef {import('./campaign-draft.js').Form} Form */

const MOST_VARIANTS = 8;

// What has been typed outlasts a refresh and a change of language, until the manager leaves the form.
let opened = null;
addEventListener('hashchange', () => (opened = null));

/** @type {(edits: Object, q: Object<string, string>) => import('./campaign-draft.js').Values} */
function firstValues({ destinations }, q) {
  const selection = q.where ?? scope(q),
    segment = segments.find(({ where }) => `(${where})` === selection);
  return {
    name: segment ? `${segment.name} ${day(Date.now())}` : '',
    trigger: 'now',
    // A message cannot be taken back, so the form does not choose everybody by itself.
    audience: segment?.where ?? selection,
    to: destinations[0]?.name ?? '',
    holdout: '20',
    unit: 'd',
    variants: variantsOf({}),
    ...Object.fromEntries(['template', 'time', 'wait', 'again', 'days', 'margin'].map(key => [key, ''])),
  };
}

/** @type {(q: Object<string, string>) => Promise<Form | {problem: string}>} */
async function open(q) {
  if (!mayManage()) return { problem: 'refusal.role' };
  const [edits, { campaigns, defaults }] = await Promise.all([loadEdits(), ask('campaigns'), loadSegments(q), learn()]),
    { change: id = null, correct: corrects = null } = q,
    playbook = playbooksOf(edits).find(({ name }) => name === id),
    known = [...campaigns, ...playbooksOf(edits)].map(each => each.playbook ?? each.name),
    earlier = edits.history.flatMap(({ changes }) => changes).filter(({ kind }) => kind === 'playbook'),
    stopped = latestDefinition(edits, corrects);
  if (id ? !(playbook && isChangeable(playbook)) : corrects && !stopped?.trigger.once) return { problem: 'form.gone' };
  // The same salt holds the same customers out, so that neither result is spoiled.
  const base = id ? playbook.definition : corrects ? { salt: corrects, ...stopped } : {},
    values = id || corrects ? valuesOf(edits, id ?? corrects, base) : firstValues(edits, q);
  if (corrects) Object.assign(values, { name: t('form.corrected', { name: values.name }), trigger: 'now', time: '' });
  return {
    edits,
    id,
    corrects,
    base,
    values,
    first: { ...values },
    defaults,
    taken: [...known, ...earlier.map(({ name }) => name), ...(names.campaigns ?? []).map(each => each.playbook)],
    otherNames: known.filter(name => name !== id).map(playbookName),
  };
}

const hint = words => h('p', { class: 'small hint' }, words);

/** @type {(form: Form) => Array} A template that the shop lacks data for says so, and fills nothing in. */
function templateField({ edits, values: { template } }) {
  const all = templates(edits, topTier()),
    missing = all[template]?.missing,
    options = [['', t('form.template.none')], ...Object.keys(all).map(key => [key, t(`template.${key}`)])];
  return [
    selectField('template', t('playbook.template'), options, template),
    template && hint(t(missing ? 'playbook.missing' : `audience.${template}`, { x: missing || bestName() })),
  ];
}

/** @type {(form: Form) => void} A template leaves a name that the manager has typed. */
function fillIn({ edits, values, isNamed }) {
  if (!values.template || templates(edits, topTier())[values.template].missing) return;
  const kept = { audience: values.audience ?? '', ...(isNamed && { name: values.name }) };
  Object.assign(values, templateValues(edits, values.template), kept);
}

/** @type {(form: Form) => HTMLElement} A playbook cannot become a one-off campaign, or the reverse. */
function triggerField({ id, corrects, values, first }) {
  const moves = names.ladders.flatMap(({ name: ladder }) =>
    ['to', 'from'].flatMap(side => ordered(ladder).map(rung => ({ ladder, [side]: rung }))),
  );
  const triggers = [...names.warnings.map(({ name }) => ({ warning: name })), ...moves].concat(
    (names.tags ?? []).map(({ name }) => ({ tag: name })),
  );
  const keys = new Set([...triggers.map(triggerKey), ...[first, values].flatMap(each => (isOnce(each) ? [] : each.trigger))]),
    once = ['now', 'later'].map(key => [key, t(`form.${key}`)]),
    automatic = [...keys].map(key => [key, triggered(JSON.parse(key))]),
    groups = [[t('kind.one_off'), once], [t('form.automatic'), automatic]];
  const options = id || corrects ? (isOnce(values) ? once : automatic) : groups;
  return selectField('trigger', t('form.trigger'), options, values.trigger);
}

/** @type {(form: Form) => *} */
function timeField({ values }) {
  const time = { type: 'datetime-local', value: values.time, min: localTime(Date.now()) };
  return values.trigger === 'later' && inputField('time', t('form.time', { zone: names.zone }), time);
}

/** @type {(form: Form) => *} */
function timingFields({ values }) {
  if (isOnce(values)) return null;
  const units = [['m', t('form.minutes')], ['h', t('unit.hours')], ['d', t('unit.days')]];
  return h(
    'div',
    { class: 'timing' },
    inputField('wait', t('form.wait'), { value: values.wait, inputmode: 'numeric', placeholder: 0 }),
    selectField('unit', h('span', { class: 'sr' }, t('form.unit')), units, values.unit),
    inputField('again', t('setting.again'), { value: values.again, inputmode: 'numeric', placeholder: 30 }, t('unit.days')),
  );
}

/** @type {(form: Form) => Array} The value is a rule. */
function audienceField({ id, corrects, values, first }) {
  const ladder = names.ladders[0]?.name,
    tiers = ordered(ladder).map(rung => [membersOf(ladder, rung), rungName(ladder, rung)]),
    saved = segments.filter(({ problem }) => !problem).map(({ where, name }) => [where, name]),
    isOwn = first.audience && ![...tiers, ...saved].some(([rule]) => rule === first.audience);
  const options = [
    isOwn && [first.audience, t(id || corrects ? 'form.audience.kept' : 'form.audience.selection')],
    ['', t('segment.none')],
    tiers.length && [ladderName(ladder), tiers],
    saved.length && [t('segment'), saved],
  ];
  const field = selectField('audience', t('audience'), options.filter(Boolean), values.audience);
  if (values.audience === null)
    field.querySelector('select').prepend(h('option', { disabled: true, selected: true }, t('form.audience.choose')));
  return [field, values.audience && !tiers.some(([rule]) => rule === values.audience) && hint(inWords(values.audience))];
}

/** @type {(form: Form) => Array} Only on Kafka can the shop's own software read the actions without a destination. */
function destinationField({ edits, values, first }) {
  const hasKafka = !session.commands && !isDemo();
  const options = [
    first.to === VARIOUS && [VARIOUS, t('form.to.various')],
    ...edits.destinations.map(({ name }) => [name, ownName(name)]),
    (hasKafka || !first.to) && ['', t(hasKafka ? 'form.to.own' : 'form.to.none')],
  ];
  const advice = edits.destinations.length ? 'oneoff.to' : 'oneoff.no.destination';
  const event = isMarketing(edits, values.to) && [' ', t('form.event.hint', { event: FLOW_EVENT })];
  return [selectField('to', t('setting.to'), options.filter(Boolean), values.to), hint([t(advice), event])];
}

/** @type {(variants: Object[], index: number, key: string, label: string, attributes: Object, unit?: string) => HTMLElement} */
function variantField(variants, index, key, label, attributes, unit) {
  const which = variants.length > 1 ? t('form.variant', { name: ownName(variants[index].name) }) + t('colon') : '';
  return inputField(`${key}-${index}`, which + label, { value: variants[index][key], ...attributes }, unit);
}

/** @type {(form: Form, redraw: (focus: string) => void) => Array} */
function variantFields({ values }, redraw) {
  const { variants } = values,
    button = (label, next, focus) => {
      const onclick = () => {
        // Typing replaces the list without a redraw, so `variants` may lack what has been typed.
        values.variants = next(values.variants);
        redraw(focus);
      };
      return h('button', { type: 'button', class: 'text', onclick }, label);
    };
  const offer = (variant, index) => {
    const remove = [t('edit.remove'), whose(ownName(variant.name))];
    return h(
      'div',
      { class: 'variant' },
      variantField(variants, index, 'code', t('playbook.code'), { maxlength: 100 }),
      variants.length > 1 && button(remove, typed => typed.toSpliced(index, 1), 'code-0'),
    );
  };
  return [
    variants.map(offer),
    variants.length < MOST_VARIANTS &&
      button(t('form.variant.add'), typed => [...typed, nextVariant(typed)], `code-${variants.length}`),
  ];
}

/** @type {(form: Form) => HTMLElement} */
function costFields({ values: { variants } }) {
  const cost = (key, index) =>
    variantField(variants, index, key, t(`oneoff.${key}`), { inputmode: 'decimal', placeholder: 0 }, names.currency);
  const fields = variants.map((_, index) => [cost('cost', index), cost('cost_per_order', index)]);
  return [h('div', { class: 'pairs' }, fields), hint(t('oneoff.advice'))];
}

/** @type {(form: Form) => import('./edits.js').Draft} */
function checkedDraft(form) {
  const { name, to, template } = form.values,
    isRenamed = !form.id || name !== form.first.name,
    missing = templates(form.edits, topTier())[template]?.missing;
  if (missing) throw new InvalidField('template', t('playbook.missing', { x: missing }));
  if (isRenamed && form.otherNames.includes(name.trim())) throw new InvalidField('name', t('oneoff.taken'));
  if (!to && !form.id && (session.commands || isDemo())) throw new InvalidField('to', t('oneoff.no.destination'));
  return draftOf(form);
}

/**
 * Words the server's refusal of a name. If a scheduled campaign has gone out while its form was open, the server refuses
 * even its unchanged name, and the manager is told that it has been sent.
 * @type {(form: Form, error: Error, key: string) => Error}
 */
function nameRefusal({ id, values, first }, error, key) {
  if (error.status !== 409 || error.problem.parameter !== 'name') return error;
  return id && values.name === first.name ? new InvalidField('', t('form.gone')) : new InvalidField('name', t(key));
}

/** @type {(form: Form) => Promise<string>} Returns what to tell the manager. */
async function sendTest(form) {
  // A test reaches no audience, so it needs none.
  const draft = draftOf({ ...form, values: { ...form.values, audience: form.values.audience ?? '' } });
  const { sent } = await ask('edits/test', {}, draft).catch(error => {
    throw error.status === 502 ? new InvalidField('', t('form.test.failed', { x: error.message })) : error;
  });
  const destinations = new Set(sent.map(({ destination }) => ownName(destination)));
  const words = { n: sent.length, to: [...destinations].join(t('comma')) };
  if (sent.every(each => each.to_test_address)) return t('form.test.sent.address', words);
  const canBeSet = session.settings && sent.some(({ destination }) => isMarketing(form.edits, destination));
  return t('form.test.sent', words) + (canBeSet ? ` ${t('form.test.set')}` : '');
}

/** @type {(form: Form, draft: import('./edits.js').Draft, confirm: boolean) => Promise<void>} */
async function save(form, draft, confirm) {
  await apply({ ...draft, confirm }).catch(error => {
    const isSend = !form.id && isOnce(form.values);
    // A failed request may still have taken effect. Only the same name keeps a retry from sending twice.
    if (isSend && error.isPassing) throw new InvalidField('', t('oneoff.unconfirmed'));
    throw nameRefusal(form, error, isSend ? 'oneoff.sent.before' : 'oneoff.taken');
  });
  // The names now include the campaign. If they cannot be read, it has still been saved.
  await learn().catch(() => {});
  location.hash = href('campaigns');
}

/** @type {(form: Form, draft: import('./edits.js').Draft, preview: Object) => HTMLElement} */
function agreement(form, draft, preview) {
  const { trigger } = form.values,
    [counts] = preview.audience,
    now = counts?.postponed_until ? 'oneoff.send.later' : 'oneoff.send.now',
    action = trigger === 'now' ? now : form.id ? 'save' : trigger === 'later' ? 'form.schedule' : 'playbook.start',
    problem = h('p', { class: 'problem', role: 'alert' });
  const onsubmit = event => {
    event.preventDefault();
    attempt(node, problem, () => save(form, draft, preview.needs_confirmation));
  };
  // The focus starts on the text, so that a repeated Enter sends nothing.
  const node = h(
    'form',
    { onsubmit, tabindex: -1, 'aria-label': t('edit.next') },
    previewOf(form, draft, preview),
    confirmation(preview),
    trigger !== 'now' && nobodyQuestion(preview),
    problem,
    (trigger !== 'now' || counts.reached > 0) && h('button', { class: 'primary' }, t(action)),
  );
  return node;
}

/** @type {(form: Form) => HTMLElement} */
function formView(form) {
  const { values } = form,
    isBlank = !form.id && !form.corrects,
    [fields, panel] = [h('div', {}), h('section', { class: 'card outcome' })],
    problem = h('p', { class: 'problem', role: 'alert' }),
    tested = h('p', { class: 'small', role: 'status' }),
    next = h('button', { class: 'primary' }, t('edit.next'));
  // A preview is of one draft, so any change withdraws it.
  const show = previewed => {
    form.previewed = previewed;
    next.hidden = Boolean(previewed);
    panel.classList.toggle('unfilled', !previewed);
    panel.replaceChildren(h('h2', {}, t('edit.next')), previewed ? agreement(form, ...previewed) : small(t('form.preview.hint')));
  };
  const part = (...content) => h('div', { class: 'form-part' }, content.flat().filter(Boolean));
  const draw = () => {
    const rest = part(holdoutField(values.holdout), timingFields(form), costFields(form), measuringFields(form.defaults, values)),
      more = Object.assign(fold(t('form.measuring'), t('form.title'), rest), { open: fields.querySelector('details')?.open });
    fields.replaceChildren(
      part(isBlank && templateField(form), inputField('name', t('oneoff.name'), { value: values.name, maxlength: 80 })),
      part(audienceField(form), triggerField(form), timeField(form)),
      part(destinationField(form), variantFields(form, redraw)),
      more,
    );
  };
  const redraw = focus => {
    draw();
    show(null);
    node.elements.namedItem(focus).focus();
  };
  const oninput = ({ target: { name, value, tagName } }) => {
    const [key, index] = name.split('-');
    if (index) values.variants = values.variants.with(index, { ...values.variants[index], [key]: value });
    else values[key] = value;
    if (key === 'name') form.isNamed = value !== '';
    if (key === 'template') fillIn(form);
    tested.textContent = '';
    if (tagName === 'SELECT') redraw(name);
    else show(null);
  };
  const onsubmit = event => {
    event.preventDefault();
    attempt(node, problem, async () => {
      const [draft, typed] = [checkedDraft(form), JSON.stringify(values)];
      const preview = await ask('edits/preview', {}, draft).catch(error => {
        throw nameRefusal(form, error, 'oneoff.taken');
      });
      if (typed !== JSON.stringify(values)) return;
      show([draft, preview]);
      panel.lastChild.focus({ preventScroll: true });
      panel.scrollIntoView({ block: 'nearest' });
    });
  };
  const onclick = () =>
    attempt(node, problem, async () => {
      tested.textContent = '';
      if (!values.to) throw new InvalidField('to', t('form.test.nowhere'));
      tested.textContent = await sendTest(form);
    });
  const buttons = h('div', { class: 'buttons' }, plainButton(t('form.test'), onclick), next),
    node = h('form', { class: 'card', novalidate: true, oninput, onsubmit }, fields, problem, tested, buttons);
  draw();
  show(form.previewed);
  return h('div', { class: 'compose' }, node, panel);
}

export default {
  async load({ q }) {
    opened ??= open(q).catch(error => {
      opened = null;
      throw error;
    });
    return { form: await opened };
  },
  figures: () => true,
  render({ form }) {
    // A refused draft refreshes the view, which must go on showing why it was refused.
    const { lang } = document.documentElement;
    if (!form.problem && form.lang !== lang) Object.assign(form, { lang, view: formView(form) });
    const title = form.id ? t('edit.changed', { name: form.first.name }) : t('form.title'),
      back = h('p', { class: 'crumbs' }, icon('left', 12), h('a', { href: href('campaigns') }, t('nav.campaigns')));
    return h(
      'div',
      { class: 'stack' },
      h('header', {}, back, h('h1', {}, title)),
      form.problem ? h('p', {}, t(form.problem)) : form.view,
    );
  },
};
