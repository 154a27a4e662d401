import { assert } from '../../base/assert.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { sizeOfWords } from '../../protocol/resp/request-writer.ts';
import type { Address } from '../address.ts';
import { type ClientRequest, type Connection, textBytes } from '../nodes/connection.ts';
import type { Outcome, QueuePosition, Recipient } from '../outcome.ts';
import type { Chain, ChainedCommand } from '../requests/chain.ts';
import { nameOf } from '../requests/checks.ts';
import { isPointRead } from '../requests/known-commands.ts';
import { Read } from '../requests/read.ts';
import { Write } from '../requests/write.ts';
import type { Call } from './call.ts';
import type { CallOptions } from './call-plan.ts';
import type { Calls } from './calls.ts';
import { CHAINED_BYTES_MAX, type Chains } from './chains.ts';
import { DirectCall } from './direct-call.ts';
import { LeaderlessNodes } from './leaderless-nodes.ts';

/*
 * Makes the commands of one client on one key take effect in the order of their calls.
 *
 * Each key with pending commands has a queue. A node runs the commands of a connection in their order,
 * so a command is sent at once if it can follow its predecessor on the same connection. Otherwise it
 * waits here until the predecessor has ended. A write never follows a read: if the reply to the read
 * were lost, a retry would see the write.
 *
 * Reads and writes by turns would thus need a round trip for each pair. So they go in a *chain*
 * (requests/chain.ts), where the cluster keeps their order. Only a chained write follows a chained
 * command, and a chained command follows no other, so a chain never overtakes anything.
 *
 * Only a retry can break the order. So a command with others before it, or in flight after it, is never
 * retried at once. It *interrupts* the queue and is requeued to wait here. A write that may have been
 * applied first asks its session, which returns the reply or cancels the write. When nothing is in
 * flight any more, the first command looks for the leader alone, and then the others follow.
 *
 * If a node has refused one write and applied a later one, the earlier one fails as unavailable.
 */

const OVERTAKEN = 'it had to be retried, but a later command for the same key was applied first';
const LATE = 'an earlier command for the same key did not end in time';

/** A chain looks this many commands ahead for a write. The log entries of a longer run of reads would
 *  cost more than the round trip that they save. */
const LOOK_AHEAD = 16;
/** Looking ahead measures a command once for each of its keys, so its cost is quadratic in their
 *  number. */
const CHAINED_KEYS_MAX = 16;

/** The pending commands of one key, oldest first. */
class KeyQueue {
  readonly key: string;
  first: Link | null = null;
  last: Link | null = null;
  /** How many commands of this queue are running, as opposed to queued. */
  running = 0;
  /** Whether a command of this queue has to be retried. Then nothing is sent until no command is running,
   *  and after that only the first one. */
  isInterrupted = false;
  /** The call number of the latest write on this key that is known to be applied. */
  applied = 0;
  /** When the cluster last answered a command that others were waiting for. */
  answeredAtMs = Number.NEGATIVE_INFINITY;
  /** The nodes that have reported no leader since `answeredAtMs`. The next command may lack the time to
   *  find that out again. */
  leaderless: LeaderlessNodes | null = null;
  /** Resolved when the last command has ended; null if nothing waits for that. */
  emptied: PromiseWithResolvers<void> | null = null;
  /** The length of the reply to the last read that other commands came after. */
  readBytes: number = Number.POSITIVE_INFINITY;

  constructor(key: string) {
    this.key = key;
  }
}

/** A command in the queue of one of its keys. */
interface Link {
  readonly call: OrderedCall;
  readonly queue: KeyQueue;
  previous: Link | null;
  next: Link | null;
}

/** A command with keys, from its call to its outcome. */
export class OrderedCall implements Recipient, QueuePosition {
  /** The position of this call among all calls of the client. */
  readonly number: number;
  readonly request: ClientRequest;
  readonly options: CallOptions;
  deadlineAtMs: number;
  readonly recipient: Recipient;
  links: readonly Link[] = [];
  /** The call that carries the command to the cluster; null while the command is queued. */
  running: Call | DirectCall | null = null;
  /** What is sent in place of `request` while the command runs in a chain; otherwise null. */
  chained: ChainedCommand | null = null;
  /** The room that the command has in its chain. */
  chainBytes = 0;
  /** The outcome of a read in a chain, if that wasn't its result. It counts if the read can't run
   *  again. */
  failure: Outcome | null = null;
  /** Whether the command was sent before its predecessor had ended. */
  hasFollowed = false;
  /** Whether the command is already listed among those that may be free to start. */
  isCandidate = false;
  /** Why the program has given up on the command; null if it hasn't. */
  abortReason: string | null = null;
  /** The timer for the command's deadline while it is queued. */
  timer: Timer | null = null;
  private readonly order: KeyOrder;

