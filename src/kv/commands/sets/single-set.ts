import { bytesEqual } from '../../../base/bytes/bytes.ts';
import { array, bulk, integer } from '../../../base/replies/reply.ts';
import { METADATA, READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import { Members } from '../../collections/member-set.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError, valueError } from '../checks.ts';
import { TWO_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { draw, parseDraws } from '../draws.ts';
import { parseScan, SCAN_REMARK, scanEncoding, scanReply } from '../element-scan.ts';
import { fields } from '../encoding.ts';
import { syntaxError, wrongType } from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { oneKey, parsePop } from '../key-arguments.ts';
import { ReplyList } from '../reply-list.ts';

/** Commands that read or change one set, and SMOVE. algebra.ts has those that combine sets. */

// The cost of one member (kv/work.ts).
const READ_UNITS = 0.2;
const WRITE_UNITS = 1;
const DRAW_UNITS = 1 / 64;

const isSorted = (state: CommandContext, key: Uint8Array): boolean =>
  state.keyspace.typeOf(key) !== ValueType.Set;

/** The set of a key, to be read; empty if the key doesn't exist. */
export const setOf = (state: CommandContext, key: Uint8Array): Members =>
  new Members(state.treeContext, state.elements(key), isSorted(state, key));

/** The set of a key, to be changed and then stored. */
const openSet = (state: CommandContext, key: Uint8Array): Members =>
  new Members(state.treeContext, state.openElements(key), isSorted(state, key));

const store = (state: CommandContext, key: Uint8Array, set: Members): void =>
  state.saveCollection(key, set.type, set);

const setCommand = { group: 'set', featureLevel: 7, exits: [] } as const;
const writing = { ...setCommand, flags: ['write', 'fast'] } as const;
const reading = { ...setCommand, flags: ['readonly', 'fast'], access: READ } as const;

export const sadd = defineCommand({
  ...writing,
  name: 'sadd',
  syntax: 'SADD key member [member ...]',
  summary: 'Adds members to a set. Returns how many are new.',
  examples: ['sadd tags red green'],
  access: WRITE,
  complexity: 'O(N) where N is the number of members to add.',
  opcode: 170,
  encoding: fields({ key: 'bytes', members: 'keys' }),
  events: { set: 'sadd', del: 'del' },
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'sadd', key: args[1]!, members: args.slice(2) },
  apply(state, { key, members }) {
    state.spend(WRITE_UNITS * members.length);
    const set = openSet(state, key);
    let added = 0;
    for (const member of members) if (set.add(member)) added++;
    if (added > 0) store(state, key, set);
    return integer(added);
  },
});

export const srem = defineCommand({
  ...writing,
  name: 'srem',
  syntax: 'SREM key member [member ...]',
  summary:
    'Removes members from a set, and the key with the last one. Returns how many were there.',
  examples: ['srem tags red'],
  access: WRITE,
  needsMemory: false,
  complexity: 'O(N) where N is the number of members to remove.',
  opcode: 171,
  encoding: fields({ key: 'bytes', members: 'keys' }),
  events: { set: 'srem', del: 'del' },
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'srem', key: args[1]!, members: args.slice(2) },
  apply(state, { key, members }) {
    state.spend(WRITE_UNITS * members.length);
    if (!state.keyspace.has(key)) return integer(0);
    const set = openSet(state, key);
    let removed = 0;
    for (const member of members) if (set.delete(member)) removed++;
    if (removed > 0) store(state, key, set);
    return integer(removed);
  },
});

export const smove = defineCommand({
  ...writing,
  name: 'smove',
  syntax: 'SMOVE source destination member',
  summary: "Moves a member to another set. Returns 0 if the first set doesn't have it.",
  examples: ['smove waiting running job-1'],
  exits: [UNLESS_DONE],
  access: [READ_WRITE, WRITE],
  keys: TWO_KEYS,
  opcode: 172,
  encoding: fields({ source: 'bytes', destination: 'bytes', member: 'rest' }),
  events: OWN_EVENTS,
  parse(args, limits) {
    const [, source, destination, member] = args as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const wrong = keyError(source, limits) ?? keyError(destination, limits);
    return (
      wrong ?? valueError('value', member, limits) ?? { kind: 'smove', source, destination, member }
    );
  },
  apply(state, { source, destination, member }) {
    state.spend(2 * WRITE_UNITS);
    if (!state.keyspace.has(source)) return integer(0);
    const isWrong = [source, destination].some((key) => state.hasOtherType(key, ValueType.Set));
    if (isWrong) return wrongType;
    if (bytesEqual(source, destination)) return integer(setOf(state, source).has(member) ? 1 : 0);
    const from = openSet(state, source);
    if (!from.delete(member)) return integer(0);
    state.events.useNames({ set: 'srem', del: 'del' });
    store(state, source, from);
    const to = openSet(state, destination);
    state.events.useNames({ set: 'sadd', del: 'del' });
    if (to.add(member)) store(state, destination, to);
    return integer(1);
  },
});

export const scard = defineCommand({
  ...reading,
  ...oneKey('scard'),
  syntax: 'SCARD key',
  summary: 'Returns how many members a set has.',
  examples: ['scard tags'],
  access: METADATA,
  opcode: 173,
  apply: (state, { key }) => integer(setOf(state, key).count),
});

export const sismember = defineCommand({
  ...reading,
  name: 'sismember',
  syntax: 'SISMEMBER key member',
  summary: 'Returns 1 if a set has the member, otherwise 0.',
  examples: ['sismember tags red'],
  exits: [unlessFound(0, "Exits with 3 if the set doesn't have the member.")],
  opcode: 174,
  encoding: fields({ key: 'bytes', member: 'rest' }),
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'sismember', key: args[1]!, member: args[2]! },
  apply: (state, { key, member }) => integer(setOf(state, key).has(member) ? 1 : 0),
});

