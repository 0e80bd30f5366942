// Lets a manager take back the latest upload or import, after saying what cannot be taken back.
import { ask, renew } from './api.js';
import { h, t, plainButton, icon, clock, day } from './ui.js';
import { InvalidField, openDialog } from './dialog.js';
import { explained } from './refusals.js';

/** @typedef {{id: string, files: string[], time: string, until: string, running: boolean, problem: ?string}} Undo */

// The server forgets an import once it is taken back, so only this says that an undo has ended well.
let wasRunning = false;
export const forgetUndo = () => (wasRunning = false);
addEventListener('hashchange', forgetUndo);

/** @type {(undo: Undo) => Object} The import, as values for a text. */
const words = ({ files, time, until }) => ({
  name: files.join(t('comma')),
  time: `${day(time)} ${clock(time)}`,
  until: `${day(until)} ${clock(until)}`,
});

/** @type {(undo: Undo) => void} */
function confirmUndo(undo) {
  const title = t('upload.undo.title', words(undo)),
    fields = [h('p', {}, t('upload.undo.effect')), h('p', {}, t('upload.undo.kept'))];
  openDialog({ title, text: t('upload.undo.final'), action: t('upload.undo.confirm'), fields }, async () => {
    try {
      await ask(`uploads/${undo.id}/undo`, {}, undefined, 'POST');
    } catch (error) {
      throw new InvalidField('', error.status === 409 ? t('upload.undo.stale') : explained(error, false));
    }
    wasRunning = true;
    renew();
  });
}

/** @type {(undo: ?Undo) => ?HTMLElement} */
export function undoStrip(undo) {
  const strip = (...parts) => h('div', { class: 'strip', role: 'status' }, parts);
  if (!undo) return wasRunning ? strip(icon('check'), h('p', {}, t('upload.undo.done'))) : null;
  wasRunning = undo.running;
  if (undo.running) return strip(h('p', {}, t(undo.problem ? 'upload.undo.held' : 'upload.undo.running', words(undo))));
  return strip(
    h('p', {}, undo.problem && h('b', {}, t('upload.undo.failed'), ' '), t('upload.undo.offer', words(undo))),
    plainButton(t('upload.undo'), () => confirmUndo(undo)),
  );
}
