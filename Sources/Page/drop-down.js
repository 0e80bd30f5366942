// A drop-down list that acts as soon as the user chooses.
import { h, icon } from './ui.js';

/**
 * Each option is a value and its words. If the first option's value is empty, it stands for "all", and any other choice
 * is highlighted.
 * @type {(attributes: Object, options: string[][], chosen: ?string, onChoose: (value: string) => void) => HTMLElement}
 */
export function dropDown(attributes, options, chosen, onChoose) {
  const items = options.map(([value, words]) => h('option', { value, selected: value === chosen }, words));
  const select = h('select', { ...attributes, onchange: event => onChoose(event.target.value) }, items);
  const isHighlighted = chosen && !options[0][0];
  return h('span', { class: `select ${isHighlighted ? 'set' : ''}` }, select, icon('down', 14));
}
