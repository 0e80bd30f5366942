// The form in which a manager adds a tier, or splits one.
import { names, segments } from './api.js';
import { t, identifier, labelled, ordered, rungName, topTier, caution } from './ui.js';
import { builder } from './builder.js';
import { allFields } from './conditions.js';
import { field, inputField, InvalidField, openDialog } from './dialog.js';
import { editButton, review } from './edits.js';
import { dropDown } from './drop-down.js';
import { REMINDER_TAG, definitionOf, withReminder } from './templates.js';
import { candidates, inherits, outOfReach, rungEdits, widened } from './tier-edits.js';

/** @typedef {import('./tier-edits.js').Addition} Addition */

const MAX_NAME_LENGTH = 40;

/** @type {(label: string, taken: string[]) => string} The rung's name in rules and events. */
function unusedName(label, taken) {
  const stem = identifier(label).replace(/^tag_/, 'tier_').slice(0, MAX_NAME_LENGTH) || 'tier';
  let name = stem;
  for (let n = 2; taken.includes(name); n += 1) name = `${stem}_${n}`;
  return name;
}

/** @type {(edits: import('./edits.js').Edits, addition: Addition) => Promise<boolean>} */
function preview(edits, addition) {
  const { ladder, rung, place, other } = addition,
    ranked = names.ladders.find(({ name }) => name === ladder).rungs,
    // The reminder's rule restates the ladder, so it is derived again instead of being widened.
    objects = edits.objects.filter(({ kind, name }) => kind !== 'tag' || name !== REMINDER_TAG),
    isNewTop = ladder === topTier().name && other === topTier().top && place !== 'worse',
    tiers = isNewTop ? { name: ladder, top: rung.name } : topTier(),
    changes = withReminder(edits, tiers, rungEdits(objects, ranked, addition));
  const isNarrowed = ({ where }) => inherits(ranked, addition) && widened(where, ladder, other, rung.name) !== where,
    narrowed = segments.filter(isNarrowed).map(({ name }) => name),
    words = { tier: rungName(ladder, other), name: rung.label.en, x: narrowed.join(t('comma')) },
    body = () => [isNewTop && caution(t('tier.top', words)), narrowed.length > 0 && caution(t('tier.segments', words))];
  return review({ revision: edits.revision, file: edits.file, changes }, { title: t('tier.review', words), body });
}

/** @type {(edits: import('./edits.js').Edits, ladder: string) => void} */
function openForm(edits, ladder) {
  const index = names.ladders.findIndex(({ name }) => name === ladder),
    { rungs } = names.ladders[index],
    // A rung's rule can read only the ladders before its own, and no tag or warning.
    isReadable = ({ term }) =>
      !/^(tagged|warned)\(/.test(term) && !names.ladders.slice(index).some(l => l.name === term),
    definition = definitionOf(edits.objects, 'ladder', ladder);
  const option = (place, name) => {
    const kept = place === 'above' ? outOfReach(definition, rungs, name) : [],
      words = { tier: rungName(ladder, name), x: kept.map(each => rungName(ladder, each)).join(t('comma')) };
    return kept.includes(name) ? [] : [[`${place} ${name}`, t(kept.length ? 'tier.above.except' : `tier.${place}`, words)]];
  };
  const options = ['better', 'worse', 'above'].flatMap(place => ordered(ladder).flatMap(name => option(place, name)));
  let [place, other] = options[0][0].split(' ');
  const within = () => candidates(definition, rungs, { place, other }),
    { element, rule, recount } = builder('', { fields: allFields().filter(isReadable), within });
  const where = dropDown({ id: 'dialog-place' }, options, null, value => {
    [place, other] = value.split(' ');
    recount();
  });
  const fields = [
    inputField('name', t('tier.name'), { required: true, maxlength: MAX_NAME_LENGTH }),
    field('place', t('tier.place'), where),
    element,
  ];
  openDialog({ title: t('tier.add'), action: t('edit.next'), fields }, values => {
    const label = values.name.trim();
    if (!label || rungs.some(each => labelled(each) === label)) throw new InvalidField('name', t('tier.name.wanted'));
    // A rung named lost or churned could count as lost, and the API gives none and any a meaning of their own.
    const name = unusedName(label, [...rungs.map(each => each.name), 'lost', 'churned', 'none', 'any']);
    return preview(edits, { ladder, place, other, rung: { name, label: { en: label, zh: label }, when: rule() } });
  });
}

/** @type {(edits: ?import('./edits.js').Edits, ladder: string) => ?HTMLElement} */
export function newTierButton(edits, ladder) {
  // While an edit takes effect, its rungs have no ranks yet.
  const isRanked = ({ name }) => ordered(ladder).includes(name);
  if (!edits?.settled || !definitionOf(edits.objects, 'ladder', ladder)?.rungs.every(isRanked)) return null;
  return editButton(t('tier.add.open'), 'text', () => openForm(edits, ladder));
}
