// Is it well, and if not, what do I do?
import { ask, href, isDemo, isFiles, knownUntil, maySetUp, rfmd, service, session } from './api.js';
import { h, t, small, icon, card, copier, expander, table, num, pct, clock, day, moment, ownName, fact, factsCard, plainTable, sum, orDash, warnedTag, warningStrip, withManualLinks } from './ui.js';
import { minutes, scrolling } from './charts.js';
import { fileReport } from './source.js';
import { fold } from './uplift.js';

const MINUTE = 60,
  HOUR = 3600;
// These problems are also why the daemon is not ready.
const STOPPING = ['log_damaged', 'service_stopped'];
const REMEDIES = {
  clock_leapt: 'resume --clock-is-right',
  state_ahead: 'recount --keep-orders',
  service_stopped: 'reload',
  service_absent: 'status',
  token_not_renewed: 'status',
  shards_unserved: 'status',
  group_unknown: 'status',
  lag_high: 'status',
  snapshot_copies_failing: 'status',
  secret_missing: 'status',
  pull_failed: 'status',
  orders_not_counted: 'status',
  source_without_events: 'status',
  status_unknown: 'status',
  changes_unannounced: 'status',
  backup_unmounted: 'backup',
  backup_failed: 'backup',
  backup_overdue: 'backup',
  backup_copy_overdue: 'status',
  backup_of_other_shop: 'status',
  actions_paused: 'resume',
  reload_rejected: 'reload',
  configuration_invalid: 'validate',
  topics_invalid: 'status',
  messages_missed: 'status',
  inputs_differ: 'status',
  rules_differ: 'status',
  edits_left_out: 'edits',
  fit_outdated: 'status',
};
// The states of a destination that need nobody's attention.
const CALM = ['ok', 'standby', 'holding'];

