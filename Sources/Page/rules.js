// What do the names mean, and who would move if we changed them?
import { names, address, ask, behind, href, isFiles, keep, loadSegments, typed, Refusal } from './api.js';
import {
  h,
  t,
  small,
  about,
  icon,
  card,
  copier,
  day,
  rung,
  rungName,
  ladderName,
  warningName,
  tagName,
  mark,
  heading,
  note,
  num,
  pct,
  ordered,
  expander,
  whose,
  plainTable,
  caution,
  sum,
} from './ui.js';
import { fault, inWords, meaning, numbers } from './meaning.js';
import { fitNotes, foldedCard } from './fit.js';
import { backtestCard } from './backtest.js';
import { delays, evaluation, keptCount, keptSentence, precedence, waitingMoves, otherLadder } from './delays.js';
import { loadEdits, mayManage, moveList } from './edits.js';
import { addressAdvice, explained } from './refusals.js';
import { newTierButton } from './new-tier.js';
import { numberAdvice, typedNumber, unambiguous } from './numbers.js';
import { useDraftFit } from './sentences.js';
import { applyButton, presetButton, ruleButton } from './rule-edits.js';
import { historyCard, isJustChanged, undoLastButton } from './edit-history.js';
import { editNotices } from './edit-notices.js';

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

// The editor spells out the factor 1 of base_risk and horizon, so that a new value does not renumber the fields after it.
const withFactors = rule => rule.replace(/\+\s*(?=base_risk\b)|\brecency\s*[<>]=?\s*(?=horizon\b)/g, start => `${start}1 * `),
  withoutFactors = rule => rule.replace(/(\+\s*)1 \* (?=base_risk\b)|(\brecency\s*[<>]=?\s*)1 \* (?=horizon\b)/g, '$1$2');
const withoutNumbers = rule => withFactors(rule).replace(/[\d.\s]/g, '');

/** @type {(rule: string, i: number, x: string) => string} */
function withNumber(rule, i, x) {
  const { start, value } = numbers(rule)[i];
  return rule.slice(0, start) + x + rule.slice(start + value.length);
}

/** @type {(words: HTMLElement) => HTMLElement[]} All cases of a rule but its first. */
const otherCases = words => [...words.querySelectorAll(':scope > * > .or')].slice(1);

/** @type {(rule: Object) => Array} A warning shows its first case, and folds the others. */
function summary({ expression, unless, warning }) {
  const words = h('p', { class: 'sentence' }, expression === null ? t('rules.rest') : [inWords(expression, true), unless]),
    others = warning ? otherCases(words) : [];
  return [words, others.length > 0 && expander({}, [t('rules.text.cases'), whose(warningName(warning))], h('p', { class: 'sentence' }, others))];
}

