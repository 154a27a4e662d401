import type { ReadLevel } from '../protocol/read-level.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../protocol/resp/request-writer.ts';
import type { Address } from './address.ts';
import { AbortWatch } from './calls/abort-watch.ts';
import { Answer, type PendingCall } from './calls/answer.ts';
import { BlockingCalls } from './calls/blocking-calls.ts';
import type { CallOptions } from './calls/call-plan.ts';
import { Calls } from './calls/calls.ts';
import { Chains } from './calls/chains.ts';
import { KeyOrder } from './calls/key-order.ts';
import { WaitingLines } from './calls/waiting-lines.ts';
import {
  type Change,
  ChangeFollower,
  type ChangesOptions,
  type FollowOptions,
  type PositionOrigin,
  replyOf,
} from './changes.ts';
import { ANY, limitArguments } from './checks/argument-counts.ts';
import { argumentOf, listOf } from './checks/arguments.ts';
import {
  CHANGES_OPTIONS,
  COMMAND_OPTIONS,
  commandOf,
  STALE_OPTIONS,
  TRANSACTION_OPTIONS,
} from './checks/command-checks.ts';
import { checkedOptions } from './checks/option-check.ts';
import { ReplyError, UnavailableError, UsageError } from './errors.ts';
import { Line } from './nodes/line.ts';
import { Nodes } from './nodes/nodes.ts';
import type { ClientOptions, CommandOptions, OwnCommandOptions } from './options.ts';
import type { Outcome, Recipient } from './outcome.ts';
import { type Argument, copied } from './requests/argument.ts';
import { BlockingRequest } from './requests/blocking.ts';
import {
  addressOf,
  checkedDeadline,
  checkedLevel,
  checkedSignal,
  nameOf,
  sharedConnectionRefusal,
} from './requests/checks.ts';
import { keysOf } from './requests/keys.ts';
import { type CommandKind, kindOf } from './requests/known-commands.ts';
import { Read } from './requests/read.ts';
import {
  repliesOf,
  type TransactionOptions,
  transactionRequest,
  type ValueAndRevision,
  valueAndRevisionOf,
} from './requests/transaction.ts';
import { Sessions, Write } from './requests/write.ts';
import { inBackground, type Transport } from './transport.ts';

export type { ClientOptions, CommandOptions } from './options.ts';
export type { Argument } from './requests/argument.ts';

/** The reply of a node from its own state. */
export interface StaleReply {
  readonly value: RespValue;
  /** The state has every write that was acknowledged longer ago than this, in ms; null: unknown. */
  readonly ageMs: number | null;
}

const DEADLINE_MS = 2000;
const ATTEMPT_MS = 400;
const CONNECT_MS_MIN = 500;
/** The longest connect timeout. After it, a new attempt is faster than TCP's next retransmission. */
const CONNECT_MS_MAX = 5000;
const PENDING_MAX = 65_536;

/**
 * A client of one cluster. Every command ends within its deadline in one of four ways: with a
 * reply; `ReplyError`, refused; `UnavailableError`, not applied; `UnknownOutcomeError`, perhaps
 * applied. The client follows redirects, avoids nodes that are down, and waits for elections. It
 * retries a write that may have been applied only with `exactlyOnce`. Commands on one key take effect
 * in the order of their calls (calls/key-order.ts).
 */
export class Client {
  /** The network, clock and login, for further connections to the same cluster. @internal */
  readonly transport: Transport;
  /** The database of all commands. */
  readonly database: number;
  /** Called once if `exactlyOnce` is on, and writes have to go without a session. @internal */
  warn: (message: string) => void = () => {};
  /** What the client knows about its cluster, for the rest of this library. @internal */
  readonly nodes: Nodes;
  private readonly sessions: Sessions | null;
  private readonly reads: ReadLevel | undefined;
  private readonly deadlineMs: number;
  private readonly attemptMs: number;
  private readonly pendingMax: number;
  private readonly pendingBytesMax: number;
  private pendingBytes = 0;
  /** The latest write without priority, until it is answered. */
  private lastWrite: Answer | null = null;
  /** Resolves with the answer of `lastWrite`. */
  private lastWritten: Promise<unknown> | null = null;
  private readonly hasPatience: boolean;
  /** @internal */
  readonly detailedErrors: boolean;
  private readonly calls: Calls;
  private readonly order: KeyOrder;
  /** The options of each kind of call that has the default deadline. */
  private readonly usual: Readonly<Record<CommandKind, CallOptions>>;
  private readonly blocking: BlockingCalls;
  private readonly signals = new AbortWatch();
  private readonly followers: Set<ChangeFollower> = new Set();
  private closed = false;

