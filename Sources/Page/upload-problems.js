// Says why an upload failed. The server's own sentences are English and name flags, so they are only offered as a file.
import { h, t } from './ui.js';
import { save } from './dialog.js';
import { tableName } from './source.js';

/** @type {(words: string, name: string, text: string) => HTMLElement} */
export function downloadButton(words, name, text) {
  const onclick = () => save(name, new Blob([text]));
  return h('button', { type: 'button', class: 'button download', onclick }, words);
}

/** @type {(...texts: ?string) => HTMLElement} */
export const reportButton = (...texts) => downloadButton(t('upload.report'), 'report.txt', texts.filter(Boolean).join('\n\n'));

/** @type {(problem: {kind: string, table: ?string, row: ?number, column: ?string, cell: ?string}) => HTMLElement} */
function problemText(problem) {
  const parts = ['row', 'column', 'cell'].map(part => problem[part] && t(`fault.at.${part}`, { x: `${problem[part]}` })),
    place = [tableName(problem.table), ...parts].filter(Boolean).join(' · ');
  return h('p', {}, place && h('b', {}, h('bdi', {}, place)), t(`fault.${problem.kind}`));
}

/** @type {(text: ?string, refusal?: Object) => HTMLElement} `text` stands in if the refusal names no problem. */
export function problemBox(text, { problems, message, report } = {}) {
  const words = problems?.length ? problems.map(problemText) : h('p', {}, text);
  return h('div', { class: 'refusal', role: 'alert' }, words, message && reportButton(message, report));
}
