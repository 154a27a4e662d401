import type { Index } from '../../base/log/ids.ts';
import { Queue } from '../../base/queue.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { REPLY_BYTES_PER_TURN, WORK_PER_TURN } from '../../base/shares.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import { clusterDown } from '../../protocol/errors.ts';
import type { ServiceContext } from '../service-context.ts';
import { ExpiryWaits, type TimedRead } from './expiry-waits.ts';
import { catchingUp, noLeader } from './refusals.ts';
import type { Request } from './request.ts';

/** The reads that one ReadIndex round confirms together. */
interface Batch {
  readonly round: number;
  /** The index that this node must have applied to answer the batch's reads; null until the round is
   *  confirmed. */
  index: Index | null;
  /** The leader's time when the round was confirmed. */
  timeMs: number;
  readonly requests: Queue<Request>;
}

/**
 * Answers reads from the state of this node, without a log entry: those of level `index` once the core
 * has confirmed that the state is recent enough (raft/reads.ts), those of level `stale` at once.
 */
export class LocalReads {
  private readonly context: ServiceContext;
  /** Takes a read that turns out to need a log entry. */
  private readonly toLog: (request: Request) => void;
  /** The batches of waiting reads, oldest first. */
  private readonly batches = new Queue<Batch>();
  private readonly stale = new Queue<Request>();
  private readonly expiring: ExpiryWaits;
  /** The reads that `expiring` has released. They come before those of `batches`. */
  private readonly released = new Queue<TimedRead>();
  /** The leader's replies to the waiting reads of level `log` (`answerOnceCaughtUp`). */
  private readonly heldReplies = new WeakMap<Request, Reply>();

  constructor(context: ServiceContext, toLog: (request: Request) => void) {
    this.context = context;
    this.toLog = toLog;
    this.expiring = new ExpiryWaits(context.machine);
  }

  /**
   * Accepts a read to be answered from this node's state.
   * @returns false if the read needs a log entry
   */
  take(request: Request): boolean {
    const { log } = this.context.view;
    if (log === null) return false;
    if (request.level === 'stale') {
      this.stale.push(request);
      return true;
    }
    if (!this.awaitRound(request)) return false;
    this.context.options.probe?.readBegan(request);
    return true;
  }

  /**
   * Holds back the leader's reply to a read until this node has caught up with it (R11). This is for
   * clients that read at level `stale`: their next read is answered by this node, and must not see older
   * data.
   */
  answerOnceCaughtUp(request: Request, reply: Reply): void {
    const { view } = this.context;
    this.heldReplies.set(request, reply);
    // A stopping node won't answer the client's next read itself, so the reply needn't be held back.
    if (view.phase === 'stopping') request.answer(reply);
    else if (!this.awaitRound(request)) request.answer(catchingUp(view));
  }

  /**
   * Queues a read until a ReadIndex round confirms that this node's state is recent.
   * @returns false if this node can't start such a round
   */
  private awaitRound(request: Request): boolean {
    const round = this.beginRound();
    if (round === null) return false;
    const last = this.batches.length === 0 ? null : this.batches.at(this.batches.length - 1);
    if (last?.round === round) last.requests.push(request);
    else {
      const requests = new Queue<Request>();
      requests.push(request);
      this.batches.push({ round, index: null, timeMs: 0, requests });
    }
    return true;
  }

  /** Returns a function that tells whether this node has applied all that is committed now; null if the
   *  node can't find that out. */
  beginCatchUp(): (() => boolean) | null {
    const { turns, view } = this.context;
    const round = this.beginRound();
    if (round === null) return null;
    turns.soon();
    let index: Index | null = null;
    return () => {
      const { reads } = view.log!.raft.status;
      if (reads.confirmed < round) return false;
      index ??= reads.index;
      return view.lastApplied >= index;
    };
  }

  private beginRound(): number | null {
    return this.context.view.log?.raft.beginRead() ?? null;
  }

  /** Whether a turn could answer a read. */
  get isReady(): boolean {
    if (this.released.length > 0) return true;
    const oldest = this.batches.peek();
    if (oldest === undefined) return this.stale.length > 0;
    return oldest.round <= this.context.view.log!.raft.status.reads.confirmed;
  }

  /** Answers the reads that are ready, up to the limits of one turn. */
  run(nowMs: number): void {
    const { expiring, released } = this;
    if (!expiring.isEmpty && released.length === 0) expiring.release(released);
    if (this.stale.length + this.batches.length + released.length === 0) return;
    this.learnIndexes(nowMs);
    const { machine, slowLog, turns } = this.context;
    const presentMs = this.presentMs(nowMs);
    const workMax = machine.work + WORK_PER_TURN;
    let bytes = 0;
    slowLog.begin(false);
    for (let queue = this.ready(); queue !== null || released.length > 0; queue = this.ready()) {
      if (bytes >= REPLY_BYTES_PER_TURN || machine.work > workMax) {
        turns.soon();
        return;
      }
      const again = released.shift();
      const timeMs = again?.timeMs ?? (queue === this.stale ? 0 : this.batches.at(0).timeMs);
      bytes += this.serve(again?.request ?? queue!.shift()!, timeMs, presentMs);
    }
  }

