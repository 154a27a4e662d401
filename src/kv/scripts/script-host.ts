import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import type { CommandLimits } from '../../base/limits.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { oneLine } from '../../base/replies/one-line.ts';
import { type ErrorReply, error, limitError, type Reply } from '../../base/replies/reply.ts';
import type { Edition } from '../../lua/edition.ts';
import { scriptLimits } from '../../lua/limits.ts';
import { invalidScriptReply, ScriptRunner } from '../../lua/redis/redis-script.ts';
import { LimitExceeded, TOO_MANY_LEVELS } from '../../lua/runtime/errors.ts';
import type { Machine } from '../../lua/runtime/machine.ts';
import { permissionRefusal } from '../access/refusal.ts';
import type { CommandContext } from '../command-context.ts';
import { arityFits, hasTooMany } from '../commands/command-info.ts';
import { run, runUnlessDataGrows } from '../commands/definition.ts';
import { outOfMemory, replyTooLong, tooLong, wrongArity } from '../commands/errors.ts';
import {
  type AnyCommand,
  isError,
  operationsByCode,
  operationsByKind,
  replicatedCommand,
} from '../commands/registry.ts';
import type { TransactionFields } from '../commands/transaction.ts';
import { mix } from '../murmur3.ts';
import { type Compiled, CompiledScripts } from './compiled-scripts.ts';
import { isNodeCommand, plainCommand } from './plain-commands.ts';
import { RecentSources } from './recent-sources.ts';
import type { ScriptCall, ScriptEngine } from './script-call.ts';
import { readShebang } from './shebang.ts';

/** What the scripts of one entry share. */
class EntryScripts {
  readonly index: Index;
  /** The scripts that the entry has used. Unlike the node's cache, it is the same on all nodes. */
  readonly compiled = new CompiledScripts();
  runs = 0;

  constructor(index: Index) {
    this.index = index;
  }
}

/** The steps of a script (lua/limits.ts) for one unit of work (`CommandContext.work`). */
const STEPS_PER_UNIT = 8;
/** The steps of each `redis.call`, besides the work of its command. */
const COMMAND_STEPS = 20;
const COMPILED_BYTES_PER_UNIT = 1;

const unknownCommand = error('ERR Unknown Redis command called from script');
const wrongCount = error('ERR Wrong number of args calling Redis command from script');
const notAllowed = error('ERR This Redis command is not allowed from script');
const onlyReads = error('ERR Write commands are not allowed from read-only scripts.');
const mayWrite = error('ERR Can not execute a script with write flag using *_ro command.');

/** Whether a transaction in a script has a command that scripts can't run. The cost of a nested script
 *  depends on the node's cache, and a change of settings can't be undone. */
const hasForbidden = ({ operations }: TransactionFields): boolean =>
  operations.some(([opcode]) => {
    const { changesSettings, name } = operationsByCode[opcode!]!;
    return changesSettings || /^eval/.test(name);
  });

/** Refuses a command that is longer than a client could send. Parsing it would take too long, because a
 *  parser sends no heartbeats. */
function oversizedError(
  args: readonly Uint8Array[],
  { entryBytesMax }: CommandLimits,
): ErrorReply | null {
  let bytes = 0;
  for (let i = 0; i < args.length; i++) bytes += args[i]!.length;
  return bytes > entryBytesMax ? tooLong('command', bytes, entryBytesMax) : null;
}

/** Ends a script whose command has reached a limit. In a transaction, not even `pcall` may hide that. */
function stopAtLimit(reply: Reply): void {
  if (reply.kind === 'error' && reply.limit !== undefined)
    throw new LimitExceeded(reply.limit, reply.text.replace(/^(ERR|OOM) /, ''));
}

/**
 * Runs scripts on a state. Every node must come to the same result, and a script can store what it
 * gets. So the parsers and error texts of all commands belong to the state machine, too: they change
 * only with the feature level.
 */