  constructor(
    order: KeyOrder,
    number: number,
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ) {
    this.order = order;
    this.number = number;
    this.request = request;
    this.options = options;
    this.deadlineAtMs = deadlineAtMs;
    this.recipient = recipient;
  }

  /** The node that has decided the outcome, if one has. */
  get node(): Address | null {
    return this.running?.node ?? null;
  }

  get mayBeApplied(): boolean {
    return !this.options.isRead && (this.running?.mayBeApplied ?? false);
  }

  hurry(): void {
    if (!this.hasOthers) this.running?.hurry();
  }

  endBy(atMs: number): void {
    this.deadlineAtMs = Math.min(this.deadlineAtMs, atMs);
  }

  /** Ends the call at once. Its outcome is unknown if a write may have been sent. */
  giveUp(reason: string): void {
    this.abortReason = reason;
    if (this.running !== null) this.running.giveUp(reason);
    else if (this.timer !== null) this.order.refuse(this, { kind: 'unavailable', reason });
  }

  get isFirst(): boolean {
    return this.links.every(({ previous }) => previous === null);
  }

  get isOvertaken(): boolean {
    return this.links.some(({ queue }) => queue.applied > this.number);
  }

  // The members of `QueuePosition`, which the running call uses.

  get position(): QueuePosition {
    return this;
  }

  get hasOthers(): boolean {
    if (this.chained !== null) return true;
    return !this.isFirst || this.isOvertaken || this.links.some(({ queue }) => queue.running > 1);
  }

  get isInterrupted(): boolean {
    return this.links.some(({ queue }) => queue.isInterrupted);
  }

  get leaderless(): LeaderlessNodes {
    const { queue } = this.links[0]!;
    queue.leaderless ??= new LeaderlessNodes();
    return queue.leaderless;
  }

  interrupt(): void {
    for (const { queue } of this.links) queue.isInterrupted = true;
  }

  requeue(): void {
    this.order.requeue(this);
  }

  ended(outcome: Outcome): void {
    this.order.ended(this, outcome);
  }
}

/** The queues of all keys with pending commands. */
export class KeyOrder {
  private readonly clock: Clock;
  private readonly calls: Calls;
  /** Null if the client has no sessions. */
  private readonly chains: Chains | null;
  private readonly queues = new Map<string, KeyQueue>();
  private readonly waiting = new Set<OrderedCall>();
  /**
   * The commands that may be free to start. Working through a list avoids recursion along a long
   * queue.
   */
  private readonly candidates: OrderedCall[] = [];
  private isAdvancing = false;
  /** Why the client was closed; null while it is open. */
  private closeReason: string | null = null;
  private lastNumber = 0;

  constructor(clock: Clock, calls: Calls, chains: Chains | null) {
    this.chains = chains;
    this.clock = clock;
    this.calls = calls;
  }

  /** The number of queued commands. */
  get size(): number {
    return this.waiting.size;
  }

  get isEmpty(): boolean {
    return this.queues.size === 0;
  }

  /** Resolves when no command on this key is pending; null if none is. */
  pendingOn(key: string): Promise<void> | null {
    const queue = this.queues.get(key);
    if (queue === undefined) return null;
    queue.emptied ??= Promise.withResolvers<void>();
    return queue.emptied.promise;
  }

  /**
   * Queues a command behind the earlier ones on its keys.
   * @param keys at least one, all different
   * @param recipient gets the outcome later, never at once
   */
  begin(
    keys: readonly string[],
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ): OrderedCall {
    const call = new OrderedCall(
      this,
      ++this.lastNumber,
      request,
      options,
      deadlineAtMs,
      recipient,
    );
    call.links = keys.map((key) => this.append(key, call));
    if (!this.start(call)) this.wait(call);
    return call;
  }

  /** Fails the queued commands, because the client is closed. */
  close(reason: string): void {
    this.closeReason = reason;
    for (const call of this.waiting) call.giveUp(reason);
  }

  /** Called when the running call of a command has ended. */
  ended(call: OrderedCall, outcome: Outcome): void {
    const isAnswer = outcome.kind === 'reply' || outcome.kind === 'refused';
    const hasRun = outcome.kind === 'reply' || (isAnswer && outcome.isResult === true);
    if (call.options.isRead) {
      // A read that ran before the retry of an earlier command has to run again.
      const isEarly = isAnswer && call.hasFollowed && (!call.isFirst || call.isInterrupted);
      // A read may succeed without the log that has refused it.
      if (call.chained !== null && outcome.kind === 'refused') call.failure = outcome;
      if (call.chained === null ? isEarly : !hasRun) {
        this.requeue(call);
        return;
      }
      if (isAnswer) noteReadBytes(call, outcome);
    }
    this.stopRunning(call, !isAnswer);
    if (isAnswer) this.noteAnswer(call, hasRun);
    this.finish(call, outcome);
  }

