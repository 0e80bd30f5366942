// Which customers are it? Found by what they did, or by a rule.
import {
  address,
  names,
  ask,
  href,
  change,
  filter,
  hasContacts,
  may,
  typed,
  days,
  unscoped,
  Refusal,
} from './api.js';
import {
  h,
  t,
  small,
  icon,
  table,
  pages,
  named,
  rung,
  rungName,
  ladderName,
  warningName,
  isRepetition,
  strongest,
  ordered,
  num,
  money,
  ago,
} from './ui.js';
import { exportControl } from './export.js';
import { campaignButton } from './one-off.js';
import { fault, inWords } from './meaning.js';
import { noModel } from './fit.js';
import { daysName, during, splitName } from './periods.js';
import { tagsOf } from './portrait.js';
import { field, removable } from './selection.js';
import { riskText } from './risk.js';

// Who moved, as the daemon is asked for it; and the same in words.
const NOT_MOVED = { moved: null, on: null, from: null, to: null };
export const moved = ({ moved, on, from, to, ordered, min_orders, first_ordered, split }) => ({
  ...(moved && { moved, on, from, to }),
  ...(ordered && { ordered, min_orders }),
  first_ordered,
  split,
});
export function move(q) {
  const ladder = names.ladders.find(l => l.name === q.on) ?? names.ladders[0],
    called = name =>
      name &&
      !['none', 'any'].includes(name) &&
      ladder &&
      name
        .split(',')
        .map(one => rungName(ladder.name, one))
        .join(' / '),
    words = { from: called(q.from), to: called(q.to), days: during(q.moved) };
  if (q.from === 'none') return t(words.to ? 'moved.new.to' : 'moved.new', words);
  if (words.from) return t(words.to ? 'moved.from.to' : 'moved.from', words);
  return words.to ? t('moved.to', words) : t('moved', { ...words, ladder: ladder ? ladderName(ladder.name) : '' });
}

export const orderedIn = q =>
  q.min_orders > 1 ? t('filter.ordered.times', { n: +q.min_orders, days: daysName(q.ordered) }) : daysName(q.ordered);

// Whether a rule holds only for customers who have clicked.
const needsClicks = rule => /\bactivity_trend\b/.test(rule) && !/\|\||!(?!=)/.test(rule);

const usual = () => `-spend(${days()}d)`;

const rfm = ({ scores: x }) => ((x?.value_score ?? null) === null ? null : `${x.r_score} ${x.f_score} ${x.m_score}`);

function ruleField(q, refusal) {
  const input = h('input', {
    id: 'rule',
    name: 'rule',
    autocomplete: 'off',
    spellcheck: 'false',
    autocapitalize: 'off',
    value: q.rule ?? '',
    placeholder: 'churn_risk >= 0.5 && orders_total >= 3',
    'aria-invalid': refusal ? 'true' : null,
    'aria-describedby': refusal ? 'rule-problem' : null,
  });
  return h(
    'details',
    { class: 'by-rule', open: !!q.rule },
    h('summary', {}, icon('right', 12), t('rule')),
    h(
      'form',
      {
        onsubmit: e => {
          e.preventDefault();
          change({ rule: typed(input.value) });
        },
      },
      h('label', { class: 'sr', for: 'rule' }, t('rule.label')),
      input,
      h('button', { class: 'button' }, t('rule.apply')),
    ),
    refusal
      ? h(
          'div',
          { class: 'problem', id: 'rule-problem', role: 'alert' },
          fault(q.rule.trim(), refusal.offset),
          h('p', {}, refusal.detail),
        )
      : [q.rule ? h('p', {}, inWords(q.rule)) : null, small(t('rule.hint'))],
  );
}

export const portraitsLink = q =>
  h('a', { class: 'button', href: href('portraits', q) }, icon('portraits', 14), t('portraits.open'));

const everywhere = q => href('customers', { ...unscoped(), q: q.q });
const searchLabel = () => t(hasContacts() ? 'filter.contact' : 'filter.id');

// The list's filters for which a view has no fields.
export function selectionChips(view, q, lacksField = () => true) {
  const one = (key, label, words, without = { [key]: null }) =>
    q[key] && lacksField(key) ? [removable(label, words(q[key]), href(view, { ...q, ...without }))] : [];
  return [
    ...names.ladders.flatMap(l => one(`in.${l.name}`, ladderName(l.name), name => rungName(l.name, name))),
    ...one('silent', t('filter.silent'), n => t('n.days', { n: +n })),
    ...one('spent', t('filter.spent', { n: days() }), money),
    ...one('total', t('filter.total'), money),
    ...one('warning', t('warning'), warningName),
    ...one('q', searchLabel(), String),
    ...one('moved', t('filter.moved'), () => move(q), NOT_MOVED),
    ...one('first_ordered', t('cohorts.first'), daysName),
    ...one('split', t('orders.kept'), splitName),
    ...one('ordered', t('step.ordered'), () => orderedIn(q), { ordered: null, min_orders: null }),
    ...one('rule', t('rule.label'), inWords),
  ];
}

function exported() {
  const { q } = address();
  return { where: filter(q).where, q: q.q, ...moved(q), sort: q.sort ?? usual() };
}

