import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { Prng } from '../../../base/prng.ts';
import { bulk, NULL } from '../../../base/replies/reply.ts';
import { READ } from '../../access/user.ts';
import { boundedKeys } from '../../earlier/bounded-reads.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { patternError } from '../checks.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { invalidCursor } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { globOf, parseScanOptions } from '../scan-options.ts';
import { ANY_TYPE, VISITED_BYTES_PER_UNIT, VISITS_PER_UNIT } from './scan-page.ts';
import { parseSortedCursor } from './sorted-scan.ts';
import { unsortedPage } from './unsorted-scan.ts';
import { maySee, visibleItems } from './visible-keys.ts';

// How much of each operation costs one unit of work (kv/work.ts).
const MEASURED_STEPS_PER_UNIT = 256;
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
    const glob = globOf(command.pattern, state.work);
    if (!state.rules.oneReplyBudget) return boundedKeys(state, glob, (key) => maySee(state, key));
    const { keyspace, work } = state;
    const found = new ReplyList(state, 'array');
    const paySteps = (steps: number) => work.measure(steps / MEASURED_STEPS_PER_UNIT);
    // Without ranges, hidden keys with the prefix count as work. To visit all keys instead would hide
    // their number, but a KEYS that worked before an upgrade could then exceed the limit on work.
    const visible = state.rules.skipsHiddenKeys ? visibleItems(state, glob.prefix) : null;
    for (const item of visible ?? keyspace.itemsWithPrefix(bytesOf(glob.prefix))) {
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
    'once, even if a transaction or script deletes it and creates it again. Keys created later ' +
    'are never returned, even if they had expired or were flushed, so every scan ends. Cursors ' +
    'survive a change of leader and a restart.\n\n' +
    'COUNT is a minimum: a call returns up to 1000 keys, as long as they and their values are ' +
    'shorter than 1 MiB. One call visits at most 4096 keys, whatever its COUNT.\n\n' +
    'With a pattern such as `user:*`, it visits only keys with that prefix, if there are at most ' +
    '1000. SORTED, which Redis lacks, does so for any number of keys. It returns up to COUNT keys ' +
    'in byte order, and its cursor is not a number. Under an ACL rule such as `~*:public`, SCAN ' +
    'always visits all keys, newest first.',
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
  apply: unsortedPage,
});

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
