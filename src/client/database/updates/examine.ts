import { assert } from '../../../base/assert.ts';
import { OldValue, type Origin, partAt, strippedIn } from './old-value.ts';
import { type Edit, type Parse, Probe, REJECTED, replaceAll } from './probe.ts';
import { type Fields, groupBy, isFields, isSame, opaquesIn, type Tree } from './tree.ts';

/*
 * Explains each difference between a stored value and the output that its schema makes of it. A schema
 * can't be inspected, so it is run on variants of the value (probe.ts). The verdicts are:
 *
 *     difference                  experiment                            verdict
 *     the output lacks a field    the output changes without it         consumed, otherwise stripped
 *     a field is added or changed its output doesn't read back as such  transformed
 *     a field is changed          nonsense gives the same output        caught
 *     a text or number is changed a similar one is changed too          lossy
 *     a list has lost items       none                                  caught, unless transformed
 *     a list's items can't be     none                                  unpaired, if they have stripped
 *       matched with stored ones                                        fields
 *
 * Without a verdict, the output of a changed field is stored, which makes a default or a migration
 * permanent. A verdict is a guess, because fields are tested in groups, and a schema is any function.
 * So schema-update.ts reads its result back before it stores it. These invariants hold for every schema,
 * and `assertExplained` checks them:
 *
 * 1. The experiments leave the stored value as it was.
 * 2. Each stored field that the output lacks is either stripped or consumed, and never both.
 * 3. A changed field keeps its stored form if JSON can't hold its output. So does a list that has lost
 *    items.
 * 4. The root `hidesData` exactly if a field is stripped, or a part is caught or unpaired. Otherwise the
 *    update returns the function's result as it is.
 */

/** Each group of fields costs a run of the schema. More groups, as in a record, are merged. */
const GROUPS_MAX = 32;
/** An input that no migration expects. */
const NONSENSE: Tree = [[{ '?': null }]];

/** Finds out why a schema's output differs from the stored value. If the schema has only stripped
 *  fields, it isn't run again, except to see whether it sorts a list. */
export async function examine(parse: Parse, stored: Tree, output: Tree): Promise<OldValue> {
  const probe = new Probe(parse, stored, output);
  let old = new OldValue(stored, output);
  const text = old.converted.length + old.unproven.length > 0 ? JSON.stringify(stored) : null;
  const sorted = old.reduced.length > 0 ? await sortedAmong(old.unproven, probe) : [];
  if (sorted.length > 0) old = new OldValue(stored, output, new Set(sorted));
  if (old.converted.length > 0) {
    await findConsumed(old, probe);
    const fields = await findTransformed(old, probe);
    await findCaught(old, fields, probe);
    await findLossy(old, fields, probe);
    // A fallback for a whole object looks like defaults and stripped fields.
    const objects = new Set(old.converted.map(({ parent }) => parent));
    const isOpen = (part: Origin) => part.keeps !== 'transformed';
    await findCaught(
      old,
      old.reduced.filter((one) => objects.has(one) && [...one.parts!.values()].every(isOpen)),
      probe,
    );
  }
  for (const list of old.filtered) if (list.keeps === null) old.noteKept(list, 'caught');
  for (const list of old.unpaired)
    if (list.keeps === null && strippedIn(list).length > 0) old.noteKept(list, 'unpaired');
  old.noteStripped();
  assertExplained(old, text);
  return old;
}

/** @param text the stored value before the experiments; null if it needed none */
function assertExplained(old: OldValue, text: string | null): void {
  const { converted, filtered, kept, reduced, root } = old;
  assert(
    text === null || text === JSON.stringify(root.stored),
    () => 'testing the schema has changed the stored value',
  );
  assert(reduced.every(isDivided), () => 'a missing field is not either stripped or consumed');
  assert(
    converted.every(({ keeps, output }) => keeps !== null || opaquesIn(output).length === 0) &&
      filtered.every(({ keeps }) => keeps !== null),
    () => 'an output that lacks stored data would be stored',
  );
  const hidesData =
    reduced.some(({ stripped }) => stripped.length > 0) ||
    kept.some(({ keeps }) => keeps !== 'transformed');
  assert(root.place.hidesData === hidesData, () => 'hidden data is not noted at the root');
}

/** Whether `stripped` and `consumed` together have as many names as the output lacks. */
function isDivided({ consumed, output, stored, stripped }: Origin): boolean {
  let lacking = 0;
  for (const name in stored as Fields) if (!Object.hasOwn(output as Fields, name)) lacking++;
  return stripped.length + consumed.length === lacking;
}

const replace = ({ parent, storedName }: Origin, part: Tree): Edit => [
  parent?.stored,
  storedName,
  part,
];

/** Groups items by the first key that gives few groups, or else by the last. */
function fewGroups<T>(items: readonly T[], ...keys: readonly ((item: T) => unknown)[]): T[][] {
  const groups = [...groupBy(items, keys[0]!).values()];
  return groups.length <= GROUPS_MAX || keys.length === 1
    ? groups
    : fewGroups(items, ...keys.slice(1));
}

const byField = (origins: readonly Origin[]): Origin[][] =>
  fewGroups(
    origins,
    ({ place }) => place,
    ({ name, place }) => `${place.depth} ${name}`,
    ({ place }) => place.depth,
  );

