import type { Clock } from '../../platform/clock.ts';
import type { Connection } from './connection.ts';
import type { KnownNode } from './known-node.ts';

/** A node whose reply has been pending for this long gets no reads that other nodes can answer. */
const SLOW_MS = 100;
/** How long the list of nodes that can answer reads is reused. */
const VALID_MS = 20;
/** A node is near if its round trip is at most this factor times the shortest one, plus `NEAR_MS`. That
 *  includes the other zones of a region, but no other region. */
const NEAR_FACTOR = 1.5;
const NEAR_MS = 5;
/** How often a distant node is measured again. It may only have been busy. */
const MEASURE_MS = 1000;
const NO_NAMES: ReadonlySet<string> = new Set();

const isPrompt = (connection: Connection | null | undefined): connection is Connection =>
  connection?.isOpen === true && connection.silentMs() < SLOW_MS && !connection.isNodeBusy;

/** Shares the reads that any node can answer among the members that answer about as quickly as the
 *  best. Members that aren't connected are dialled in the meantime. */
export class Readers {
  private readonly clock: Clock;
  private readonly members: () => readonly KnownNode[];
  private reads = 0;
  /** The nodes that get reads, and until when the client relies on that. */
  private cached: readonly KnownNode[] = [];
  private cachedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, members: () => readonly KnownNode[]) {
    this.clock = clock;
    this.members = members;
  }

  /** The connection for the next read; null if the read has to search for a node. */
  next(): Connection | null {
    const nowMs = this.clock.now();
    if (nowMs >= this.cachedUntilMs) {
      this.cachedUntilMs = nowMs + VALID_MS;
      this.cached = this.nearest(NO_NAMES);
    }
    const node = this.cached[this.reads++ % this.cached.length];
    return isPrompt(node?.connection) && nowMs >= node.avoidedUntilMs ? node.connection : null;
  }

  /** The next node for a read that searches; null if none of the others is ready. */
  choose(tried: ReadonlySet<string>): KnownNode | null {
    const ready = this.nearest(tried);
    return ready.length === 0 ? null : ready[this.reads++ % ready.length]!;
  }

  private nearest(tried: ReadonlySet<string>): readonly KnownNode[] {
    const nowMs = this.clock.now();
    const ready = this.members().filter(
      (node) => !tried.has(node.name) && nowMs >= node.avoidedUntilMs && isPrompt(node.connect()),
    );
    const bestMs = Math.min(...ready.map(({ connection }) => connection!.roundTripMs));
    return ready.filter((node) => {
      const isNear = node.connection!.roundTripMs <= NEAR_FACTOR * bestMs + NEAR_MS;
      if (!isNear && nowMs - node.probedAtMs >= MEASURE_MS) node.probe('members');
      return isNear;
    });
  }
}