  /** @throws UsageError if `nodes` is empty or one of them is not `host:port` */
  constructor(transport: Transport, options: ClientOptions) {
    if (!Array.isArray(options.nodes))
      throw new UsageError("the nodes must be a list, as in connect(['db1:7001', 'db2:7001'])");
    if (options.nodes.length === 0) throw new UsageError('the client needs at least one node');
    this.deadlineMs = options.deadlineMs ?? DEADLINE_MS;
    this.transport = withConnectTimeout(transport, this.deadlineMs);
    this.database = transport.database ?? 0;
    this.attemptMs = options.attemptMs ?? ATTEMPT_MS;
    this.pendingMax = options.pendingMax ?? PENDING_MAX;
    this.pendingBytesMax = options.pendingBytesMax ?? Number.POSITIVE_INFINITY;
    this.hasPatience = options.hasPatience ?? false;
    this.detailedErrors = options.detailedErrors ?? false;
    const warn = (message: string) => this.warn(message);
    this.sessions = options.exactlyOnce === true ? new Sessions(transport.clock, warn) : null;
    this.reads = checkedLevel(options.reads);
    const usual = (kind: CommandKind) => this.optionsFor(kind, null, this.deadlineMs);
    this.usual = {
      read: usual('read'),
      write: usual('write'),
      anywhere: usual('anywhere'),
      other: usual('other'),
    };
    const seeds = options.nodes.map(addressOf);
    this.nodes = new Nodes(this.transport, this.attemptMs, seeds, this.sessions);
    this.calls = new Calls(this.transport, this.nodes, this.attemptMs);
    const chains = this.sessions && new Chains(transport.clock, this.nodes, this.sessions);
    this.order = new KeyOrder(transport.clock, this.calls, chains);
    const lines = new WaitingLines(this.transport, this.nodes);
    this.blocking = new BlockingCalls(transport.clock, this.calls, lines, this.sessions);
  }

  /**
   * Sends one command to the cluster, such as `['SET', 'key', 'value']`.
   * @throws ReplyError, UnavailableError, UnknownOutcomeError, UsageError; the reason of the
   * signal, if it was aborted and nothing can have been applied
   */
  async command(args: readonly Argument[], options: CommandOptions = {}): Promise<RespValue> {
    const checked = checkedOptions('command', options, COMMAND_OPTIONS);
    return (await this.ask(commandOf(args), { ...checked, ownsBytes: true })).take().value;
  }

  /**
   * Reads the state of one node, however old it is, and tells its age. It works on every node that runs,
   * even without a leader.
   *
   *     const { value, ageMs } = await dkvs.readStale(['GET', 'greeting']);
   *
   * Throws as `command` does.
   */
  async readStale(
    args: readonly Argument[],
    options: Omit<CommandOptions, 'reads'> = {},
  ): Promise<StaleReply> {
    const checked = checkedOptions('readStale', options, STALE_OPTIONS);
    const answer = await this.ask(commandOf(args), { ...checked, reads: 'stale' });
    const { value, ageMs = 0 } = answer.take();
    return { value, ageMs };
  }