/** The stored lists whose order makes no difference to the output, although their items differ. */
async function sortedAmong(lists: readonly Origin[], probe: Probe): Promise<Tree[]> {
  const rotated = (list: Tree): Tree => [...(list as Tree[]).slice(1), (list as Tree[])[0]];
  const sorted: Origin[][] = [];
  for (const group of byField(lists.filter(({ output }) => !isSame(output, rotated(output))))) {
    const read = await probe.read(group.map((list) => replace(list, rotated(list.stored))));
    if (read !== REJECTED)
      sorted.push(group.filter((list) => isSame(list.output, partAt(read, list))));
  }
  return sorted.flat().map(({ stored }) => stored);
}

/** A field that the output lacks is consumed if the output changes without it. */
async function findConsumed(old: OldValue, probe: Probe): Promise<void> {
  const fields = old.reduced.flatMap((origin) => origin.stripped.map((name) => ({ origin, name })));
  const areIgnored = (some: typeof fields) =>
    probe.ignores(some.map(({ name, origin }) => [origin.stored, name, undefined]));
  const bisect = async (groups: readonly (typeof fields)[]): Promise<void> => {
    if (groups.length === 1) {
      for (const { name, origin } of groups[0]!) old.noteConsumed(origin, name);
      return;
    }
    for (const half of [groups.slice(0, groups.length >> 1), groups.slice(groups.length >> 1)])
      if (!(await areIgnored(half.flat()))) await bisect(half);
  };
  if (fields.length === 0 || (await areIgnored(fields))) return;
  await bisect(
    fewGroups(
      fields,
      ({ name, origin }) => origin.place.prefix + name,
      ({ name, origin }) => `${origin.place.depth} ${name}`,
    ),
  );
}

/**
 * A field is transformed if its output doesn't read back as itself.
 * @returns the stored fields whose output may read back as itself
 */
async function findTransformed(old: OldValue, probe: Probe): Promise<Origin[]> {
  let again = await probe.read(replaceAll(old.root.output));
  const isRejected = again === REJECTED;
  const defaults = old.converted.filter(({ stored }) => stored === undefined);
  // The schema doesn't say which output it rejects. So only the defaults can become permanent.
  if (isRejected && defaults.length > 0)
    again = await probe.read(defaults.map((field) => replace(field, field.output)));
  return old.converted.filter((field) => {
    const { output, stored } = field;
    const isUntested = isRejected && stored !== undefined;
    const readsBack = !isUntested && again !== REJECTED && isSame(output, partAt(again, field));
    if (!readsBack || opaquesIn(output).length > 0) old.noteKept(field, 'transformed');
    return stored !== undefined && (readsBack || isUntested);
  });
}

/** A field is caught, as by `.catch` of Zod, if nonsense in its place gives the same output. */
async function findCaught(old: OldValue, fields: readonly Origin[], probe: Probe): Promise<void> {
  for (const group of byField(fields)) {
    const read = await probe.read([replace(group[0]!, NONSENSE)]);
    if (read === REJECTED) continue;
    const fallback = partAt(read, group[0]!);
    const equal = group.filter(({ output }) => isSame(output, fallback));
    // A random fallback equals no output, but the probe allows for that.
    const caught = equal.length > 0 ? equal : group;
    const fallsBack = (input: Tree) => probe.ignores(caught.map((field) => replace(field, input)));
    if (!(await fallsBack(NONSENSE))) continue;
    // A function with defaults takes nonsense for an empty object.
    if (isFields(caught[0]!.stored) && isFields(fallback) && !(await fallsBack(null))) continue;
    // A coercion to boolean also takes nonsense for true.
    if (fallback === true && !(await fallsBack(''))) continue;
    // A migration raises a version number, whatever it was.
    const isRaised =
      typeof fallback === 'number' &&
      caught.every(({ stored }) => typeof stored === 'number' && stored < fallback);
    if (isRaised && (await fallsBack(fallback + 1)) && (await fallsBack(fallback - 1))) continue;
    for (const field of caught) old.noteKept(field, 'caught');
  }
}

const bareText = (leaf: Tree): string => String(leaf).trim().toLowerCase();

/** Whether a text or number has changed in more than its type, its case and the space around it. A whole
 *  number that has risen is taken for a version. */
function mayBeLossy({ keeps, output, stored }: Origin): boolean {
  const isVersion =
    Number.isInteger(stored) && 0 <= Number(stored) && Number(stored) < Number(output);
  const areLeaves = [stored, output].every((one) => ['string', 'number'].includes(typeof one));
  return keeps === null && areLeaves && !isVersion && bareText(stored) !== bareText(output);
}

/** A migration replaces the values that it knows. Rounding or masking changes similar ones too. */
async function findLossy(old: OldValue, fields: readonly Origin[], probe: Probe): Promise<void> {
  for (const group of byField(fields.filter(mayBeLossy))) {
    const field = group[0]!;
    const similar = typeof field.stored === 'number' ? field.stored + 1 : `${field.stored}1`;
    const read = await probe.read([replace(field, similar)]);
    if (read === REJECTED || bareText(partAt(read, field)) === bareText(similar)) continue;
    for (const one of group) old.lossy.add(one);
  }
}
