// Replays a story through each of the page's playbook templates, and checks who gets an action on which day.
// It does the same for the edits that add or split a tier.
// Usage: node templates.mjs RFMD
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import process from 'node:process';
import test from 'node:test';

const load = name =>
    import(`data:text/javascript;base64,${readFileSync(new URL(`../../Sources/Page/${name}`, import.meta.url), 'base64')}`),
  page = load('templates.js');

/** @typedef {Object<string, [Object[], number[]]>} Story Each customer's events, and the days of their actions. */

const DAY = 86_400_000,
  START = Date.UTC(2025, 0, 1),
  declared = { attributes: { marketing: 'consent', born: 'date' }, actions: ['cart'] },
  tiers = { name: 'tier', top: 'gold' };

const time = day => new Date(START + (day + 0.5) * DAY).toISOString(),
  orders = (...days) => days.map(day => ({ day, type: 'purchase', order_id: `o${day}`, amount: '100' })),
  carts = (...days) => days.map(day => ({ day, type: 'click', action: 'cart' })),
  refund = (day, ordered) => ({ day, type: 'refund', order_id: `o${ordered}` }),
  profile = attributes => ({ day: 0, type: 'profile', attributes }),
  // These arrive on day 200.
  imported = events => events.map(event => ({ ...event, arrives: 200 })),
  refusal = profile({ marketing: false });

/** @type {(when: string, settings?: Object) => Object} */
function ladder(when, settings) {
  const rungs = [{ name: 'lost', when: 'recency >= 150' }, { name: 'gold', when }, { name: 'member' }];
  return { kind: 'ladder', name: 'tier', definition: { name: 'tier', rungs, ...settings } };
}

/** @type {(objects: Object[], story: Story) => Object[]} Returns the events. A later object replaces its namesake. */
function replay(objects, story) {
  const configuration = { inputs: [{ topic: 'shop' }], preset: 'none', ...declared },
    folder = mkdtempSync(`${tmpdir()}/rfmd-templates-`);
  for (const { kind, definition } of new Map(objects.map(each => [each.kind + each.name, each])).values())
    configuration[`${kind}s`] = [...(configuration[`${kind}s`] ?? []), definition];
  const input = Object.entries({ clock: [[{ ...profile({}), type: 'click', day: 200 }]], ...story })
    .flatMap(([id, [events]]) => events.map(event => ({ ...event, customer_id: id, occurred_at: time(event.day) })))
    .sort((a, b) => (a.arrives ?? a.day) - (b.arrives ?? b.day))
    .map((event, n) => `${JSON.stringify({ ...event, event_id: `e${n}` })}\n`)
    .join('');
  writeFileSync(`${folder}/rfmd.yaml`, JSON.stringify(configuration));
  const options = ['replay', '-c', `${folder}/rfmd.yaml`, '--until', time(600), '-'],
    { status, stdout, stderr } = spawnSync(process.argv[2], options, { input, encoding: 'utf8' });
  rmSync(folder, { recursive: true });
  assert.equal(status, 0, stderr);
  return stdout.trim().split('\n').map(line => JSON.parse(line));
}

/** @type {(events: Object[], type: string, id: string) => number[]} */
const days = (events, type, id) =>
  events
    .filter(event => event.type === `rfm.${type}.v1` && event.data.customer_id === id)
    .map(({ data }) => Math.floor((Date.parse(data.decided_at) - START) / DAY));

/** @type {(name: string, objects: Object[], story: Story, laterChanges?: Object[]) => Promise<Object[]>} */
async function check(name, objects, story, laterChanges = []) {
  const { startingEdits, templates, withReminder } = await page,
    { missing, ...template } = templates({ objects, declared }, tiers)[name],
    started = [...objects, ...startingEdits({ objects }, tiers, template, { name })],
    events = replay([...started, ...withReminder({ objects: started }, tiers, laterChanges)], story),
    byCustomer = value => Object.fromEntries(Object.keys(story).map(id => [id, value(id)]));
  assert(!missing);
  assert.deepEqual(byCustomer(id => days(events, 'action.due', id)), byCustomer(id => story[id][1]));
  return events;
}

