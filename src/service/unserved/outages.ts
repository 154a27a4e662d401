import type { NodeId } from '../../base/log/ids.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { clusterDown, tryAgain } from '../../protocol/errors.ts';
import type { Request, Sender } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';
import { InputHold, STEP_MS } from './input-hold.ts';
import { OUTAGE_MS, type OutageCause, OutageDetector } from './outage-detector.ts';

/** How often a node notes that it runs. Heartbeats wake it that often anyway, unless they are set to be
 *  rare. So the timer usually only bridges a time without them, which must not pass for a pause. */
const TICK_MS = 50;
const FALLBACK_TICK_MS = 500;
const LONG_AGO = Number.NEGATIVE_INFINITY;
const NOT_YET = Number.POSITIVE_INFINITY;

/** How long after an outage TCP may retransmit the bytes that were lost in it. Each wait is about as long
 *  as all earlier ones, up to two minutes. The rest allows for the first wait, and for coarse timers. */
const retransmissionMs = (outageMs: number): number => 1.25 * Math.min(outageMs, 120_000) + 1000;

const abandoned = tryAgain('the connection was closed while this node could not serve it');
const fenced = clusterDown('the member that has forwarded this was silent for too long');

const CAUSE_TEXTS: Record<OutageCause, string> = {
  paused: 'This node was paused',
  unserved: 'This node had no working leader',
  fenced: 'The leader heard nothing from this node',
};

/** What `Outages` needs of the rest of the node. */
export interface OutageWatch {
  hasRequests(): boolean;
  /** The id of the newest connection. */
  lastId(): number;
  /** Makes every connection check whether it has to read ahead. */
  readAhead(): void;
  /** Called regularly while the node runs. */
  tick(nowMs: number): void;
}

/** How outages have moved the deadlines of waiting requests. */
interface Grace {
  /** The deadlines count from this time at the earliest. */
  heldAtMs: number;
  /** When the last pause of the process ended. */
  resumedAtMs: number;
}

/**
 * Keeps an abandoned command from undoing a later write (R20 in SPEC.md).
 *
 * During an *outage* of this node (outage-detector.ts), a client may close its connection, and write
 * newer values at another node. Its old commands are still here, and the connection's end arrives only
 * after them. So an outage is followed by a *review* (input-hold.ts), in which the node reads each
 * connection as far as it goes, and starts none of its commands. From then on, one rule decides: **a
 * connection that has ended, and has sent nothing since the review, starts no command.** Its writes in
 * doubt are only asked about (forwarding/late-writes.ts). Input that misses the review gets one of its
 * own (late-input.ts).
 *
 * Any event can be the first after a pause, so each decision here begins by looking at the clock.
 */
export class Outages {
  /** The number of reviews since the node first served. */
  reviews = 0;
  private readonly context: ServiceContext;
  private readonly clock: Clock;
  /** Both are null while the node has no clients: before `start`, and after `close`. */
  private watch: OutageWatch | null = null;
  private detector: OutageDetector | null = null;
  private timer: Timer | null = null;
  private tickedAtMs = LONG_AGO;
  private hasServed = false;
  private readonly granted: Grace = { heldAtMs: LONG_AGO, resumedAtMs: LONG_AGO };
  private hold: InputHold | null = null;
  /** The newest connection at the last step of the review; null before the first. */
  private lastSeenId: number | null = null;
  /** The connections after this one were opened after the outage. */
  private lastOldId = 0;
  private reviewedAtMs = LONG_AGO;
  /** The first contact with the cluster after the last pause. Until then, the clients of old connections
   *  still get no result, and may give up. */
  private rejoinedAtMs = LONG_AGO;
  /** Until when input from the time of an outage may still arrive. */
  private lateUntilMs = LONG_AGO;

  constructor(context: ServiceContext) {
    this.context = context;
    this.clock = context.options.clock;
  }

  start(watch: OutageWatch): void {
    const nowMs = this.clock.now();
    this.watch = watch;
    this.detector = new OutageDetector(this.context.view, nowMs, this.ended.bind(this));
    this.wakeLater(nowMs);
  }

  close(): void {
    this.watch = null;
    this.detector = null;
    this.timer?.cancel();
  }

  // The decisions.

  /** Must be asked before each copy of a request is appended or forwarded. A request that must never
   *  start is answered here. */
  admit(request: Request): 'starts' | 'waits' | 'refused' {
    const { sender } = request.connection;
    if (sender === undefined) return 'starts';
    if (!sender.isFenced) {
      if (!this.covers(sender)) return 'starts';
      if (!sender.hasEnded) return this.hold === null ? 'starts' : 'waits';
    }
    request.answer(sender.isFenced ? fenced : abandoned);
    return 'refused';
  }

  /** Whether all input of this client may have waited through an outage. Then the node has to notice the
   *  end of its connection. */
  covers(sender: Sender): boolean {
    return this.isOld(sender, sender.sentAtMs);
  }

  /**
   * Whether a command may be from the time of an outage, and has arrived too late for the review.
   * @param sinceMs the earliest time at which the client can have sent it
   */
  missesReview(sender: Sender, sinceMs: number, delay: 'upload' | 'retransmission'): boolean {
    if (!this.isOld(sender, sinceMs) || this.hold?.endsSoon === false) return false;
    return delay === 'upload' || this.clock.now() < this.lateUntilMs;
  }

  grace(): Readonly<Grace> {
    this.detector?.runs(this.clock.now());
    return this.granted;
  }