const size = bytes => {
  const power = Math.min(4, Math.max(0, Math.floor(Math.log2(Math.max(bytes, 1)) / 10)));
  return `${num(bytes / 1024 ** power, power > 2 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
};
const span = seconds =>
  seconds === null
    ? '–'
    : seconds < 2 * MINUTE
      ? t('n.seconds', { n: num(seconds, seconds < 10 ? 1 : 0) })
      : seconds < 2 * HOUR
        ? t('n.minutes', { n: Math.round(seconds / MINUTE) })
        : seconds < 48 * HOUR
          ? t('n.hours', { n: Math.round(seconds / HOUR) })
          : t('n.days', { n: Math.floor(seconds / HOUR / 24) });
/** @type {(at: ?string) => string} */
const fullTime = at => orDash(at, x => `${day(x)} ${clock(x)}`);

/** @type {(alert: {input: ?string, last_delivery: ?string}) => {input: string, time: string}} */
export const stopWords = ({ input, last_delivery: at }) => ({ input: input ?? t('input.any'), time: fullTime(at) });

/** @type {(problems?: {kind: string}[]) => ?HTMLElement} Names the gravest problem, and leads to all of them. */
export const problemNotice = ([worst] = []) =>
  worst ? warningStrip(h('b', {}, t(`trouble.${worst.kind}`)), h('a', { class: 'button', href: href('operations') }, t('do'))) : null;

// What is wrong, the worst first: what, why, and what to do about it.
function troubles(x) {
  const d = x.daemon,
    away = x.parts.filter(s => s.state === 'away'),
    lost = sum(x.rejected, 'last_24h'),
    problems = x.problems ?? [],
    kinds = [...new Set(problems.map(each => each.kind))],
    stops = kinds.filter(kind => STOPPING.includes(kind)),
    explained = kind => details(kind, x, problems.filter(each => each.kind === kind).map(each => each.text));
  return [
    ...stops.flatMap(explained),
    d && !d.is_ready && !stops.length && ['unready', d.problems.join('; '), service('log'), {}],
    !d && ['silent', x.daemon_problem, service('status'), {}],
    x.problem && ['cockpit', x.problem, service('log', 'rfmd-cockpit'), {}],
    away.length && ['away', away[0].reason, service('log', 'rfmd-cockpit'), {}],
    x.delivery?.problem && ['sender', x.delivery.problem, service('status', 'rfmd-deliver'), {}],
    ...kinds.filter(kind => !stops.includes(kind)).flatMap(explained),
    lost && ['rejected', null, null, { n: lost }],
  ].filter(Boolean);
}

/**
 * Puts one kind of the server's problems into the page's words, with the figures that the response has for it.
 * @type {(kind: string, x: Object, texts: string[]) => Array[]}
 */
function details(kind, { daemon: d, sources, delivery, instances }, texts) {
  const why = texts.join('; ');
  switch (kind) {
    case 'memory_nearly_full': {
      // In a group, the figures may be those of another instance.
      if (instances) return [[kind, why, null, {}]];
      const used = t('of', { a: size(d.memory_bytes), b: size(d.memory_limit_bytes) });
      return [['full', used, null, { x: pct(d.memory_bytes / d.memory_limit_bytes) }]];
    }
    case 'source_stopped':
      return sources.alerts.map(a => [
        'source',
        sources.actions_waiting && t('trouble.source.why'),
        rfmd('resume --silence-is-real'),
        { x: t(`alert.${a.id}`, stopWords(a)) },
      ]);
    case 'destination_paused':
      return [['destinations', why, null, { n: texts.length }]];
    case 'messages_orphaned': {
      const n = delivery?.orphaned?.reduce((sum, each) => sum + each.messages, 0);
      return [n ? ['orphaned', why, null, { n }] : [kind, why, rfmd('deliver status'), {}]];
    }
    default:
      return [[kind, why, kind in REMEDIES ? rfmd(REMEDIES[kind]) : null, {}]];
  }
}

/** @type {(text: string) => HTMLElement} An owner has no terminal, so for her it is folded. */
function command(text) {
  const line = h('span', { class: 'command' }, h('code', {}, text), copier(text, t('copy.command')));
  return maySetUp() ? expander({}, t('command.folded'), line) : line;
}

// The troubles that an owner may be able to end without a terminal.
const IN_SETTINGS = ['pull_failed', 'secret_missing', 'destinations', 'actions_paused', 'source'];

/** @type {() => ?HTMLElement} */
function settingsLink() {
  if (!session.settings) return null;
  return h('p', {}, maySetUp() ? h('a', { class: 'text', href: href('settings') }, t('do.settings')) : t('do.owner'));
}

const SAME_ADVICE = { full: 'memory_nearly_full', rules_differ: 'inputs_differ' };

const advice = ([name, why, text, words]) =>
  h(
    'li',
    { class: ['unready', 'away', 'lag_high', 'service_absent', ...STOPPING].includes(name) ? 'high' : 'medium' },
    icon('alert'),
    h(
      'div',
      {},
      h('b', {}, t(`trouble.${name}`, words)),
      why && h('p', {}, withManualLinks(why)),
      h('p', {}, withManualLinks(t(`do.${SAME_ADVICE[name] ?? name}`))),
      text && command(text),
      IN_SETTINGS.includes(name) ? settingsLink() : null,
    ),
  );

function facts(x) {
  const d = x.daemon,
    last = x.minutes.at(-1);
  return factsCard(
    fact(
      t('lag'),
      span(d?.lag_seconds ?? null),
      orDash(d?.lag_records, n => t('lag.records', { n })),
    ),
    fact(
      t('pace'),
      orDash(last?.records_per_second, n => t('per.second', { n: num(n) })),
      t('pace.note'),
    ),
    fact(
      t('memory'),
      orDash(d?.memory_bytes, size),
      d?.memory_limit_bytes ? t('memory.of', { x: size(d.memory_limit_bytes) }) : null,
    ),
    fact(
      t('snapshot'),
      orDash(d?.snapshot_age_seconds, n => t('time.ago', { x: span(n) })),
      t('snapshot.note'),
    ),
    fact(
      t('backup'),
      orDash(d?.backup_age_seconds, n => t('time.ago', { x: span(n) })),
      t('backup.note'),
    ),
    fact(t('running'), orDash(d?.up_seconds, span), d && t('version', { x: d.version })),
  );
}

function hour(x, key, title, unit) {
  const values = x.minutes.map(m => m[key]),
    at = part => clock(x.minutes[Math.round(part * (x.minutes.length - 1))].at),
    last = values.findLast(value => value !== null);
  if (values.filter(value => value !== null).length < 2) return null;
  return card(
    { title, note: t('hour.note') },
    minutes(values, { label: t('hour.label', { title, x: unit(last) }), unit, times: [0, 0.5, 1].map(at) }),
  );
}

/** @type {(row: {reason: string}) => HTMLElement} */
const commands = ({ reason }) =>
  fold(t('commands'), t(`reject.${reason}`), ['list', 'replay'].map(verb => command(rfmd(`dlq ${verb} --reason ${reason}`))));

const rejected = x =>
  card(
    { title: t('rejected'), note: t(isDemo() ? 'rejected.demo' : 'rejected.note') },
    table(
      [
        { head: t('reason'), class: 'wide m-a', cell: r => [h('b', {}, t(`reject.${r.reason}`)), small(withManualLinks(t(`mend.${r.reason}`))), commands(r)] },
        { head: t('last.day'), num: true, class: 'm-b', cell: r => num(r.last_24h) },
        { head: t('last.time'), class: 'hide-s', cell: r => orDash(r.last, at => moment(at, x.as_of)) },
      ],
      x.rejected,
      { caption: t('rejected') },
    ),
  );

// Returns what to do about a destination, as pairs of a catalog key and an optional command.
const remedies = ({ name, state, counts, is_full, held, held_for: hold }) => {
  // A name may begin with a hyphen, which a command would take for an option.
  const run = verb => `${rfmd(`deliver ${verb}`)} ${name.startsWith('-') ? '-- ' : ''}${name}`,
    commands = { failing: run('test'), gone: run('retry'), stalled: service('log', 'rfmd-deliver') },
    isOnlyHeld = state === 'throttled' && held >= counts.waiting,
    correction = maySetUp() ? ['replace'] : ['misconfigured', service('reload', 'rfmd-deliver')];
  return [
    !CALM.includes(state) && !isOnlyHeld && (state === 'misconfigured' ? correction : [state, commands[state]]),
    hold && [`held.${hold}`],
    is_full && ['full'],
    counts.refused + counts.in_doubt > 0 && ['review', run('list')],
    counts.lost > 0 && ['lost'],
    counts.expired > 0 && ['expired'],
  ].filter(Boolean);
};

/** @type {(key: string, value: string) => HTMLElement} */
const deliveryFact = (key, value) => h('div', {}, h('dt', { class: 'small' }, t(`delivery.${key}`)), h('dd', {}, value));

/** @type {(text: string, line: ?string) => HTMLElement} What to do, with its command if there is one. */
const remedy = (text, line) => h('div', {}, small(withManualLinks(text)), line && command(line));

function destination(d) {
  const count = (key, value = num(d.counts[key])) => deliveryFact(key, value),
    waiting = d.counts.waiting + d.counts.sending - (d.held ?? 0),
    state = (['ok', 'throttled'].includes(d.state) && (d.problem ?? (d.held && 'holding'))) || d.state;
  return h(
    'div',
    { class: 'destination' },
    h(
      'p',
      { class: 'tags' },
      h('b', {}, ownName(d.name)),
      h('span', { class: 'tag' }, d.kind),
      h('span', { class: CALM.includes(state) ? 'tag' : 'tag warned' }, t(`delivery.${state}`)),
    ),
    d.reason && h('p', {}, h('code', {}, d.reason)),
    h(
      'dl',
      {},
      waiting > 0 && [count('waiting', num(waiting)), count('oldest', span(d.oldest_seconds))],
      d.held > 0 && count('held', num(d.held)),
      count('done'),
      ['refused', 'in_doubt', 'lost', 'expired', 'withdrawn'].filter(key => d.counts[key] > 0).map(key => count(key)),
    ),
    remedies(d).map(([key, text]) => remedy(t(`remedy.${key}`), text)),
  );
}

/**
 * Shows the messages that wait for a destination that is no longer configured.
 * @type {(queue: {name: string, messages: number, actions: number, first_expires_at: ?string, moves_to: ?string}) => HTMLElement}
 */
function orphan({ name, messages, actions, first_expires_at: expiry, moves_to: successor }) {
  return h(
    'div',
    { class: 'destination' },
    h('p', { class: 'tags' }, h('b', {}, name), warnedTag(t('delivery.orphaned'))),
    h(
      'dl',
      {},
      deliveryFact('waiting', num(messages)),
      expiry ? [deliveryFact('actions', num(actions)), deliveryFact('expiry', fullTime(expiry))] : null,
    ),
    successor
      ? remedy(t('remedy.moving', { name: successor }), null)
      : remedy(t('remedy.move'), rfmd(`deliver move ${name} NEW_NAME`)),
    remedy(t('remedy.discard'), rfmd(`deliver discard ${name} --orphaned`)),
  );
}

const destinations = ({ problem, destinations: all, orphaned = [] }) =>
  card(
    { title: t('destinations') },
    problem ? h('p', { class: 'quiet-text' }, t('trouble.sender')) : [...orphaned.map(orphan), ...all.map(destination)],
  );

/** @type {(inputs: object[]) => HTMLElement} The orders of files arrive by no input, so they have a row of their own. */
function sources(inputs) {
  const live = inputs.filter(i => !knownUntil || i.last_order || i.refused.length),
    rows = live.map(i => [h('code', {}, i.topic), fullTime(i.last_order), i.refused]),
    refusals = ([, , refused]) => refused.map(r => h('div', {}, h('code', {}, r.reason), ` ${num(r.count)}`));
  if (knownUntil) rows.push([t('input.files'), t('input.until', { day: day(knownUntil) }), []]);
  const columns = [
    { head: t('input.name'), cell: ([name]) => name },
    { head: t('input.order'), cell: ([, latest]) => latest },
    live.some(i => i.refused.length) && { head: t('input.refused'), cell: refusals },
  ];
  return card({ title: t('inputs') }, plainTable(t('inputs'), columns, rows));
}

/** @type {(members: Object[]) => HTMLElement} The services on all machines of the group. */
function instanceTable(members) {
  const columns = [
    { head: t('instance'), cell: m => h('code', {}, m.instance) },
    { head: t('instance.service'), cell: m => t(`service.${m.service}`) },
    { head: t('state'), cell: m => h('span', { class: ['ready', 'standby'].includes(m.state) ? 'tag' : 'tag warned' }, t(`instance.${m.state}`)) },
    { head: t('instance.release'), cell: m => m.release },
    { head: t('instance.rules'), cell: m => orDash(m.rules, n => num(n)) },
    { head: t('shards'), cell: m => [...m.shards, ...(m.runs_intake ? [t('instance.intake')] : [])].join(', ') },
  ];
  return card({ title: t('instances') }, scrolling(t('instances'), table(columns, members, { caption: t('instances'), kind: 'plain' })));
}

const shards = x =>
  card(
    { title: t('shards') },
    scrolling(
      t('shards'),
      table(
        [
          { head: t('shard'), cell: s => num(s.shard) },
          {
            head: t('state'),
            cell: s =>
              h('span', { class: s.state === 'away' ? 'tag warned' : 'tag', title: s.reason }, t(`state.${s.state}`)),
          },
          { head: t('people'), num: true, cell: s => num(s.customers) },
          { head: t('lag'), num: true, cell: s => span(s.lag_seconds) },
          { head: t('waiting'), num: true, cell: s => orDash(s.lag_records, n => num(n)) },
          { head: t('snapshot'), num: true, cell: s => orDash(s.snapshot_seconds, n => t('time.ago', { x: span(n) })) },
        ],
        x.parts,
        { caption: t('shards'), kind: 'plain' },
      ),
    ),
  );

function outputs(x) {
  const columns = [
    { head: t('topic'), cell: o => h('code', {}, o.topic) },
    { head: t('last.day'), num: true, cell: o => num(o.last_24h) },
    { head: t('last.time'), num: true, cell: o => orDash(o.last, at => moment(at, x.as_of)) },
  ];
  return card({ title: t('outputs') }, plainTable(t('outputs'), columns, x.outputs));
}

export default {
  every: 10000,
  // Elsewhere `shards` says whose customers are counted; here it is each of them.
  async load() {
    if (isFiles()) return {};
    const { shards: parts, ...x } = await ask('operations'),
      times = parts.map(part => part.as_of).filter(Boolean);
    return { as_of: times.sort()[0] ?? new Date().toISOString(), ...x, parts };
  },
  figures: () => true,
  render(x) {
    if (isFiles()) return fileReport();
    const all = troubles(x),
      [worst] = all,
      isGrave = all.some(([name]) => name !== 'rejected'),
      charts = [hour(x, 'lag_seconds', t('lag'), span), hour(x, 'records_per_second', t('pace'), n => num(n))],
      delay = x.daemon?.lag_seconds ?? null;
    const technical = [
      x.daemon && facts(x),
      charts.some(Boolean) && h('div', { class: 'columns half' }, charts),
      !session.embedded && shards(x),
      x.outputs.length > 0 && outputs(x),
    ];
    return h(
      'div',
      { class: 'stack' },
      h(
        'header',
        {},
        h('h1', {}, worst ? t(isGrave ? `trouble.${worst[0]}` : 'well.but', worst[3]) : t('well')),
        !isGrave && h(
          'p',
          { class: 'lead' },
          delay < 1 ? t('well.now') : t('well.note', { x: span(delay) }),
          x.daemon?.backup_age_seconds === null && !isDemo() && [' ', t('backup.none')],
        ),
      ),
      isGrave ? card({ title: t('do') }, h('ol', { class: 'lines alerts still' }, all.map(advice))) : null,
      x.instances?.length ? instanceTable(x.instances) : null,
      x.sources ? sources(x.sources.inputs) : null,
      x.delivery ? destinations(x.delivery) : null,
      x.rejected.length ? rejected(x) : null,
      fold(t('operations.technical'), t('nav.operations'), h('div', { class: 'stack' }, technical)),
    );
  },
};
