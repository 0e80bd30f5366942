// Explains the server's refusals in the user's language, with advice that a manager can follow.
import { t, translation } from './ui.js';

const STATUSES = { 401: 'session', 403: 'role', 404: 'stale', 413: 'size' };

/** @type {(cause?: {kind: string, name?: string, max_days?: number}) => ?string} Null if the server names no cause. */
export const causeText = cause => (cause ? t(`refusal.${cause.kind}`, { name: cause.name, n: `${cause.max_days}` }) : null);

/** @type {(problem?: Object) => ?string} The remedy, if the server refused the Host or Origin header. */
export const addressAdvice = problem => (problem?.refused_header ? t(`refusal.${problem.refused_header}`) : null);

/** @type {(error: Error, quotesServer?: boolean) => string} A Refusal without words of its own may quote the server's. */
export function explained({ status, problem, message, isPassing }, quotesServer = true) {
  if (!problem) return message;
  if (status === 0) return t('unanswered');
  if (problem.refused_header) return addressAdvice(problem);
  const coded = problem.code && translation(`refused.${problem.code}`, { x: message });
  if (coded) return coded;
  if (problem.author) return t('edit.conflict', { name: authorName(problem.author) });
  const quotation = t('aside', { x: problem.field ? `${problem.field}: ${message}` : message }),
    general = key => t(key) + (quotesServer ? quotation : '');
  // In a rule's text, the server's suggestion for a misspelt name says the most.
  if (problem.offset !== undefined && problem.cause?.kind === 'missing') return general('rule.refused');
  const kind = STATUSES[status] ?? (isPassing ? 'busy' : 'value');
  return causeText(problem.cause) ?? general(`refusal.${kind}`);
}

/** @type {(author: string) => string} The server puts the way of access in parentheses if the user has no name. */
export const authorName = author => author.replace(/^\((link|socket)\)$/, (_, way) => t(`author.${way}`));