  /** Ends a command that is still queued. */
  refuse(call: OrderedCall, outcome: Outcome): void {
    this.endWait(call);
    this.finish(call, outcome);
  }

  private append(key: string, call: OrderedCall): Link {
    let queue = this.queues.get(key);
    if (queue === undefined) {
      queue = new KeyQueue(key);
      this.queues.set(key, queue);
    }
    const link: Link = { call, queue, previous: queue.last, next: null };
    if (queue.last === null) queue.first = link;
    else queue.last.next = link;
    queue.last = link;
    return link;
  }

  private remove({ next, previous, queue }: Link): void {
    if (previous === null) queue.first = next;
    else previous.next = next;
    if (next === null) queue.last = previous;
    else next.previous = previous;
    if (queue.first !== null) return;
    this.queues.delete(queue.key);
    queue.emptied?.resolve();
  }

  /** Starts a command if the order of its keys allows it. @returns false if it has to wait */
  private start(call: OrderedCall): boolean {
    const { calls } = this;
    const { deadlineAtMs, isFirst, isInterrupted, links, options, request } = call;
    if (isInterrupted && links.some(({ queue }) => queue.isInterrupted && queue.running > 0)) {
      return false;
    }
    if (!isInterrupted && this.startInChain(call)) return true;
    let connection: Connection | null = null;
    if (!isFirst) {
      connection = isInterrupted ? null : connectionBefore(call, null);
      if (connection === null || !calls.mayUse(connection, request, options)) return false;
    } else if (!isInterrupted && options.route === 'leader' && links.some(({ next }) => next)) {
      connection = calls.connectionFor(request);
    }
    for (const { queue } of links) queue.running++;
    call.hasFollowed = !isFirst;
    call.running =
      connection !== null
        ? calls.beginAt(connection, request, options, deadlineAtMs, call)
        : isInterrupted
          ? calls.search(request, options, deadlineAtMs, call, null)
          : calls.begin(request, options, deadlineAtMs, call);
    return true;
  }

  /** @returns false if a chain is no use to the command, or can't take it */
  private startInChain(call: OrderedCall): boolean {
    const { calls, chains } = this;
    const { deadlineAtMs, isFirst, links, options, request } = call;
    if (chains === null || !gainsFromChain(call)) return false;
    if (!(request instanceof Write || (request instanceof Read && !request.isStale))) return false;
    const connection = calls.leaderConnection();
    if (connection === null || !(isFirst || connection === connectionBefore(call, chains.current)))
      return false;
    const bytes = chainBytesOf(call);
    call.chained = chains.add(connection, request, bytes);
    if (call.chained === null) return false;
    call.chainBytes = bytes;
    for (const { queue } of links) queue.running++;
    const asWrite = options.isRead ? { ...options, isRead: false } : options;
    call.running = calls.beginAt(connection, call.chained, asWrite, deadlineAtMs, call);
    return true;
  }

  private stopRunning(call: OrderedCall, hasFailed: boolean): void {
    for (const { queue } of call.links) {
      assert(queue.running > 0, () => 'a command has ended that was not running');
      queue.running--;
    }
    if (call.chained !== null) this.chains!.ended(call.chained, call.chainBytes, hasFailed);
    call.chained = null;
  }

  private wait(call: OrderedCall): void {
    this.waiting.add(call);
    call.timer = this.clock.timer(call.deadlineAtMs, () => {
      if (!this.expire(call)) this.wait(call);
    });
  }

  private endWait(call: OrderedCall): void {
    this.waiting.delete(call);
    call.timer?.cancel();
    call.timer = null;
  }

  /** Fails a waiting command whose deadline has passed. @returns false if it still has time */
  private expire(call: OrderedCall): boolean {
    const { timeoutFromSendMs } = call.options;
    for (const { queue } of timeoutFromSendMs === undefined ? [] : call.links) {
      call.deadlineAtMs = Math.max(call.deadlineAtMs, queue.answeredAtMs + timeoutFromSendMs!);
    }
    if (this.clock.now() < call.deadlineAtMs) return false;
    this.refuse(call, this.calls.unavailable(LATE, call.options, call.leaderless));
    return true;
  }

