import { byteString, bytesOf } from '../../../base/bytes.ts';
import { Prng } from '../../../base/prng.ts';
import { bulk, NULL, type Reply } from '../../../base/reply.ts';
import { READ } from '../../access/user.ts';
import { typeName } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { boundedKeys } from '../../earlier/bounded-reads.ts';
import { rulesAt } from '../../earlier/levels.ts';
import type { Item } from '../../memory/item.ts';
import { patternError } from '../checks.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { invalidCursor } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { Glob } from '../glob.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { PATTERN_TOO_COSTLY, parseScanOptions } from '../scan-options.ts';
import {
  ANY_TYPE,
  maySee,
  page,
  SCAN_PAGE_BYTES,
  SCAN_VISITED_MAX,
  STEPS_MAX,
  STEPS_PER_UNIT,
  VISITED_BYTES_PER_UNIT,
  VISITS_PER_UNIT,
  wantedType,
} from './scan-page.ts';
import { parseSortedCursor } from './sorted-scan.ts';

/*
 * COUNT is a hint, and each page costs a log entry. So SCAN adds more than COUNT keys to a page, as long
 * as that is little work and clients can use all of its keys in one command, such as MGET or DEL.
 */
const FULL_PAGE_KEYS = 1000;
/** A page ends when its keys and their values are this long together. */
const FULL_PAGE_BYTES = 1024 * 1024;
const FULL_PAGE_STEPS = 100_000;

// How much of each operation costs one unit of work (kv/work.ts).
const MEASURED_STEPS_PER_UNIT = 256;
const PROBES_PER_UNIT = 32;
const SKIPPED_KEYS_PER_UNIT = 10_000;

export const keys = defineCommand({
  name: 'keys',
  syntax: 'KEYS pattern',
  summary: 'Returns the keys that match a pattern, in byte order.',
  examples: ["keys 'user:*'"],
  exits: [],
  access: 'none',
  flags: ['readonly'],
  keys: NO_KEYS,
  group: 'generic',
  complexity: 'O(N) where N is the number of keys that begin as the pattern does.',
  remark: 'Sorted. Other clients wait while it runs, so prefer SCAN. Bytes in [a-z] are unsigned.',
  featureLevel: 1,
  returnsValues: true,
  opcode: 37,
  encoding: fields({ pattern: 'rest' }),
  parse: ([, pattern], limits) =>
    patternError(pattern!, limits) ?? { kind: 'keys', pattern: pattern! },
  apply(state, command) {
    const glob = new Glob(byteString(command.pattern));
    if (!state.rules.oneReplyBudget) return boundedKeys(state, glob, (key) => maySee(state, key));
    const { keyspace, work } = state;
    const found = new ReplyList(state, 'array');
    const paySteps = (steps: number) => work.measure(steps / MEASURED_STEPS_PER_UNIT);
    for (const item of keyspace.itemsWithPrefix(bytesOf(glob.prefix))) {
      const { key } = item;
      work.measure(1 / VISITS_PER_UNIT + key.length / VISITED_BYTES_PER_UNIT);
      if (glob.matchesPaying(key, paySteps) && !keyspace.isDue(item) && maySee(state, key))
        found.add(bulk(key));
    }
    return found.finish();
  },
});

const COUNT_MAX = 2 ** 32 - 1;
const FIRST_CURSOR = bytesOf('0');

/**
 * Visits the keys from the newest to the oldest. The cursor is the serial of the last key visited, so
 * no node has to remember anything, and it survives a change of leader and a restart.
 */
