import { bytesOf } from '../../base/bytes.ts';
import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import type { CommandLimits } from '../../base/limits.ts';
import { error, type Reply } from '../../base/reply.ts';
import { sha1Hex } from '../../base/sha1.ts';
import type { Edition } from '../../lua/edition.ts';
import { scriptLimits } from '../../lua/limits.ts';
import { invalidScriptReply, ScriptRunner } from '../../lua/redis/redis-script.ts';
import { oneLine } from '../../lua/redis/replies.ts';
import type { Machine } from '../../lua/runtime/machine.ts';
import type { Script } from '../../lua/script.ts';
import { refusalOf } from '../access/refusal.ts';
import { arityFits, hasTooMany } from '../commands/command-info.ts';
import { run } from '../commands/definition.ts';
import { outOfMemory, wrongArity } from '../commands/errors.ts';
import {
  type AnyCommand,
  isError,
  operationsByCode,
  operationsByKind,
  replicatedCommand,
} from '../commands/registry.ts';
import type { TransactionFields } from '../commands/transaction.ts';
import { mix } from '../murmur3.ts';
import type { State } from '../state.ts';
import { isNodeCommand, plainCommand } from './plain-commands.ts';
import type { ScriptCall, ScriptEngine } from './script-call.ts';
import { readShebang, type ScriptFlags } from './shebang.ts';

interface Compiled {
  readonly sha: string;
  readonly script: Script;
  readonly flags: ScriptFlags | null;
}

/** The steps of a script (lua/limits.ts) for one unit of work (`State.work`). */
const STEPS_PER_UNIT = 8;
/** What any command costs. */
const COMMAND_STEPS = 20;
const COMPILED_BYTES_PER_UNIT = 1;
/** Compiled scripts take much more memory than their sources. */
const COMPILED_COUNT_MAX = 1000;
const COMPILED_BYTES_MAX = 2 ** 20;

/** Nodes of an older build run the first edition of Lua. */
const LEVEL_WITH_SECOND_EDITION = 7;

const unknownCommand = error('ERR Unknown Redis command called from script');
const wrongCount = error('ERR Wrong number of args calling Redis command from script');
const notAllowed = error('ERR This Redis command is not allowed from script');
const onlyReads = error('ERR Write commands are not allowed from read-only scripts.');
const mayWrite = error('ERR Can not execute a script with write flag using *_ro command.');

/** What a script within a script costs depends on what a node has compiled before. And if a script fails,
 *  changes of settings stay. */
const hasForbidden = ({ operations }: TransactionFields): boolean =>
  operations.some(([opcode]) => {
    const { changesSettings, name } = operationsByCode[opcode!]!;
    return changesSettings || /^eval/.test(name);
  });

/**
 * Runs scripts on a state. Every node must come to the same result, and a script can store what it
 * gets. So the parsers and error texts of all commands belong to the state machine, too: they change
 * only with the feature level.
 */
export class ScriptHost implements ScriptEngine {
  isRunning = false;
  private readonly state: State;
  private runner: ScriptRunner;
  private edition: Edition = 1;
  /** By source. */
  private readonly compiled = new Map<string, Compiled>();
  private compiledBytes = 0;
  private limits: CommandLimits | null = null;
  private isReadOnly = false;
  /** Whether the limit on data applies. As in Redis, it counts when a script starts, and until it has
   *  run a command that needs no memory and writes. */
  private lacksMemory = false;
  /** The size of the data when the script started. */
  private bytesBefore = 0;
  /** How many scripts the current entry has run. */
  private runs = 0;
  private lastRunAt: Index = INDEX_ZERO;

  constructor(state: State) {
    this.state = state;
    this.runner = this.newRunner();
  }

  private newRunner(): ScriptRunner {
    const { edition, state } = this;
    return new ScriptRunner(
      (args, machine) => this.execute(args, machine),
      edition,
      scriptLimits[edition],
      () => state.whileBusy(),
    );
  }

  check(source: string): Reply | string {
    const compiled = this.compile(source);
    return 'sha' in compiled ? compiled.sha : compiled;
  }