  /** Puts a command that had no effect back into its queues. */
  requeue(call: OrderedCall): void {
    this.stopRunning(call, true);
    const reason = call.abortReason ?? this.closeReason;
    if (reason !== null) {
      this.finish(call, { kind: 'unavailable', reason });
      return;
    }
    call.running = null;
    call.interrupt();
    if (call.request instanceof Write) call.request.renew();
    this.wait(call);
    for (const { queue } of call.links) this.consider(queue.first!.call);
    this.advance();
  }

  /**
   * Notes that the cluster has answered a command. Each of its keys has a queue of pending commands, and
   * the answer decides which of them may be sent or retried next.
   * @param hasRun false if the command was refused before it ran
   */
  private noteAnswer(call: OrderedCall, hasRun: boolean): void {
    for (const { previous, next, queue } of call.links) {
      if (previous === null && next === null) continue;
      if (hasRun && !call.options.isRead) queue.applied = Math.max(queue.applied, call.number);
      if (previous === null && queue.running === 0) queue.isInterrupted = false;
      queue.answeredAtMs = this.clock.now();
      queue.leaderless = null;
    }
  }

  private finish(call: OrderedCall, outcome: Outcome): void {
    for (const link of call.links) {
      this.remove(link);
      if (link.next !== null) this.consider(link.next.call);
      if (link.previous !== null) this.consider(link.queue.first!.call);
    }
    call.recipient.ended(outcome);
    this.advance();
  }

  /** Lists a command as possibly free to start. It is listed only once, because checking it walks over
   *  all its keys. */
  private consider(call: OrderedCall): void {
    if (call.isCandidate) return;
    call.isCandidate = true;
    this.candidates.push(call);
  }

  /** Starts the waiting commands that are first in their queues, and those that can follow them. */
  private advance(): void {
    if (this.isAdvancing || this.closeReason !== null) return;
    this.isAdvancing = true;
    try {
      for (let call = this.candidates.pop(); call !== undefined; call = this.candidates.pop()) {
        call.isCandidate = false;
        if (call.timer !== null) this.resume(call);
      }
    } finally {
      this.isAdvancing = false;
    }
    this.chains?.releaseIfIdle();
  }

  private resume(call: OrderedCall): void {
    if (call.isOvertaken)
      this.refuse(call, call.failure ?? { kind: 'unavailable', reason: OVERTAKEN });
    else if (!this.expire(call) && this.start(call)) {
      this.endWait(call);
      for (const { next } of call.links) if (next !== null) this.consider(next.call);
    }
  }
}

function noteReadBytes({ links }: OrderedCall, outcome: Outcome): void {
  let bytes: number | undefined;
  for (const { next, queue } of links)
    if (next !== null)
      queue.readBytes = bytes ??= outcome.kind === 'reply' ? textBytes(outcome.value) : 0;
}

/** The length of a command, and of the reply that it is expected to get; Infinity if it can't be
 *  chained. */
function chainBytesOf({ links, options, request }: OrderedCall): number {
  if (!(request instanceof Write || request instanceof Read)) return Number.POSITIVE_INFINITY;
  if (links.length > CHAINED_KEYS_MAX) return Number.POSITIVE_INFINITY;
  // Every node runs a read in a session, so a heavy one would block them all.
  if (options.isRead && !isPointRead(nameOf(request.args), request.args))
    return Number.POSITIVE_INFINITY;
  let bytes = sizeOfWords(request.args);
  if (options.isRead) for (const { queue } of links) bytes += queue.readBytes;
  return bytes;
}

/** Whether the command, or a write soon after it, would have to wait without a chain. */
function gainsFromChain({ links, options }: OrderedCall): boolean {
  for (const { next, previous } of links) {
    if (!options.isRead && previous !== null && previous.call.chained !== null) return true;
    let holdsBack = options.isRead || options.isStrict;
    let left = LOOK_AHEAD;
    for (let link = next; link !== null && left > 0; link = link.next, left--) {
      const { isRead } = link.call.options;
      if (chainBytesOf(link.call) > CHAINED_BYTES_MAX) break;
      if (!isRead && holdsBack) return true;
      holdsBack ||= isRead;
    }
  }
  return false;
}

/**
 * The connection that has all predecessors of a command, if it may follow them; otherwise null.
 * @param chain the one that the command would join
 */
function connectionBefore({ links, options }: OrderedCall, chain: Chain | null): Connection | null {
  let found: Connection | null = null;
  for (const { previous } of links) {
    if (previous === null) continue;
    const { chained, options: before, running } = previous.call;
    const connection = running instanceof DirectCall ? running.pendingAt : null;
    if (connection === null || (found ?? connection) !== connection) return null;
    const holdsBack = before.isRead || chained !== null || options.isStrict;
    if (chain !== null ? chained?.chain !== chain : holdsBack && !options.isRead) return null;
    found = connection;
  }
  return found;
}
