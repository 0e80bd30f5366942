// The edits that add a rung to a ladder. It imports nothing, so that tests can run it without a browser.

/**
 * @typedef {import('./edits.js').Edit} Edit
 * @typedef {{name: string, rank: number, lost: boolean}} Ranked A rung as /v1/names describes it.
 * @typedef {Object} Addition
 * @property {string} ladder
 * @property {{name: string, label: Object<string, string>, when: string}} rung
 * @property {'above' | 'better' | 'worse'} place `above` ranks it just above `other`. The others split `other`, and
 *   make the new rung its better or its worse part.
 * @property {string} other
 */

/** @type {(definition: Object, ranked: Ranked[], addition: Addition) => Object} */
function withRung(definition, ranked, { rung, place, other }) {
  const { rungs } = definition,
    meaning = name => ranked.find(each => each.name === name),
    index = rungs.findIndex(({ name }) => name === other),
    isSplit = place !== 'above',
    rank = meaning(other).rank + (place === 'worse' ? 1 : 0);
  // An added rung takes nobody from a better one, except from the last rung, which has no rule and stays last.
  const lastBetter = rungs.findLastIndex(({ name }) => meaning(name).rank < rank),
    position = isSplit || lastBetter < 0 ? index : Math.min(lastBetter + 1, rungs.length - 1),
    when = isSplit && rungs[index].when ? `(${rungs[index].when}) && (${rung.when})` : rung.when;
  // Ranks and lost rungs may have followed from the order and the names, so they are now spelt out.
  const spelt = rungs.map(each => {
    const own = meaning(each.name);
    return { ...each, rank: own.rank + (own.rank >= rank ? 1 : 0), ...(own.lost && { lost: true }) };
  });
  const added = { ...rung, rank, ...(isSplit && meaning(other).lost && { lost: true }), when };
  return { ...definition, rungs: [...spelt.slice(0, position), added, ...spelt.slice(position)] };
}

/**
 * Returns what a customer must meet to enter the new rung, besides its conditions.
 * @type {(definition: Object, ranked: Ranked[], place: {place: string, other: string}) => string}
 */
export function candidates(definition, ranked, place) {
  const { rungs } = withRung(definition, ranked, { ...place, rung: { when: 'true' } }),
    position = rungs.findIndex(({ name }) => !name);
  return [...rungs.slice(0, position).map(({ when }) => `!(${when})`), rungs[position].when].join(' && ');
}

/**
 * Returns the lower rungs that are checked before a rung added above `other`, and so keep their customers. If `other`
 * is among them, the new rung would only demote customers of better ones.
 * @type {(definition: Object, ranked: Ranked[], other: string) => string[]}
 */
export function outOfReach(definition, ranked, other) {
  const { rungs } = withRung(definition, ranked, { place: 'above', other, rung: {} }),
    position = rungs.findIndex(({ name }) => !name);
  return rungs.slice(0, position).filter(({ rank }) => rank > rungs[position].rank).map(({ name }) => name);
}

/** @type {(rule: string, ladder: string, rung: string, added: string) => string} Puts `added` beside `rung`. */
export function widened(rule, ladder, rung, added) {
  const string = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`,
    comparison = String.raw`(?<![\w.])${ladder}\s*(==|!=|in)\s*(${string}|\[[^\]]*\])`;
  // Strings are matched too, so that nothing inside them is taken for a comparison.
  return rule.replace(new RegExp(`${string}|${comparison}`, 'g'), (text, sign, right) => {
    const listed = right?.match(/[^"'[\],\s]+/g);
    if (!listed?.includes(rung)) return text;
    const both = `${ladder} in [${[...listed, added].map(name => `"${name}"`).join(', ')}]`;
    return sign === '!=' ? `!(${both})` : both;
  });
}

/** @type {(ranked: Ranked[], addition: Addition) => boolean} A part of a rung, or a new top rung, inherits its uses. */
export const inherits = (ranked, { place, other }) =>
  place !== 'above' || ranked.some(({ name, rank }) => name === other && rank === 1);

/**
 * Returns the changed ladder, and the rules and playbooks that would otherwise lose the customers of the new rung.
 * @type {(objects: Edit[], ranked: Ranked[], addition: Addition) => Edit[]}
 */
export function rungEdits(objects, ranked, addition) {
  const { ladder, other, rung } = addition,
    widen = part => (part.when ? { ...part, when: widened(part.when, ladder, other, rung.name) } : part);
  const following = definition => {
    const next = { ...widen(definition), ...(definition.rungs && { rungs: definition.rungs.map(widen) }) };
    // A move between two rungs of one list fires no trigger, so nobody is welcomed or won back for moving between them.
    for (const end of definition.trigger?.ladder === ladder ? ['from', 'to'] : []) {
      const listed = [definition.trigger[end]].flat();
      if (listed.includes(other)) next.trigger = { ...next.trigger, [end]: [...listed, rung.name] };
    }
    return next;
  };
  return objects.flatMap(({ kind, name, definition }) => {
    if (kind === 'ladder' && name === ladder)
      return [{ kind, name, definition: withRung(definition, ranked, addition) }];
    if (!definition || definition.trigger?.once || !inherits(ranked, addition)) return [];
    const next = following(definition);
    return JSON.stringify(next) === JSON.stringify(definition) ? [] : [{ kind, name, definition: next }];
  });
}
