import { widthOf } from '../../../base/replies/packed-reply.ts';
import { bulk, integer, type Reply } from '../../../base/replies/reply.ts';
import { METADATA, READ } from '../../access/user.ts';
import type { Element } from '../../collections/element.ts';
import type { Fields } from '../../collections/fields.ts';
import { RankList } from '../../collections/rank-list.ts';
import type { CommandContext } from '../../command-context.ts';
import { keyError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { draw, parseDraws } from '../draws.ts';
import { parseScan, SCAN_REMARK, scanReply } from '../element-scan.ts';
import { fields } from '../encoding.ts';
import { syntaxError } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { hashCommand, hashOf, isDue, READ_UNITS, reading } from './hash-command.ts';

/** Commands that return all fields of a hash, random ones, or a page of them. */

/** Returns all fields that haven't expired. @param add adds one field to the reply */
function allOf(
  state: CommandContext,
  key: Uint8Array,
  kind: 'array' | 'map',
  add: (found: ReplyList, entry: Element) => void,
): Reply {
  const hash = hashOf(state, key);
  state.spend(READ_UNITS * hash.count);
  const found = new ReplyList(state, kind);
  const entries = hash.elements();
  found.prepareFor(entries, widthOf(kind));
  for (const entry of entries) if (!isDue(state, entry)) add(found, entry);
  return found.finish();
}

const addName = (found: ReplyList, entry: Element): void => found.addName(entry);
const addValue = (found: ReplyList, entry: Element): void => found.addValue(entry);

function addField(found: ReplyList, entry: Element): void {
  found.addName(entry);
  found.addValue(entry);
}

const ofAll = { ...reading, exits: [], flags: ['readonly'] } as const;
const ORDER =
  'Small hashes are in the order in which their fields were added, as in Redis. Larger ones, of more than ' +
  '1 KiB, have an order of their own, which is the same on all nodes.';

export const hgetall = defineCommand({
  ...ofAll,
  ...oneKey('hgetall'),
  syntax: 'HGETALL key',
  summary: 'Returns all fields of a hash with their values.',
  examples: ['hgetall user:7'],
  complexity: 'O(N) where N is the number of fields.',
  remark: ORDER,
  opcode: 145,
  apply: (state, { key }) => allOf(state, key, 'map', addField),
});

export const hkeys = defineCommand({
  ...ofAll,
  ...oneKey('hkeys'),
  syntax: 'HKEYS key',
  summary: 'Returns the names of all fields of a hash.',
  examples: ['hkeys user:7'],
  complexity: 'O(N) where N is the number of fields.',
  opcode: 146,
  apply: (state, { key }) => allOf(state, key, 'array', addName),
});

export const hvals = defineCommand({
  ...ofAll,
  ...oneKey('hvals'),
  syntax: 'HVALS key',
  summary: 'Returns the values of all fields of a hash.',
  examples: ['hvals user:7'],
  complexity: 'O(N) where N is the number of fields.',
  opcode: 147,
  apply: (state, { key }) => allOf(state, key, 'array', addValue),
});

export const hlen = defineCommand({
  ...reading,
  ...oneKey('hlen'),
  syntax: 'HLEN key',
  summary: 'Returns the number of fields of a hash.',
  examples: ['hlen user:7'],
  exits: [],
  access: METADATA,
  opcode: 148,
  apply: (state, { key }) => integer(hashOf(state, key).count),
});

export const hrandfield = defineCommand({
  ...hashCommand,
  name: 'hrandfield',
  syntax: 'HRANDFIELD key [count [WITHVALUES]]',
  summary: 'Returns random fields of a hash.',
  examples: ['hrandfield user:7', 'hrandfield user:7 2 WITHVALUES'],
  exits: [unlessFound(null)],
  access: READ,
  flags: ['readonly'],
  complexity: 'O(N) where N is the number of fields returned.',
  needsEntry: true,
  opcode: 153,
  encoding: fields({ hasCount: 'flag', withValues: 'flag', count: 'i64', key: 'rest' }),
  parse(args, limits) {
    const [, key, countText, option] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const count = countText === undefined ? 0 : parseDraws(countText);
    if (typeof count !== 'number') return count;
    const withValues = option !== undefined;
    if (args.length > 4 || (withValues && !isWord(option, 'withvalues'))) return syntaxError;
    const hasCount = countText !== undefined;
    return keyError(key, limits) ?? { kind: 'hrandfield', hasCount, withValues, count, key };
  },
  apply(state, { key, hasCount, withValues, count }) {
    const hash = hashOf(state, key);
    const ranks = state.keyspace.hasDueField ? ranksOfLive(state, hash) : null;
    const size = ranks?.length ?? hash.count;
    const [kind, add] = withValues ? (['pairs', addField] as const) : (['array', addName] as const);
    const drawn = draw(state, key, size, hasCount ? Number(count) : 1, kind, (list, rank) =>
      add(list, hash.at(ranks?.lowest(rank) ?? rank)),
    );
    if (!(drawn instanceof ReplyList)) return drawn;
    return hasCount ? drawn.finish() : drawn.first;
  },
});

/** The ranks of the fields that haven't expired. */
function ranksOfLive(state: CommandContext, hash: Fields): RankList {
  state.spend(READ_UNITS * hash.count);
  const ranks = new RankList();
  let rank = 0;
  for (const entry of hash.elements()) {
    if (!isDue(state, entry)) ranks.push(rank);
    rank++;
  }
  return ranks;
}

export const hscan = defineCommand({
  ...hashCommand,
  name: 'hscan',
  syntax: 'HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]',
  summary: 'Returns some fields of a hash with their values, and the cursor for the next call.',
  examples: ["hscan user:7 0 MATCH 'n*'"],
  exits: [],
  access: READ,
  flags: ['readonly'],
  complexity: 'O(1) for every call, O(N) for a whole iteration, N the number of fields.',
  remark: SCAN_REMARK,
  opcode: 154,
  encoding: fields({
    withValues: 'flag',
    cursor: 'u64',
    count: 'u32',
    key: 'bytes',
    pattern: 'rest',
  }),
  parse(args, limits) {
    // Options with an operand take two arguments, so NOVALUES can only be at an odd position.
    const at = args.findIndex((arg, i) => i >= 3 && i % 2 === 1 && isWord(arg, 'novalues'));
    const scan = parseScan(at < 0 ? args : args.toSpliced(at, 1), limits);
    return 'kind' in scan ? scan : { kind: 'hscan', withValues: at < 0, ...scan };
  },
  apply(state, command) {
    const hash = hashOf(state, command.key);
    return scanReply<Element>(
      state,
      command,
      (cursor, count, visit) =>
        hash.scan(cursor, count, (entry) => {
          if (!isDue(state, entry)) visit(entry);
        }),
      ({ name, value }) => (command.withValues ? [bulk(name), bulk(value)] : [bulk(name)]),
    );
  },
});