  /** Answers a read, or passes it on. @returns the length of its reply */
  private serve(request: Request, timeMs: number, presentMs: number): number {
    const { connection } = request;
    if (request.level === 'log') request.answer(this.heldReplies.get(request)!);
    else if (this.expiring.holds(connection)) this.expiring.add({ request, timeMs });
    else if (this.mustFollowToLog(request)) this.conclude(request, null);
    else if (!connection.postpones?.(request)) {
      const reply = this.evaluate(request, presentMs, timeMs);
      if (reply === null && this.context.machine.lagsBehind(timeMs))
        this.awaitExpiry({ request, timeMs });
      else this.conclude(request, reply);
      return reply === null ? 0 : roughReplyBytes(reply);
    }
    return 0;
  }

  private awaitExpiry(read: TimedRead): void {
    this.expiring.add(read);
    this.context.view.log!.hurryExpiry();
  }

  /** If an earlier read of the client has gone to the log after all, this one must follow it there to
   *  keep their order. */
  mustFollowToLog({ connection, level }: Request): boolean {
    return level !== 'log' && connection.counts.entries > 0;
  }

  /** The cluster's time. */
  presentMs(nowMs: number): number {
    return this.context.view.log!.timeMs(nowMs);
  }

  /**
   * Runs a read on the present state.
   * @param leaderMs a read of level `index` finds no key that has expired by this time
   * @returns null if the state can't answer it
   */
  evaluate({ level, record }: Request, presentMs: number, leaderMs?: number): Reply | null {
    const { machine, options, view } = this.context;
    // A postponed read has had its entry, so the log's clock is as recent as it needs.
    if (level === 'log') return machine.read(record, machine.clockMs, false);
    if (level === 'stale') return machine.read(record, presentMs, true);
    const timeMs = leaderMs ?? view.log!.leaderTimeMs(options.clock.now());
    return machine.lagsBehind(timeMs)
      ? machine.readUnlessLagging(record, timeMs)
      : machine.read(record, presentMs, false);
  }

  /** Answers a read with the result of `evaluate`, or sends it to the log. */
  conclude(request: Request, reply: Reply | null): void {
    const { options, slowLog, view } = this.context;
    if (reply !== null) {
      view.latencies.answered(request.arrivedMs);
      options.probe?.readAnswered(request, reply);
      request.answer(reply);
      slowLog.ran(request.record, request, reply);
    } else if (request.level === 'log') request.answer(catchingUp(view));
    else this.toLog(request);
  }

  /** Sets the read index of each confirmed batch, once. If later rounds raised it, a busy node would
   *  never catch up with it. */
  private learnIndexes(nowMs: number): void {
    const log = this.context.view.log!;
    const { confirmed, index } = log.raft.status.reads;
    for (let at = 0; at < this.batches.length; at++) {
      const batch = this.batches.at(at);
      if (batch.round > confirmed) return;
      if (batch.index !== null) continue;
      batch.index = index;
      batch.timeMs = log.leaderTimeMs(nowMs);
    }
  }

  /** The queue with the oldest read that can be answered now; null if there is none. */
  private ready(): Queue<Request> | null {
    const confirmed = this.readyBatch();
    const stale = this.stale.peek();
    if (stale === undefined) return confirmed;
    return confirmed !== null && confirmed.at(0).arrivedMs < stale.arrivedMs
      ? confirmed
      : this.stale;
  }

  private readyBatch(): Queue<Request> | null {
    for (let head = this.batches.peek(); head !== undefined; head = this.batches.peek()) {
      if (head.index === null || head.index > this.context.machine.lastApplied) return null;
      if (head.requests.length > 0) return head.requests;
      this.batches.shift();
    }
    return null;
  }

  /** When `expire` has something to do next; Infinity if no read waits. */
  get nextDeadlineMs(): number {
    const oldest = this.expiring.oldest?.request ?? this.batches.peek()?.requests.peek();
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    return this.lateAtMs(oldest.arrivedMs);
  }

  /** When a wait for this node's state, which began at this time, shows a fault. Work postpones
   *  that only while a leader is known or can be expected. */
  lateAtMs(sinceMs: number): number {
    const { options, view } = this.context;
    const restartedAtMs = Math.max(sinceMs, view.progressAtMs, view.ownWorkAtMs);
    return Math.min(restartedAtMs + options.requestTiming.electionWaitMs, view.hopefulUntilMs);
  }

  /** Refuses the reads that have waited for too long. */
  expire(nowMs: number): void {
    while (this.nextDeadlineMs <= nowMs) {
      if (!this.expiring.isEmpty) {
        this.expiring.takeOldest().answer(this.refusal(true));
        continue;
      }
      const { requests, index } = this.batches.peek()!;
      requests.shift()!.answer(this.refusal(index !== null));
      if (requests.length === 0) this.batches.shift();
    }
  }

  private refusal(isConfirmed: boolean): Reply {
    const { view } = this.context;
    if (isConfirmed) return catchingUp(view);
    if (view.leader === null) return noLeader(view);
    return clusterDown(`${view.self.name} could not confirm that its state is recent`);
  }
}