class ScriptHost implements ScriptEngine {
  private readonly state: CommandContext;
  private runner: ScriptRunner;
  private edition: Edition = 1;
  private countsFrames = false;
  /** The step limit with which the current script runner was created. */
  private stepsMax = 0;
  private compiled = new CompiledScripts();
  private compiledBytesMax = Number.POSITIVE_INFINITY;
  private readonly sources = new RecentSources();
  private limits: CommandLimits | null = null;
  private isReadOnly = false;
  /** Whether `maxmemory` restricts the script. As in Redis, it does if the data is above the limit when
   *  the script starts, and only until the script has run a write command that needs no memory. */
  private lacksMemory = false;
  /** The size of the data when the script started, without the entry's leases. */
  private bytesBefore = 0;
  /** The steps of the current script that stand for work which its commands have counted already. */
  private paidSteps = 0;
  private lastEntry = new EntryScripts(INDEX_ZERO);

  constructor(state: CommandContext) {
    this.state = state;
    this.runner = this.newRunner();
  }

  private get entry(): EntryScripts {
    const { lastApplied } = this.state.cluster;
    if (this.lastEntry.index !== lastApplied) this.lastEntry = new EntryScripts(lastApplied);
    return this.lastEntry;
  }

  private newRunner(): ScriptRunner {
    const { edition, state } = this;
    this.stepsMax = state.cluster.scriptStepsMax;
    return new ScriptRunner(
      (args, machine) => this.execute(args, machine),
      edition,
      { ...scriptLimits[edition], stepsMax: this.stepsMax, countsFrames: this.countsFrames },
      () => state.work.whileBusy(),
    );
  }

