import { byteString } from '../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../base/limits.ts';
import { LEVEL_WITH } from '../../base/log/feature-level.ts';
import { loopStep, mapLong } from '../../base/long-loops.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  limitError,
  OK,
  type Reply,
} from '../../base/replies/reply.ts';
import { READ, READ_WRITE } from '../access/user.ts';
import type { CommandContext } from '../command-context.ts';
import type { ScriptCall } from '../scripts/script-call.ts';
import { type KeyPositions, NO_KEYS } from './command-info.ts';
import { defineAlias, defineCommand } from './definition.ts';
import { type FieldValues, fields } from './encoding.ts';
import { memoryFull, notAnInteger, tooLong } from './errors.ts';
import { isWord } from './keywords.ts';

/** The commands that run and manage Lua scripts (lua/). Their error texts are those of Redis. */

const SHA_CHARS = 40;
const noScript = error('NOSCRIPT No matching script. Please use EVAL.');
const tooManyKeys = error("ERR Number of keys can't be greater than number of args");
const negativeKeys = error("ERR Number of keys can't be negative");
const flushMode = error('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
/** While the nodes' memory is full, workers can still load their scripts, up to this length in all. */
const FULL_CACHE_BYTES = 4 * 2 ** 20;

const cacheFull = limitError(
  'on loaded scripts',
  'ERR too many scripts are loaded: use SCRIPT FLUSH',
);

/** The stored fields of a script call: the leader's limits, then the keys, then the other arguments. */
const callFields = {
  isReadOnly: 'flag',
  allowFlushall: 'flag',
  keyBytesMax: 'u32',
  valueBytesMax: 'u32',
  entryBytesMax: 'u32',
  commandKeysMax: 'u32',
  keyCount: 'u32',
  /** The script's source, or the SHA-1 of the source. */
  script: 'bytes',
  words: 'keys',
} as const;
type CallFields = FieldValues<typeof callFields>;

const ARGUMENT_OVERHEAD = 4;
const COMMAND_OVERHEAD = 256;

function parseCall(
  args: readonly Uint8Array[],
  limits: CommandLimits,
  isReadOnly: boolean,
): CallFields | ErrorReply {
  const keyCount = parseInt64(byteString(args[2]!));
  if (keyCount === null) return notAnInteger;
  if (keyCount > args.length - 3) return tooManyKeys;
  if (keyCount < 0) return negativeKeys;
  let bytes = COMMAND_OVERHEAD;
  for (const arg of args) {
    loopStep();
    bytes += arg.length + ARGUMENT_OVERHEAD;
  }
  const { allowFlushall, keyBytesMax, valueBytesMax, entryBytesMax, commandKeysMax } = limits;
  if (bytes > entryBytesMax) return tooLong('command', bytes, entryBytesMax);
  const own = { allowFlushall, keyBytesMax, valueBytesMax, entryBytesMax, commandKeysMax };
  return { isReadOnly, ...own, keyCount: Number(keyCount), script: args[1]!, words: args.slice(3) };
}

function callOf(call: CallFields): ScriptCall {
  const { isReadOnly, keyCount, words } = call;
  const texts = mapLong(words, (word) => byteString(word));
  return { isReadOnly, keys: texts.slice(0, keyCount), argv: texts.slice(keyCount), limits: call };
}

/** Runs a script of the cache, and delays its eviction. */
function runStored(state: CommandContext, sha: string, source: string, call: CallFields): Reply {
  if (state.rules.scriptCacheByUse) state.cluster.parts.scripts.markUsed(sha);
  return state.scriptEngine.run(source, callOf(call));
}

/** Parses EVALSHA. As in Redis, an argument that can't be a SHA-1 is refused before the number of keys is
 *  checked. */
function parseShaCall(
  args: readonly Uint8Array[],
  limits: CommandLimits,
  isReadOnly: boolean,
): ({ readonly kind: 'evalsha' } & CallFields) | ErrorReply {
  if (args[1]!.length !== SHA_CHARS) return noScript;
  const call = parseCall(args, limits, isReadOnly);
  return 'kind' in call ? call : { kind: 'evalsha', ...call };
}

/** The key positions of a script call: the second argument says how many keys follow it. */
const COUNTED_KEYS: KeyPositions = { first: 0, last: 0, step: 0, countAt: 2 };

const scripting = {
  group: 'scripting',
  complexity: 'Depends on the script that is executed.',
} as const;
const evalFlags = ['noscript', 'stale'] as const;
const DIFFERENCES =
  'A script that raises an error or is stopped changes nothing; one that returns an error keeps its ' +
  'writes. A script is stopped after `script-steps-max` steps, by default a few seconds at most.';

export const evaluate = defineCommand({
  ...scripting,
  name: 'eval',
  syntax: 'EVAL script numkeys [key [key ...]] [arg [arg ...]]',
  summary: 'Runs a Lua script, which can use several commands at once.',
  examples: [`eval "return redis.call('GET', KEYS[1])" 1 greeting`],
  exits: [],
  access: READ_WRITE,
  flags: evalFlags,
  keys: COUNTED_KEYS,
  remark: DIFFERENCES,
  featureLevel: LEVEL_WITH.scripts,
  opcode: 110,
  encoding: fields(callFields),
  parse(args, limits) {
    const call = parseCall(args, limits, false);
    return 'kind' in call ? call : { kind: 'eval', ...call };
  },
  apply(state, command) {
    const source = state.scriptEngine.sourceOf(command.script);
    const sha = state.scriptEngine.check(source);
    if (typeof sha !== 'string') return sha;
    state.cluster.parts.scripts.evaluate(sha, source);
    return runStored(state, sha, source, command);
  },
});

export const evaluateSha = defineCommand({
  ...scripting,
  name: 'evalsha',
  syntax: 'EVALSHA sha1 numkeys [key [key ...]] [arg [arg ...]]',
  summary: 'Runs a script that EVAL or SCRIPT LOAD has sent before.',
  examples: ['evalsha 1b936e3fe509bcbc9cd0664897bbe8fd0cac101b 0'],
  exits: [],
  access: READ_WRITE,
  flags: evalFlags,
  keys: COUNTED_KEYS,
  remark: DIFFERENCES,
  featureLevel: LEVEL_WITH.scripts,
  opcode: 111,
  encoding: fields(callFields),
  parse: (args, limits) => parseShaCall(args, limits, false),
  apply(state, command) {
    const sha = byteString(command.script).toLowerCase();
    const source = state.cluster.parts.scripts.sourceOf(sha);
    return source === undefined ? noScript : runStored(state, sha, source, command);
  },
});

const readOnly = {
  ...scripting,
  flags: [...evalFlags, 'readonly'],
  isRead: true,
  keys: COUNTED_KEYS,
} as const;

export const evaluateReadOnly = defineAlias(evaluate, {
  ...readOnly,
  name: 'eval_ro',
  syntax: 'EVAL_RO script numkeys [key [key ...]] [arg [arg ...]]',
  summary: 'Runs a script that may only read.',
  examples: [`eval_ro "return redis.call('GET', KEYS[1])" 1 greeting`],
  remark: '',
  access: READ,
  parse(args, limits) {
    const call = parseCall(args, limits, true);
    return 'kind' in call ? call : { kind: 'eval', ...call };
  },
});

export const evaluateShaReadOnly = defineAlias(evaluateSha, {
  ...readOnly,
  name: 'evalsha_ro',
  syntax: 'EVALSHA_RO sha1 numkeys [key [key ...]] [arg [arg ...]]',
  summary: 'As EVALSHA, for a script that may only read.',
  examples: ['evalsha_ro 1b936e3fe509bcbc9cd0664897bbe8fd0cac101b 0'],
  remark: '',
  access: READ,
  parse: (args, limits) => parseShaCall(args, limits, true),
});

const cache = {
  flags: ['noscript'],
  group: 'scripting',
  keys: NO_KEYS,
  featureLevel: LEVEL_WITH.scripts,
} as const;

export const scriptLoad = defineCommand({
  ...cache,
  name: 'script|load',
  syntax: 'SCRIPT LOAD script',
  summary: 'Keeps a script for EVALSHA. Returns its SHA-1.',
  examples: ["script load 'return 1'"],
  exits: [],
  access: 'none',
  flags: ['noscript', 'stale'],
  complexity: 'O(N) with N being the length in bytes of the script body.',
  remark:
    'Loaded scripts survive restarts. Their number and size are limited (docs/reference/limits.md).',
  opcode: 112,
  encoding: fields({ script: 'rest' }),
  parse([, , script], { entryBytesMax }) {
    const bytes = script!.length + COMMAND_OVERHEAD;
    return bytes > entryBytesMax
      ? tooLong('script', bytes, entryBytesMax)
      : { kind: 'script|load', script: script! };
  },
  apply(state, { script }) {
    const source = byteString(script);
    const sha = state.scriptEngine.check(source);
    if (typeof sha !== 'string') return sha;
    const { scripts } = state.cluster.parts;
    const isTooMuch = scripts.bytes > FULL_CACHE_BYTES && scripts.sourceOf(sha) === undefined;
    if (isTooMuch && state.entry.limitsAllGrowth) return memoryFull;
    return scripts.load(sha, source) ? bulk(sha) : cacheFull;
  },
});

export const scriptExists = defineCommand({
  ...cache,
  name: 'script|exists',
  syntax: 'SCRIPT EXISTS sha1 [sha1 ...]',
  summary: 'Returns 1 for each script that EVALSHA can run, and 0 for the others.',
  examples: ['script exists 1b936e3fe509bcbc9cd0664897bbe8fd0cac101b'],
  exits: [],
  access: 'none',
  isRead: true,
  complexity: 'O(N) with N being the number of scripts to check.',
  opcode: 113,
  encoding: fields({ hashes: 'keys' }),
  parse: (args) => ({ kind: 'script|exists', hashes: args.slice(2) }),
  apply: (state, { hashes }) => array(hashes.map((sha) => integer(isKnown(state, sha)))),
});

const isKnown = (state: CommandContext, sha: Uint8Array): 0 | 1 =>
  state.cluster.parts.scripts.sourceOf(byteString(sha).toLowerCase()) === undefined ? 0 : 1;

export const scriptFlush = defineCommand({
  ...cache,
  name: 'script|flush',
  syntax: 'SCRIPT FLUSH [ASYNC | SYNC]',
  summary: 'Forgets all scripts.',
  examples: ['script flush'],
  exits: [],
  access: 'none',
  complexity: 'O(N) with N being the number of scripts in cache',
  opcode: 114,
  encoding: fields({}),
  parse(args) {
    const word = args[2];
    const isKnownWord = word === undefined || isWord(word, 'async') || isWord(word, 'sync');
    return isKnownWord && args.length <= 3 ? { kind: 'script|flush' } : flushMode;
  },
  apply(state): Reply {
    state.cluster.parts.scripts.clear();
    return OK;
  },
});
