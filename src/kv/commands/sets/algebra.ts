import type { CommandLimits } from '../../../base/limits.ts';
import { mapLong } from '../../../base/long-loops.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, integer, type Reply } from '../../../base/replies/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import type { BlockTree } from '../../collections/block-tree.ts';
import { Element } from '../../collections/element.ts';
import { Members } from '../../collections/member-set.ts';
import { merge } from '../../collections/merge.ts';
import { HASH_BYTES } from '../../collections/sort-keys.ts';
import { TreeBuilder } from '../../collections/tree-builder.ts';
import type { TreeContext } from '../../collections/tree-context.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { keysError } from '../checks.ts';
import { ALL_KEYS, ONE_KEY } from '../command-info.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError, wrongType } from '../errors.ts';
import { anyKeys, keysWithLimit } from '../key-arguments.ts';
import { ReplyList } from '../reply-list.ts';
import { setOf } from './single-set.ts';

/** Commands that combine sets. Small results have Redis's order, which depends on how they are found. */

/** The cost of looking at a member (kv/work.ts). */
const MEMBER_UNITS = 0.5;
/** The heap that a command takes for each set that it combines. */
const SOURCE_BYTES = 1024;

const algebra = { group: 'set', featureLevel: 7, exits: [], keys: ALL_KEYS } as const;
const reading = { ...algebra, flags: ['readonly'], access: READ } as const;
const storing = { ...algebra, flags: ['write'], access: [WRITE, READ] } as const;

/** The name, encoding and parser of a command such as `SUNIONSTORE destination key [key ...]`. */
const storingKeys = <const K extends string>(kind: K) => ({
  name: kind,
  encoding: fields({ destination: 'bytes', keys: 'keys' }),
  events: { set: kind, del: 'del' },
  parse: (args: readonly Uint8Array[], limits: CommandLimits) =>
    keysError(args.slice(1), 1, limits) ?? { kind, destination: args[1]!, keys: args.slice(2) },
});

type Combine = (state: CommandContext, sets: readonly Members[]) => Members;

/** The sets of these keys, or an error if a key has another type. A missing key counts as an empty
 *  set. */
function setsOf(
  state: CommandContext,
  keys: readonly Uint8Array[],
): readonly Members[] | ErrorReply {
  // The parser refuses an empty list of keys, but a faulty leader could have logged one.
  if (keys.length === 0) return syntaxError;
  for (const key of keys) if (state.hasOtherType(key, ValueType.Set)) return wrongType;
  takeSources(state, keys.length);
  const sets = keys.map((key) => setOf(state, key));
  spendOnSources(state, sets, MEMBER_UNITS);
  return sets;
}

/** Counts the memory for opening this many sets against the entry's allowance. */
export const takeSources = (state: CommandContext, count: number): void =>
  state.work.memory.take(SOURCE_BYTES * count);

/** Estimates the cost of combining sets. Older builds charge for all members, even if the command looks
 *  at only a few of them. From feature level 8 on, the members that it looks at are measured instead. */
export function spendOnSources(
  state: CommandContext,
  sources: readonly { readonly count: number }[],
  units: number,
): void {
  const isMeasured = state.rules.measuredWork;
  const members = isMeasured ? 0 : sources.reduce((sum, { count }) => sum + count, 0);
  state.spend(units * (members + sources.length));
}

/** Copies the members one at a time, because all of them at once could take gigabytes. */
function* namesOf(entries: Iterable<Element>): Generator<Uint8Array, void> {
  for (const { nameBytes } of entries) yield nameBytes;
}

const membersOf = (set: Members): Iterable<Uint8Array> => namesOf(set.elements());

const bySize = (sets: readonly Members[]) =>
  sets.toSorted((a, b) => a.count - b.count) as [Members, ...Members[]];

/** The members of a set, in its order, that are in all of the others (`isShared`), or in none of them. */
function* filtered(
  set: Members,
  others: readonly Members[],
  isShared: boolean,
): Generator<Element, void> {
  if (set.isSmall) {
    for (const entry of set.elements()) {
      const member = entry.nameBytes;
      if (others.every((other) => other.has(member) === isShared)) yield entry;
    }
    return;
  }
  // The members come in the order of their hashes, so each search continues after the last one.
  const trees = others.map((other) => other.inHashOrder());
  for (const entry of set.elements())
    if (trees.every((tree) => tree.findKeyOf(entry) === isShared)) yield entry;
}

