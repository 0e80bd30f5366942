// Explains the server's refusals in the user's language, with advice that a manager can follow.
import { t, translation } from './ui.js';

// The validator's messages have no codes, so they are recognised by their wording. The first match applies, and
// its groups fill the catalog's text. Tests/DaemonTests/RefusalTests.swift reads this list and provokes each one.
const PHRASES = {
  stale: /reload the page/,
  later: /undo that first/,
  file: /restore the file first/,
  unloaded: /has not loaded the file's change to '(?<name>[^']+)'/,
  unchanged: /would change nothing|already paused/,
  number: /the number (has too many digits|is too large)/,
  whole: /a duration must be a whole number/,
  window: /(?:longer than the|kept for|from 1d to) (?<n>\d+)/,
  count: /at most \d+ (campaigns )?are allowed|too many segments/,
  size: /: shorten|a rule of 1 to/,
  consent: /'(?<name>[^']+)' may need a different consent/,
  destination: /(?:no|unknown) destination (?:named )?'(?<name>[^']+)'/,
  code: /the body of '(?<name>[^']+)' needs with\.code:/,
  missing: /(?:there is no|unknown) (?:ladder|rung|warning|tag|feature|attribute|dimension|action) '(?<name>[^']+)'/,
  nobody: /would have no recipients/,
  model: /needs a fit/,
  unconfirmed: /is not confirmed yet/,
};
const STATUSES = { 401: 'session', 403: 'role', 404: 'stale', 413: 'size' };

/** @type {(message: string) => ?string} */
export function knownReason(message) {
  const key = Object.keys(PHRASES).find(key => PHRASES[key].test(message));
  return key ? t(`refusal.${key}`, message.match(PHRASES[key]).groups) : null;
}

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
  if (problem.offset !== undefined && PHRASES.missing.test(message)) return general('rule.refused');
  const kind = STATUSES[status] ?? (isPassing ? 'busy' : 'value');
  return knownReason(`${problem.title}: ${message}`) ?? general(`refusal.${kind}`);
}

/** @type {(author: string) => string} The server puts the way of access in parentheses if the user has no name. */
export const authorName = author => author.replace(/^\((link|socket)\)$/, (_, way) => t(`author.${way}`));