  /**
   * Runs several commands at once: others see all of their effects or none. A command that fails when it
   * runs has an error as its reply, and doesn't undo the others.
   *
   *     const { value, revision } = await dkvs.getWithRevision('stock');
   *     const guards = [{ key: 'stock', revision }];
   *     const replies = await dkvs.transaction([['DECR', 'stock'], ['INCR', 'sold']], { guards });
   *     if (replies === null) … // another client has changed the stock: start again
   *
   * @returns null if a guard didn't hold, and nothing was done. Throws as `command` does.
   */
  async transaction(
    commands: readonly (readonly Argument[])[],
    options: TransactionOptions = {},
  ): Promise<readonly RespValue[] | null> {
    const { guards, ...others } = checkedOptions('transaction', options, TRANSACTION_OPTIONS);
    const request = transactionRequest(listOf(commands, 'the commands').map(commandOf), guards);
    return repliesOf(await this.command(request, others));
  }

  /** Reads a key with its revision, for the guards of `transaction`. Throws as `command` does. */
  async getWithRevision(key: Argument, options: CommandOptions = {}): Promise<ValueAndRevision> {
    return valueAndRevisionOf(await this.command(['GETREV', key], options));
  }

  /**
   * Follows what happens to all keys with a prefix. Each change comes once and in order, whatever happens
   * to the nodes and connections. Closing the client ends the iteration.
   *
   *     for await (const { event, key, value } of dkvs.changes('config:')) …
   *
   * @throws TooOldError if the cluster no longer has all changes since `from`, or was replaced;
   * ReplyError if it refuses CHANGES; without `from`, what `nextRevision` throws
   */
  changes(prefix: Argument, options: ChangesOptions = {}): AsyncGenerator<Change, void, undefined> {
    // The prefix is copied now, because a generator doesn't run until its first value is requested.
    const given = argumentOf(prefix, 'the prefix');
    const checked = checkedOptions('changes', options, CHANGES_OPTIONS);
    return this.follow(given, checked, { clusterId: null });
  }

  /** The origin of a revision that the cluster has just returned. @internal */
  origin(): PositionOrigin {
    return { clusterId: this.nodes.clusterId };
  }

  /** `changes` for the rest of this library. @internal */
  async *follow(
    prefix: Argument,
    options: FollowOptions,
    origin: PositionOrigin,
  ): AsyncGenerator<Change, void, undefined> {
    if (this.closed) throw new UnavailableError('the client is closed');
    const transport = inBackground(this.transport);
    const host = { transport, nodes: this.nodes, origin, start: () => this.nextRevision() };
    const follower = new ChangeFollower(host, prefix, options);
    this.followers.add(follower);
    try {
      yield* follower.changes();
    } finally {
      this.followers.delete(follower);
    }
  }

  /**
   * The revision of the next change, for the option `from` of `changes`. Every read that starts
   * after this call returns sees all earlier changes. Throws as `command` does.
   */
  async nextRevision(options: CommandOptions = {}): Promise<number> {
    return replyOf(await this.command(['CHANGES', '', 'FROM', 'NOW'], options)).next;
  }

  /** Sends one command only to this node, and only once. Throws as `command` does. */
  async commandTo(
    node: string | Address,
    args: readonly Argument[],
    options: CommandOptions = {},
  ): Promise<RespValue> {
    const checked = checkedOptions('commandTo', options, COMMAND_OPTIONS);
    return (await this.ask(commandOf(args), checked, addressOf(node))).take().value;
  }

  /** The JSON that the node returns for STATUS. Throws as `command` does. */
  async statusOf(node: string | Address, options: CommandOptions = {}): Promise<Uint8Array> {
    const value = await this.commandTo(node, ['STATUS'], options);
    if (value.kind === 'bulk') return value.bytes;
    throw new ReplyError(`ERR STATUS answered ${value.kind}`);
  }

  /**
   * Sends a command with a callback instead of a promise, for hosts that step through single events.
   * @param done called exactly once, later
   * @throws UsageError
   * @internal
   */
  submit(args: readonly Argument[], deadlineMs: number, done: (outcome: Outcome) => void): void {
    this.start([...args], null, deadlineMs, this.reads, { ended: done });
  }

  /** Opens a connection to one node that no other command uses. It is closed with the client.
   *  @internal */
  lineTo(node: string | Address): Line {
    return new Line(this.nodes.at(addressOf(node)), this.transport);
  }

