import { indexPlus, NOBODY, type NodeId } from '../../base/log/ids.ts';
import { encodeSmall } from '../../protocol/peer/frame-encoder.ts';
import type { YieldFrame } from '../../protocol/peer/frames.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Peers } from '../peers/peers.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { RateTrial, TRIAL_MS } from './rate-trial.ts';

/** A leader yields to a voter that would replicate this many times as fast. */
const FASTER = 3;
/** A trial stops at this multiple of the leader's rate, which leaves room for errors of measurement. */
const TRIAL_RATE = FASTER + 1;
/** After a yield, no leader asks for a trial for this long. */
export const YIELD_PAUSE_MS = 30_000;
/** A preferred node that has yielded waits for longer than that, so that it could yield again at once. */
const PREFERENCE_PAUSE_MS = 2 * YIELD_PAUSE_MS;
/** The time from one trial to the next doubles up to `YIELD_PAUSE_MS`, so equal links carry few. */
const FIRST_RETRY_MS = TRIAL_MS + 1000;
/** It starts over when the links haven't made commits late for this long. */
const CALM_MS = 5000;
/** Uncommitted entries are more than one large write if they have this many times its size. */
const SEVERAL = 1.5;

/** What a leader knows while its links make commits late. */
export interface SlowLinks {
  /** The other voters that respond, have an intact log and disk space, and need no snapshot. */
  readonly sound: readonly NodeId[];
  /** Those of them whose links keep up. */
  readonly ready: readonly NodeId[];
  /** Those of them that could win an election without this node, which refuses their shorter logs. */
  readonly electable: readonly NodeId[];
  /** Whether one of them says in its latest acknowledgement that it has recently yielded. */
  readonly isPaused: boolean;
}

/** The latest trial that this leader has asked for. */
interface Evidence {
  readonly voter: NodeId;
  readonly askedMs: number;
  /** The leader's own rate before the trial, which may share a link with it. */
  readonly ownRate: number;
  readonly rates: Map<NodeId, number>;
}

/**
 * A leader whose links make commits late asks a voter to measure its own (rate-trial.ts), and steps down
 * if that voter would commit several times faster (L18, docs/internals/networks.md).
 */