/** The members that all sets have, in the order of the smallest one. */
function common(sets: readonly Members[]): Iterable<Element> {
  const [smallest, ...others] = bySize(sets);
  return others.length === 0 ? smallest.elements() : filtered(smallest, others, true);
}

/**
 * Creates a set of some members of another one. A large result of a large set is copied block by block.
 * @param members returns them in the order of `source`
 * @param addAll creates a set by adding one member after another
 */
function subset(
  treeContext: TreeContext,
  source: Members,
  members: () => Iterable<Element>,
  addAll: (members: () => Iterable<Element>) => Members,
): Members {
  if (source.isSmall) return addAll(members);
  const builder = new TreeBuilder(treeContext);
  for (const { bytes, from, to } of members()) builder.add(bytes, from, to);
  const tree = builder.finish(HASH_BYTES);
  return Members.ifLarge(treeContext, tree) ?? addAll(() => tree.elements());
}

/** Creates a set of these members. As in Redis, it is sorted by number only if all members are
 *  integers. */
function sortedIfIntegers(treeContext: TreeContext, members: () => Iterable<Element>): Members {
  const integers = new Members(treeContext);
  for (const entry of members()) {
    if (parseInt64(entry.name) === null)
      return newSet(new Members(treeContext, undefined, false), namesOf(members()));
    integers.add(entry.nameBytes);
  }
  return integers;
}

const intersection: Combine = ({ treeContext }, sets) =>
  subset(
    treeContext,
    bySize(sets)[0],
    () => common(sets),
    (members) => sortedIfIntegers(treeContext, members),
  );

/** Up to this many members, adding them one by one is quicker than a merge. */
const ADDED_MAX = 64;

const union: Combine = ({ treeContext }, sets) => {
  const isLong = sets.reduce((sum, { count }) => sum + count, 0) > ADDED_MAX;
  const large = isLong ? Members.ifLarge(treeContext, merged(treeContext, sets)) : null;
  return (
    large ?? sets.reduce((result, set) => newSet(result, membersOf(set)), new Members(treeContext))
  );
};

/** Merges the sets into one tree without duplicates, ordered by the hashes of the members. */
function merged(treeContext: TreeContext, sets: readonly Members[]): BlockTree {
  const builder = new TreeBuilder(treeContext);
  // `last` is the previous member. It starts empty, so it equals no real member, whose key includes a
  // hash.
  const last = new Element();
  merge(
    treeContext.work,
    mapLong(sets, (set) => set.inHashOrder().elements()),
    (member) => {
      if (member.compareTo(last) === 0) return;
      builder.add(member.bytes, member.from, member.to);
      last.read(member.bytes, member.from);
    },
  );
  return builder.finish(HASH_BYTES);
}

const difference: Combine = ({ treeContext }, [first, ...others]) => {
  const result = new Members(treeContext);
  if (first === undefined || first.count === 0) return result;
  const present = others.filter(({ count }) => count > 0);
  const looksUp = Math.floor(((present.length + 1) * first.count) / 2);
  if (looksUp <= present.reduce((sum, { count }) => sum + count, first.count)) {
    const left = () => filtered(first, present, false);
    return subset(treeContext, first, left, (members) => newSet(result, namesOf(members())));
  }
  newSet(result, membersOf(first));
  for (const set of present) for (const member of membersOf(set)) result.delete(member);
  return result;
};

function newSet(set: Members, members: Iterable<Uint8Array>): Members {
  for (const member of members) set.add(member);
  return set;
}

const reply = (state: CommandContext, members: Iterable<Element>): Reply =>
  new ReplyList(state, 'set').addNames(members).finish();

function combine(state: CommandContext, keys: readonly Uint8Array[], how: Combine): Reply {
  const sets = setsOf(state, keys);
  return 'kind' in sets ? sets : reply(state, how(state, sets).elements());
}

