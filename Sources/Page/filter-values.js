// Loads the values that a filter offers for each attribute and dimension, in the form that the URL has for them.
import { names, ask } from './api.js';
import { grouped } from './regions.js';

/** @typedef {Map<string, string[]>} Values The values by the name of their attribute or dimension. */

const MAX_AGE_MS = 5 * 60 * 1000;

// The page replaces `names` when it learns the rules again, and the values are then out of date too.
const cache = { names: null, loadedAt: 0, values: null };

/**
 * Returns the URL's form for the spellings of one text: the only spelling, or else a JSON list. `spellings` in api.js
 * reverses it.
 * @type {(texts: string[]) => string}
 */
function textValue(texts) {
  const looksLikeList = texts[0]?.startsWith('[');
  return texts.length === 1 && !looksLikeList ? texts[0] : JSON.stringify(texts);
}

/** @type {(group: Object) => string} Returns the URL's form for a flag, or for a range such as `18..25`. */
const groupValue = ({ value, from, to }) => (value === null ? `${from ?? ''}..${to ?? ''}` : String(value));

/**
 * Returns the rows for the values of a text attribute. The report's distribution has only the commonest values. If it
 * leaves some out, the comparison of regions lists many more.
 * @type {(attribute: Object, report: Object) => Promise<Object[]>}
 */
async function textRows(attribute, report) {
  if (report.regions?.attribute === attribute.name) return report.regions.rows;
  if (!attribute.other) return attribute.values;
  const { regions } = await ask('portraits', { region: attribute.name });
  return regions.rows;
}

/** @type {(attribute: Object, report: Object) => Promise<string[]>} */
async function attributeValues(attribute, report) {
  if (attribute.type !== 'text') return attribute.values.map(groupValue);
  const { groups } = grouped(attribute.name, await textRows(attribute, report));
  return groups.map(group => textValue(group.spellings));
}

/** @type {() => Promise<Values>} */
async function loadValues() {
  const report = await ask('portraits', { days: 365 });
  const values = new Map();
  for (const dimension of report.dimensions) {
    values.set(dimension.name, dimension.by_customers.map(({ value }) => textValue([value])));
  }
  for (const attribute of report.attributes) values.set(attribute.name, await attributeValues(attribute, report));
  return values;
}

/** @type {() => ?Values} Returns the values without asking the server, or null if they have not been loaded. */
export const loadedValues = () => (cache.names === names ? cache.values : null);

/** @type {() => Promise<Values>} Loads the values, unless the cache has recent ones. */
export async function knownValues() {
  const isFresh = loadedValues() && Date.now() - cache.loadedAt <= MAX_AGE_MS;
  if (!isFresh) Object.assign(cache, { names, loadedAt: Date.now(), values: await loadValues() });
  return cache.values;
}
