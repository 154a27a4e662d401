import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Edition } from '../edition.ts';
import { library, type NativeCall } from '../library/native-call.ts';
import { FRACTION_STEPS, HEAP } from '../limits.ts';
import { general } from '../numbers/number-format.ts';
import { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { toNumber } from '../runtime/operations.ts';
import { LuaTable } from '../runtime/table.ts';
import type { LuaValue, LuaValues } from '../runtime/values.ts';
import { ArgumentCache } from './argument-cache.ts';
import { ReplyConverter, type RespVersion } from './replies.ts';

/** Runs a Redis command for a script. The arguments include the command's name. The implementation must
 *  charge slow work to the script with `machine.step`. */
export type CallCommand = (args: Uint8Array[], machine: Machine) => Reply;

/** What a script can set for the rest of its run. */
export interface ScriptSettings {
  respVersion: RespVersion;
}

/** The Redis version that is reported to scripts, and whose behaviour they get. */
const VERSION = '7.0.15';
const VERSION_NUMBER = 0x07000f;
const LOG_LEVELS = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 };
const REPLICATION = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 };
/** A number that is passed to a command is written with this many digits, so that it loses no precision.
 *  Lua's own conversion has only 14. */
const ARGUMENT_DIGITS = 17;

/** Creates the global table `redis`, through which scripts call commands. */
export function redisLibrary(
  callCommand: CallCommand,
  settings: ScriptSettings,
  edition: Edition,
): LuaTable {
  const cache = new ArgumentCache();
  const setresp = (call: NativeCall): LuaValues => {
    settings.respVersion = respVersionOf(call);
    return [];
  };
  const run = (call: NativeCall): LuaValue => {
    const { machine } = call;
    const { mark } = machine.memory;
    const args = commandArguments(call, cache);
    if (typeof args === 'string') return errorTable(machine, args);
    const reply = callCommand(args, machine);
    machine.memory.release(mark);
    const value = new ReplyConverter(machine, settings.respVersion).convert(reply);
    machine.memory.setPassingBytes(0);
    return value;
  };
  return library(
    {
      call: (call) => {
        const value = run(call);
        if (value instanceof LuaTable && value.get('err') !== undefined) throw failure(call, value);
        return [value];
      },
      pcall: (call) => [run(call)],
      error_reply: (call) => single(call, (text) => errorTable(call.machine, withCode(text))),
      status_reply: (call) => single(call, (text) => call.machine.newRecord('ok', text)),
      sha1hex: (call) => {
        if (call.args.length !== 1)
          throw failure(call, errorTable(call.machine, 'ERR wrong number of arguments'));
        const text = call.string(1);
        // Hashing takes much longer than reading a string, so each byte costs a step.
        call.machine.step(text.length);
        return [
          call.machine.memory.own(
            sha1Hex(bytesOf(text), (bytes) => call.machine.heartbeat.count(bytes)),
          ),
        ];
      },
      log: checkLog,
      // `replicate_commands` has no effect, as in Redis 7. (Redis replicates a script's effects, and DKVS
      // the script itself.)
      replicate_commands: () => [true],
      set_repl: checkReplication,
      ...(edition > 2 ? { setresp } : {}),
    },
    {
      REDIS_VERSION: VERSION,
      REDIS_VERSION_NUM: VERSION_NUMBER,
      ...LOG_LEVELS,
      ...REPLICATION,
    },
  );
}

/**
 * Converts the arguments of `redis.call` to bytes.
 * @returns an error if they aren't valid for a command
 */
function commandArguments(
  { args, machine }: NativeCall,
  cache: ArgumentCache,
): Uint8Array[] | string {
  if (args.length === 0) return 'ERR Please specify at least one argument for this redis lib call';
  const texts = new Array<string>(args.length);
  for (let i = 0; i < args.length; i++) {
    const value = args[i];
    machine.heartbeat.count(typeof value === 'number' ? FRACTION_STEPS : 1);
    if (typeof value === 'string') texts[i] = value;
    else if (typeof value === 'number') texts[i] = general(value, ARGUMENT_DIGITS);
    else return 'ERR Lua redis lib command arguments must be strings or integers';
  }
  let bytes = 0;
  for (let i = 0; i < texts.length; i++) {
    const { length } = texts[i]!;
    machine.allocateString(length);
    bytes += HEAP.argument + length;
  }
  machine.memory.reserve(bytes);
  const converted: Uint8Array[] = new Array(texts.length);
  for (let i = 0; i < texts.length; i++) {
    const text = texts[i]!;
    machine.heartbeat.countBytes(text.length);
    // Without a limit on memory, a short string may be a slice of a huge one.
    converted[i] = machine.memory.isLimited ? cache.bytesOf(text) : cache.uncached(text);
  }
  return converted;
}

const errorTable = (machine: Machine, text: string): LuaTable =>
  machine.newRecord('err', machine.memory.own(text));

const failure = ({ machine }: NativeCall, error: LuaTable): LuaError =>
  new LuaError(error, machine.line);

/** Gives an error text the code ERR if it is a single word. Otherwise its first word is the code. */
function withCode(text: string): string {
  const bare = text.startsWith('-') ? text.slice(1) : text;
  return bare.includes(' ') ? bare : `ERR ${bare}`;
}

/** Runs a function that takes one string. With other arguments, it returns an error table. */
function single({ args, machine }: NativeCall, create: (text: string) => LuaTable): LuaValues {
  const [text] = args;
  if (typeof text === 'string') machine.search(text);
  const isValid = args.length === 1 && typeof text === 'string';
  return [isValid ? create(text) : errorTable(machine, 'ERR wrong number or type of arguments')];
}

/** Checks the arguments of `redis.log`, but logs nothing, because every replica runs the script. */
function checkLog(call: NativeCall): LuaValues {
  const [level] = call.args;
  const refuse = (reason: string) => failure(call, errorTable(call.machine, `ERR ${reason}`));
  if (call.args.length < 2) throw refuse('redis.log() requires two arguments or more.');
  if (typeof level !== 'number') throw refuse('First argument must be a number (log level).');
  if (level < LOG_LEVELS.LOG_DEBUG || level > LOG_LEVELS.LOG_WARNING) {
    throw refuse('Invalid debug level.');
  }
  return [];
}

function respVersionOf(call: NativeCall): RespVersion {
  const refuse = (reason: string) => failure(call, errorTable(call.machine, `ERR ${reason}`));
  if (call.args.length !== 1) throw refuse('redis.setresp() requires one argument.');
  const version = Math.trunc(toNumber(call.machine, call.args[0]) ?? 0);
  if (version !== 2 && version !== 3) throw refuse('RESP version must be 2 or 3.');
  return version;
}

function checkReplication(call: NativeCall): LuaValues {
  const refuse = (reason: string) => failure(call, errorTable(call.machine, `ERR ${reason}`));
  if (call.args.length !== 1) throw refuse('redis.set_repl() requires two arguments.');
  const flags = call.integer(1);
  if (flags < REPLICATION.REPL_NONE || flags > REPLICATION.REPL_ALL) {
    const choices = 'Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.';
    throw refuse(`Invalid replication flags. ${choices}`);
  }
  return [];
}