const plain = ladder('orders(90d) >= 2');

test('win-back', () =>
  check('win_back', [plain], {
    lapses: [orders(0, 10), [70]],
    lapsesTwice: [orders(0, 10, 100), [70, 160]],
    ordersInTime: [orders(0, 10, 69), [129]],
    oneOrder: [orders(0), []],
    refuses: [[refusal, ...orders(0, 10)], []],
    imported: [imported(orders(0, 10)), []],
    returnsAnOrder: [[...orders(0, 10, 150), refund(155, 150)], [70]],
  }));

test("win-back on the shop's own warning", () =>
  check('win_back', [plain, { kind: 'warning', name: 'overdue', definition: { name: 'overdue', when: 'recency >= 20' } }], {
    overdueTwiceIn60Days: [orders(0, 25, 100), [20, 120]],
    imported: [imported(orders(0, 10)), []],
  }));

test('second order', () =>
  check('second_order', [plain], {
    oneOrder: [orders(0), [14]],
    ordersInTime: [orders(0, 13), []],
    returnsTheFirst: [[...orders(0), refund(5, 0)], []],
    returnsTheSecond: [[...orders(0, 10), refund(40, 10)], []],
    refuses: [[refusal, ...orders(0)], []],
    imported: [imported(orders(0)), []],
  }));

test('downgrade reminder', async () => {
  const events = await check('downgrade_reminder', [plain], {
    ignoresIt: [orders(0, 50), [90]],
    heedsIt: [orders(0, 50, 100), [90]],
    ordersInTime: [orders(0, 50, 89), [140]],
    secondTime: [orders(0, 50, 300, 310), [90, 390]],
    neverGold: [orders(0), []],
    refuses: [[refusal, ...orders(0, 50)], []],
    imported: [imported(orders(0, 50)), []],
  });
  const drops = events.filter(({ data }) => data.from === 'gold');
  assert.deepEqual(['ignoresIt', 'heedsIt'].map(id => days(drops, 'tier.changed', id)), [[104], [154]]);
});

for (const [rule, day] of Object.entries({
  'spend(90d) >= 500': 100,
  '(recency < 40 && orders_total > 4) || spend(365d) > percentile(spend(365d), 80)': 90,
  'since_order < 40d': 90,
  'orders_total >= 5': 190,
}))
  test(`the reminder comes with the pending downgrade after an edit to ${rule}`, async () => {
    const changes = [ladder(rule, { grace: '30d', margin: '1.25' })],
      events = await check('downgrade_reminder', [plain], { c: [orders(0, 10, 20, 30, 40), [day]] }, changes);
    assert.equal(days(events, 'downgrade.pending', 'c')[0], day);
  });

test('top-tier welcome', () =>
  check('top_tier_welcome', [plain], {
    rises: [orders(0, 10), [10]],
    ordersAgainAtOnce: [orders(0, 10, 10.00001), [10]],
    risesThreeTimes: [orders(0, 10, 120, 130, 400, 410), [10, 410]],
    neverGold: [orders(0), []],
    refuses: [[refusal, ...orders(0, 10)], []],
    imported: [imported(orders(150, 160)), []],
  }));

test('abandoned cart', () =>
  check('abandoned_cart', [plain], {
    leavesThreeCarts: [carts(1, 3, 20), [1, 20]],
    ordersInTime: [[...carts(1), ...orders(1.04)], []],
    returnsTheOrder: [[...carts(1), ...orders(1.01), refund(3, 1.01)], []],
    orderedBefore: [[...orders(0), ...carts(1)], [1]],
    refuses: [[refusal, ...carts(1)], []],
    imported: [imported(carts(100)), []],
  }));

