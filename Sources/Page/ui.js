// Elements, words, numbers and times. Styles are set through the style object: the content security policy refuses style attributes.
import { names, href, isDemo, isFiles, segments, session } from './api.js';
import { ICONS } from './icons.js';

const SVG = 'http://www.w3.org/2000/svg';
function build(node, props, kids) {
  for (const [key, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (key === 'style') for (const [name, x] of Object.entries(value)) node.style.setProperty(name, x);
    else if (key.startsWith('on')) node.addEventListener(key.slice(2), value);
    else node.setAttribute(key, value === true ? '' : value);
  }
  node.append(...kids.flat(Infinity).filter(kid => kid !== null && kid !== undefined && kid !== false));
  return node;
}
export const h = (tag, props, ...kids) => build(document.createElement(tag), props, kids);
export const s = (tag, props, ...kids) => build(document.createElementNS(SVG, tag), props, kids);

// Words: two catalogs with the same keys. No sentence is put together from pieces.
let catalog = {},
  locale = 'en';
export async function language(next) {
  const response = await fetch(`${next}.json`);
  if (!response.ok) throw new Error(`no words: ${response.status}`);
  catalog = await response.json();
  locale = next;
  document.documentElement.lang = next;
}
export const zh = () => locale === 'zh-CN';
function words(key, values) {
  let text = catalog[key];
  if (text === undefined) {
    console.error(`no words for ${key}`);
    return key;
  }
  if (typeof text === 'object') text = text[new Intl.PluralRules(locale).select(values?.n ?? 0)] ?? text.other;
  // {n.days} stands for that entry, so that a sentence is not repeated for the singular.
  text = text.replace(/\{(n\.\w+)\}/g, (_, counted) => words(counted, values));
  // A number stays with its measure word.
  return zh() ? text.replace(/([\d%}]) (?=[\u3400-\u9fff])|([\u3400-\u9fff]) (?=[\d{])/g, '$1$2\u00a0') : text;
}
const shown = value => (typeof value === 'number' ? num(value) : (value ?? ''));
export const t = (key, values) =>
  words(key, values)
    .replace(/\{(\w+)\}/g, (_, name) => shown(values?.[name]))
    // Chinese has a space before a number, but not before a word that takes its place.
    .replace(/(?<=[\u3400-\u9fff])\u00a0(?=[\u3400-\u9fff])/g, '');
// The same for a key that the server has named. It is null if the catalog lacks the key, or `values` lacks a value.
export function translation(key, values = {}) {
  const names = key in catalog && [...words(key, values).matchAll(/\{(\w+)\}/g)];
  return names && names.every(([, name]) => values[name]) ? t(key, values) : null;
}
// The same with elements in it.
export const rich = (key, values) =>
  words(key, values)
    .split(/(\{\w+\})/)
    .map(part => (/^\{\w+\}$/.test(part) ? shown(values[part.slice(1, -1)]) : part));
// Turns each path of a manual's page into a link. It is for rfmd's own texts, and never for a user's.
export const withManualLinks = text =>
  text.split(/(?<![\w/])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/).map((part, index) => {
    const page = part.replace('docs', 'manual').replace('README', 'index').replace('.md', '.html');
    return index % 2 ? h('a', { class: 'manual', href: page, target: '_blank' }, part) : part;
  });

// Names of the configuration go by its labels, those of the preset by our words, others nearly as they are.
const known = (kind, name) =>
  catalog[`${kind}.${name}`] ?? (name[0].toUpperCase() + name.slice(1)).replaceAll('_', ' ');
export const ladderName = name => known('ladder', name);
export const warningName = name => known('warning', name);
const severity = name => ['low', 'medium', 'high'].indexOf(names.warnings.find(w => w.name === name)?.severity);
/** @type {(warnings: string[]) => (string | undefined)} The most severe. Of equals, it is the first. */
export const strongest = warnings => warnings.toSorted((a, b) => severity(b) - severity(a))[0];
/** @type {(warnings: string[]) => (HTMLElement | false)} */
export function warningTag(warnings) {
  const name = strongest(warnings);
  return Boolean(name) && h('span', { class: `tag warned level-${severity(name)}` }, warningName(name));
}
// The name of an attribute or of a dimension.
export const fieldName = name => name && known('field', name);
// The names that a shop has chosen are shown as they are. Those of the demo are translated.
export const ownName = name => (isDemo() && catalog[`demo.${name}`]) || name;
export const actionName = name => name && known('action', name);
/** @type {(name: string) => string} A tag that was made from a segment goes by its name while their rules agree. */
export function tagName(name) {
  const rule = names.tags?.find(tag => tag.name === name)?.rule;
  return segments.find(each => (!rule || each.where === rule) && identifier(each.name) === name)?.name ?? known('tag', name);
}
/** @type {(label: string) => string} A name for other systems. Chinese characters become their pinyin initials. */
export function identifier(label) {
  // Each of these characters is the first of its initial in pinyin order.
  const [firsts, initials] = [[...'吖丷嚓咑妸发旮哈丌咔垃呣拏喔妑七呥仨他屲夕丫帀'], 'abcdefghjklmnopqrstwxyz'],
    initial = sign => initials[firsts.findLastIndex(first => first.localeCompare(sign, 'zh') <= 0)] ?? '',
    latin = label.normalize('NFKD').toLowerCase().replace(/\p{M}/gu, '').replace(/\p{sc=Han}/gu, initial);
  return (latin.match(/[a-z0-9]+/g) ?? []).join('_').replace(/^\d/, 'tag_$&');
}
// A playbook that the page has named after its template, such as win_back_2, goes by the template's words.
export function playbookName(name) {
  const sent = names.campaigns?.find(({ playbook }) => playbook === name);
  if (sent) return sent.name;
  const [, template, n] = name.match(/^(\w+?)(?:_(\d+))?$/) ?? [],
    words = session.editing && catalog[`template.${template}`];
  return words ? [words, n].join(' ').trim() : name;
}
// Returns the server's description of a rule feature, or undefined if it is unknown or the catalog has no text for it.
export const describedFeature = name =>
  [...names.features, { name: 'horizon', unit: 'days' }].find(f => f.name === name && `feature.${name}` in catalog);
export const labelled = ({ name, labels, display_labels: shown = labels }) =>
  shown?.[locale] ?? shown?.[zh() ? 'zh' : 'en'] ?? known('rung', name);
/** @type {(ladder: string, name: string) => boolean} Whether another ladder's rung, or its parts, say the same. */
export function isRepetition(ladder, name) {
  const own = rungsOf(ladder).find(r => r.name === name),
    [, other, otherRung] = own?.rule?.match(/^(\w+) (?:== |in \[)"(\w+)"(?:(?:, "\w+")*\])?$/) ?? [];
  return rungsOf(other).some(r => r.name === otherRung && labelled(r) === labelled(own));
}
export function rungName(ladder, name) {
  const place = names.ladders.findIndex(l => l.name === ladder),
    label = labelled(names.ladders[place]?.rungs.find(r => r.name === name) ?? { name });
  if (isRepetition(ladder, name)) return label;
  // Two ladders may call different customers the same.
  const isTaken = names.ladders.slice(0, Math.max(place, 0)).some(l => l.rungs.some(r => labelled(r) === label));
  return isTaken ? t('rung.of', { rung: label, ladder: ladderName(ladder) }) : label;
}

const rungsOf = ladder => names.ladders.find(l => l.name === ladder)?.rungs ?? [];
// The names of a ladder's rungs from best to worst, which need not be the order in which their rules are evaluated.
export const ordered = ladder =>
  rungsOf(ladder)
    .toSorted((a, b) => a.rank - b.rank)
    .map(r => r.name);
export const topTier = () => names.ladders[0] && { name: names.ladders[0].name, top: ordered(names.ladders[0].name)[0] };
// The label of the best rung of the first ladder, or undefined if there is no ladder.
export const bestName = () => names.ladders[0] && rungName(names.ladders[0].name, ordered(names.ladders[0].name)[0]);

const numbers = options => new Intl.NumberFormat(locale, options);
export const num = (x, digits = 0) => numbers({ maximumFractionDigits: digits }).format(x);
/** @type {(x: number | string, format: (x: number) => string) => string} What is shown as zero has no sign. */
export function signed(x, format) {
  const size = format(Math.abs(x));
  return size === format(0) ? size : (x > 0 ? '+' : '−') + size;
}
// A share is shown as 0 % or 100 % only if it is that, so it gets up to two more digits where it needs them.
export function pct(x, digits = 0) {
  const format = (share, most) => numbers({ style: 'percent', maximumFractionDigits: most }).format(share),
    margin = Math.min(x, 1 - x);
  // A smaller margin is the error of floating-point sums.
  if (margin < 1e-9) return format(Math.abs(x) < 1e-9 ? 0 : x, digits);
  const enough = [digits, digits + 1, digits + 2].find(most => margin * 10 ** (most + 2) > 0.5),
    least = 10 ** -(digits + 4);
  if (enough !== undefined) return format(x, enough);
  return x < 0.5 ? `<${format(least, digits + 2)}` : `>${format(1 - least, digits + 2)}`;
}
// A currency that no browser knows stands behind its number.
function cash(x, options) {
  try {
    return numbers({ style: 'currency', currency: names.currency, currencyDisplay: 'narrowSymbol', ...options }).format(
      x,
    );
  } catch {
    return `${numbers(options).format(x)} ${options.currency ?? names.currency}`;
  }
}
export const money = x => (x === null ? '–' : cash(+x, { minimumFractionDigits: 0, maximumFractionDigits: 0 }));
export const exactMoney = x =>
  cash(+x, {
    minimumFractionDigits: Number.isInteger(+x) ? 0 : names.currency_digits,
    maximumFractionDigits: names.currency_digits,
  });
// Rewrites an import's total, such as `EUR 1234.50 + USD 30.00`, without rounding it. Only the shop's dollar is "$".
export const totalMoney = total =>
  total.replace(/([A-Z]{3}) (-?\d+(?:\.(\d+))?)/g, (_, currency, x, fraction = '') =>
    cash(x, {
      currency,
      currencyDisplay: currency === names.currency ? 'narrowSymbol' : 'symbol',
      minimumFractionDigits: fraction.length,
    }),
  );
// An amount per customer. A very small one has up to two more decimal places than the currency.
export const fineMoney = x =>
  cash(+x, {
    minimumFractionDigits: names.currency_digits,
    maximumFractionDigits: names.currency_digits + (Math.abs(x) * 10 ** names.currency_digits < 10 ? 2 : 0),
  });
// Only an amount that would not fit is shortened. Four digits let two amounts agree with the change between them.
export const shortMoney = x =>
  Math.abs(x) < 1e7
    ? money(x)
    : cash(x, { notation: 'compact', minimumSignificantDigits: 4, maximumSignificantDigits: 4 });
// For the round amounts of an axis or a band.
export const roundMoney = (x, shortFrom = 1e4) =>
  Math.abs(x) < shortFrom ? money(x) : cash(x, { notation: 'compact', maximumSignificantDigits: 3 });

// Times, always in the zone of the configuration.
function times(options, language = locale) {
  try {
    return new Intl.DateTimeFormat(language, { timeZone: names.zone, ...options });
  } catch {
    return new Intl.DateTimeFormat(language, { ...options, timeZone: 'UTC' });
  }
}
export const clock = x => times({ hour: '2-digit', minute: '2-digit', hourCycle: 'h23' }).format(new Date(x));
// A date has its year unless that is the current one.
const isOtherYear = year => year !== calendar(Date.now()).year;
const dayFormat = year => ({ year: year ? 'numeric' : undefined, month: zh() ? 'long' : 'short', day: 'numeric' });
export const day = (x, year = isOtherYear(calendar(x).year)) => times(dayFormat(year)).format(new Date(x));
// A calendar day such as 2026-10-03 is the same one everywhere.
export const dated = (text, year = isOtherYear(new Date(text).getUTCFullYear())) => monthName(text, dayFormat(year));
// Names a calendar month such as 2026-10.
export const monthName = (text, options) => times({ timeZone: 'UTC', ...options }).format(new Date(text));
// Whether data as of this time is of the reader's own day. Only then may the page say "today" or "3 days ago".
export const isPresent = now => !isFiles() && dayNumber(now) === dayNumber(Date.now());
export const moment = (x, now) => (isPresent(now) && dayNumber(x) === dayNumber(now) ? clock(x) : day(x));
export const DAY = 86400000;
let calendars = { zone: null };
export function calendar(x) {
  if (calendars.zone !== names.zone)
    calendars = { zone: names.zone, format: times({ year: 'numeric', month: 'numeric', day: 'numeric' }, 'en-US') };
  return Object.fromEntries(calendars.format.formatToParts(new Date(x)).map(part => [part.type, +part.value]));
}
export function dayNumber(x) {
  const { year, month: inYear, day: inMonth } = calendar(x);
  return Date.UTC(year, inYear - 1, inMonth) / DAY;
}
// The last day on which one can still act before an instant.
export function lastDay(due, now) {
  const last = Date.parse(due) - 1,
    left = dayNumber(last) - dayNumber(now);
  if (!isPresent(now)) return day(left < 0 ? now : last);
  return left <= 0 ? t('day.today') : left === 1 ? t('day.tomorrow') : day(last);
}
export function ago(n, now) {
  if (n === null) return '–';
  if (!isPresent(now)) return dated((dayNumber(now) - n) * DAY);
  return n === 0 ? t('day.today') : t('days.ago', { n });
}

// Each colour of a rung has its own shape, so no meaning hangs on colour alone.
const SHAPES = {
  'rank-1': 'M7 .3 9 4.8l4.8.5-3.6 3.2 1 4.8L7 10.9l-4.2 2.4 1-4.8L.2 5.3 5 4.8z',
  'rank-2': 'M7 .8 13.2 7 7 13.2.8 7z',
  'rank-3': 'M2.3 2.3h9.4v9.4H2.3z',
  'rank-4': 'M7 1.5 13 12H1z',
  'rank-5': 'M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2z',
  'rank-6': 'M5 1.5h4V5h3.5v4H9v3.5H5V9H1.5V5H5z',
  'rank-7': 'M1 2h12L7 12.5z',
  'rank-last': 'M7 1.5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 0 0 0-11zM7 3.7a3.3 3.3 0 1 1 0 6.6 3.3 3.3 0 0 1 0-6.6z',
};
export function mark(ladder, name) {
  const rank = colour(ladder, name);
  return s(
    'svg',
    { class: 'mark', viewBox: '0 0 14 14', width: 14, height: 14, 'aria-hidden': 'true' },
    s('path', { class: `fill ${rank}`, d: SHAPES[rank] }),
  );
}
// Lost rungs are grey. On a ladder without any, the worst rung is grey.
export function colour(ladder, name) {
  const all = ordered(ladder),
    at = all.indexOf(name),
    lost = rungsOf(ladder).filter(r => r.lost),
    isGrey = lost.length ? lost.some(r => r.name === name) : at === all.length - 1 && at > 0;
  return at < 0 || isGrey ? 'rank-last' : `rank-${Math.min(rungsOf(ladder).find(r => r.name === name).colour ?? at + 1, 7)}`;
}
export const rung = (ladder, name, label = rungName(ladder, name)) =>
  h('span', { class: 'rung' }, mark(ladder, name), h('span', {}, label));
// What changed about a customer, or will: a rung, a warning or a tag.
export function happening(x) {
  if (x.tag)
    return [h('span', { class: 'tag persona' }, tagName(x.tag)), t(x.entered ? 'ahead.tagged' : 'ahead.untagged')];
  if (x.warning)
    return [
      x.resolved ? h('span', { class: 'tag' }, warningName(x.warning)) : warningTag([x.warning]),
      t(x.resolved ? 'ahead.resolved' : 'ahead.raised'),
    ];
  return [
    x.ladder === names.ladders[0]?.name ? null : h('span', { class: 'quiet-text' }, `${ladderName(x.ladder)}:`),
    x.from === null ? h('span', { class: 'quiet-text' }, t('newcomer')) : rung(x.ladder, x.from),
    icon('right', 12),
    rung(x.ladder, x.to),
  ];
}
export const person = (id, cover, name) =>
  h('a', { class: `person ${cover ? 'cover' : ''}`, href: href('customers', {}, id) }, h('bdi', {}, name ?? id));
// The customer's name, if the server sent one. A ladder that is called display_name replaces it with a rung.
export const nameOf = row => (names.ladders.some(l => l.name === 'display_name') ? null : row.display_name) ?? null;
export const titleOf = row => nameOf(row) ?? row.customer_id;
// The link that covers a customer's row. The id follows a name, because names are not unique.
export const named = (row, tag) => [
  person(row.customer_id, true, nameOf(row)),
  tag,
  nameOf(row) && h('small', {}, h('bdi', {}, row.customer_id)),
];

export const icon = (name, size = 16) =>
  s(
    'svg',
    { class: 'icon', viewBox: '0 0 16 16', width: size, height: size, 'aria-hidden': 'true' },
    s('path', { d: ICONS[name] }),
  );

export const card = ({ title, note, kind, more }, ...body) =>
  h(
    'section',
    { class: `card ${kind ?? ''}` },
    h('header', { class: 'card-head' }, h('div', {}, h('h2', {}, title), note && h('p', {}, note)), more),
    h('div', { class: 'card-body' }, body),
  );

/** @type {(button: Object, label: *, ...items: *) => HTMLElement} A button that opens a panel. keys.js closes it. */
export const popup = (button, label, ...items) =>
  h('details', { class: 'menu' }, h('summary', { class: 'button', ...button }, label), h('div', { class: 'sheet' }, items));

/** @type {(owner: string, ...items: *) => ?HTMLElement} Folds the buttons and links that are not the main action. */
export function menu(owner, ...items) {
  const present = items.flat(Infinity).filter(Boolean),
    label = [icon('more'), h('span', { class: 'sr' }, t('nav.more'), t('aside', { x: owner }))];
  return present.length ? popup({ class: 'quiet square' }, label, present) : null;
}

/** @type {(key: string, onclick: () => void) => HTMLElement} */
export const menuItem = (key, onclick) => h('button', { type: 'button', onclick }, t(key));

/**
 * A view's header. The first action that is present becomes the main one, and the others go into a menu.
 * @type {(title: *, lead: *, ...actions: *) => HTMLElement} `title` is the heading's words, or a <div> that holds it.
 */
export function heading(title, lead, ...actions) {
  const [first, ...others] = actions.flat(Infinity).filter(Boolean);
  if (first) first.className = 'primary';
  return h(
    'header',
    { class: 'who' },
    h('div', {}, title?.tagName === 'DIV' ? title : h('h1', {}, title), lead ? h('p', { class: 'lead' }, lead) : null),
    first && h('div', { class: 'tools' }, first, menu(t('actions'), others)),
  );
}

/** @type {(groups: Object<string, Array>) => (HTMLElement | false)} Folds each group that has cards under its name. */
export function sections(groups) {
  const fold = ([name, cards]) =>
      h('details', {}, h('summary', {}, t(`section.${name}`), icon('right', 14)), h('div', { class: 'card-grid' }, cards)),
    filled = Object.entries(groups).filter(([, cards]) => cards.flat().some(Boolean));
  return filled.length > 0 && h('div', { class: 'card sections' }, filled.map(fold));
}

// A view's one disclosure, for its statistics and caveats. A part is a sentence, an element or a list of parts. Absent
// parts and repeated sentences are dropped.
export function about(...parts) {
  const kept = [...new Set(parts.flat(Infinity).filter(Boolean))];
  if (!kept.length) return null;
  const body = kept.map(part => (typeof part === 'string' ? h('p', {}, part) : part));
  return expander({ class: 'about' }, t('about'), h('div', {}, body));
}

// One of a few: links, so that each can be opened by itself. An option is [words, address, whether it is chosen].
export const choices = (label, options) =>
  h(
    'nav',
    { class: 'choices', 'aria-label': label },
    options.map(([words, to, isChosen]) => h('a', { href: to, 'aria-current': isChosen ? 'true' : null }, words)),
  );

// Columns: { head, cell(row), num, class, sort }. `order(column)` is the address that sorts by it.
export function table(given, rows, { caption, sort = '', order, kind = 'rows' }) {
  const columns = given.filter(Boolean),
    isSorted = column => column.sort && sort.replace('-', '') === column.sort.replace('-', ''),
    isRising = !sort.startsWith('-'),
    type = column => [column.num && 'num', column.class].filter(Boolean).join(' ');
  const arrow = isUp =>
    s(
      'svg',
      { viewBox: '0 0 8 8', width: 8, height: 8, 'aria-hidden': 'true' },
      s('path', { class: 'fill', d: isUp ? 'M4 1 7.5 6.5H.5z' : 'M4 7 .5 1.5h7z' }),
    );
  // Roles are said, since a phone shows no table.
  const head = column => {
    const by = isSorted(column),
      words = column.sort
        ? h('a', { class: 'sort', href: order(column, by) }, column.head, arrow(by && isRising))
        : column.head;
    const direction = by ? (isRising ? 'ascending' : 'descending') : null;
    return h('th', { scope: 'col', role: 'columnheader', class: type(column), 'aria-sort': direction }, words);
  };
  const cell = (column, row, i) =>
    i
      ? h('td', { role: 'cell', class: type(column) }, column.cell(row))
      : h('th', { scope: 'row', role: 'rowheader', class: type(column) }, column.cell(row));
  const lines = rows.map(row =>
    h(
      'tr',
      { role: 'row' },
      columns.map((column, at) => cell(column, row, at)),
    ),
  );
  return h(
    'table',
    { class: kind, role: 'table' },
    h('caption', { class: 'sr' }, caption),
    h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' }, columns.map(head))),
    h('tbody', { role: 'rowgroup' }, lines),
  );
}

// `kept`: as many pages as one can turn to.
export function pages(view, q, { page, pages: all, pages_kept: kept = all }) {
  if (all < 2) return null;
  const to = (next, ...words) =>
    next < 1 || next > kept
      ? h('span', { class: 'button off', 'aria-hidden': 'true' }, words)
      : h('a', { class: 'button', href: href(view, { ...q, page: next === 1 ? null : next }) }, words);
  return h(
    'nav',
    { class: 'pages', 'aria-label': t('pages') },
    page >= kept && kept < all ? h('span', { class: 'grow' }, t('pages.kept')) : null,
    to(Math.min(page - 1, kept), icon('left', 14), t('page.previous')),
    h('span', {}, t('page', { a: page, b: all })),
    to(page + 1, t('page.next'), icon('right', 14)),
  );
}

export function tip(x, y, ...kids) {
  const node = document.getElementById('tip');
  node.hidden = !kids.length;
  if (!kids.length) return;
  node.replaceChildren(...kids.flat());
  const box = node.getBoundingClientRect(),
    left = x + 14 + box.width > innerWidth - 8 ? x - box.width - 14 : x + 14;
  node.style.setProperty('left', `${Math.max(8, left)}px`);
  node.style.setProperty('top', `${Math.max(8, Math.min(innerHeight - box.height - 8, y - box.height / 2))}px`);
}

// Says what was done, for a moment, with what can be done next, each as [words, what to do].
let until = 0;
export function note(words, ...actions) {
  const node = document.getElementById('note'),
    hide = () => {
      if (node.matches(':hover, :focus-within')) until = setTimeout(hide, 2000);
      else node.replaceChildren();
    };
  clearTimeout(until);
  node.replaceChildren(
    h('span', {}, words),
    ...actions.map(([label, act]) => {
      const onclick = () => {
        node.replaceChildren();
        act();
      };
      return h('button', { type: 'button', onclick }, label);
    }),
  );
  until = setTimeout(hide, 8000);
}

// Copies a text. Where the page did not come by a safe way, browsers allow it only for what is selected.
export async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const box = h('textarea', { class: 'sr', readonly: true }, text);
    document.body.append(box);
    box.select();
    document.execCommand('copy');
    box.remove();
  }
  note(t('copied'));
}
export const copier = (text, label, kind = 'quiet square') =>
  h(
    'button',
    { type: 'button', class: kind, 'aria-label': label, title: label, onclick: () => copy(text) },
    icon('copy', 14),
    kind === 'quiet square' ? null : label,
  );