export const scan = defineCommand({
  name: 'scan',
  syntax: 'SCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SORTED]',
  summary: 'Returns some keys and the cursor for the next call; 0 at the end.',
  examples: ['scan 0', "scan 0 MATCH 'user:*' COUNT 100"],
  exits: [],
  access: 'none',
  flags: ['readonly'],
  keys: NO_KEYS,
  group: 'generic',
  complexity: 'O(1) for every call, O(N) for a whole iteration, N the number of keys.',
  remark:
    'Visits the newest key first. A key that exists during the whole scan is returned exactly ' +
    'once; one that is created during it, never. So every scan ends. Cursors survive ' +
    'a change of leader and a restart. One call visits at most 4096 keys, whatever its COUNT. COUNT is a ' +
    'minimum: a call returns up to 1000 keys, as long as they and their values are shorter than 1 MiB. ' +
    'With a pattern such as `user:*`, it visits only keys with that prefix, if there are at most 1000. ' +
    'SORTED, which Redis lacks, does so for any number of keys. It returns up to COUNT keys in byte ' +
    'order, and its cursor is not a number.',
  featureLevel: 1,
  returnsValues: true,
  opcode: 38,
  encoding: fields({ cursor: 'u64', count: 'u32', pattern: 'bytes', type: 'rest' }),
  parse(args, limits) {
    let type = bytesOf(ANY_TYPE);
    const sortedAt = args.findIndex((word, at) => at > 0 && at % 2 === 0 && isWord(word, 'sorted'));
    const isSorted = sortedAt > 0 && rulesAt(limits.level).indexedScans;
    const words = isSorted ? args.toSpliced(sortedAt, 1).with(1, FIRST_CURSOR) : args;
    const options = parseScanOptions(words, 1, COUNT_MAX, (option, operand) => {
      if (!isWord(option, 'type')) return false;
      type = bytesOf(byteString(operand).toUpperCase());
      return true;
    });
    if ('kind' in options) return options;
    const { count, pattern } = options;
    const wrong = patternError(pattern, limits);
    if (!isSorted) return wrong ?? { kind: 'scan', ...options, type };
    const cursor = parseSortedCursor(args[1]!, limits.keyBytesMax);
    if (cursor === null) return invalidCursor;
    return wrong ?? { kind: 'scansorted', ...cursor, count, pattern, type };
  },
  apply(state, command) {
    const found: Reply[] = [];
    const { keyspace } = state;
    const type = wantedType(command.type);
    if (type !== null && type !== 'string' && !keyspace.hasCollections) return page(0, found);
    const glob = new Glob(byteString(command.pattern));
    // A script gets no pages larger than COUNT: they would save no log entry, and would cost it steps.
    const isHint = state.rules.fullScanPages && !state.entry.runsScript;
    const start = command.cursor === 0 ? Number.POSITIVE_INFINITY : command.cursor;
    // Looking for the prefix would cost more than each of a script's short pages.
    const mayProbe = isHint || command.cursor === 0 || command.count >= FULL_PAGE_KEYS;
    const few = mayProbe ? fewWithPrefix(state, glob.prefix, command.count, start) : null;
    let cursor = 0;
    let visited = 0;
    let bytes = 0;
    let valueBytes = 0;
    let isComplete = true;
    for (const item of few ?? keyspace.createdBefore(start)) {
      const wasAskedFor = visited < command.count;
      const isFull = wasAskedFor
        ? bytes > SCAN_PAGE_BYTES
        : !isHint || found.length >= FULL_PAGE_KEYS || bytes + valueBytes >= FULL_PAGE_BYTES;
      const matches =
        isFull || visited >= SCAN_VISITED_MAX
          ? 'too costly'
          : glob.matches(item.key, wasAskedFor ? STEPS_MAX : FULL_PAGE_STEPS);
      if (matches === 'too costly') {
        isComplete = false;
        break;
      }
      visited++;
      cursor = item.serial;
      if (!matches || keyspace.isDue(item) || !maySee(state, item.key)) continue;
      if (type !== null && typeName(item.type) !== type) continue;
      found.push(bulk(item.key));
      bytes += item.key.length;
      valueBytes += item.valueLength;
    }
    state.spend(visited / VISITS_PER_UNIT + glob.steps / STEPS_PER_UNIT);
    if (isComplete) return page(0, found);
    return visited === 0 ? PATTERN_TOO_COSTLY : page(cursor, found);
  },
});

/** The visible keys with a prefix and a serial below `start`, newest first.
 *  @returns null if more than a page of keys have the prefix */
function fewWithPrefix(
  state: CommandContext,
  prefix: string,
  count: number,
  start: number,
): readonly Item[] | null {
  if (prefix === '' || !state.rules.indexedScans) return null;
  const pageKeys = Math.min(Math.max(count, FULL_PAGE_KEYS), SCAN_VISITED_MAX);
  const items: Item[] = [];
  for (const item of state.keyspace.itemsWithPrefix(bytesOf(prefix))) {
    state.work.measure(1 / PROBES_PER_UNIT + prefix.length / VISITED_BYTES_PER_UNIT);
    if (items.push(item) > pageKeys) return null;
  }
  state.work.measure(items.length / VISITS_PER_UNIT);
  return items
    .filter((item) => item.serial < start && maySee(state, item.key))
    .sort((a, b) => b.serial - a.serial);
}

/** After drawing this many expired keys, RANDOMKEY returns the newest key that hasn't expired. */
const DRAWS_MAX = 100;

export const randomkey = defineCommand({
  name: 'randomkey',
  syntax: 'RANDOMKEY',
  summary: 'Returns a random key.',
  examples: ['randomkey'],
  exits: [unlessFound(null, 'Exits with 3 if there are no keys.')],
  access: { allKeys: READ },
  flags: ['readonly'],
  keys: NO_KEYS,
  group: 'generic',
  remark: 'Every key is equally likely.',
  needsEntry: true,
  featureLevel: 1,
  opcode: 39,
  encoding: fields({}),
  parse: () => ({ kind: 'randomkey' }),
  /** The log index is the seed, so every node draws the same key. */
  apply(state) {
    const { keyspace } = state;
    if (keyspace.size === 0) return NULL;
    const prng = new Prng(state.cluster.lastApplied);
    for (let draws = 0; draws < DRAWS_MAX; draws++) {
      state.spend(keyspace.storedSize / SKIPPED_KEYS_PER_UNIT);
      const item = keyspace.itemAt(prng.below(keyspace.storedSize))!;
      if (!keyspace.isDue(item)) return bulk(item.key);
    }
    for (const item of keyspace.createdBefore(Number.POSITIVE_INFINITY)) {
      state.spend(1 / VISITS_PER_UNIT);
      if (!keyspace.isDue(item)) return bulk(item.key);
    }
    return NULL;
  },
});
