// The link that exports a list as CSV, and the choice of the file's variant.
import { kept, url } from './api.js';
import { h, t, icon } from './ui.js';
import { dropDown } from './drop-down.js';

const VARIANTS = ['plain', 'point', 'comma'];

const variant = () => VARIANTS.find(name => name === kept.get('csv')) ?? 'plain';

/** @type {() => {excel: ?string}} The request parameters of the chosen variant. */
export const formatParameters = () => ({ excel: variant() === 'plain' ? null : variant() });

/** @type {(path: string, parameters: Object<string, ?string>, customers: number) => HTMLElement[]} For a menu. */
export function exportActions(path, parameters, customers) {
  const target = () => url(path, { ...parameters, ...formatParameters() }),
    link = h('a', { href: target(), download: true }, icon('csv', 14), t('csv', { n: customers }));
  const choose = name => {
    kept.set('csv', name);
    link.href = target();
  };
  const options = VARIANTS.map(name => [name, t(`variant.${name}`)]),
    select = dropDown({ id: 'variant', title: t('variant.note') }, options, variant(), choose);
  return [link, h('div', { class: 'row format' }, h('label', { for: 'variant' }, t('variant')), select)];
}
