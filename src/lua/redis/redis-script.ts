import { ALLOWANCE_LIMIT } from '../../base/log/allowance.ts';
import { oneLine } from '../../base/replies/one-line.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { type ErrorReply, limitError } from '../../base/replies/reply.ts';
import { type Edition, NEWEST_EDITION } from '../edition.ts';
import { createEnvironment } from '../environment.ts';
import { toStringValue } from '../library/base.ts';
import { type ScriptLimits, scriptLimits } from '../limits.ts';
import { CHUNK_NAME, LimitExceeded } from '../runtime/errors.ts';
import { type Environment, Machine } from '../runtime/machine.ts';
import { forgetLastMatch } from '../runtime/memory.ts';
import { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { compile, type InvalidScript, type Outcome, run, type Script } from '../script.ts';
import { type CallCommand, redisLibrary, type ScriptSettings } from './redis-library.ts';
import { ScriptReply } from './script-reply.ts';

/** The input of one run of a script. */
export interface ScriptArguments {
  /** The SHA-1 of the source, for error messages. */
  readonly sha: string;
  readonly keys: readonly string[];
  readonly argv: readonly string[];
  /** The seed of `math.random`: a signed 32-bit integer. */
  readonly seed: number;
  /** The memory that the state machine holds for earlier commands of the same log entry. It counts
   *  towards the script's memory limit. */
  readonly hostBytes?: number;
  /** The allowance of the entry, and what the entry has taken of it besides `hostBytes`. */
  readonly allowedBytes?: number;
  readonly outsideBytes?: number;
  readonly isInTransaction?: boolean;
}

export interface ScriptResult {
  readonly reply: Reply;
  /** False if the script has failed or exceeded a limit. Returning an error reply doesn't count as
   *  failing. */
  readonly hasReturned: boolean;
  /** The steps that the script has taken. */
  readonly steps: number;
}

/**
 * Runs scripts as EVAL does in Redis 7.0. One runner serves any number of scripts, one after another.
 * Known differences:
 *
 * | Redis | here |
 * | --- | --- |
 * | `pairs` follows the hashes of keys | 1, 2, 3 and so on, then the other keys as they were added |
 * | `#t` of a list with gaps depends on its history | another border may be found |
 * | `math.random` continues the sequence of earlier scripts | has a new seed in each script |
 * | `tostring(t)` has an address | has a number that counts from 1 in each script |
 * | `pcall` catches a stack overflow | ends the script, like every limit |
 * | tail calls take no stack | count as calls |
 * | `error(text, 2)` counts library functions as levels | counts only functions of the script |
 * | functions can call each other thousands of levels deep | about 400 levels |
 * | `a + b + …` can have any length | 200 operators, like `..` in Redis |
 * | `0/0` prints "-nan" or "nan" | always "-nan" |
 * | settings of `cjson` stay for later scripts | each script finds the defaults |
 * | `collectgarbage` collects | has fixed results, and counts all that was allocated |
 * | a returned `big_number` has its own type in RESP3 | is a string, as in RESP2 |
 *
 * Missing: coroutines, `load`, `loadstring`, trigonometry, `string.dump`, and `redis.breakpoint`, `debug`
 * and `acl_check_cmd`.
 */
export class ScriptRunner {
  private readonly environment: Environment;
  private readonly limits: ScriptLimits;
  private readonly edition: Edition;
  private readonly whileBusy: () => void;
  private readonly settings: ScriptSettings = { respVersion: 2 };

  /**
   * @param callCommand runs what scripts pass to `redis.call`
   * @param whileBusy is called now and then during a long script
   */
  constructor(
    callCommand: CallCommand,
    edition: Edition = NEWEST_EDITION,
    limits: ScriptLimits = scriptLimits[edition],
    whileBusy: () => void = () => {},
  ) {
    const redis = redisLibrary(callCommand, this.settings, edition);
    const extra = { redis, KEYS: new LuaTable(), ARGV: new LuaTable() };
    this.environment = createEnvironment(extra, edition);
    this.edition = edition;
    this.limits = limits;
    this.whileBusy = whileBusy;
  }

  /** A compiled script can be cached, and run by any runner of the same edition. */
  compile(source: string): Script | InvalidScript {
    return compile(source, this.edition, this.limits);
  }

  run(script: Script, input: ScriptArguments): ScriptResult {
    const { sha, keys, argv, seed, hostBytes = 0, isInTransaction = false } = input;
    const { globals } = this.environment;
    const machine = new Machine(this.environment, this.limits, this.whileBusy);
    const { memory } = machine;
    machine.isInTransaction = isInTransaction;
    machine.random.seed(seed);
    this.settings.respVersion = 2;
    let result: ScriptResult;
    try {
      memory.allow(input.allowedBytes ?? Number.POSITIVE_INFINITY);
      memory.setHostBytes(hostBytes, input.outsideBytes);
      globals.set('KEYS', memory.hold(machine.newTable(keys.slice())));
      globals.set('ARGV', memory.hold(machine.newTable(argv.slice())));
      result = this.resultOf(run(script, machine), machine, sha);
    } catch (error) {
      if (!(error instanceof LimitExceeded)) throw error;
      result = stopped(error, machine, sha);
    }
    // KEYS and ARGV are replaced to free their memory, because the script may have stored its data in
    // them. Older editions keep them, because an outer script that has run this one continues with these
    // tables.
    if (memory.isLimited) {
      globals.set('KEYS', new LuaTable());
      globals.set('ARGV', new LuaTable());
    }
    forgetLastMatch();
    return result;
  }

  /**
   * Turns the outcome of a run into its reply.
   * @throws LimitExceeded
   */
  private resultOf(outcome: Outcome, machine: Machine, sha: string): ScriptResult {
    if (outcome.kind === 'stopped') return stopped(outcome, machine, sha);
    const { memory, steps: stepsOfRun } = machine;
    const hasReturned = outcome.kind === 'returned';
    const value = hasReturned ? outcome.values[0] : outcome.error;
    const converter = new ScriptReply(machine, this.edition, this.settings.respVersion);
    const reply = hasReturned
      ? converter.of(value)
      : converter.line('error', errorText(machine, value, this.edition) + place(sha, outcome.line));
    const steps = memory.isLimited ? machine.steps : stepsOfRun;
    return { reply, hasReturned, steps };
  }
}

const place = (sha: string, line: number): string => ` script: ${sha}, on @${CHUNK_NAME}:${line}.`;

function stopped(
  { limit, reason }: LimitExceeded,
  { line, steps }: Machine,
  sha: string,
): ScriptResult {
  const code = limit === ALLOWANCE_LIMIT ? 'OOM' : 'ERR';
  const reply = limitError(limit, `${code} ${reason}${place(sha, line)}`);
  return { reply, hasReturned: false, steps };
}

/** The reply to a script that doesn't compile. */
export function invalidScriptReply({ reason }: InvalidScript): ErrorReply {
  return { kind: 'error', text: oneLine(`ERR Error compiling script (new function): ${reason}`) };
}

/** The text of an uncaught error. A command's error has a code already; the others get ERR. */
function errorText(machine: Machine, error: LuaValue, edition: Edition): string {
  const value = error instanceof LuaTable ? error.get('err') : error;
  const isShown = edition > 1 && !(error instanceof LuaTable);
  const text = isShown ? toStringValue(machine, value) : value;
  if (typeof text !== 'string') return 'ERR the script failed with an error that has no text';
  return error instanceof LuaTable ? text : `ERR ${text}`;
}
