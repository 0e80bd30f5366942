// What stands in a view's place when there are no figures, or none yet.
import { address, href, isDemo, isFiles, maySetUp, mayUpload, rfmd, service, session, unscoped, ask } from './api.js';
import { h, t, plainButton, small, icon, dated, expander, withManualLinks } from './ui.js';
import { connect } from './connections.js';
import { addressAdvice } from './refusals.js';
import { uploadLink } from './source.js';

const bone = (width, height) => h('i', { class: 'bone', style: { width, height: `${height}px` } });
export const loading = () =>
  h(
    'div',
    { class: 'stack', 'aria-busy': 'true' },
    h('p', { class: 'sr' }, t('loading')),
    h('header', {}, bone('46%', 26), bone('62%', 14)),
    h(
      'section',
      { class: 'card bones' },
      bone('70%', 34),
      Array.from({ length: 12 }, () => bone('100%', 18)),
    ),
  );
export const notice = (kind, name, title, text, ...more) =>
  h(
    'section',
    { class: `notice ${kind}` },
    h('span', { class: 'notice-icon' }, icon(name, 22)),
    h('h1', {}, title),
    text && h('p', {}, text),
    more,
  );
const commands = text => h('pre', { tabindex: 0 }, text);
const EVENT =
  '{"type":"purchase", "event_id":"e1", "customer_id":"c7", "amount":"123.45", "occurred_at":"2026-12-20T14:30:00+08:00"}';
export function empty() {
  if (isFiles())
    return notice('', 'file', t('empty.files'), h('a', { class: 'text', href: href('operations') }, t('report')));
  const importing = commands(rfmd('import orders.csv --send --fit')),
    connecting = [
      h('p', {}, withManualLinks(t('empty.connect'))),
      commands(EVENT),
      session.commands?.input && commands(`${rfmd(`topic append ${session.commands.input}`)} < events.ndjson`),
    ];
  if (!mayUpload()) return notice('', 'wait', t('empty.title'), t('empty.text'), importing, connecting);
  const others = h('div', {}, h('p', {}, t('empty.text')), importing, connecting),
    fold = expander({ class: 'about' }, t('empty.others'), others);
  const connectShop = async () => connect((await ask('settings')).kinds.find(({ kind }) => kind === 'woocommerce')),
    shop = maySetUp() && plainButton(t('empty.woocommerce'), connectShop);
  return notice('', 'upload', t('empty.title'), t('empty.upload'), uploadLink('primary'), shop, fold);
}
// Signing in by name and password.
function form(enter) {
  const problem = h('p', { class: 'problem', role: 'alert' }),
    button = h('button', { class: 'primary' }, t('enter'));
  const field = (name, type, complete) =>
    h(
      'div',
      { class: 'field' },
      h('label', { for: name }, t(`enter.${name}`)),
      h('span', { class: 'entry' }, h('input', { id: name, name, type, autocomplete: complete, required: true })),
    );
  const node = h(
    'form',
    {
      class: 'enter',
      onsubmit: async e => {
        e.preventDefault();
        if (button.disabled) return;
        button.disabled = true;
        try {
          await ask('session', {}, Object.fromEntries(new FormData(node)));
          enter();
        } catch (error) {
          const wait = error.problem?.wait_seconds;
          problem.textContent =
            error.status === 401
              ? t('enter.wrong')
              : wait
                ? t('enter.wait', { n: Math.ceil(wait / 60) })
                : (addressAdvice(error.problem) ?? t('unanswered'));
          node.querySelector('#password').select();
          if (wait) await new Promise(done => setTimeout(done, wait * 1000));
        }
        button.removeAttribute('disabled');
      },
    },
    field('name', 'text', 'username'),
    field('password', 'password', 'current-password'),
    problem,
    button,
  );
  return notice('', 'key', t('enter.title'), null, node, small(withManualLinks(t('enter.note'))));
}

export function refused(error, again) {
  const { restored, customers: all } = error.problem ?? {};
  if (error.status === 401 && error.problem.people) return form(again);
  if (error.status === 401 && error.problem.setup) return notice('', 'key', t('join.waiting'), t('join.waiting.text'));
  if (error.status === 401)
    return notice(
      '',
      'key',
      t('entry.title'),
      t('entry.text'),
      commands('rfmd cockpit link'),
      small(t('entry.note')),
    );
  if (error.status === 503)
    return notice(
      '',
      'wait',
      t('recovering.title'),
      !restored
        ? t('recovering.soon')
        : all
          ? t('recovering.of', { a: restored, n: all })
          : t('recovering.some', { n: restored }),
      h('progress', { max: all || null, value: all ? restored : null, 'aria-label': t('recovering.title') }),
      error.problem.detail && small(withManualLinks(error.problem.detail)),
    );
  const retry = h('button', { type: 'button', class: 'primary', onclick: again }, t('retry')),
    first = error.problem?.moves_since;
  // A link to the customers who moved is valid even if the history does not reach its days, as during a reconstruction.
  if (first !== undefined) {
    const since = first && small(t('past.since', { day: dated(first) }));
    return notice('', 'wait', t('moved.unknown'), t('moved.unknown.text'), since, retry);
  }
  if (!error.isPassing)
    return notice(
      'failed',
      'alert',
      t('refused.title'),
      addressAdvice(error.problem) ?? [error.problem.title, error.problem.detail].filter(Boolean).join(': '),
      h('a', { class: 'primary', href: href(address().view, unscoped()) }, t('refused.back')),
    );
  const isService = !isFiles() && !isDemo();
  return notice(
    'failed',
    'alert',
    t('error.title'),
    isService ? t('error.text') : t('error.command', { command: isDemo() ? 'rfmd demo' : 'rfmd explore' }),
    isService ? commands([...new Set([service('status'), service('log')])].join('\n')) : null,
    retry,
  );
}