export class Yielding {
  private readonly context: ReplicaContext;
  private readonly raft: Raft;
  private readonly peers: Peers;
  /** The trial that this follower runs for its leader. */
  private trial: RateTrial | null = null;
  private evidence: Evidence | null = null;
  private slowLinks: SlowLinks | null = null;
  /** When the links last made commits late, although the others could have elected a leader. */
  private replaceableMs = Number.NEGATIVE_INFINITY;
  private retryMs = 0;
  private yieldedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext, raft: Raft, peers: Peers) {
    this.context = context;
    this.raft = raft;
    this.peers = peers;
    peers.onYieldFrame = (from, frame) => this.heard(from, frame, context.options.clock.now());
  }

  get nextDeadlineMs(): number {
    return this.trial?.nextDeadlineMs ?? Number.POSITIVE_INFINITY;
  }

  /** This node tells later leaders, so the pause holds for the whole cluster. */
  hasYielded(nowMs: number): boolean {
    return nowMs < this.yieldedMs + YIELD_PAUSE_MS;
  }

  allowsPreference(nowMs: number): boolean {
    return nowMs >= this.yieldedMs + PREFERENCE_PAUSE_MS;
  }

  leaderChanged(nowMs: number): void {
    // A narrow link that loses packets is silent at times, which may depose its leader before any trial.
    // With the longest log, that node would win again and again.
    if (nowMs < this.replaceableMs + CALM_MS && this.raft.status.leaderId === NOBODY) {
      this.raft.yieldLeadership(nowMs);
      this.peers.dropBacklogs(0);
    }
    this.replaceableMs = Number.NEGATIVE_INFINITY;
    this.trial = null;
    this.evidence = null;
    this.slowLinks = null;
  }

  private heard(from: NodeId, frame: YieldFrame, nowMs: number): void {
    const { id: self, currentTerm, leaderId } = this.raft.status;
    const { turns, view } = this.context;
    if (frame.kind === 'Receipt') this.run(nowMs);
    else if (frame.kind === 'Measured') {
      if (from === this.evidence?.voter) this.evidence.rates.set(frame.peer, frame.bytesPerSecond);
    } else if (frame.term === currentTerm && from === leaderId) {
      if (frame.kind === 'Nominate') {
        this.raft.step(nowMs, { kind: 'TimeoutNow', from, to: self, term: currentTerm });
      } else {
        const others = view.members.map(({ id }) => id).filter((id) => id !== self);
        this.trial ??= new RateTrial(this.peers, others, from, frame.bytesPerSecond, nowMs);
      }
      turns.soon();
    }
  }

  /** Continues this follower's trial. */
  run(nowMs: number): void {
    if (this.trial?.run(nowMs) === false) this.trial = null;
  }

  /** A leader calls this several times a second. @param slowLinks null: its links aren't at fault */
  sample(slowLinks: SlowLinks | null, nowMs: number): void {
    this.slowLinks = slowLinks;
    if (slowLinks === null || slowLinks.electable.length === 0) return;
    if (nowMs > this.replaceableMs + CALM_MS) this.evidence = null;
    this.replaceableMs = nowMs;
    if (slowLinks.isPaused || this.hasYielded(nowMs)) return;
    if (!this.hasSeveralEntries) return;

    const { evidence, peers } = this;
    const ownRate = this.commitRate(slowLinks.sound, (id) =>
      slowLinks.ready.includes(id)
        ? Number.POSITIVE_INFINITY
        : (peers.deliveryTo(id)?.bytesPerSecond(nowMs) ?? 0),
    );
    if (ownRate === 0) return;
    if (evidence !== null && this.provesFaster(evidence, slowLinks, ownRate, nowMs)) {
      this.yieldTo(evidence.voter, nowMs);
    } else if (evidence === null || nowMs >= evidence.askedMs + this.retryMs) {
      this.askForTrial(slowLinks, ownRate, nowMs);
    }
  }

  /**
   * Yields without evidence, for an operator, if the links keep two entries late.
   * @param transferee null: any voter
   * @returns whether this leader has yielded
   */
  yieldIfLinksAreSlow(transferee: NodeId | null, nowMs: number): boolean {
    const { commitIndex, log, role } = this.raft.status;
    const electable = this.slowLinks?.electable ?? [];
    if (role !== 'leader' || electable.length === 0 || log.lastIndex - commitIndex < 2)
      return false;
    this.yieldTo(
      transferee !== null && electable.includes(transferee) ? transferee : electable[0]!,
      nowMs,
    );
    return true;
  }

  private provesFaster(
    { askedMs, ownRate: rateBefore, rates, voter }: Evidence,
    { sound }: SlowLinks,
    ownRate: number,
    nowMs: number,
  ): boolean {
    if (nowMs > askedMs + TRIAL_MS + CALM_MS || !sound.includes(voter)) return false;
    const others = [this.raft.status.id, ...sound].filter((id) => id !== voter);
    const itsRate = this.commitRate(others, (id) => rates.get(id) ?? 0, voter);
    return itsRate >= FASTER * Math.max(ownRate, rateBefore);
  }

  /** The voters are tried one after the other. */
  private askForTrial({ electable }: SlowLinks, ownRate: number, nowMs: number): void {
    const last = this.evidence?.voter ?? NOBODY;
    const voter = electable.find((id) => id > last) ?? electable[0]!;
    const bytesPerSecond = Math.ceil(TRIAL_RATE * ownRate);
    const { currentTerm: term } = this.raft.status;
    this.peers.sendBack(voter, encodeSmall({ kind: 'Measure', term, bytesPerSecond }));
    this.retryMs = last === NOBODY ? FIRST_RETRY_MS : Math.min(2 * this.retryMs, YIELD_PAUSE_MS);
    this.evidence = { voter, askedMs: nowMs, ownRate, rates: new Map() };
  }

  /** The highest rate at which a leader's entries reach a majority. */
  private commitRate(
    followers: readonly NodeId[],
    rateTo: (follower: NodeId) => number,
    leader: NodeId = this.raft.status.id,
  ): number {
    const reached = new Set([leader]);
    for (const id of followers.toSorted((a, b) => rateTo(b) - rateTo(a) || 0)) {
      if (this.raft.status.quorum.isMajority(reached.add(id))) return rateTo(id);
    }
    return 0;
  }

  /** A yield would only make one large write fail, and the next leader would get it again. */
  private get hasSeveralEntries(): boolean {
    const { commitIndex, limits, log } = this.raft.status;
    const from = indexPlus(commitIndex, 1);
    const entries = log.entriesInMemory(from, limits.uncommittedBytesMax, log.lastIndex) ?? [];
    let [bytes, largest] = [0, 0];
    for (const { record } of entries) {
      bytes += record.length;
      largest = Math.max(largest, record.length);
    }
    return bytes > SEVERAL * largest;
  }

  private yieldTo(transferee: NodeId, nowMs: number): void {
    const { context, peers, raft } = this;
    this.yieldedMs = nowMs;
    this.replaceableMs = Number.NEGATIVE_INFINITY;
    context.operatorLog.yielded(transferee);
    peers.sendBack(transferee, encodeSmall({ kind: 'Nominate', term: raft.status.currentTerm }));
    raft.yieldLeadership(nowMs);
    // The operating system may hold the whole backlog, so no link is spared.
    peers.dropBacklogs(0);
    context.turns.soon();
  }
}