  /** The nodes that the client knows. */
  get addresses(): readonly Address[] {
    return this.nodes.all.map(({ address }) => address);
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** Whether a command with priority could overtake a write, or a call on any key. @internal */
  get hasPending(): boolean {
    return this.lastWrite !== null || !this.order.isEmpty;
  }

  /** Resolves when no call on this key is pending; null if none is. @internal */
  pendingOn(key: string): Promise<void> | null {
    return this.order.pendingOn(key);
  }

  /** Resolves when the latest write without priority has ended; null if it has. @internal */
  get pendingWrite(): Promise<unknown> | null {
    return this.lastWritten;
  }

  /** The size of the pending commands on the wire, roughly. @internal */
  get backlogBytes(): number {
    return this.pendingBytes - (PENDING_BYTES - FRAMING_BYTES) * this.pendingCount;
  }

  private get pendingCount(): number {
    return this.calls.size + this.order.size + this.blocking.pending.size;
  }

  /** Ends the waits of blocking commands. A pop that is just taking an element still returns it.
   *  @internal */
  endWaits(): void {
    this.blocking.endWaits('the client is closed');
  }

  /** Ends all pending commands, as unavailable or unknown, and closes the connections. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.order.close('the client was closed');
    this.calls.giveUp('the client was closed');
    this.blocking.close('the client was closed');
    for (const follower of this.followers) follower.end();
    this.nodes.destroy('the client was closed');
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /**
   * `command` without a promise of its own, for the rest of this library.
   * @param args the list must not change afterwards; bytes in it are copied, except with `ownsBytes`
   * @param only sends the command only to this node, and only once
   * @internal
   */
  ask(
    args: readonly Argument[],
    options: OwnCommandOptions = {},
    only: string | Address | null = null,
  ): Promise<Answer> {
    const { lastWrite } = this;
    const answered = new Promise<Answer>((resolve) => {
      const { deadlineMs = this.deadlineMs, signal: given, reads = this.reads } = options;
      const signal = checkedSignal(given);
      if (signal?.aborted) throw signal.reason;
      const { onPending } = options;
      const ended =
        onPending === undefined
          ? resolve
          : (answer: Answer) => {
              onPending(null);
              resolve(answer);
            };
      const answer = new Answer(this, args, signal, ended);
      answer.call = this.start(args, only, deadlineMs, reads, answer, options);
      onPending?.(answer.call);
      this.transport.callsChanged?.(1);
      this.pendingBytes += sizeOf(args);
      if (signal !== undefined && answer.call !== null) this.signals.add(signal, answer.call);
    });
    if (this.lastWrite !== lastWrite) this.lastWritten = answered;
    return answered;
  }

  /** Called by each `Answer` when its command has ended. @internal */
  answered(answer: Answer): void {
    const { args, call, signal } = answer;
    if (answer === this.lastWrite) this.lastWrite = this.lastWritten = null;
    this.transport.callsChanged?.(-1);
    this.pendingBytes -= sizeOf(args);
    if (signal !== undefined && call !== null) this.signals.remove(signal, call);
  }

  private start(
    args: readonly Argument[],
    only: string | Address | null,
    deadlineMs: number,
    reads: ReadLevel | undefined,
    recipient: Recipient,
    own: OwnCommandOptions = {},
  ): PendingCall | null {
    const { hasPriority = false, isPoll = false, isWakeUp = false, orderedAs, ownsBytes } = own;
    const name = nameOf(args);
    const kind = kindOf(name);
    checkedDeadline(deadlineMs);
    const isUsual = only === null && deadlineMs === this.deadlineMs;
    const options = isUsual ? this.usual[kind] : this.optionsFor(kind, only, deadlineMs);
    const deadlineAtMs = this.transport.clock.now() + deadlineMs;
    const isFull = this.pendingCount >= this.pendingMax || this.pendingBytes > this.pendingBytesMax;
    if (this.closed || (isFull && !hasPriority)) {
      const reason = this.closed ? 'the client is closed' : 'too many commands are pending';
      this.transport.clock.soon(() => recipient.ended({ kind: 'unavailable', reason }));
      return null;
    }
    const refusal = sharedConnectionRefusal(name, args, this.database);
    if (refusal !== null) {
      this.transport.clock.soon(() => recipient.ended({ kind: 'refused', text: refusal }));
      return null;
    }
    const words = ownsBytes ? args : kept(args);
    const waiting = BlockingRequest.of(name, words, this.transport.clock);
    if (waiting !== null) {
      return this.blocking.begin(waiting, { ...options, deadlineMs, isWakeUp }, recipient);
    }
    const level = checkedLevel(reads);
    const { sessions } = this;
    const isOnce = sessions !== null && kind === 'write' && only === null;
    const request = isOnce
      ? new Write(sessions, words)
      : kind === 'read'
        ? new Read(level, words, isPoll)
        : encodeRequest(args);
    if (hasPriority)
      return this.calls.search(request, { ...options, hasPriority }, deadlineAtMs, recipient, null);
    if (kind !== 'read' && recipient instanceof Answer) this.lastWrite = recipient;
    if (typeof orderedAs === 'string') {
      const strict = { ...options, isStrict: true };
      return this.order.begin([orderedAs], request, strict, deadlineAtMs, recipient);
    }
    const isOrdered =
      only === null && orderedAs !== null && !(request instanceof Read && request.isStale);
    const keys = isOrdered ? keysOf(name, args) : [];
    return keys.length === 0
      ? this.calls.begin(request, options, deadlineAtMs, recipient)
      : this.order.begin(keys, request, options, deadlineAtMs, recipient);
  }

  private optionsFor(
    kind: CommandKind,
    only: string | Address | null,
    deadlineMs: number,
  ): CallOptions {
    return {
      isRead: kind === 'read' || kind === 'anywhere',
      route: only !== null ? addressOf(only) : kind === 'anywhere' ? 'any' : 'leader',
      timeoutFromSendMs: this.hasPatience ? deadlineMs : undefined,
      attemptMs: this.attemptMs,
      hasPriority: false,
      isStrict: false,
    };
  }
}

limitArguments('client', Client.prototype, {
  command: 2,
  readStale: 2,
  transaction: 2,
  getWithRevision: 2,
  changes: 2,
  nextRevision: 1,
  commandTo: 3,
  statusOf: 2,
  close: 0,
  warn: ANY,
  origin: ANY,
  follow: ANY,
  submit: ANY,
  lineTo: ANY,
  pendingOn: ANY,
  endWaits: ANY,
  ask: ANY,
  answered: ANY,
});

/** The memory that a pending command uses besides its arguments. */
const PENDING_BYTES = 1024;
/** What the protocol adds to the arguments of a command, roughly. */
const FRAMING_BYTES = 64;

const sizeOf = (args: readonly Argument[]): number =>
  args.reduce((sum, { length }) => sum + length, PENDING_BYTES);

/** Copies the byte arguments, because the program may change them before they are sent. */
function kept(args: readonly Argument[]): readonly Argument[] {
  return args.every((arg) => typeof arg === 'string') ? args : args.map(copied);
}

/** Returns the transport with a connect timeout that follows the command timeout, because a distant node
 *  needs several round trips. */
function withConnectTimeout(transport: Transport, deadlineMs: number): Transport {
  const {
    clock,
    database,
    idleClock,
    login = null,
    network,
    reports,
    maintenanceClock,
  } = transport;
  const connectMs = Math.min(CONNECT_MS_MAX, Math.max(CONNECT_MS_MIN, deadlineMs));
  return {
    network,
    clock,
    idleClock,
    maintenanceClock,
    database,
    login,
    reports,
    mayLackTls: transport.mayLackTls === true,
    connectMs,
    ...(transport.atEndOfTurn === undefined ? {} : { atEndOfTurn: transport.atEndOfTurn }),
    callsChanged: (change) => transport.callsChanged?.(change),
    random: () => transport.random(),
  };
}