test('birthday', () =>
  check('birthday', [plain], {
    everyYear: [[profile({ born: '1990-01-31' })], [23, 388]],
    ordersMeanwhile: [[profile({ born: '1990-01-31' }), ...orders(22.50001)], [23, 388]],
    leapDay: [[profile({ born: '1992-02-29' })], [52, 417]],
    unknown: [orders(0), []],
    refuses: [[profile({ born: '1990-01-31', marketing: false })], []],
    imported: [imported([profile({ born: '1990-01-31' })]), [388]],
  }));

const ranked = [{ name: 'lost', rank: 3, lost: true }, { name: 'gold', rank: 1 }, { name: 'member', rank: 2 }],
  object = (kind, definition) => ({ kind, name: definition.name, definition }),
  onMove = (name, ends) => object('playbook', { name, holdout: 0, trigger: { ladder: 'tier', ...ends } });

/** @type {(objects: Object[], addition: Object, story: Story) => Promise<Object[]>} Replays with a rung named extra. */
async function replayWithRung(objects, { when, ...addition }, story) {
  const { rungEdits } = await load('tier-edits.js'),
    changes = rungEdits(objects, ranked, { ladder: 'tier', rung: { name: 'extra', when }, ...addition });
  return replay([...objects, ...changes], story);
}

/** @type {(events: Object[], type: string, key: string) => *[]} */
const valuesOf = (events, type, key) =>
  events.filter(({ type: own, data }) => own === `rfm.${type}.v1` && data.customer_id === 'c').map(({ data }) => data[key]);

for (const place of ['better', 'above'])
  test(`playbooks and tags of the top tier cover a new rung above it (${place})`, async () => {
    const objects = [plain, onMove('welcome', { to: 'gold' }), onMove('sorry', { from: 'gold' })],
      tag = object('tag', { name: 'outside', when: 'tier != "gold" && orders_total > 1' }),
      addition = { place, other: 'gold', when: 'orders(90d) >= 3' },
      events = await replayWithRung([...objects, tag], addition, { c: [orders(0, 10, 20)] });
    assert.deepEqual(valuesOf(events, 'tier.changed', 'to'), ['member', 'gold', 'extra', 'gold', 'member', 'lost']);
    assert.deepEqual(valuesOf(events, 'action.due', 'playbook'), ['welcome', 'sorry']);
    assert.deepEqual([days(events, 'action.due', 'c'), days(events, 'tag.entered', 'c')], [[10, 100], [100]]);
  });

for (const [place, other, when, moves] of [
  ['worse', 'lost', 'recency >= 300', ['member', 'gold', 'member', 'lost', 'extra']],
  ['better', 'member', 'recency >= 5', ['member', 'extra', 'gold', 'extra', 'lost']],
  ['above', 'member', 'recency >= 5', ['member', 'extra', 'gold', 'extra', 'lost']],
])
  test(`a rung that is added as "${place}" to ${other} takes nobody from the others`, async () => {
    const events = await replayWithRung([plain], { place, other, when }, { c: [orders(0, 10)] });
    assert.deepEqual(valuesOf(events, 'tier.changed', 'to'), moves);
  });

test('a rung that is checked first is out of the reach of an added one', async () => {
  const { outOfReach } = await load('tier-edits.js'),
    [lost, gold, member] = plain.definition.rungs,
    kept = rungs => ['gold', 'member', 'lost'].map(other => outOfReach({ rungs }, ranked, other));
  assert.deepEqual(kept([lost, gold, member]), [['lost'], ['lost'], ['lost']]);
  assert.deepEqual(kept([gold, lost, member]), [[], [], ['lost']]);
});

test('both parts of a lost rung are lost, and the ranks have no gap', async () => {
  const { rungEdits } = await load('tier-edits.js'),
    addition = { ladder: 'tier', place: 'better', other: 'lost', rung: { name: 'extra', when: 'recency < 300' } },
    [{ definition }] = rungEdits([plain], ranked, addition);
  assert.deepEqual(
    definition.rungs.map(({ name, rank, lost }) => [name, rank, Boolean(lost)]),
    [['extra', 3, true], ['lost', 4, true], ['gold', 1, false], ['member', 2, false]],
  );
});