/** Stores the combination of the sets. It replaces the destination's value and removes its TTL. */
function store(
  state: CommandContext,
  destination: Uint8Array,
  keys: readonly Uint8Array[],
  how: Combine,
): Reply {
  const sets = setsOf(state, keys);
  if ('kind' in sets) return sets;
  const found = how(state, sets);
  if (found.count === 0) state.delete(destination);
  else state.saveCollection(destination, found.type, found, false);
  return integer(found.count);
}

export const sinter = defineCommand({
  ...reading,
  ...anyKeys('sinter'),
  syntax: 'SINTER key [key ...]',
  summary: 'Returns the members that all of these sets have.',
  examples: ['sinter tags:1 tags:2'],
  complexity: 'O(N*M) where N is the size of the smallest set and M the number of sets.',
  opcode: 180,
  apply(state, { keys }) {
    const sets = setsOf(state, keys);
    return 'kind' in sets ? sets : reply(state, common(sets));
  },
});

export const smembers = defineAlias(sinter, {
  name: 'smembers',
  syntax: 'SMEMBERS key',
  summary: 'Returns all members of a set.',
  examples: ['smembers tags'],
  keys: ONE_KEY,
  complexity: 'O(N) where N is the size of the set.',
  remark:
    'Small sets have the order of Redis 7.2. Larger ones, of more than 1 KiB, have an order of their own, which ' +
    'is the same on all nodes.',
});

export const sinterstore = defineCommand({
  ...storing,
  ...storingKeys('sinterstore'),
  syntax: 'SINTERSTORE destination key [key ...]',
  summary: 'Stores the members that all of these sets have. Returns how many there are.',
  examples: ['sinterstore both tags:1 tags:2'],
  complexity: 'O(N*M) where N is the size of the smallest set and M the number of sets.',
  opcode: 181,
  apply: (state, { destination, keys }) => store(state, destination, keys, intersection),
});

export const sunion = defineCommand({
  ...reading,
  ...anyKeys('sunion'),
  syntax: 'SUNION key [key ...]',
  summary: 'Returns the members that any of these sets has.',
  examples: ['sunion tags:1 tags:2'],
  complexity: 'O(N) where N is the number of members in all sets.',
  opcode: 182,
  apply: (state, { keys }) => combine(state, keys, union),
});

export const sunionstore = defineCommand({
  ...storing,
  ...storingKeys('sunionstore'),
  syntax: 'SUNIONSTORE destination key [key ...]',
  summary: 'Stores the members that any of these sets has. Returns how many there are.',
  examples: ['sunionstore all tags:1 tags:2'],
  complexity: 'O(N) where N is the number of members in all sets.',
  opcode: 183,
  apply: (state, { destination, keys }) => store(state, destination, keys, union),
});

export const sdiff = defineCommand({
  ...reading,
  ...anyKeys('sdiff'),
  syntax: 'SDIFF key [key ...]',
  summary: 'Returns the members of the first set that no other set has.',
  examples: ['sdiff tags:1 tags:2'],
  complexity: 'O(N) where N is the number of members in all sets.',
  opcode: 184,
  apply: (state, { keys }) => combine(state, keys, difference),
});

export const sdiffstore = defineCommand({
  ...storing,
  ...storingKeys('sdiffstore'),
  syntax: 'SDIFFSTORE destination key [key ...]',
  summary: 'Stores the members that only the first set has. Returns how many there are.',
  examples: ['sdiffstore only tags:1 tags:2'],
  complexity: 'O(N) where N is the number of members in all sets.',
  opcode: 185,
  apply: (state, { destination, keys }) => store(state, destination, keys, difference),
});

export const sintercard = defineCommand({
  ...reading,
  ...keysWithLimit('sintercard'),
  syntax: 'SINTERCARD numkeys key [key ...] [LIMIT limit]',
  summary: 'Returns how many members all of these sets have, at most the limit.',
  examples: ['sintercard 2 tags:1 tags:2'],
  complexity: 'O(N*M) where N is the size of the smallest set and M the number of sets.',
  opcode: 186,
  apply(state, { keys, limit }) {
    const sets = setsOf(state, keys);
    if ('kind' in sets) return sets;
    let count = 0;
    for (const _member of common(sets)) if (++count === limit) break;
    return integer(count);
  },
});
