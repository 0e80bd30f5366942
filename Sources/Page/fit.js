// Describes the fit behind the risks and scores: whether it is in force, how old it is, and why it has no model.
import { h, t, day, expander, warnedTag } from './ui.js';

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

export const provisionalTag = fit => fit.provisional && warnedTag(t('fit.provisional'));

/** @type {(head: {title: string, kind?: string, isOpen?: boolean}, ...body: *) => HTMLElement} */
export const foldedCard = ({ title, kind = '', isOpen }, ...body) =>
  expander({ class: `card ${kind}`, open: isOpen }, h('b', {}, title), h('div', { class: 'card-body' }, body));

// The fit and its caveats, for the view's disclosure.
export const fitNotes = ({ fit, needs_fit: needsFit }) => [
  fit.as_of && t('fit.made', { day: day(fit.as_of, true), n: fit.customers, days: t('n.days', { n: fit.history_days }) }),
  noModel(fit) ?? t('fit.horizon', { n: fit.horizon }),
  needsFit && t('fit.values.note'),
  fit.provisional && t('fit.provisional.note'),
  fit.state === 'private' && t('fit.private.note'),
];
