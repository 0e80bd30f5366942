// Coming in and going out: by a link that an administrator made, or by name and password where people have them.
import { ask } from './api.js';
import { h, t, small, icon } from './ui.js';

export const leave = () => ask('session/end', {}, {}).catch(() => null);

export function form(enter) {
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
                : t('unanswered');
          node.querySelector('#password').select();
          if (wait) await new Promise(done => setTimeout(done, wait * 1000));
        }
        button.disabled = false;
      },
    },
    field('name', 'text', 'username'),
    field('password', 'password', 'current-password'),
    problem,
    button,
  );
  return h(
    'section',
    { class: 'notice' },
    h('span', { class: 'notice-icon' }, icon('key', 22)),
    h('h1', {}, t('enter.title')),
    node,
    small(t('enter.note')),
  );
}