export const small = (...words) => h('p', { class: 'small' }, words);
export const footnote = (...words) => h('p', { class: 'small footnote' }, words);
export const caution = words => h('p', { class: 'warning' }, icon('alert'), words);
/** @type {(words: string, onclick: () => void) => HTMLElement} */
export const plainButton = (words, onclick) => h('button', { type: 'button', class: 'button', onclick }, words);
/** @type {(words: *, action?: ?HTMLElement) => HTMLElement} */
export const warningStrip = (words, action) => h('div', { class: 'strip warned' }, icon('alert'), h('p', {}, words), action);
export const warnedTag = (...words) => h('span', { class: 'tag warned' }, words);
// Tells controls with equal labels apart for a screen reader.
export const whose = x => h('span', { class: 'sr' }, t('aside', { x }));
export const fact = (name, value, note) =>
  h('div', { class: 'fact' }, h('dt', {}, name), h('dd', {}, value, note && h('small', {}, note)));
/** @type {(...facts: ?HTMLElement[]) => HTMLElement} */
export const factsCard = (...facts) => h('section', { class: 'card facts' }, h('dl', {}, facts));
export const meter = share =>
  h('span', { class: 'bar', 'aria-hidden': 'true' }, h('i', { style: { width: `${share * 100}%` } }));
export const expander = (props, title, ...body) => h('details', props, h('summary', {}, icon('right', 12), title), body);
export const plainTable = (caption, columns, rows) => table(columns, rows, { caption, kind: 'plain' });
export const paragraph = (...sentences) => sentences.filter(Boolean).join(zh() ? '' : ' ');
export const orDash = (x, format) => (x === null || x === undefined ? '–' : format(x));
export const sum = (rows, key) => rows.reduce((all, row) => all + (row[key] ?? 0), 0);
