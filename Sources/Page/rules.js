// What do the names mean, and who would move if we changed them?
import { address, ask, behind, href, isFiles, keep, loadSegments, typed, Refusal } from './api.js';
import {
  h,
  t,
  small,
  about,
  icon,
  card,
  copier,
  day,
  person,
  rung,
  rungName,
  ladderName,
  warningName,
  tagName,
  mark,
  colour,
  note,
  num,
  pct,
  ordered,
} from './ui.js';
import { fault, inWords, meaning, numbers } from './meaning.js';
import { caution, fitCard, fitNotes } from './fit.js';
import { backtestParts } from './backtest.js';
import { delays, evaluation, keptSentence, pendingMoves, precedence, waitingMoves } from './delays.js';
import { loadEdits, mayManage, tagChange } from './edits.js';
import { explained } from './refusals.js';
import { newTierButton } from './new-tier.js';
import { numberAdvice, typedNumber, unambiguous } from './numbers.js';
import { useDraftFit } from './sentences.js';
import { applyButton, editNotices, editTools, historyCard, isJustChanged, ruleButton } from './rule-edits.js';

// A draft holds the rules that differ from those in force, by the names they have in the address.
const rungKey = (ladder, name) => `rung.${ladder}.${name}`,
  warningKey = name => `warning.${name}`,
  tagKey = name => `tag.${name}`;
const rulesOf = x => [
  ...x.ladders.flatMap(l =>
    l.rungs.map(r => ({ ...r, ladder: l.name, key: rungKey(l.name, r.rung), unless: precedence(l, r.rung) })),
  ),
  ...x.warnings.map(w => ({ ...w, key: warningKey(w.warning) })),
  ...(x.tags ?? []).map(tag => ({ ...tag, key: tagKey(tag.tag) })),
];
const draftOf = (x, q) => rulesOf(x).filter(r => r.expression !== null && q[r.key] && typed(q[r.key]) !== r.expression);

// Who would move: the answer, or which rule cannot be read and why.
async function preview(x, q) {
  const changed = draftOf(x, q),
    draft = { ladders: {}, warnings: {} };
  if (!changed.length) return null;
  for (const rule of changed)
    if (rule.ladder) (draft.ladders[rule.ladder] ??= {})[rule.rung] = typed(q[rule.key]);
    else if (rule.tag) (draft.tags ??= {})[rule.tag] = typed(q[rule.key]);
    else draft.warnings[rule.warning] = typed(q[rule.key]);
  try {
    return await ask('rules/preview', {}, draft);
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 422) throw error;
    const { ladder, rung, warning, tag, offset } = error.problem;
    return {
      refused: ladder ? rungKey(ladder, rung) : warning ? warningKey(warning) : tag ? tagKey(tag) : null,
      offset,
      detail: explained(error),
    };
  }
}

// The editor spells out the factor 1 of base_risk, so that a new percentage does not renumber the fields after it.
const withFactors = rule => rule.replace(/(\+\s*)base_risk\b/g, (_, plus) => `${plus}1 * base_risk`),
  withoutFactors = rule => rule.replace(/(\+\s*)1 \* base_risk\b/g, '$1base_risk');
const withoutNumbers = rule => withFactors(rule).replace(/[\d.\s]/g, '');

/** @type {(rule: string, i: number, x: string) => string} */
function withNumber(rule, i, x) {
  const { start, value } = numbers(rule)[i];
  return rule.slice(0, start) + x + rule.slice(start + value.length);
}