export const smismember = defineCommand({
  ...reading,
  name: 'smismember',
  syntax: 'SMISMEMBER key member [member ...]',
  summary: 'Returns 1 or 0 for each member: whether the set has it.',
  examples: ['smismember tags red blue'],
  complexity: 'O(N) where N is the number of members to look for.',
  opcode: 175,
  encoding: fields({ key: 'bytes', members: 'keys' }),
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'smismember', key: args[1]!, members: args.slice(2) },
  apply(state, { key, members }) {
    state.spend(READ_UNITS * members.length);
    const set = setOf(state, key);
    return array(members.map((member) => integer(set.has(member) ? 1 : 0)));
  },
});

const isTooMany = (args: readonly Uint8Array[]): boolean => args.length > 3;

export const spop = defineCommand({
  ...writing,
  name: 'spop',
  syntax: 'SPOP key [count]',
  summary: 'Removes random members from a set and returns them.',
  examples: ['spop tags', 'spop tags 2'],
  exits: [unlessFound(null)],
  access: READ_WRITE,
  needsMemory: false,
  complexity: 'O(N) where N is the number of returned members.',
  remark: 'Every member is equally likely.',
  opcode: 176,
  encoding: fields({ isSingle: 'flag', count: 'u64', key: 'rest' }),
  events: { set: 'spop', del: 'del' },
  parse(args, limits) {
    if (isTooMany(args)) return syntaxError;
    const popped = parsePop(args, limits);
    if ('kind' in popped) return popped;
    const { hasCount, count, key } = popped;
    return { kind: 'spop', isSingle: !hasCount, count, key };
  },
  apply(state, { key, isSingle, count }) {
    const exists = state.keyspace.has(key);
    const popped = new ReplyList(state, 'set');
    if (exists && count > 0) {
      const set = openSet(state, key);
      const wanted = Math.min(count, set.count);
      const pop = state.work.isBulk(wanted, set.count) ? popInOnePass : popEach;
      pop(state, set, wanted, popped);
      state.spend(WRITE_UNITS * popped.length);
      store(state, key, set);
    }
    return isSingle ? popped.first : popped.finish();
  },
});

const endsEarly = ({ entry, rules }: CommandContext, popped: ReplyList): boolean =>
  !rules.wholeSetPops && entry.isPageFull(popped.bytes);

/** Moves random members to a reply. */
function popEach(state: CommandContext, set: Members, count: number, popped: ReplyList): void {
  const random = state.entry.random();
  while (popped.length < count && !endsEarly(state, popped)) {
    const member = set.at(random.below(set.count));
    popped.addName(member);
    set.delete(member.nameBytes);
  }
}

/** Like `popEach`. As in Redis, a set that is popped whole comes in its own order. */
function popInOnePass(state: CommandContext, set: Members, count: number, popped: ReplyList): void {
  const random = state.entry.random();
  const isPopped = new Uint8Array(set.count);
  while (popped.length < count && !endsEarly(state, popped)) {
    const rank = count === set.count ? popped.length : random.below(set.count);
    state.work.measure(DRAW_UNITS);
    if (isPopped[rank] === 1) continue;
    isPopped[rank] = 1;
    popped.addName(set.at(rank));
  }
  let rank = 0;
  set.deleteWhere(() => isPopped[rank++] === 1);
}

export const srandmember = defineCommand({
  ...reading,
  name: 'srandmember',
  syntax: 'SRANDMEMBER key [count]',
  summary: 'Returns random members of a set. With a negative count, they can repeat.',
  examples: ['srandmember tags', 'srandmember tags 2'],
  exits: [unlessFound(null)],
  flags: ['readonly'],
  needsEntry: true,
  complexity: 'O(N) where N is the number of returned members.',
  remark: 'Every member is equally likely.',
  opcode: 177,
  encoding: fields({ isSingle: 'flag', count: 'i64', key: 'rest' }),
  parse(args, limits) {
    const [, key, countText] = args as [Uint8Array, Uint8Array, Uint8Array?];
    if (isTooMany(args)) return syntaxError;
    const isSingle = countText === undefined;
    const count = isSingle ? 1 : parseDraws(countText);
    if (typeof count === 'object') return count;
    return keyError(key, limits) ?? { kind: 'srandmember', isSingle, count, key };
  },
  apply(state, { key, isSingle, count }) {
    const set = setOf(state, key);
    const drawn = draw(state, key, set.count, Number(count), 'array', (list, rank) =>
      list.addName(set.at(rank)),
    );
    if (!(drawn instanceof ReplyList)) return drawn;
    return isSingle ? drawn.first : drawn.finish();
  },
});

export const sscan = defineCommand({
  ...reading,
  name: 'sscan',
  syntax: 'SSCAN key cursor [MATCH pattern] [COUNT count]',
  summary: 'Returns some members of a set and the cursor for the next call; 0 at the end.',
  examples: ['sscan tags 0'],
  flags: ['readonly'],
  complexity: 'O(1) for every call, O(N) for a whole iteration, N the number of members.',
  remark: SCAN_REMARK,
  opcode: 178,
  encoding: scanEncoding,
  parse(args, limits) {
    const scan = parseScan(args, limits);
    return 'kind' in scan ? scan : { kind: 'sscan', ...scan };
  },
  apply(state, command) {
    const set = setOf(state, command.key);
    const scan: typeof set.scan = (cursor, count, visit) => set.scan(cursor, count, visit);
    return scanReply(state, command, scan, ({ name }) => [bulk(name)]);
  },
});