function filters(q, refusal) {
  const chosen = selectionChips('customers', q).length;
  const warnings = names.warnings.filter(w => names.has_clicks || !needsClicks(w.rule) || w.name === q.warning);
  return h(
    'div',
    { class: 'filters', role: 'group', 'aria-label': t('filters') },
    h(
      'div',
      { class: 'fields' },
      names.ladders.map(l =>
        field(
          `in.${l.name}`,
          ladderName(l.name),
          ordered(l.name).map(name => [name, rungName(l.name, name)]),
          q[`in.${l.name}`],
        ),
      ),
      warnings.length
        ? field(
            'warning',
            t('warning'),
            warnings.map(w => [w.name, warningName(w.name)]),
            q.warning,
            t('any'),
          )
        : null,
      selectionChips('customers', { ...q, page: null }, key => !/^(in\..*|warning|rule)$/.test(key)),
      chosen ? h('a', { class: 'text clear', href: href('customers', { sort: q.sort }) }, t('filters.clear')) : null,
    ),
    ruleField(q, refusal),
  );
}

export default {
  // A refused rule is an answer too: it is shown below its field.
  async load({ q }) {
    const { where, shift } = filter(q),
      sort = q.sort ?? usual();
    try {
      return await ask('customers', {
        where,
        q: q.q,
        ...moved(q),
        sort,
        sum: `spend(${days()}d)`,
        page: q.page,
        limit: 20,
      });
    } catch (error) {
      if (!(error instanceof Refusal) || error.status !== 422 || error.problem.parameter !== 'where' || !q.rule)
        throw error;
      return { refusal: { detail: error.message, offset: (error.problem.offset ?? 0) - shift } };
    }
  },
  figures: (x, { q }) => x.refusal || x.total || Object.keys(q).length,
  render(x, { q }) {
    if (x.refusal)
      return h(
        'div',
        { class: 'stack' },
        h('header', {}, h('h1', {}, t('rule.refused'))),
        h('section', { class: 'card' }, filters(q, x.refusal)),
      );
    const [first, second] = names.ladders,
      sort = q.sort ?? usual(),
      w = days(),
      { where } = filter(q);
    const order = (c, sorted) => {
      const next = sorted ? (sort.startsWith('-') ? sort.slice(1) : `-${sort}`) : c.sort;
      return href('customers', { ...q, page: null, sort: next === usual() ? null : next });
    };
    return h(
      'div',
      { class: 'stack' },
      h(
        'header',
        { class: 'who' },
        h(
          'div',
          {},
          h('h1', {}, t('n.customers', { n: x.total })),
          x.sum === null ? null : h('p', { class: 'lead' }, t('customers.sum', { n: w, x: money(x.sum) })),
        ),
        x.total
          ? h(
              'div',
              { class: 'tools' },
              portraitsLink({ ...q, sort: null, page: null }),
              campaignButton(exported),
              may('export') ? exportControl('customers.csv', exported, x.total, 'primary') : null,
            )
          : null,
      ),
      h(
        'section',
        { class: 'card' },
        filters(q),
        x.rows.length
          ? table(
              [
                { head: t('customer'), class: 'm-a', sort: 'customer_id', cell: named },
                first
                  ? { head: ladderName(first.name), class: 'm-c', cell: r => rung(first.name, r[first.name]) }
                  : null,
                second
                  ? {
                      head: ladderName(second.name),
                      class: 'hide-s hide-m',
                      cell: r => (isRepetition(second.name, r[second.name]) ? '–' : rungName(second.name, r[second.name])),
                    }
                  : null,
                { head: t('last.order'), class: 'm-d', num: true, sort: 'recency', cell: r => ago(r.recency, x.as_of) },
                {
                  head: t('orders.in', { n: w }),
                  num: true,
                  sort: `-orders(${w}d)`,
                  class: 'hide-s',
                  cell: r => num(r.orders[`${w}d`]),
                },
                {
                  head: t('spend.in', { n: w }),
                  class: 'm-b',
                  num: true,
                  sort: usual(),
                  cell: r => h('b', {}, money(r.spend[`${w}d`])),
                },
                {
                  head: t('feature.spend_total'),
                  num: true,
                  sort: '-spend_total',
                  class: 'hide-s hide-m',
                  cell: r => money(r.spend_total),
                },
                x.fit.no_model
                  ? null
                  : {
                      head: t('risk'),
                      num: true,
                      sort: '-churn_risk',
                      class: 'hide-s',
                      cell: r => (r.recency === null ? '–' : riskText(r.scores.churn_risk)),
                    },
                x.rows.some(r => rfm(r))
                  ? { head: 'R F M', num: true, sort: '-value_score', class: 'hide-s hide-m', cell: rfm }
                  : null,
                {
                  head: t(names.tags?.length ? 'warnings.and.tags' : 'warning'),
                  class: `hide-s hide-m ${names.tags?.length ? 'labels' : ''}`,
                  cell: r =>
                    r.warnings.length || tagsOf(r).length
                      ? h(
                          'span',
                          { class: 'tags' },
                          r.warnings.length > 0 && h('span', { class: 'tag warned' }, warningName(strongest(r.warnings))),
                          tagsOf(r),
                        )
                      : '',
                },
              ].filter(Boolean),
              x.rows,
              { caption: t('nav.customers'), sort, order },
            )
          : h(
              'p',
              { class: 'none' },
              t('customers.none'),
              ' ',
              q.q && where
                ? h('a', { class: 'text', href: everywhere(q) }, t('customers.everywhere'))
                : null,
            ),
        pages('customers', q, x),
      ),
      x.fit.no_model && h('p', { class: 'foot' }, noModel(x.fit)),
    );
  },
};