// One rule as a sentence. A button opens it for changes: by a number in its words, or as it is written.
function editor(rule, change, apply) {
  const { key, expression } = rule,
    own = numbers(withFactors(expression)),
    outcome = h('span', {}),
    actions = h('div', { class: 'buttons' }, apply && [apply, discard(), outcome]),
    sentence = h('p', { class: 'sentence' }),
    words = h('p', { class: 'meaning' }),
    problem = h('div', { class: 'problem', id: `${key}-problem`, role: 'alert' }),
    label = rule.ladder ? rungName(rule.ladder, rule.rung) : rule.tag ? tagName(rule.tag) : warningName(rule.warning);
  let text = address().q[key] ?? expression,
    isFresh = true;
  const isInForce = () => withoutNumbers(text) === withoutNumbers(expression),
    say = () => {
      sentence.replaceChildren(inWords(text, isInForce()), rule.unless ?? '');
      actions.hidden = !apply || typed(text) === expression;
      // The fitted values follow the draft, while the fields keep their focus.
      const values = h('p', {}, meaning(text, () => '', { isInForce: isInForce() })).querySelectorAll('.fitted');
      words.querySelectorAll('.fitted').forEach((node, i) => (node.textContent = values[i]?.textContent));
    };
  const tell = next => {
    text = next;
    outcome.textContent = '';
    say();
    change(key, typed(next) === expression ? null : next, isFresh);
    isFresh = false;
  };
  const source = h('textarea', {
    rows: Math.ceil(expression.length / 64),
    spellcheck: 'false',
    autocapitalize: 'off',
    'aria-label': t('rules.source', { name: label }),
    'aria-describedby': problem.id,
    onfocus: () => (isFresh = true),
    oninput: () => {
      tell(source.value);
      draw();
    },
  });
  source.value = text;
  const field = (i, unit, percent) => {
    const initial = numbers(withFactors(text)).map(number => number.value),
      value = percent?.value ?? initial[i],
      was = own[i]?.value,
      suffix = numbers(withFactors(text))[i].unit,
      // The rule language writes minutes as m, which people also use for months.
      measure = percent ? '%' : suffix === 'm' ? 'min' : suffix || unit;
    const box = h('span', { class: `entry ${initial[i] === was ? '' : 'set'}` }),
      input = h('input', {
        value: unambiguous(value),
        inputmode: 'decimal',
        autocomplete: 'off',
        size: Math.max(2, value.length),
        'aria-label': t('rules.number', { name: label, n: i + 1 }),
        onfocus: () => (isFresh = true),
        onkeydown: event => event.key === 'Enter' && !event.isComposing && !actions.hidden && apply.click(),
        // The field then shows how "3 months" was read.
        onchange: () => {
          if (input.getAttribute('aria-invalid') === 'false') input.value = unambiguous(String(typedNumber(input.value, measure)));
        },
        oninput: () => {
          const read = typedNumber(input.value, measure),
            entered = String(read),
            isNumber = read >= 0 && !(percent && read > 100);
          input.setAttribute('aria-invalid', !isNumber);
          problem.textContent = isNumber ? '' : numberAdvice(input.value, measure);
          if (!isNumber) return;
          // A percentage is rounded, so typing it again restores the exact numbers.
          const next = (percent?.numbers(entered) ?? [entered]).map((x, k) => (entered === value ? initial[i + k] : x));
          box.classList.toggle('set', next[0] !== was);
          tell(withoutFactors(next.reduce((rule, x, k) => withNumber(rule, i + k, x), withFactors(text))));
          source.value = text;
        },
      });
    box.append(input, unit ? h('i', {}, unit) : '');
    return box;
  };
  const draw = () =>
    words.replaceChildren(h('span', { class: 'part' }, meaning(withFactors(text), field, { isInForce: isInForce() })));
  say();
  draw();
  const which = () => h('span', { class: 'sr' }, t('aside', { x: label })),
    fold = h('details', {}, h('summary', {}, icon('right', 12), t('rules.text'), which()), source),
    isOpen = text !== expression || (rule.ladder && rule.ladder === address().q.edit),
    form = h('div', { class: 'editor', hidden: !isOpen }, words, problem, actions, fold),
    onclick = ({ currentTarget: button }) => {
      form.hidden = !form.hidden;
      button.setAttribute('aria-expanded', !form.hidden);
      words.querySelector('input')?.select();
    };
  fold.open = !words.querySelector('input') || !isInForce();
  return {
    key,
    button: h(
      'button',
      { type: 'button', class: 'text edit', 'aria-expanded': String(!form.hidden), onclick },
      t('rules.edit'),
      which(),
    ),
    node: [form, sentence],
    // Where the fault is, if it is here.
    show(refusal, summary) {
      say();
      if (words.querySelector('[aria-invalid=true]')) return;
      outcome.textContent = refusal ? '' : summary;
      source.setAttribute('aria-invalid', refusal !== null);
      problem.replaceChildren(
        ...(refusal ? [fault(typed(text), refusal.offset ?? 0), h('p', {}, refusal.detail)] : []),
      );
    },
  };
}

