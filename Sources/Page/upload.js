// The view in which a manager uploads exports. The server keeps the open upload, so a reload continues where it was.
import { ask, href, mayUpload, renew, Refusal } from './api.js';
import { h, t, plainButton, small, icon, card, clock, day, num, sum, warnedTag } from './ui.js';
import { authorName, explained } from './refusals.js';
import { confirmationForm } from './upload-meaning.js';
import { problemBox } from './upload-problems.js';
import { answersCard, mappingOffer, questionsForm } from './upload-questions.js';
import { missingCards, optOutQuestions, optOutsCard, preview, readingDetails } from './upload-preview.js';
import { forgetUndo, undoStrip } from './upload-undo.js';

/**
 * @typedef {{bytes: number, unpacked_bytes: number, files: number, piece_bytes: number}} Limits
 * @typedef {{id: string, state: string, author: ?string, files: {name: string, size: number, received: number}[],
 *   reading: number, answers: string[], remembered: boolean, known_layout: boolean, progress: ?Object, result: ?Object,
 *   problem: ?{code: string, detail: string}}} Upload
 */

// A piece must be small enough for a slow phone to send it before the request times out.
const PIECE_BYTES = 2 ** 18,
  RETRIES = 5,
  RETRY_MS = 2000,
  OPEN_STATES = ['receiving', 'reading', 'asking', 'ready', 'sending'],
  REFUSAL_CODES = ['too_large', 'too_many_files', 'disk_full', 'upload_open', 'stale'];

/** @type {Set<string>} The ids of the uploads that this page has begun, and not cancelled. */
const ownUploads = new Set();
/** @type {?Error} Why the user's last step failed. */
let failure = null;
let isActing = false;
addEventListener('hashchange', () => (failure = null));

/** @type {(step: () => Promise<*>) => void} Runs one step of the user's at a time, and shows its result. */
function act(step) {
  if (isActing) return;
  [isActing, failure] = [true, null];
  forgetUndo();
  step()
    .catch(error => (failure = error))
    .then(() => {
      isActing = false;
      scrollTo(0, 0);
      renew();
    });
}

/** @type {(id: string) => Promise<Upload>} */
const cancel = id => ask(`uploads/${id}`, {}, undefined, 'DELETE');

/** @type {(id: string, place: {file: number, offset: number}, bytes: ArrayBuffer) => Promise<Upload>} */
async function sendPiece(id, place, bytes) {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await ask(`uploads/${id}/bytes`, place, bytes);
    } catch (error) {
      if (!error.isPassing || error.problem.code || attempt === RETRIES) throw error;
      await new Promise(resume => setTimeout(resume, RETRY_MS));
    }
  }
}

/** @type {(id: string, files: File[], limits: Limits) => Promise<void>} Sends the files, and has them read. */
async function transfer(id, files, limits) {
  const size = Math.min(limits.piece_bytes, PIECE_BYTES);
  ownUploads.add(id);
  try {
    for (const [index, file] of files.entries())
      for (let offset = 0; offset < file.size; offset += size)
        await sendPiece(id, { file: index, offset }, await file.slice(offset, offset + size).arrayBuffer());
    await ask(`uploads/${id}/read`, { conflicts: 'ask' }, undefined, 'POST');
  } catch (error) {
    // The server refuses the next piece of a cancelled upload, which is no failure.
    if (!ownUploads.delete(id)) return;
    failure = error;
    // If this fails too, the view offers to cancel the unfinished upload.
    await cancel(id).catch(() => null);
    renew();
  }
}

/** @type {(files: File[], limits: Limits) => void} */
const begin = (files, limits) =>
  act(async () => {
    const { id } = await ask('uploads', {}, { files: files.map(({ name, size }) => ({ name, size })) });
    transfer(id, files, limits);
  });

/** @type {(limits: Limits) => Object} The limits, as values for a text. */
const limitWords = ({ files, bytes, unpacked_bytes: unpacked }) => ({
  files,
  size: num(bytes / 2 ** 20),
  unpacked: num(unpacked / 2 ** 20),
});

/** @type {(limits: Limits) => string} */
function failureText(limits) {
  // The browser could not read the file, as happens with a folder.
  if (!(failure instanceof Refusal)) return t('upload.problem.unopened');
  const { code } = failure.problem;
  return REFUSAL_CODES.includes(code) ? t(`upload.problem.${code}`, limitWords(limits)) : explained(failure, false);
}

/** @type {(limits: Limits) => HTMLElement[]} */
function dropZone(limits) {
  const choose = files => files.length && begin([...files], limits),
    highlight = isOver => event => {
      event.preventDefault();
      zone.classList.toggle('over-zone', isOver);
    };
  const ondrop = event => {
    highlight(false)(event);
    choose(event.dataTransfer.files);
  };
  const zone = h(
    'label',
    { class: 'drop', ondragover: highlight(true), ondragleave: highlight(false), ondrop },
    h('span', { class: 'notice-icon' }, icon('upload', 22)),
    h('b', { class: 'hide-s' }, t('upload.drop')),
    h('span', { class: 'primary' }, t('upload.choose')),
    h('input', { type: 'file', multiple: true, class: 'sr', onchange: event => choose(event.target.files) }),
  );
  return [zone, small(t('upload.limits', limitWords(limits))), small(t('upload.mapping.note')), small(t('optouts.note'))];
}

/** @type {(upload: Upload) => HTMLElement} */
function progressCard({ state, files, progress }) {
  const total = key => sum(files, key),
    [done, all] = state === 'receiving' ? [total('received'), total('size')] : [progress?.rows, progress?.total],
    stage = state === 'receiving' ? state : (progress?.stage ?? state),
    words = t(`upload.stage.${stage}`),
    rows = stage === 'reading' && done ? t('aside', { x: t('upload.rows', { n: done }) }) : '';
  return h(
    'section',
    { class: 'card progress' },
    h('p', {}, words, rows),
    h('progress', { max: all || null, value: all ? done : null, 'aria-label': words }),
  );
}

