// Searches the manual's sections by substring, which also finds Chinese words and names such as wait_for_orders.
const MAX_RESULTS = 40;
const WORDS = {
  en: { found: 'Matching sections: ', failed: 'The search index did not load.', contributors: 'For contributors' },
  'zh-CN': { found: '匹配的章节：', failed: '搜索索引加载失败。', contributors: '开发者文档' },
}[document.documentElement.lang];

const root = new URL('.', document.currentScript.src),
  field = document.getElementById('manual.query'),
  results = document.getElementById('manual.results'),
  [summary, list] = results.children;

function element(tag, properties, ...children) {
  const node = Object.assign(document.createElement(tag), properties);
  node.append(...children);
  return node;
}

// The index is large, so only the first search loads it. scripts/docgen/hooks.py writes it.
let loading = null;
function loadIndex() {
  if (!loading)
    loading = new Promise((onload, onerror) =>
      document.head.append(element('script', { src: new URL('search-index.js', root), onload, onerror })),
    );
  return loading;
}

const isForContributors = section => section.url.startsWith('development/');
const occurrences = (text, term) => text.toLowerCase().split(term).length - 1;

// A heading counts most. Repetitions in the text count less and less, or the longest section would always win.
function weight({ page, heading, text }, term) {
  const inText = occurrences(text, term);
  return 3 * Math.sign(occurrences(heading, term)) + Math.sign(occurrences(page, term)) +
    (3 * inText) / (inText + 1 + text.length / 1000);
}

// Returns the sections that have every term, with the users' pages first. Terms in sequence count extra.
function find(terms) {
  const score = section => [...terms, terms.join(' ')].reduce((sum, term) => sum + weight(section, term), 0);
  return window.manualSections
    .filter(section => terms.every(term => weight(section, term) > 0))
    .map(section => ({ ...section, score: score(section) }))
    .sort((a, b) => isForContributors(a) - isForContributors(b) || b.score - a.score);
}

// Chinese has no spaces, so a phrase that occurs nowhere is divided into its words.
function searchTerms(query) {
  const words = term => [...new Intl.Segmenter('zh', { granularity: 'word' }).segment(term)].filter(x => x.isWordLike),
    needsDividing = term => Intl.Segmenter && /[\u3400-\u9fff]/.test(term) && !find([term]).length;
  return query.split(/\s+/).flatMap(term => (needsDividing(term) ? words(term).map(x => x.segment) : term));
}

// The offsets at which an excerpt may start or end: at a space, or beside a Chinese character or punctuation mark.
const boundaries = text =>
  [0, ...[...text.matchAll(/[\s\u3000-\u9fff\uff00-\uffef]/g)].map(match => match.index), text.length];

function excerpt(text, terms) {
  const term = [terms.join(' '), ...terms].find(each => occurrences(text, each)) || '',
    start = text.toLowerCase().indexOf(term),
    end = start + term.length,
    cuts = boundaries(text),
    from = cuts.filter(cut => cut <= start - 60).pop() ?? 0,
    to = cuts.find(cut => cut >= end + 140) ?? text.length,
    before = (from > 0 ? '…' : '') + text.slice(from, start).trimStart(),
    after = text.slice(end, to) + (to < text.length ? '…' : '');
  return element('p', {}, before, element('mark', {}, text.slice(start, end)), after);
}

function result(section, terms) {
  const trail = new Set([isForContributors(section) && WORDS.contributors, section.page, section.heading]),
    link = element('a', { href: new URL(section.url, root) }, [...trail].filter(Boolean).join(' › '));
  return element('li', {}, link, excerpt(section.text, terms));
}

async function search() {
  try {
    await loadIndex();
  } catch {
    loading = null;
    summary.textContent = WORDS.failed;
    results.hidden = false;
    return;
  }
  const query = field.value.trim().toLowerCase();
  results.hidden = !query;
  if (!query) return;
  const terms = searchTerms(query),
    found = find(terms);
  summary.textContent = WORDS.found + found.length;
  list.replaceChildren(...found.slice(0, MAX_RESULTS).map(section => result(section, terms)));
  scrollTo(0, 0);
}

field.addEventListener('input', search);
field.addEventListener('keydown', event => event.key === 'Enter' && search());
// The results hide the page, so they must give way to a link into that same page.
document.addEventListener('click', event => {
  const link = event.target.closest('a');
  if (link && link.pathname === location.pathname) results.hidden = true;
});