const total = (rows, key) => rows.reduce((sum, row) => sum + row[key], 0);

// Whether a rung is there for customers without an order, of whom a shop without clicks has none. It has no revenue,
// and either its rule requires no order, or it has no rule and takes whoever the other rungs leave.
const isForNonBuyers = ({ expression, yearly_spend: spend }) =>
  spend === 0 && (!expression || /(^|&&)\s*orders_total\s*(==\s*0|<=\s*0|<\s*1)\s*($|&&)/.test(expression));

// Warns if a rung holds so few or so many of the ladder's customers that it separates nobody.
export function imbalance(entry, customers, rungs) {
  const share = customers / total(rungs, 'customers');
  if (rungs.length < 2 || !((share < 0.02 && !isForNonBuyers(entry)) || share >= 0.9)) return null;
  return caution(t(share < 0.02 ? 'rules.few' : 'rules.most', { x: pct(Math.floor(share * 1000) / 1000 || share, 1) }));
}

const notice = words => (words ? h('p', { class: 'kept' }, words) : null);

// What the draft would do.
function effects(x) {
  const p = x.preview;
  if (!p) return '';
  if (p.refused !== undefined)
    return card(
      { title: t('preview') },
      h('p', { class: 'problem' }, p.refused ? t('rule.refused') : p.detail),
      discard(),
    );
  // A draft can move nobody just because the margin keeps everybody, and the preview must then say so.
  const ladders = x.ladders.filter(l => [...p.moves, ...draftOf(x, address().q)].some(each => each.ladder === l.name));
  const sizes = ladder => {
    const moves = p.moves.filter(m => m.ladder === ladder.name),
      revenue = total(ladder.rungs, 'yearly_spend');
    const rows = ordered(ladder.name)
      .flatMap(name => ladder.rungs.filter(r => r.rung === name))
      .map(r => {
        const [entering, leaving] = ['to', 'from'].map(end => moves.filter(m => m[end] === r.rung)),
          after = key => r[key] + total(entering, key) - total(leaving, key);
        return { ...r, after: after('customers'), spendAfter: after('yearly_spend') };
      });
    const revenueShare = r =>
      t('preview.revenue', { x: pct(Math.max(0, r.spendAfter) / revenue), was: pct(r.yearly_spend / revenue) });
    // Why a changed rung would hold another share than its rule suggests.
    const reasons = ({ rung: name }) => {
      const rule = address().q[rungKey(ladder.name, name)],
        kept = p.kept?.find(each => each.ladder === ladder.name && each.rung === name),
        words = rule && [keptSentence(kept, ladder, rule), rule.includes('percentile') ? t('preview.ranked') : ''].join(' ');
      return words?.trim() ? h('span', { class: 'small kept' }, words) : null;
    };
    const most = Math.max(...rows.flatMap(r => [r.customers, r.after]), 1);
    return h(
      'ul',
      { class: 'stages' },
      rows.map(r =>
        h(
          'li',
          { class: colour(ladder.name, r.rung) },
          rung(ladder.name, r.rung),
          h('b', {}, num(r.after)),
          h(
            'span',
            { class: 'stage-change' },
            r.after === r.customers
              ? '='
              : `${r.after > r.customers ? '+' : '−'}${num(Math.abs(r.after - r.customers))}`,
          ),
          h(
            'span',
            { class: 'bar', 'aria-hidden': 'true' },
            h('i', { style: { width: `${(r.after / most) * 100}%` } }),
            h('u', { style: { left: `${(r.customers / most) * 100}%` } }),
          ),
          h(
            'span',
            { class: 'small' },
            t('preview.share', { x: pct(r.after / (total(rows, 'after') || 1)) }),
            revenue > 0 && [t('comma'), revenueShare(r)],
          ),
          reasons(r),
          imbalance(r, r.after, rows),
        ),
      ),
    );
  };
  const move = m =>
    h(
      'li',
      {},
      h(
        'div',
        { class: 'happening' },
        m.from === null ? t('newcomers') : rung(m.ladder, m.from),
        icon('right', 12),
        rung(m.ladder, m.to),
        h(m.where ? 'a' : 'span', { class: m.where && 'text', href: behind(m) }, t('n.customers', { n: m.customers })),
      ),
      h(
        'p',
        { class: 'small' },
        m.sample.slice(0, 3).flatMap((id, i) => [i ? ' · ' : '', person(id)]),
      ),
    );
  return card(
    { title: t('preview'), note: t('preview.note'), kind: 'draft' },
    p.fit?.private && !x.edits ? caution(t('preview.refit')) : null,
    p.incomplete_customers ? caution(t('incomplete.text', { n: p.incomplete_customers })) : null,
    ladders.map(ladder => [sizes(ladder), notice(waitingMoves(p.moves.filter(m => m.ladder === ladder.name)))]),
    p.moves.length
      ? [h('h3', {}, t('preview.moves')), h('ul', { class: 'moves' }, p.moves.slice(0, 12).map(move))]
      : null,
    p.prospects_moved ? small(t('preview.prospects', { n: p.prospects_moved })) : null,
    p.tags?.length ? [h('h3', {}, t('tags')), h('ul', { class: 'moves' }, p.tags.map(tagChange))] : null,
    p.events && !isFiles() ? h('p', { class: 'warning' }, icon('alert'), t('preview.events', { n: p.events })) : null,
    h(
      'div',
      { class: 'buttons' },
      applyDraft(x),
      copier(p.configuration, t('rules.copy'), x.edits ? 'button' : 'primary'),
      discard(),
    ),
    !x.edits && small(t('preview.how')),
    h(
      'details',
      {},
      h('summary', {}, icon('right', 12), t('rules.configuration')),
      small(t('preview.replaces')),
      h('pre', { tabindex: 0 }, p.configuration),
    ),
  );
}
const applyDraft = x => x.edits && applyButton(x.edits, () => draftOf(x, address().q));
const discard = () => h('a', { class: 'button', href: href('rules') }, t('rules.discard'));