  /** Whether the client may have abandoned, in the last outage, input that arrived at this time. */
  private isOld(sender: Sender, timeMs: number): boolean {
    if (!sender.mayMove) return false;
    this.detector?.runs(this.clock.now());
    const endMs = Math.max(this.reviewedAtMs, this.rejoinedAtMs);
    return (this.hold !== null || timeMs <= endMs) && sender.id <= this.lastOldId;
  }

  // The events.

  /** Does the regular work if it is due. Called for events that wake the node anyway. */
  tick(nowMs: number): void {
    const { detector, watch } = this;
    if (nowMs - this.tickedAtMs < TICK_MS / 2 || detector === null || watch === null) return;
    this.tickedAtMs = nowMs;
    detector.runs(nowMs);
    if (this.context.view.leader !== null && !watch.hasRequests()) {
      detector.idles();
      this.hasServed = true;
    }
    watch.tick(nowMs);
  }

  /** Called regularly during long work. */
  worked(nowMs: number): void {
    this.detector?.works(nowMs);
  }

  /** A connection for forwarded commands has opened. */
  connected(): void {
    this.detector?.connected(this.clock.now());
  }

  /** The leader has fenced this node (forwarding/fences.ts). Nothing else shows the pause of a virtual
   *  machine whose clock stood still. */
  wasFenced(): void {
    this.detector?.runs(this.clock.now());
    this.ended('fenced', OUTAGE_MS);
  }

  /** A message of Raft has arrived. */
  heard(from: NodeId, nowMs: number): void {
    const { view } = this.context;
    if (view.role === 'leader' || view.leaderId === from) {
      this.detector?.hasContact(nowMs);
      this.rejoin();
    }
    if (view.role !== 'leader') this.tick(nowMs);
  }

  /** A request has got its result through the log. */
  served(): void {
    this.detector?.served();
    this.hasServed = true;
    this.rejoin();
  }

  private rejoin(): void {
    if (this.rejoinedAtMs === NOT_YET) this.rejoinedAtMs = this.clock.now();
  }

  /** A connection has delivered this many bytes, or its end. */
  read(sender: Sender, bytes: number): void {
    if (this.hold === null || !this.covers(sender)) return;
    if (sender.hasEnded) this.hold.extend();
    else this.hold.read(bytes);
  }

  // The review.

  private ended(cause: OutageCause, lastedMs: number): void {
    const { detector, granted, watch } = this;
    if (detector === null || watch === null) return;
    const nowMs = this.clock.now();
    if (cause === 'paused') {
      granted.resumedAtMs = nowMs;
      granted.heldAtMs = nowMs;
    }
    const { members, role, voters } = this.context.view;
    // The clients of a single node have nowhere else to write.
    if (members.length === 1) return;
    const servesWithoutContact = role === 'leader' && voters.length === 1;
    if (cause === 'paused' && !servesWithoutContact) this.rejoinedAtMs = NOT_YET;
    if (this.hold === null) {
      // Deadlines begin again only once between two results, so repeated outages make no request hang.
      if (detector.wasServedAfter(this.reviewedAtMs)) granted.heldAtMs = nowMs;
      // The wait for the first leader is a normal part of a start.
      if (this.hasServed) this.report(cause, lastedMs);
    }
    this.hold = new InputHold();
    this.lastSeenId = null;
    this.lastOldId = Number.POSITIVE_INFINITY;
    this.lateUntilMs = Math.max(this.lateUntilMs, nowMs + retransmissionMs(lastedMs));
    watch.readAhead();
    this.wakeLater(nowMs);
  }

  private report(cause: OutageCause, lastedMs: number): void {
    const durationMs = Math.round(lastedMs);
    this.reviews++;
    this.context.options.log({
      level: 'info',
      event: 'outage',
      message:
        `${CAUSE_TEXTS[cause]} for ${durationMs} ms. It discards the waiting commands of clients ` +
        'that have disconnected meanwhile, so that they undo no later write. No action is needed',
      fields: { cause, durationMs },
      change: { about: `outage ${cause}`, state: 'ended' },
    });
  }

  private step(hold: InputHold, lastId: number, nowMs: number): void {
    // Old connections may still wait in the kernel, until a step passes in which none is accepted.
    const isAccepting = lastId !== this.lastSeenId && lastId < this.lastOldId;
    this.lastSeenId = lastId;
    if (isAccepting) hold.extend();
    hold.step();
    if (!isAccepting || hold.isOver) this.lastOldId = Math.min(this.lastOldId, lastId);
    if (this.granted.heldAtMs > this.reviewedAtMs) this.granted.heldAtMs = nowMs;
    if (!hold.isOver) return;
    this.hold = null;
    this.reviewedAtMs = nowMs;
    this.context.turns.soon();
  }

  private wakeLater(nowMs: number): void {
    const { heartbeatMs } = this.context.options.raftTiming;
    const tickMs = heartbeatMs > TICK_MS ? TICK_MS : FALLBACK_TICK_MS;
    this.timer?.cancel();
    this.timer = this.clock.timer(nowMs + (this.hold === null ? tickMs : STEP_MS), this.wake);
  }

  private readonly wake = (): void => {
    const nowMs = this.clock.now();
    this.tick(nowMs);
    if (this.hold !== null) this.step(this.hold, this.watch!.lastId(), nowMs);
    this.wakeLater(nowMs);
  };
}
