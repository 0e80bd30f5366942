// Describes the fit behind the risks and scores: whether it is in force, how old it is, and why it has no model.
import { h, t, icon, card, ago, day, dayNumber, isPresent } from './ui.js';

// Returns a sentence that says why there are no risks, or null if there is a model.
export function noModel({ no_model: missing, customers, history_days: days }) {
  if (!missing) return null;
  if (customers === null || (customers >= missing.min_customers && days >= missing.min_history_days))
    return t('fit.absent');
  return t('fit.short', {
    a: missing.min_customers,
    b: missing.min_history_days,
    customers: t('n.customers', { n: customers }),
    days: t('n.days', { n: days }),
  });
}

export const provisionalTag = fit => fit.provisional && h('span', { class: 'tag warned' }, t('fit.provisional'));

export const caution = words => h('p', { class: 'warning' }, icon('alert'), words);

// The caveats of the fit, for the view's disclosure.
export const fitNotes = ({ fit, needs_fit: needsFit }) => [
  needsFit && t('fit.values.note'),
  fit.provisional && t('fit.provisional.note'),
  fit.state === 'private' && t('fit.private.note'),
];

// `rules` is the response of /v1/rules.
export function fitCard({ fit, needs_fit: needsFit, as_of: now }) {
  const isInForce = fit.state === 'in_force',
    tags = [
      fit.state === 'none' ? null : h('span', { class: 'tag' }, t(`fit.${fit.state}`)),
      provisionalTag(fit),
    ],
    age = fit.as_of && ago(Math.max(0, dayNumber(now) - dayNumber(fit.as_of)), now),
    made = isPresent(now) ? 'fit.made' : 'fit.made.on';
  return card(
    { kind: 'fit', title: t('fit.title'), more: h('span', { class: 'tags' }, tags) },
    [
      fit.as_of &&
        t(made, { age, day: day(fit.as_of, true), n: fit.customers, days: t('n.days', { n: fit.history_days }) }),
      noModel(fit) ?? t('fit.horizon', { n: fit.horizon }),
    ].map(words => (words ? h('p', {}, words) : null)),
    needsFit && !isInForce ? caution(t('fit.needed')) : null,
  );
}