/** @type {(entries: Object[]) => ?HTMLElement} */
function latestCard(entries) {
  const line = ({ time, author, files, state, doubts_amount: isDoubted, opt_outs: optOuts, ...counts }) =>
    h(
      'li',
      {},
      h(
        'div',
        {},
        h('b', {}, h('bdi', {}, files.join(t('comma')))),
        h('p', {}, `${day(time)} ${clock(time)} · `, h('bdi', {}, authorName(author ?? '(link)'))),
      ),
      h(
        'div',
        { class: 'tags' },
        isDoubted && warnedTag(t('upload.doubted')),
        state === 'sent' ? t(optOuts ? 'optouts.done' : 'upload.counts', { ...counts, n: optOuts }) : warnedTag(t(`upload.entry.${state}`)),
      ),
    );
  return entries.length ? card({ title: t('upload.latest') }, h('ol', { class: 'lines' }, entries.map(line))) : null;
}

/** @type {(upload: ?Upload) => ?HTMLElement} Says how the last upload ended. */
function outcome(upload) {
  if (upload?.state === 'failed')
    return problemBox(t(`upload.problem.${upload.problem.code}`), upload.problem.code === 'refused' ? upload.result : {});
  if (upload?.state !== 'sent') return null;
  if (upload.result.opt_outs)
    return h('div', { class: 'strip' }, icon('check'), h('p', {}, t('optouts.done', { n: upload.result.opt_outs.people })));
  const { new: added, changed } = upload.result.comparison;
  return h(
    'div',
    { class: 'strip' },
    icon('check'),
    h('p', {}, h('b', {}, t('upload.sent')), ' ', t('upload.sent.note', { a: added.orders, b: changed.orders })),
    h('a', { class: 'button', href: href('overview') }, t('upload.overview')),
  );
}

/** @type {(upload: Upload) => Array} The parts of the view for an upload that has not ended. */
function openParts(upload) {
  const { id, state, result, answers } = upload,
    read = all => act(() => ask(`uploads/${id}/read`, { conflicts: 'ask' }, { answers: all })),
    answer = more => read([...answers, ...more]),
    given = answersCard(upload, () => read([])),
    buttons = (...all) => h('div', { class: 'buttons' }, all);
  const abandon = () => {
    ownUploads.delete(id);
    return cancel(id);
  };
  const cancelButton = plainButton(t('upload.cancel'), () => act(abandon));
  if (state === 'sending') return [progressCard(upload), small(t('upload.sending.note'))];
  if (state === 'ready') {
    const confirm = () => act(() => ask(`uploads/${id}/confirm`, { reading: upload.reading }, undefined, 'POST')),
      problem = upload.problem && problemBox(t('upload.problem.unfinished'), { message: upload.problem.detail });
    if (result.opt_outs) {
      const button = h('button', { class: 'primary' }, t('optouts.confirm', { n: result.opt_outs.people })),
        reach = result.comparison.opt_outs;
      const onsubmit = event => {
        event.preventDefault();
        confirm();
      };
      const form = h('form', { class: 'stack', onsubmit }, h('fieldset', { class: 'card' }, optOutQuestions(reach)), buttons(cancelButton, button));
      return [problem, optOutsCard(result.opt_outs, reach), form];
    }
    const form = confirmationForm(upload, read, confirm, cancelButton);
    return [problem, preview(result, answer), ...missingCards(upload, read), given, form, readingDetails(result)];
  }
  if (state === 'asking' && result.questions.length)
    return [mappingOffer(upload, answer), questionsForm(result, answer, cancelButton), given];
  if (state === 'asking')
    return [mappingOffer(upload, answer), problemBox(t('upload.problem.refused'), result), given, buttons(cancelButton)];
  const isElsewhere = state === 'receiving' && !ownUploads.has(id);
  return [progressCard(upload), isElsewhere && small(t('upload.elsewhere')), buttons(cancelButton)];
}

/** @type {(title: string, lead: *, ...parts: *) => HTMLElement} */
function page(title, lead, ...parts) {
  // A screen reader says each new step.
  const live = document.getElementById('live');
  if (live.textContent !== title) live.textContent = title;
  const header = h('header', {}, h('h1', {}, title), h('p', { class: 'lead' }, lead));
  return h('div', { class: 'stack upload' }, header, parts);
}

export default {
  every: 10000,
  pace: 500,
  async load() {
    if (!mayUpload()) return {};
    const uploads = await ask('uploads');
    const isBusy = ['receiving', 'reading', 'sending'].includes(uploads.current?.state);
    return { ...uploads, isChanging: isBusy || Boolean(uploads.undo?.running) };
  },
  figures: () => true,
  render({ limits, current, latest, undo }) {
    if (!limits) return page(t('nav.upload'), t('upload.forbidden'));
    const problem = failure && problemBox(failureText(limits));
    if (!OPEN_STATES.includes(current?.state)) {
      const parts = [problem ?? outcome(current), undoStrip(undo), !undo?.running && dropZone(limits)];
      return page(t('nav.upload'), t('upload.lead'), ...parts, latestCard(latest));
    }
    const { state, files, author } = current,
      names = h('bdi', {}, files.map(file => file.name).join(t('comma'))),
      isUnsaved = state !== 'sending' && !current.problem,
      note = [author, isUnsaved && t('upload.unsaved')].filter(Boolean).map(words => ` · ${words}`);
    return page(t(`upload.title.${state}`), [names, note], problem, openParts(current));
  },
};
