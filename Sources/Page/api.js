// The address of a view, what the daemon is asked for it, and the rule that its filters make.

const plain = text => {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
};
const search = query => {
  const given = Object.entries(query).filter(([, value]) => value !== null && value !== undefined && value !== '');
  // A space is %20 everywhere; not every reader takes + for one.
  return given.length ? `?${String(new URLSearchParams(given)).replaceAll('+', '%20')}` : '';
};

// The address holds everything: view, customer, filters, order and page. So Back undoes, and a link shows others the same.
export function address() {
  const hash = location.hash.replace(/^#\/?/, ''),
    cut = hash.indexOf('?');
  const [view, ...id] = (cut < 0 ? hash : hash.slice(0, cut)).split('/');
  return {
    view,
    id: id.length && id[0] ? plain(id.join('/')) : null,
    q: Object.fromEntries(new URLSearchParams(cut < 0 ? '' : hash.slice(cut))),
  };
}
// The filter above the views has the keys `segment`, `is.NAME` and `tagged`. A link carries them on unless it sets them.
export const scopeKeys = q => Object.keys(q).filter(key => /^(segment|tagged)$/.test(key) || key.startsWith('is.'));
export const unscoped = () => Object.fromEntries(scopeKeys(address().q).map(key => [key, null]));
export function href(view, q = {}, id = null) {
  const now = address().q,
    carried = Object.fromEntries(scopeKeys(now).map(key => [key, now[key]]));
  return `#/${view}${id === null ? '' : `/${encodeURIComponent(id)}`}${search({ ...carried, ...q })}`;
}
export function change(q) {
  const here = address();
  location.hash = href(here.view, { ...here.q, page: null, ...q }, here.id);
}

/** @type {(q: Object) => Promise<void>} Like `change`, but it keeps the address and rejects if the server refuses. */
export const tryChange = q => new Promise(resolve => dispatchEvent(new CustomEvent('try', { detail: { q, resolve } })));

// What is typed stands in the address at once, without a new question. Back undoes all that was typed since `isFirst`.
export function keep(q, isFirst) {
  const next = href(address().view, q);
  isFirst ? history.pushState(null, '', next) : history.replaceState(history.state, '', next);
  dispatchEvent(new Event('kept'));
}

// The user's settings. If the browser has no storage, they last until the page is closed.
const settings = new Map();
export const kept = {
  get(key) {
    try {
      return settings.get(key) ?? localStorage.getItem(`rfmd.${key}`);
    } catch {
      return null;
    }
  },
  set(key, value) {
    try {
      localStorage.setItem(`rfmd.${key}`, value);
    } catch {
      settings.set(key, value);
    }
  },
};

// What is shown is out of date: main.js asks anew.
export const renew = () => dispatchEvent(new Event('renew'));

// An answer that is none. Status 0: nobody answered.
export class Refusal extends Error {
  constructor(status, problem) {
    super(problem.detail ?? problem.title ?? `status ${status}`);
    this.status = status;
    this.problem = problem;
    this.isPassing = status === 0 || status === 429 || status >= 500;
  }
}
export const url = (path, query = {}) => `v1/${path}${search(query)}`;
// These replay the shop's history or wait for the daemon, which can take minutes on a busy machine.
const SLOW = /^(backtest|suggest|settings\/.*|customer\/(erase|opt-out))$/;
// `told` is the request's body, if it has one. An ArrayBuffer is sent as it is, and anything else as JSON.
export async function ask(path, query, told, method = told === undefined ? 'GET' : 'POST') {
  const isBytes = told instanceof ArrayBuffer,
    isFile = path === 'settings/backup',
    type = isBytes ? 'application/octet-stream' : 'application/json';
  let response;
  try {
    response = await fetch(url(path, query), {
      method,
      headers: { Accept: 'application/json', ...(told === undefined ? {} : { 'Content-Type': type }) },
      body: told === undefined || isBytes ? told : JSON.stringify(told),
      signal: isFile ? null : AbortSignal.timeout?.(SLOW.test(path) ? 300000 : 30000),
    });
    if (response.status === 204) return null;
    if (response.ok && isFile)
      return {
        name: response.headers.get('Content-Disposition').split('"')[1],
        isNew: response.headers.get('Rfmd-Backup') === 'new',
        blob: await response.blob(),
      };
    if (response.ok) return await response.json();
  } catch (error) {
    throw new Refusal(0, { detail: String(error) });
  }
  throw new Refusal(response.status, await response.json().catch(() => ({})));
}

// Who asks, and what he may do here.
export let session = { name: null, may: [], people: false, ticks: false, history: false };
export const may = what => session.may.includes(what);
export const mayUpload = () => Boolean(session.uploads && session.can_manage);
export const maySetUp = () => Boolean(session.settings && session.is_owner);
export const isFiles = () => session.source?.kind === 'files';
export const isDemo = () => session.source?.kind === 'demo';

// In a shop that lives on files, the time up to which the orders are known. Otherwise it is null.
export let knownUntil = null;
export const setKnownUntil = time => (knownUntil = time ?? null);

// Command lines for the server. `rfmd serve` supplies its own.
export const rfmd = words => `${session.commands?.program ?? 'rfmd'} ${words}${session.commands?.options ?? ''}`;
export const service = (verb, unit = 'rfmd') =>
  session.commands?.[verb] ?? (verb === 'log' ? `journalctl -u ${unit} -n 50` : `systemctl ${verb} ${unit}`);

// What the configuration calls things: once per visit, and anew when the rules change.
export let names = {
  ladders: [],
  warnings: [],
  features: [],
  zone: 'UTC',
  currency: 'USD',
  currency_digits: 2,
  windows: [90],
  customer_link: null,
};
export async function learn() {
  session = await ask('session');
  names = await ask('names');
}
/** @type {import('./segments.js').Segment[]} */
export let segments = [];
/** @type {(q: Object<string, string>) => Promise<void>} A failure matters only to a view that is filtered by one. */
export async function loadSegments(q) {
  try {
    segments = session.segments ? (await ask('segments')).segments : [];
  } catch (error) {
    if (q.segment) throw error;
  }
}
export const chosenSegment = q => segments.find(({ name }) => name === q.segment);
export const isDeclared = () => ['attributes', 'dimensions', 'actions', 'tags'].some(kind => names[kind]?.length);
// Whether this user sees contacts, and can search by them.
export const hasContacts = () => may('export') && Boolean(names.attributes?.some(a => a.type === 'contact'));
export const days = () => (names.windows.includes(90) ? 90 : Math.max(...names.windows));

// A string in a rule, and the same rule with blanks in its strings, so that their signs are not taken for syntax.
export const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/g;
export const masked = rule => rule.replace(STRING, text => `"${' '.repeat(text.length - 2)}"`);
export const literal = text => `"${text.replace(/["\\]/g, '\\$&')}"`;

// What keyboards make of quotes and signs, in a rule. A string keeps its text, because it must match a value.
const SIGNS = { '“': '"', '”': '"', '„': '"', '‘': "'", '’': "'", '≥': '>=', '≤': '<=', '≠': '!=' };
const TYPED = new RegExp(`(${STRING.source})|[“„”]([^"“”]*)[“”]|[^"'“„”]+|[^]`, 'g');
export const typed = rule =>
  rule
    .replace(TYPED, (part, string, quoted) => {
      if (quoted !== undefined) return `"${quoted}"`;
      return string ?? part.replace(/[“”„‘’≥≤≠]/g, sign => SIGNS[sign]).normalize('NFKC');
    })
    .trim();
const closed = rule => {
  let depth = 0;
  for (const part of masked(rule)) {
    depth += part === '(' ? 1 : part === ')' ? -1 : 0;
    if (depth < 0) return false;
  }
  return depth === 0;
};

// The texts that a text attribute is filtered by. Several are written as a JSON list.
export function spellings(value) {
  try {
    const list = JSON.parse(value);
    if (Array.isArray(list) && list.length && list.every(text => typeof text === 'string')) return list;
  } catch {
    /* It is one text. */
  }
  return [value];
}
// The rule of the filter by attribute and tag, or null. A band such as 25..35 includes its start and excludes its end.
export function scope(q) {
  const parts = (names.attributes ?? []).flatMap(({ name, type }) => {
    const value = q[`is.${name}`],
      subject = type === 'date' ? `years(customer.${name})` : `customer.${name}`;
    if (!value || type === 'contact') return [];
    if (type === 'text') return [`${subject} in [${spellings(value).map(literal).join(', ')}]`];
    if (type === 'flag' || type === 'consent') return /^(true|false)$/.test(value) ? [`${subject} == ${value}`] : [];
    const [, from, to] = value.match(/^(-?\d{1,12}(?:\.\d{1,6})?)?\.\.(-?\d{1,13}(?:\.\d{1,6})?)?$/) ?? [];
    return [from && `${subject} >= ${from}`, to && `${subject} < ${to}`].filter(Boolean);
  });
  if (names.tags?.some(tag => tag.name === q.tagged)) parts.push(`tagged("${q.tagged}")`);
  // A missing or broken segment selects nobody, so that an export or a campaign never goes to everybody instead.
  const segment = chosenSegment(q);
  if (q.segment) parts.push(segment && !segment.problem ? `(${segment.where})` : 'false');
  return parts.join(' && ') || null;
}
// What a rule from the server adds to the filter of the request, or null if it does not begin with that filter.
export function remainder(where, sent) {
  if (!sent) return where;
  if (where === sent || where === `(${sent})`) return '';
  return where.startsWith(`(${sent}) && `) ? where.slice(sent.length + 6) : null;
}

/** @type {() => (Object | undefined)} The ladder that decides who counts as lost. */
export const lostLadder = () => names.ladders.find(l => l.rungs.some(r => r.lost));

/**
 * A warning stays open after a customer is lost. Its filter leaves those customers out, unless a lost rung is chosen too.
 * Without a model, a monthly buyer is lost by the time that they are overdue, so the filter would select nobody.
 * @type {(q: Object<string, string>) => string[]} The conditions that do so.
 */
export function notLost(q) {
  if (names.awaits_model) return [];
  if (names.ladders.some(l => l.rungs.some(r => r.lost && r.name === q[`in.${l.name}`]))) return [];
  const ladder = lostLadder();
  return ladder?.rungs.filter(r => r.lost).map(r => `!(${ladder.name} == "${r.name}")`) ?? [];
}

/** @type {(ladder: string, rung: string) => boolean} Whether a tier's size leaves out its prospects. */
export const countsOnlyBuyers = (ladder, rung) =>
  names.ladders.find(l => l.name === ladder)?.rungs_of_buyers?.includes(rung) ?? false;

/** @type {(ladder: string, rung: string) => string} The rule that selects those whom a tier's size counts. */
export const membersOf = (ladder, rung) =>
  `${ladder} == ${literal(rung)}${countsOnlyBuyers(ladder, rung) ? ' && orders_total > 0' : ''}`;

// Only names that the configuration has, and numbers, become part of a rule. One that somebody wrote himself is joined to them
// as it is; `shift` is where it begins.
export function filter(q) {
  const parts = [scope(q)].filter(Boolean);
  for (const { name, rungs } of names.ladders)
    if (rungs.some(r => r.name === q[`in.${name}`])) parts.push(membersOf(name, q[`in.${name}`]));
  if (names.warnings.some(w => w.name === q.warning)) parts.push(`warned("${q.warning}")`, ...notLost(q));
  if (/^\d{1,5}$/.test(q.silent)) parts.push(`recency >= ${q.silent}`);
  if (/^\d{1,12}(\.\d{1,2})?$/.test(q.spent)) parts.push(`spend(${days()}d) >= ${q.spent}`);
  if (/^\d{1,12}(\.\d{1,2})?$/.test(q.total)) parts.push(`spend_total >= ${q.total}`);
  const rule = q.rule?.trim();
  if (!rule) return { where: parts.join(' && ') || null, shift: 0 };
  // What does not close its parentheses goes alone, so that the daemon says where the fault is.
  return parts.length && closed(rule)
    ? { where: `(${rule}) && ${parts.join(' && ')}`, shift: 1 }
    : { where: rule, shift: 0 };
}

// The customers behind a figure: a rule that selects them, and how they moved. A rule that a field can say goes into that field.
// The link keeps the filter by attribute and tag only if the figure follows it.
export function behind({ where: whole, moved: movement }) {
  if (!whole && !movement) return null;
  const { where: ofMovement, ...moved } = movement ?? {},
    rule = whole ?? ofMovement ?? '',
    rest = remainder(rule, scope(address().q)),
    where = rest ?? rule,
    list = q => href('customers', { ...(rest === null && unscoped()), ...moved, ...q });
  const [, warning] = where.match(/^warned\("([^"]+)"\)$/) ?? [];
  if (warning) return list({ warning });
  const [, name, rung] = where.match(/^([\w-]+) == "([^"]+)"$/) ?? [],
    isField = names.ladders.some(l => l.name === name && l.rungs.some(r => r.name === rung));
  return list(isField ? { [`in.${name}`]: rung } : { rule: where });
}

// The customer in the shop's own system. An id that a browser would take for a step in the path has no link.
export function outside(id) {
  if (!names.customer_link || /^\.{1,2}$/.test(id)) return null;
  try {
    const link = new URL(names.customer_link.replaceAll('{customer_id}', () => encodeURIComponent(id)));
    return link.protocol === 'https:' || link.protocol === 'http:' ? link.href : null;
  } catch {
    return null;
  }
}