  sourceOf(bytes: Uint8Array): string {
    return this.sources.of(bytes);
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
      const isLimited = state.cluster.isOutOfMemory && !flags['no-writes'] && !flags['allow-oom'];
      if (isLimited && !state.rules.exactMaxmemory) return outOfMemory;
      if (call.isReadOnly && !flags['no-writes']) return mayWrite;
    }
    const { allowFlushall, keyBytesMax, valueBytesMax, entryBytesMax, commandKeysMax } =
      call.limits;
    const level = state.cluster.featureLevel;
    this.limits = {
      allowFlushall,
      flushableDatabases: state.entry.flushPermissions.flushable,
      keyBytesMax,
      valueBytesMax,
      entryBytesMax,
      commandKeysMax,
      level,
    };
    this.isReadOnly = call.isReadOnly || flags?.['no-writes'] === true;
    this.lacksMemory = state.cluster.isOutOfMemory && flags?.['allow-oom'] !== true;
    if (flags?.['allow-oom'] === true) state.entry.noteAllowOom();
    this.bytesBefore = state.cluster.dataBytes - state.entry.leasedBytes;
    this.paidSteps = 0;
    const { keys, argv } = call;
    const { memory } = state.work;
    const seed = this.nextSeed();
    let reply: Reply = error('ERR the script did not run');
    state.entry.attemptScript(() => {
      const result = this.runner.run(script, {
        sha,
        keys,
        argv,
        seed,
        hostBytes: state.entry.heldBytes,
        allowedBytes: memory.bytesMax,
        outsideBytes: memory.outerBytes + state.entry.writtenBytes,
        isInTransaction: state.entry.runsTransaction,
      });
      state.spend(Math.max(0, result.steps - this.paidSteps) / STEPS_PER_UNIT);
      const isTooLong = state.entry.isTooLong(result.reply);
      reply = isTooLong ? replyTooLong(state.limits.replyBytesMax) : result.reply;
      return result.hasReturned && !isTooLong;
    });
    return reply;
  }

  /** The seed of `math.random`. It differs between runs, and is the same on all nodes. */
  private nextSeed(): number {
    const { entry } = this;
    return mix(entry.index % 2 ** 32, entry.runs++);
  }

  limitCompiled(bytesMax: number): void {
    this.compiledBytesMax = bytesMax;
    if (this.compiled.heapBytes > bytesMax) this.compiled = new CompiledScripts();
  }

  dropUnusedCompiled(): void {
    this.compiled.dropUnused();
  }

  private compile(source: string): Compiled | Reply {
    const { entry, state } = this;
    const { luaEdition: edition, limitOnScriptFrames } = state.rules;
    if (edition !== this.edition || limitOnScriptFrames !== this.countsFrames) {
      this.countsFrames = limitOnScriptFrames;
      this.edition = edition;
      this.runner = this.newRunner();
      this.compiled = new CompiledScripts();
    }
    if (state.cluster.scriptStepsMax !== this.stepsMax) this.runner = this.newRunner();
    const known = entry.compiled.get(source);
    if (known !== undefined) return known;
    // If an entry has more scripts than the cache holds, each may be compiled many times, so compiling
    // counts as work.
    if (edition > 2 && entry.compiled.hasOverflowed)
      state.spend(source.length / COMPILED_BYTES_PER_UNIT);
    const compiled = this.compiled.get(source) ?? this.compileAnew(source);
    if ('sha' in compiled) entry.compiled.add(source, compiled);
    return compiled;
  }

  private compileAnew(source: string): Compiled | Reply {
    const shebang = readShebang(source);
    if (typeof shebang === 'string') return error(`ERR ${oneLine(shebang)}`);
    this.state.work.spendOnThisNode(source.length / COMPILED_BYTES_PER_UNIT);
    const script = this.runner.compile(shebang.source);
    if (script.kind === 'invalid') {
      const refusal = invalidScriptReply(script);
      if (script.reason.includes(TOO_MANY_LEVELS)) return limitError('nestingMax', refusal.text);
      const isTooLong = shebang.source.length > scriptLimits[this.edition].sourceBytesMax;
      return isTooLong ? limitError('sourceBytesMax', refusal.text) : refusal;
    }
    const compiled = { sha: sha1Hex(bytesOf(source)), script, flags: shebang.flags, isUsed: true };
    this.compiled.add(source, compiled, this.compiledBytesMax);
    return compiled;
  }

  private execute(args: Uint8Array[], machine: Machine): Reply {
    const { state } = this;
    let reply = unknownCommand as Reply;
    const { memory } = state.work;
    const { outerBytes } = memory;
    memory.outerBytes += machine.memory.ownBytes;
    const units = state.work.costOf(() => {
      reply = this.replyTo(args);
    });
    memory.outerBytes = outerBytes;
    if (reply.kind === 'error') state.entry.noteScriptError(reply);
    if (state.entry.runsTransaction) stopAtLimit(reply);
    const steps = Math.ceil(units * STEPS_PER_UNIT);
    if (state.rules.scriptsPayOnce) this.paidSteps += steps;
    machine.step(COMMAND_STEPS + steps);
    machine.memory.setHostBytes(state.entry.heldBytes, outerBytes + state.entry.writtenBytes);
    if (reply.kind === 'packed') machine.memory.setPassingBytes(memory.replyBytes);
    return reply;
  }

  private replyTo(args: Uint8Array[]): Reply {
    const { state, isReadOnly } = this;
    const spec = replicatedCommand(args);
    // Nodes of an older build don't know the command, and all have to come to the same result.
    if (spec === undefined || spec.featureLevel > state.cluster.featureLevel) {
      return plainCommand(args, state) ?? (isNodeCommand(args[0]!) ? notAllowed : unknownCommand);
    }
    if (!arityFits(spec, args.length)) return wrongCount;
    if (spec.flags.includes('noscript')) return notAllowed;
    const { actor } = state.entry;
    const refusal =
      actor === null
        ? null
        : permissionRefusal(actor.name, actor.permissions, spec, args, state.cluster.featureLevel);
    if (refusal !== null) return refusal;
    if (isReadOnly && !spec.isRead) return onlyReads;
    const isLimited = this.lacksMemory && spec.flags.includes('denyoom');
    if (isLimited && !state.rules.exactMaxmemory) return outOfMemory;
    if (this.lacksMemory && !isLimited && spec.flags.includes('write')) this.lacksMemory = false;
    if (hasTooMany(spec, args.length)) return wrongArity(spec.name);
    const oversized = state.rules.limitOnScriptCommands ? oversizedError(args, this.limits!) : null;
    const command =
      oversized ??
      spec.parse(
        args,
        this.limits!,
        state.entry.database,
        state.entry.flushPermissions.isSelectRefused,
      );
    if (isError(command)) return command;
    const definition = operationsByKind.get(command.kind)!;
    // Nodes of an older build don't know the command, and all have to come to the same result.
    if (definition.featureLevel > state.cluster.featureLevel) return unknownCommand;
    const isTransaction = command.kind === 'transaction';
    if (
      this.edition > 1 &&
      isTransaction &&
      hasForbidden(command as AnyCommand & TransactionFields)
    ) {
      return notAllowed;
    }
    return isLimited && state.cluster.isOutOfMemory
      ? runUnlessDataGrows(definition, state, command, this.bytesBefore)
      : run(definition, state, command);
  }
}

export const newScriptHost = (state: CommandContext): ScriptEngine => new ScriptHost(state);