const version = (v, i) =>
  h(
    'li',
    {},
    h('time', { datetime: v.at }, day(v.at, true)),
    t(v.refit ? 'rules.refit' : 'trend.rules'),
    h('code', {}, v.version),
    i ? null : h('span', { class: 'tag' }, t('rules.force')),
    v.customers ? h('span', { class: 'quiet-text' }, t('rules.moved', { n: v.customers })) : null,
  );

const headline = x =>
  x.preview?.moved !== undefined
    ? t(x.preview.tags?.length ? 'rules.draft.tags' : 'rules.draft', { n: x.preview.moved, all: x.preview.customers })
    : x.preview
      ? t('rule.refused')
      : t(rulesOf(x).length ? 'rules.title' : 'rules.none');

export default {
  async load({ q }) {
    // The edits come first, so that a draft never names a later revision than the rules that it began from.
    const edits = mayManage() ? await loadEdits() : null,
      [x] = await Promise.all([ask('rules'), loadSegments({})]);
    return { ...x, edits, preview: await preview(x, q) };
  },
  figures: () => true,
  render(x) {
    const title = h('span', {}, headline(x)),
      panel = h('div', { class: 'effects' }, effects(x)),
      editors = [];
    let waiting = 0,
      turn = 0;
    const show = () => {
      useDraftFit(x.preview?.fit);
      const summary = x.preview?.detail ?? headline(x);
      for (const one of editors) one.show(x.preview?.refused === one.key ? x.preview : null, summary);
      panel.replaceChildren(effects(x));
      title.textContent = headline(x);
    };
    const change = (key, text, isFirst) => {
      const q = { revision: x.edits?.revision, ...address().q, [key]: text };
      keep(q, isFirst);
      clearTimeout(waiting);
      turn += 1;
      const mine = turn;
      waiting = setTimeout(async () => {
        try {
          const answer = await preview(x, q);
          if (mine !== turn) return;
          x.preview = answer;
          show();
        } catch (error) {
          if (!(error instanceof Refusal)) throw error;
          note(t('unanswered'));
          return;
        }
        // Whoever does not see the panel is told.
        const { top, bottom } = panel.getBoundingClientRect();
        if (!x.edits && (top > innerHeight - 100 || bottom < 100))
          note(headline(x), [t('preview.see'), () => panel.scrollIntoView({ block: 'center' })]);
        else document.getElementById('live').textContent = headline(x);
      }, 300);
    };
    const entry = (rule, head, warning, kept) => {
      const one = rule.expression === null ? null : editor(rule, change, applyDraft(x));
      if (one) editors.push(one);
      return h(
        'li',
        {},
        h(
          'div',
          { class: 'rule-head' },
          head,
          one?.button,
          ruleButton(x.edits, rule),
          h('a', { class: 'text', href: behind(rule) }, t('n.customers', { n: rule.customers })),
        ),
        warning,
        one ? one.node : h('p', { class: 'sentence' }, t('rules.rest')),
        notice(kept),
      );
    };
    const rules = rulesOf(x),
      severity = w => h('span', { class: `tag ${w.severity === 'low' ? '' : 'warned'}` }, t(`severity.${w.severity}`));
    const rungs = l => [
      h(
        'ol',
        { class: 'rules' },
        ordered(l.name)
          .flatMap(name => rules.filter(r => r.ladder === l.name && r.rung === name))
          .map(r =>
            entry(
              r,
              h('h3', {}, mark(l.name, r.rung), rungName(l.name, r.rung)),
              imbalance(l.rungs.find(({ rung: name }) => name === r.rung), r.customers, l.rungs),
              keptSentence(r.kept, l, r.expression),
            ),
          ),
      ),
      notice(pendingMoves(l.rungs)),
      delays(l) ? small(delays(l)) : null,
      newTierButton(x.edits, l.name),
    ];
    // The main ladder and the warnings are open, and whatever else the draft or the last edit changes.
    const folded = (name, own, list, kind = '') =>
      h(
        'details',
        { class: `card ${kind}`, open: own.some(r => address().q[r.key] || isJustChanged(x.edits, r)) },
        h('summary', {}, icon('right', 12), h('b', {}, name)),
        h('div', { class: 'card-body' }, list),
      );
    const list = (own, head) =>
      h(
        'ol',
        { class: 'rules' },
        own.map(rule => entry(rule, h('h3', {}, head(rule)))),
      );
    const main = x.ladders.find(l => l.name === address().q.edit) ?? x.ladders[0],
      more = x.ladders.filter(l => l !== main);
    const warnings = rules.filter(r => r.warning),
      tags = rules.filter(r => r.tag),
      since = x.since && x.history.find(v => v.at <= x.since && !v.refit)?.at;
    const isFirst = own => !address().q.edit && own.some(rule => isJustChanged(x.edits, rule)),
      [first, rest] = [[], []],
      add = (own, node) => (isFirst(own) ? first : rest).push(node);
    if (main) add([{ ladder: main.name }], card({ title: ladderName(main.name), note: evaluation(main) }, rungs(main)));
    if (warnings.length)
      rest.push(card({ title: t('warnings') }, list(warnings, w => [warningName(w.warning), severity(w)])));
    if (tags.length) add(tags, folded(t('tags'), tags, list(tags, tag => tagName(tag.tag)), 'tag-rules'));
    for (const l of more) {
      const own = rules.filter(r => r.ladder === l.name),
        body = [small(evaluation(l)), rungs(l), ruleButton(x.edits, { ladder: l.name })];
      add(own, folded(ladderName(l.name), own, body));
    }
    const backtest = backtestParts(x.rules_version);
    const view = h(
      'div',
      { class: 'stack' },
      h(
        'header',
        {},
        h('h1', {}, title),
        h(
          'p',
          { class: 'lead' },
          since && !isFiles() ? [t('rules.since', { day: day(since, true) }), ' '] : null,
          rules.length ? t(x.edits ? 'edit.hint' : 'rules.hint') : t('rules.none.note'),
        ),
        x.edits && [editNotices(x.edits), editTools(x.edits)],
      ),
      h(
        'div',
        { class: 'columns' },
        h('div', { class: 'column' }, first, rest),
        h('div', { class: 'column beside' }, panel, x.edits && historyCard(x.edits), fitCard(x), backtest.card),
      ),
      about(
        rules.map(r => r.prospects && t('rules.prospects', { n: r.prospects, tier: rungName(r.ladder, r.rung) })),
        warnings.length && t('warnings.note'),
        tags.length && t('tags.note'),
        fitNotes(x),
        backtest.statistics,
        x.history.length &&
          !isFiles() && [h('h2', {}, t('versions')), h('ol', { class: 'versions' }, x.history.map(version))],
      ),
    );
    show();
    return view;
  },
};
