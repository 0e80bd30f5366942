// Says where the figures come from and how fresh they are: in the top bar, and in a banner if something is wrong.
import { href, isDemo, isFiles, knownUntil, session } from './api.js';
import { h, t, icon, clock, day, isPresent, DAY } from './ui.js';

const asOf = (time, words) => h('time', { datetime: time }, t('fresh.at', { time: words }));

/** @type {() => HTMLElement} Stands for orders that end on a known day. Files link to how they were read. */
function fileBadge() {
  const { files, until } = session.source ?? {},
    time = knownUntil ?? until,
    date = asOf(time, day(time, true));
  if (!isFiles()) return h('span', { class: 'fresh' }, icon('file', 14), date);
  const name = files.length > 1 ? t('source.more', { names: files[0], n: files.length - 1 }) : files[0],
    link = { class: 'fresh source', href: href('operations'), title: t('reading.check') };
  return h('a', link, icon('file', 14), h('bdi', {}, name), date);
}

/**
 * @param {?Object} answer The response that is on the screen.
 * @param {{isKnown: boolean, isLost: boolean, needsAttention: boolean, isPaused: boolean, refresh: ?(() => void)}} state
 *   Whether the session is known, the server has stopped responding, the shop has a problem, and actions are paused.
 *   `refresh` shows a newer list that has been held back.
 */
export function showFreshness(answer, { isKnown, isLost, needsAttention, isPaused, refresh }) {
  const { as_of: time, shards } = answer ?? {},
    isBehind = !isFiles() && shards?.stale.length > 0,
    isSimulating = isDemo() && Date.now() - Date.parse(time) > DAY,
    isOld = isLost || isBehind,
    incomplete = answer?.incomplete_customers || answer?.filter?.incomplete_customers,
    when = time && (isPresent(time) ? clock(time) : `${day(time)} ${clock(time)}`),
    hasProblem = needsAttention || answer?.problems?.some(each => each.remedy),
    current = isDemo() ? 'fresh.demo' : hasProblem ? 'fresh.problem' : 'fresh.live',
    state = isLost ? 'fresh.off' : isBehind ? 'fresh.stale' : current;
  const pulse = () =>
    h(
      'span',
      { class: `fresh ${isOld || hasProblem ? 'old' : ''} ${isDemo() ? 'source' : ''}` },
      h('i', { class: 'pulse', 'aria-hidden': 'true' }),
      t(state),
      time && asOf(time, when),
    );
  const isFromFiles = isKnown && (isFiles() || (knownUntil && !isOld));
  document.getElementById('fresh').replaceChildren(isFromFiles ? fileBadge() : time || isDemo() ? pulse() : '');

  const say = (title, text, more) =>
    h('div', { class: 'banner' }, icon('alert'), h('p', {}, h('b', {}, title), ' ', text), more);
  const banners = [
    time && isLost && say(t('lost.title', { time: when }), t('lost.text')),
    time && !isLost && isBehind && say(t('stale.title'), t('stale.text')),
    isPaused && say(t('paused.title'), t('paused.text')),
    !isLost && isSimulating && say(t('simulating.title'), t('simulating.text')),
    shards?.answering < shards?.all && say(t('partial.title', { a: shards.answering, n: shards.all }), t('partial.text')),
    incomplete > 0 && say(t('incomplete.title'), t('incomplete.text', { n: incomplete })),
    refresh && say(t('new.title'), '', h('button', { type: 'button', class: 'text', onclick: refresh }, t('new.show'))),
  ].filter(Boolean);
  // A screen reader reads a status aloud whenever it is written.
  const place = document.getElementById('banner');
  if (place.textContent !== banners.map(banner => banner.textContent).join('')) place.replaceChildren(...banners);
  document.getElementById('main').classList.toggle('old', Boolean(time && isLost));
}
