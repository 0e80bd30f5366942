// The button that exports a list as CSV, and the choice of the file's variant.
import { url } from './api.js';
import { h, t, icon } from './ui.js';

const VARIANTS = ['plain', 'point', 'comma'],
  STORAGE_KEY = 'rfmd.csv';

let variant = 'plain';
try {
  variant = VARIANTS.find(name => name === localStorage.getItem(STORAGE_KEY)) ?? variant;
} catch {
  // The browser has no storage, so the choice lasts until the page is closed.
}

/** @type {(name: string) => void} */
function choose(name) {
  variant = name;
  try {
    localStorage.setItem(STORAGE_KEY, name);
  } catch {
    // See above.
  }
}

/** @type {() => {excel: ?string}} The request parameters of the chosen variant. */
export const formatParameters = () => ({ excel: variant === 'plain' ? null : variant });

/**
 * @param {string} path
 * @param {() => Object<string, ?string>} parameters It is called again on a click, because a filter may have changed.
 * @param {number} customers
 * @param {string} kind The button's class.
 * @returns {HTMLElement}
 */
export function exportControl(path, parameters, customers, kind) {
  const target = () => url(path, { ...parameters(), ...formatParameters() }),
    update = () => link.setAttribute('href', target());
  const link = h(
    'a',
    { class: kind, href: target(), onclick: update, download: true, title: t('csv.title', { n: customers }) },
    icon('csv', 14),
    t('csv', { n: customers }),
  );
  const onchange = event => {
    choose(event.target.value);
    update();
  };
  const options = VARIANTS.map(name => h('option', { value: name, selected: name === variant }, t(`variant.${name}`))),
    select = h('select', { 'aria-label': t('variant'), title: t('variant.note'), onchange }, options);
  return h('div', { class: 'export' }, h('span', { class: 'select' }, select, icon('down', 14)), link);
}
