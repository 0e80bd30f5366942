// An owner's view: the users and, under `rfmd serve`, the connections, the limits and the backups.
import { ask, renew, session } from './api.js';
import { h, t, plainButton, card, clock, day, note, num, small, warningStrip, DAY } from './ui.js';
import { connectionsCard } from './connections.js';
import { inputField, openDialog, save } from './dialog.js';
import { confirmWithPassword } from './password.js';
import { peopleCard } from './people.js';

// The configuration accepts a period of at most 400 days.
const MAX_COUNT = 400;

/** @type {(title: string, text: string, action: *) => HTMLElement} */
const line = (title, text, action) => h('li', {}, h('div', {}, h('b', {}, title), h('p', {}, text)), action);

/** @type {(minutes: number) => string} */
const timeOfDay = minutes => [Math.floor(minutes / 60), minutes % 60].map(part => `${part}`.padStart(2, '0')).join(':');

/** @type {(name: string, isSet: boolean, inputs: HTMLElement[]) => HTMLElement} A button that changes or removes a limit. */
function limitButton(name, isSet, inputs) {
  const content = () => ({
    title: t(`limit.${name}`),
    text: t(`limit.${name}.text`),
    action: t('save'),
    alternative: isSet && t('limit.remove'),
    fields: h('div', { class: 'pairs' }, inputs),
  });
  const submit = (values, isRemoved) => ask(`settings/${name}`, {}, isRemoved ? {} : values).then(renew);
  return plainButton(t(`limit.${name}.change`), () => openDialog(content(), submit));
}

/** @type {(settings: Object) => HTMLElement} */
function limitsCard({ cap_times: times, cap_seconds: seconds, quiet_from_minutes: from, quiet_to_minutes: to }) {
  const days = (seconds * 1000) / DAY,
    count = (name, value) => inputField(name, t(`limit.${name}`), { type: 'number', min: 1, max: MAX_COUNT, required: true, value }),
    time = (name, minutes) => inputField(name, t(`limit.${name}`), { type: 'time', required: true, value: timeOfDay(minutes) });
  const cap = line(
    t('limit.cap'),
    times ? t('limit.cap.set', { n: times, days: num(days, 2) }) : t('limit.none'),
    limitButton('cap', times !== null, [count('times', times ?? 1), count('days', Math.ceil(days) || 7)]),
  );
  const quiet = line(
    t('limit.quiet-hours'),
    from === null ? t('limit.none') : t('range', { a: timeOfDay(from), b: timeOfDay(to) }),
    limitButton('quiet-hours', from !== null, [time('from', from ?? 21 * 60), time('to', to ?? 9 * 60)]),
  );
  return card({ title: t('limits') }, h('ul', { class: 'lines' }, cap, quiet));
}

/** @type {(settings: {makes_backups: boolean, last_backup: ?string}) => HTMLElement} */
function backupsCard({ makes_backups: isOn, last_backup: time }) {
  const made = time ? `${day(time)} ${clock(time)}` : t('backups.none'),
    title = t('backups.download');
  const download = () =>
    confirmWithPassword({ title, text: t('backups.text'), action: title }, async values => {
      const { name, isNew, blob } = await ask('settings/backup', {}, values);
      save(name, blob);
      note(t(isNew ? 'backups.made' : 'backups.earlier'));
      renew();
    });
  const last = line(t('backups.last'), made, plainButton(title, download));
  return card({ title: t('backups') }, isOn ? h('ul', { class: 'lines' }, last) : small(t('backups.off')));
}

/** @type {(kind: 'actions_paused' | 'source_stopped') => HTMLElement} */
function resumeStrip(kind) {
  const submit = async values => {
    await ask('settings/resume', {}, { ...values, silence_is_real: kind === 'source_stopped' });
    note(t(`resume.${kind}.done`));
    renew();
  };
  const open = () => confirmWithPassword({ title: t(`resume.${kind}`), text: t(`resume.${kind}.text`), action: t('resume') }, submit);
  return warningStrip(t(`resume.${kind}`), plainButton(t('resume'), open));
}

export default {
  every: 10000,
  async load() {
    if (!session.is_owner) return {};
    const [{ people }, settings, operations] = await Promise.all(
      [ask('people'), ...(session.settings ? [ask('settings'), ask('operations').catch(() => null)] : [])],
    );
    return { people, settings, problems: operations?.problems ?? [] };
  },
  figures: () => true,
  render({ people, settings, problems }) {
    const header = lead => h('header', {}, h('h1', {}, t('nav.settings')), lead && h('p', { class: 'lead' }, lead));
    if (!people) return header(t('settings.forbidden'));
    const has = kind => problems.some(each => each.kind === kind),
      // While a pull fails, orders are missing for certain.
      held = ['actions_paused', ...(has('pull_failed') ? [] : ['source_stopped'])].filter(has);
    return h(
      'div',
      { class: 'stack owned' },
      header(settings ? settings.is_mounted && t('refused.file_mounted') : t('settings.elsewhere')),
      held.map(resumeStrip),
      settings && connectionsCard(settings, problems),
      peopleCard(people),
      settings && [limitsCard(settings), backupsCard(settings)],
    );
  },
};