  run(source: string, call: ScriptCall): Reply {
    const compiled = this.compile(source);
    if (!('sha' in compiled)) return compiled;
    const { script, sha, flags } = compiled;
    const { state } = this;
    if (flags !== null) {
      const isLimited = state.isOutOfMemory && !flags['no-writes'] && !flags['allow-oom'];
      if (isLimited && !state.isLimitExact) return outOfMemory;
      if (call.isReadOnly && !flags['no-writes']) return mayWrite;
    }
    this.limits = { ...call.limits, level: state.featureLevel };
    this.isReadOnly = call.isReadOnly || flags?.['no-writes'] === true;
    this.lacksMemory = state.isOutOfMemory && flags?.['allow-oom'] !== true;
    this.bytesBefore = state.dataBytes;
    const { keys, argv } = call;
    const seed = this.nextSeed();
    let reply: Reply = error('ERR the script did not run');
    const wasRunning = this.isRunning;
    this.isRunning = true;
    state.attempt(() => {
      const result = this.runner.run(script, { sha, keys, argv, seed });
      state.spend(result.steps / STEPS_PER_UNIT);
      reply = result.reply;
      return result.hasReturned;
    });
    this.isRunning = wasRunning;
    return reply;
  }

  /** For `math.random`: another one in each run, and the same on all nodes. */
  private nextSeed(): number {
    const { lastApplied } = this.state;
    this.runs = lastApplied === this.lastRunAt ? this.runs + 1 : 0;
    this.lastRunAt = lastApplied;
    return mix(lastApplied % 2 ** 32, this.runs);
  }

  private compile(source: string): Compiled | Reply {
    if (this.edition === 1 && this.state.featureLevel >= LEVEL_WITH_SECOND_EDITION) {
      this.edition = 2;
      this.runner = this.newRunner();
      this.forgetCompiled();
    }
    const known = this.compiled.get(source);
    if (known !== undefined) return known;
    const shebang = readShebang(source);
    if (typeof shebang === 'string') return error(`ERR ${oneLine(shebang)}`);
    this.state.spendOnThisNode(source.length / COMPILED_BYTES_PER_UNIT);
    const script = this.runner.compile(shebang.source);
    if (script.kind === 'invalid') return invalidScriptReply(script);
    this.compiledBytes += source.length;
    if (this.compiled.size >= COMPILED_COUNT_MAX || this.compiledBytes > COMPILED_BYTES_MAX) {
      this.forgetCompiled();
      this.compiledBytes = source.length;
    }
    const compiled = { sha: sha1Hex(bytesOf(source)), script, flags: shebang.flags };
    this.compiled.set(source, compiled);
    return compiled;
  }

  private forgetCompiled(): void {
    this.compiled.clear();
    this.compiledBytes = 0;
  }

  private execute(args: Uint8Array[], machine: Machine): Reply {
    const { state } = this;
    let reply: Reply = unknownCommand;
    const units = state.costOf(() => {
      reply = this.replyTo(args);
    });
    machine.step(COMMAND_STEPS + Math.ceil(units * STEPS_PER_UNIT));
    return reply;
  }

  private replyTo(args: Uint8Array[]): Reply {
    const { state, isReadOnly } = this;
    const spec = replicatedCommand(args);
    // Nodes of an older build don't know the command, and all have to come to the same result.
    if (spec === undefined || spec.featureLevel > state.featureLevel) {
      if (isNodeCommand(args[0]!)) return notAllowed;
      return plainCommand(args, state.clockMs) ?? unknownCommand;
    }
    if (!arityFits(spec, args.length)) return wrongCount;
    if (spec.flags.includes('noscript')) return notAllowed;
    const { actor } = state;
    const refusal = actor === null ? null : refusalOf(actor.name, actor.rights, spec, args);
    if (refusal !== null) return refusal;
    if (isReadOnly && !spec.isRead) return onlyReads;
    const isLimited = this.lacksMemory && spec.flags.includes('denyoom');
    if (isLimited && !state.isLimitExact) return outOfMemory;
    if (!isLimited && spec.flags.includes('write')) this.lacksMemory = false;
    if (hasTooMany(spec, args.length)) return wrongArity(spec.name);
    const command = spec.parse(args, this.limits!);
    if (isError(command)) return command;
    const definition = operationsByKind.get(command.kind)!;
    // Nodes of an older build don't know the command, and all have to come to the same result.
    if (definition.featureLevel > state.featureLevel) return unknownCommand;
    const isTransaction = command.kind === 'transaction';
    if (
      this.edition > 1 &&
      isTransaction &&
      hasForbidden(command as AnyCommand & TransactionFields)
    ) {
      return notAllowed;
    }
    return isLimited && state.isOutOfMemory
      ? state.withinLimit(() => run(definition, state, command), this.bytesBefore)
      : run(definition, state, command);
  }
}
