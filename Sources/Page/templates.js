// The playbook templates, and the edits that start them. It imports nothing, so that tests can run it without a browser.

/**
 * @typedef {import('./edits.js').Edits} Edits
 * @typedef {import('./edits.js').Edit} Edit
 * @typedef {{name: string, top: string}} Tiers The names of the first ladder and of its best rung.
 * @typedef {Object} Template The keys of a playbook, and these:
 * @property {string} [tagRule] The rule of the trigger's tag, for a shop that lacks that tag.
 * @property {string | false} [missing] What the configuration must have first.
 */

export const REMINDER_TAG = 'losing_top_tier';
const VALUE = String.raw`(?:orders|spend|average|recency|idle|since_order|activity|[a-z]+_score)\w*(?:\(\w+\))?`,
  COMPARED = new RegExp(String.raw`(?:^|[&|])[\s(]*${VALUE}(?=\s*([<>])(?![\s=(]*(?:-|since)))`, 'g');

/** @type {(objects: Edit[], kind: string, name?: string) => (Object | undefined)} */
export const definitionOf = (objects, kind, name) =>
  objects.find(each => each.kind === kind && each.name === name)?.definition;

/** @type {(kind: string, definition: {name: string}) => Edit} */
const edit = (kind, definition) => ({ kind, name: definition.name, definition });

/** @type {(rule: string, margin?: string) => string} Any but a plain comparison stays strict, and so reminds early. */
const withMargin = (rule, margin) =>
  margin > 1 && !/!\s*\(/.test(rule)
    ? rule.replace(COMPARED, (text, sign) => `${text} ${sign === '>' ? '*' : '/'} ${margin}`)
    : rule;

/**
 * No trigger sees a pending downgrade, so this rule restates it: on the best rung, but no longer qualified for it.
 * @type {(objects: Edit[], tiers: Tiers) => string}
 */
function losingRule(objects, { name, top }) {
  const { rungs, margin } = definitionOf(objects, 'ladder', name),
    index = rungs.findIndex(rung => rung.name === top),
    reasons = rungs.slice(0, index).map(({ when }) => when);
  if (rungs[index]?.when) reasons.push(`!(${withMargin(rungs[index].when, margin)})`);
  return `${name} == ${JSON.stringify(top)} && (${reasons.join(' || ')})`;
}

/** @type {(objects: Edit[], tiers: Tiers) => Edit[]} The tag and the grace period that the downgrade reminder lacks. */
export function reminderEdits(objects, tiers) {
  const [ladder, when] = [definitionOf(objects, 'ladder', tiers.name), losingRule(objects, tiers)];
  return [
    definitionOf(objects, 'tag', REMINDER_TAG)?.when !== when && edit('tag', { name: REMINDER_TAG, when }),
    !parseFloat(ladder.grace) && edit('ladder', { ...ladder, name: tiers.name, grace: '14d' }),
  ].filter(Boolean);
}

/** @type {(edits: Edits, tiers: ?Tiers, changes: Edit[]) => Edit[]} Makes the reminder's tag follow a changed ladder. */
export function withReminder({ objects }, tiers, changes) {
  const hasTag = list => definitionOf(list, 'tag', REMINDER_TAG);
  if (!definitionOf(changes, 'ladder', tiers?.name) || !hasTag(objects) || hasTag(changes)) return changes;
  return [...changes, ...reminderEdits([...changes, ...objects], tiers).filter(({ kind }) => kind === 'tag')];
}

/** @type {(edits: Edits, tiers: ?Tiers) => Object<string, Template>} */
export function templates({ objects, declared: { attributes, actions } }, tiers) {
  const tagged = (tag, tagRule) => ({ trigger: { tag }, tagRule }),
    isOurs = (tag, rule) => (definitionOf(objects, 'tag', tag)?.when ?? rule) === rule;
  const silent = (tag, orders, days) => {
    const rule = `orders_total ${orders} && recency >= ${days}`;
    // A refund can give the tag long after that day, to a customer who did order again.
    return { ...tagged(tag, rule), ...(isOurs(tag, rule) && { when: `recency < ${days + 7}` }) };
  };
  const missing = !tiers && 'preset: adaptive',
    born = Object.keys(attributes).find(name => attributes[name] === 'date' && /born|birth|^dob$/.test(name)),
    cart = ['cart', 'add_to_cart'].find(name => actions.includes(name)),
    lapse = definitionOf(objects, 'warning', 'overdue')
      ? { trigger: { warning: 'overdue' } }
      : silent('lapsed', '>= 2', 60);
  return {
    win_back: { ...lapse, again: '60d' },
    second_order: { ...silent('one_order_only', '== 1', 14), again: '365d' },
    downgrade_reminder: { trigger: { tag: REMINDER_TAG }, again: '90d', missing },
    top_tier_welcome: { trigger: { ladder: tiers?.name, to: tiers?.top }, again: '365d', missing },
    abandoned_cart: {
      ...tagged('abandoned_cart', `since("${cart}") >= 1h && since("${cart}") < 7d && !ordered_since("${cart}")`),
      again: '7d',
      missing: !cart && 'actions: [cart]',
    },
    birthday: {
      ...tagged('birthday_soon', `anniversary(customer.${born}, 7d)`),
      again: '300d',
      on_order: 'continue',
      missing: !born && 'attributes: { born: date }',
    },
  };
}

/** @type {(edits: Edits, tiers: ?Tiers, template: Template, choices: {name: string}) => Edit[]} */
export function startingEdits({ objects }, tiers, { tagRule, ...keys }, choices) {
  const [{ tag }, changes] = [keys.trigger, [edit('playbook', { name: choices.name, ...keys, ...choices })]];
  if (tagRule && !definitionOf(objects, 'tag', tag)) changes.push(edit('tag', { name: tag, when: tagRule }));
  return tag === REMINDER_TAG ? [...changes, ...reminderEdits(objects, tiers)] : changes;
}
