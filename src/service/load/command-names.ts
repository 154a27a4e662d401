import { byteString } from '../../base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { loopStep } from '../../base/long-loops.ts';
import { parseDigits } from '../../base/numbers/digits.ts';
import { redisNames } from '../../kv/access/redis-names.ts';
import { knownCommands } from '../../kv/access/rules.ts';
import { guardsIn } from '../../kv/commands/guards.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import { UNKNOWN_COMMAND } from '../../protocol/top.ts';

// Names requests as their programs know them, whether they are valid or not.

type Args = readonly Uint8Array[];

const NAME_BYTES_MAX = 32;
/** Of the commands that Redis itself lacks, only those of its usual modules are named. Other words may be
 *  values or passwords. */
const OF_MODULE = /^(?:bf|cf|cl|cms|ft|graph|json|tdigest|topk|ts)\.[a-z_]{1,20}$/;
/** The commands and subcommands of newer Redis and of Valkey, which permissions don't know. */
const NEWER: ReadonlySet<string> = new Set(
  (
    'arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset ' +
    'arnext arop arring arscan arseek arset client|import-source client|maint_notifications ' +
    'cluster|migration cluster|myshardid cluster|slot-stats cluster|syncslots commandlog increx ' +
    'script|show trimslots vrange xcfgset xidmprecord xnack'
  ).split(' '),
);
/** No valid request has more wrappers. */
const WRAPPERS_MAX = 4;

const textOf = (word: Uint8Array | undefined): string =>
  word === undefined ? '' : byteString(word.subarray(0, NAME_BYTES_MAX));

const isKnown = (name: string): boolean =>
  knownCommands.has(name) || redisNames.has(name) || NEWER.has(name);

/** As in the table of commands, such as `client|list`. */
export function nameOf(args: Args): string {
  const name = textOf(args[0]).toLowerCase();
  if (name.includes('|')) return UNKNOWN_COMMAND;
  if (!isKnown(name)) return OF_MODULE.test(name) ? name : UNKNOWN_COMMAND;
  const full = `${name}|${textOf(args[1]).toLowerCase()}`;
  if (isKnown(full)) return full;
  return args.length > 1 && isKnown(`${name}|help`) ? `${name}|${UNKNOWN_COMMAND}` : name;
}

/**
 * The command within ONCE and other wrappers.
 * @param isLink whether a gateway has sent the request for a program
 * @returns null if the program has sent no such command
 */
export function unwrapped(request: Args, isLink: boolean): Args | null {
  let args = request;
  for (let depth = 0; depth < WRAPPERS_MAX && args.length > 1; depth++) {
    const [name, first] = args as [Uint8Array, Uint8Array];
    if (isWord(name, 'gateway')) {
      if (isWord(first, 'classify')) return args.slice(2);
      return isWord(first, 'reject') ? args.slice(2, 3) : null;
    }
    const isOnce = isWord(name, 'once');
    const at = isOnce ? afterOnce(args) : isWrapper(name) ? 2 : args.length;
    if (at >= args.length) return isOnce && isLink ? null : args;
    args = args.slice(at);
  }
  return args;
}

/** Whether the request only waits for a blocking pop, which has been tried before. */
export const isOnceWait = (args: Args): boolean =>
  args.length > 2 && isWord(args[0]!, 'once') && isWord(args[1]!, 'wait');

const isWrapper = (name: Uint8Array): boolean =>
  isWord(name, 'indb') || isWord(name, 'reads') || isWord(name, 'as');

const afterOnce = (args: Args): number =>
  isOnceWait(args) ? 2 : args.length > 4 && isWord(args[3]!, 'ack') ? 5 : 3;

/** The commands of a TRANSACTION, up to the first malformed one. */
export function namesInTransaction(args: Args): readonly string[] {
  const names: string[] = [];
  for (let at = guardsIn(args, FEATURE_LEVEL).end; at < args.length;) {
    loopStep();
    const count = parseDigits(args[at]!);
    if (!count || at + count >= args.length) break;
    names.push(nameOf(args.slice(at + 1, at + 1 + Math.min(count, 2))));
    at += 1 + count;
  }
  return names;
}