// Changes one rule: by a number in its words, or as it is written.
function editor(rule, change, apply) {
  const { key, expression } = rule,
    own = numbers(withFactors(expression)),
    words = h('p', { class: 'meaning' }),
    others = h('p', { class: 'meaning' }),
    problem = h('div', { class: 'problem', id: `${key}-problem`, role: 'alert' }),
    label = rule.ladder ? rungName(rule.ladder, rule.rung) : rule.tag ? tagName(rule.tag) : warningName(rule.warning);
  let text = address().q[key] ?? expression,
    isFresh = true;
  const isInForce = () => withoutNumbers(text) === withoutNumbers(expression),
    say = () => {
      // The fitted values follow the draft, while the fields keep their focus.
      const values = h('p', {}, meaning(withFactors(text), () => '', { isInForce: isInForce() })).querySelectorAll('.fitted');
      node.querySelectorAll('.fitted').forEach((each, i) => (each.textContent = values[i]?.textContent));
    };
  const tell = next => {
    text = next;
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
  const field = (i, unit, derived) => {
    const initial = numbers(withFactors(text)).map(number => number.value),
      value = derived?.value ?? initial[i],
      was = own[i]?.value,
      suffix = numbers(withFactors(text))[i].unit,
      // The rule language writes minutes as m, which people also use for months.
      measure = derived ? unit || '%' : suffix === 'm' ? 'min' : suffix || unit;
    const box = h('span', { class: `entry ${initial[i] === was ? '' : 'set'}` }),
      input = h('input', {
        value: unambiguous(value),
        inputmode: 'decimal',
        autocomplete: 'off',
        size: Math.max(2, value.length),
        'aria-label': t('rules.number', { name: label, n: i + 1 }),
        onfocus: () => (isFresh = true),
        onkeydown: event => event.key === 'Enter' && !event.isComposing && typed(text) !== expression && apply?.click(),
        // The field then shows how "3 months" was read.
        onchange: () => {
          if (input.getAttribute('aria-invalid') === 'false') input.value = unambiguous(String(typedNumber(input.value, measure)));
        },
        oninput: () => {
          const read = typedNumber(input.value, measure),
            entered = String(read),
            // A derived value is rounded, so typing it again restores the exact numbers.
            next = (derived?.numbers(entered) ?? [entered]).map((x, k) => (entered === value ? initial[i + k] : x)),
            isNumber = next.every(x => x >= 0) && !(measure === '%' && read > 100);
          input.setAttribute('aria-invalid', !isNumber);
          problem.textContent = isNumber ? '' : numberAdvice(input.value, measure);
          if (!isNumber) return;
          box.classList.toggle('set', next[0] !== was);
          tell(withoutFactors(next.reduce((rule, x, k) => withNumber(rule, i + k, x), withFactors(text))));
          source.value = text;
        },
      });
    box.append(input, unit ? h('i', {}, unit) : '');
    return box;
  };
  // Only the first case is in the open.
  const draw = () => {
    words.replaceChildren(h('span', {}, meaning(withFactors(text), field, { isInForce: isInForce() })));
    others.replaceChildren(...otherCases(words));
  };
  draw();
  const title = [t(others.firstChild ? 'rules.text.cases' : 'rules.text'), whose(label)],
    isOpen = !words.querySelector('input') || Boolean(words.querySelector('abbr')) || !isInForce() || Boolean(others.querySelector('.set')),
    fold = expander({ open: isOpen }, title, others, source),
    node = h('div', { class: 'editor' }, words, fold, problem);
  return {
    key,
    node,
    // Where the fault is, if it is here.
    show(refusal) {
      say();
      if (node.querySelector('input[aria-invalid=true]')) return;
      source.setAttribute('aria-invalid', refusal !== null);
      problem.replaceChildren(
        ...(refusal ? [fault(typed(text), refusal.offset ?? 0), h('p', {}, refusal.detail)] : []),
      );
    },
  };
}

// Whether a rung is there for customers without an order, of whom a shop without clicks has none. It has no revenue,
// and either its rule requires no order, or it has no rule and takes whoever the other rungs leave.
const isForNonBuyers = ({ expression, yearly_spend: spend }) =>
  spend === 0 && (!expression || /(^|&&)\s*orders_total\s*(==\s*0|<=\s*0|<\s*1)\s*($|&&)/.test(expression));

// Warns if a rung holds so few or so many of the ladder's customers that it separates nobody.
export function imbalance(ladder, entry, customers, rungs) {
  const share = customers / sum(rungs, 'customers');
  if (rungs.length < 2 || !((share < 0.02 && !isForNonBuyers(entry)) || share >= 0.9)) return null;
  const x = pct(Math.floor(share * 1000) / 1000 || share, 1);
  return caution(rungName(ladder, entry.rung) + t('colon') + t(share < 0.02 ? 'rules.few' : 'rules.most', { x }));
}

const notice = words => (words ? h('p', { class: 'kept' }, words) : null);

// What the draft would do.
function effects(x) {
  const p = x.preview;
  if (!p || p.refused !== undefined) return '';
  // A draft can move nobody just because the margin keeps everybody, and the preview must then say so.
  const ladders = x.ladders.filter(l => [...p.moves, ...draftOf(x, address().q)].some(each => each.ladder === l.name));
  const isInOpen = l => l === x.ladders[0] || draftOf(x, address().q).some(rule => rule.ladder === l.name);
  const sizes = ladder => {
    const moves = p.moves.filter(m => m.ladder === ladder.name),
      revenue = sum(ladder.rungs, 'yearly_spend');
    const rows = ordered(ladder.name)
      .flatMap(name => ladder.rungs.filter(r => r.rung === name))
      .map(r => {
        const [entering, leaving] = ['to', 'from'].map(end => moves.filter(m => m[end] === r.rung)),
          after = key => r[key] + sum(entering, key) - sum(leaving, key);
        return { ...r, after: after('customers'), spendAfter: after('yearly_spend') };
      });
    const shift = (before, after) => (before === after ? after : [before, ' → ', h('b', {}, after)]),
      all = sum(rows, 'customers') || 1;
    const columns = [
      { head: ladderName(ladder.name), cell: r => rung(ladder.name, r.rung) },
      { head: t('nav.customers'), num: true, cell: r => [shift(num(r.customers), num(r.after)), t('aside', { x: pct(r.after / all) })] },
      revenue > 0 && {
        head: t('preview.revenue'),
        num: true,
        cell: r => shift(pct(r.yearly_spend / revenue), pct(Math.max(0, r.spendAfter) / revenue)),
      },
    ];
    return [
      plainTable(t('preview'), columns, rows),
      p.kept?.some(each => each.ladder === ladder.name && keptCount(each)) && small(t('preview.kept')),
      notice(waitingMoves(moves)),
      rows.map(r => imbalance(ladder.name, r, r.after, rows)),
    ];
  };
  // Why a changed rung would hold another share than its rule suggests.
  const reasons = ladder =>
    ladder.rungs.map(({ rung: name }) => {
      const rule = address().q[rungKey(ladder.name, name)],
        kept = p.kept?.find(each => each.ladder === ladder.name && each.rung === name);
      return rule && [keptSentence(kept, ladder, name, rule), rule.includes('percentile') && t('preview.ranked')];
    });
  const move = m =>
    h(
      'li',
      { class: 'happening' },
      m.from === null ? t('revenue.new') : rung(m.ladder, m.from),
      icon('right', 12),
      rung(m.ladder, m.to),
      h('b', {}, h(m.where ? 'a' : 'span', { class: m.where && 'text', href: behind(m) }, t('n.customers', { n: m.customers }))),
    );
  return card(
    { title: t('preview'), kind: 'draft' },
    p.fit?.private && !x.edits ? caution(t('preview.refit')) : null,
    p.incomplete_customers ? caution(t('incomplete.text', { n: p.incomplete_customers })) : null,
    ladders.map(l => (isInOpen(l) ? sizes(l) : expander({}, [t('nav.more'), t('colon'), ladderName(l.name)], sizes(l)))),
    moveList(p, move),
    !x.edits && small(t('preview.how')),
    about(
      ladders.map(reasons),
      p.prospects_moved && t('preview.prospects', { n: p.prospects_moved }),
      x.edits && copier(p.configuration, t('rules.copy'), 'button'),
    ),
  );
}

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

/** @type {(preview: Object) => string} */
function outcome({ refused, detail, moved: n, customers: all, tags }) {
  if (refused !== undefined) return refused ? t('rule.refused') : detail;
  return t(tags?.length ? 'rules.draft.tags' : 'rules.draft', { n, all });
}

export default {
  async load({ q }) {
    // The edits come first, so that a draft never names a later revision than the rules that it began from.
    const edits = mayManage() ? await loadEdits() : null,
      [x] = await Promise.all([ask('rules'), loadSegments({})]);
    return { ...x, edits, preview: await preview(x, q) };
  },
  figures: () => true,
  render(x) {
    const isEditing = Boolean(address().q.edit || x.preview),
      panel = h('div', { class: 'effects beside' }),
      apply = x.edits && applyButton(x.edits, () => draftOf(x, address().q)),
      [status, action] = [h('b', { role: 'status' }), h('span', {})],
      see = h('button', { type: 'button', class: 'text', onclick: () => panel.scrollIntoView() }, t('preview.see')),
      discard = h('a', { class: 'quiet', href: href('rules') }, t('cancel')),
      bar = h('div', { class: 'card draft-bar' }, h('p', {}, status), see, discard, action),
      editors = [];
    let waiting = 0,
      turn = 0;
    const show = () => {
      const p = x.preview,
        isValid = p && p.refused === undefined;
      useDraftFit(p?.fit);
      for (const one of editors) one.show(p?.refused === one.key ? p : null);
      panel.replaceChildren(effects(x));
      see.hidden = action.hidden = !isValid;
      status.textContent = p ? outcome(p) : t(x.edits ? 'edit.hint' : 'rules.hint');
      if (isValid && !action.contains(apply)) action.replaceChildren(apply ?? copier(p.configuration, t('rules.copy'), 'primary'));
    };
    const change = (key, text, isFirst) => {
      const q = { revision: x.edits?.revision, ...address().q, [key]: text };
      keep(q, isFirst);
      status.textContent = t('loading');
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
          note(addressAdvice(error.problem) ?? t('unanswered'));
        }
      }, 300);
    };
    const entry = (rule, head) => {
      const one = isEditing && rule.expression !== null && editor(rule, change, apply),
        lost = names.awaits_model ? 0 : (rule.lost_customers ?? 0),
        count = h('a', { href: behind(rule) }, t('n.customers', { n: rule.customers - lost })),
        kept = !isEditing && keptCount(rule.kept) > 0 && h('small', {}, t('kept.count', { n: keptCount(rule.kept) }));
      if (one) editors.push(one);
      return h(
        'li',
        {},
        h('div', { class: 'rule-head' }, h('h3', {}, head(rule)), isEditing && ruleButton(x.edits, rule), count),
        one ? one.node : h('div', { class: 'rule-body' }, summary(rule), kept, lost > 0 && h('small', {}, t('rules.lost', { n: lost }))),
      );
    };
    const rules = rulesOf(x),
      list = (own, head) => h('ol', { class: 'rules' }, own.map(rule => entry(rule, head)));
    const rungs = l => [
      list(
        ordered(l.name).flatMap(name => rules.filter(r => r.ladder === l.name && r.rung === name)),
        r => [mark(l.name, r.rung), rungName(l.name, r.rung)],
      ),
      l.rungs.map(r => imbalance(l.name, r, r.customers, l.rungs)),
      notice(delays(l)),
    ];
    // The main ladder and the warnings are open, and whatever else the draft or the last edit changes.
    const folded = (title, own, list, kind) =>
      foldedCard({ title, kind, isOpen: own.some(r => address().q[r.key] || isJustChanged(x.edits, r)) }, list);
    const main = x.ladders.find(l => l.name === address().q.edit) ?? x.ladders[0],
      more = x.ladders.filter(l => l !== main);
    const warnings = rules.filter(r => r.warning),
      tags = rules.filter(r => r.tag);
    const isFirst = own => !address().q.edit && own.some(rule => isJustChanged(x.edits, rule)),
      [first, rest] = [[], []],
      add = (own, node) => (isFirst(own) ? first : rest).push(node);
    const ranked = main?.rungs.some(r => r.expression?.includes('percentile(')) && t('rules.ranked');
    if (main) add([{ ladder: main.name }], card({ title: ladderName(main.name), note: ranked }, rungs(main)));
    const warningList = list(warnings, w => h('span', { class: w.severity }, warningName(w.warning))),
      overlap = warnings.length > 1 && t('rules.overlap');
    if (warnings.length)
      rest.push(isEditing && main ? folded(t('warnings'), warnings, warningList) : card({ title: t('warnings'), note: overlap }, warningList));
    if (tags.length) add(tags, folded(t('tags'), tags, list(tags, tag => tagName(tag.tag)), 'tag-rules'));
    for (const l of more) {
      const own = rules.filter(r => r.ladder === l.name),
        body = [small(otherLadder(l.name)), rungs(l), newTierButton(x.edits, l.name), ruleButton(x.edits, { ladder: l.name })];
      add(own, folded(ladderName(l.name), own, body));
    }
    const lead = rules.length ? x.edits && !isEditing && undoLastButton(x.edits) : t('rules.none.note'),
      actions = !isEditing && [
        rules.length && h('a', { href: href('rules', { edit: main?.name ?? 'all' }) }, t('rules.edit')),
        x.edits && [main && newTierButton(x.edits, main.name), presetButton(x.edits)],
      ];
    const cards = h('div', { class: 'column' }, first, rest, !isEditing && [backtestCard(x.rules_version), x.edits && historyCard(x.edits)]);
    const view = h(
      'div',
      { class: 'stack' },
      heading(t(rules.length ? 'rules.title' : 'rules.none'), lead, actions),
      x.edits && editNotices(x.edits),
      x.needs_fit && x.fit.state !== 'in_force' && caution(t('fit.needed')),
      isEditing ? h('div', { class: 'columns' }, cards, panel) : cards,
      about(
        x.ladders.map(l => [evaluation(l), l.rungs.map(r => keptSentence(r.kept, l, r.rung, r.expression))]),
        rules.map(r => r.prospects && t('rules.prospects', { n: r.prospects, tier: rungName(r.ladder, r.rung) })),
        fitNotes(x),
        x.history.length &&
          !isFiles() && [h('h2', {}, t('versions')), h('ol', { class: 'versions' }, x.history.map(version))],
      ),
      isEditing && bar,
    );
    show();
    return view;
  },
};
