import { byteString } from '../../base/bytes/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { errorCode } from '../../protocol/errors.ts';
import type { Connection } from '../nodes/connection.ts';
import type { Nodes } from '../nodes/nodes.ts';
import { Chain, ChainedCommand, OPEN_CHAIN } from '../requests/chain.ts';
import { Read } from '../requests/read.ts';
import type { Sessions, Write } from '../requests/write.ts';

/** The limit for the commands in flight and their expected replies. They share a slow link, and their
 *  timeouts run meanwhile. */
const IN_FLIGHT_BYTES_MAX = 32 * 1024;
/** Too few longer commands or replies would fit together to save a round trip. */
export const CHAINED_BYTES_MAX = 8 * 1024;
/** Each failure wastes the commands in flight and a session, so the pause after it doubles. */
const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 60_000;

/**
 * Provides a client's chain (requests/chain.ts). A chain only saves round trips. So it is opened when it
 * is first wanted, and dropped after any failure, and meanwhile commands wait for each other instead.
 */
export class Chains {
  private readonly clock: Clock;
  private readonly nodes: Nodes;
  private readonly sessions: Sessions;
  /** Only this class changes it. */
  current: Chain | null = null;
  /** No chain is opened before this time; Infinity while one is being opened. */
  private openAtMs = Number.NEGATIVE_INFINITY;
  private pauseMs = PAUSE_MIN_MS;
  private inFlightBytes = 0;
  /** The chain whose command has ended last, until it is released. */
  private used: Chain | null = null;

  constructor(clock: Clock, nodes: Nodes, sessions: Sessions) {
    this.clock = clock;
    this.nodes = nodes;
    this.sessions = sessions;
  }

  /**
   * Makes the next command of the chain. Call `ended` for it.
   * @param bytes of the command and its expected reply
   * @returns null if there is no chain or no room
   */
  add(connection: Connection, request: Read | Write, bytes: number): ChainedCommand | null {
    if (bytes > CHAINED_BYTES_MAX || this.inFlightBytes + bytes > IN_FLIGHT_BYTES_MAX) return null;
    const { current } = this;
    const nowMs = this.clock.now();
    if (current === null || !current.session.isUsable(nowMs)) {
      if (nowMs >= this.openAtMs && this.sessions.isOpen) this.open(connection);
      return null;
    }
    current.session.usedAtMs = nowMs;
    this.inFlightBytes += bytes;
    return new ChainedCommand(this.sessions, current, request.args, request instanceof Read);
  }

  ended({ chain }: ChainedCommand, bytes: number, hasFailed: boolean): void {
    this.inFlightBytes -= bytes;
    this.used = chain;
    if (hasFailed && chain === this.current) this.pause();
  }

  /** Frees the stored replies of an idle chain, because gateways need the same room. */
  releaseIfIdle(): void {
    if (this.used === null || this.inFlightBytes > 0) return;
    const request = this.used.release();
    this.used = null;
    if (request !== null) this.nodes.leaderConnection()?.send(request, () => {});
  }

  private open(connection: Connection): void {
    this.current = null;
    this.openAtMs = Number.POSITIVE_INFINITY;
    connection.send(OPEN_CHAIN, (outcome) => {
      const nowMs = this.clock.now();
      this.openAtMs = nowMs;
      const reply = outcome.kind === 'reply' ? outcome.value : null;
      // A cluster that is too old stays so for a while.
      if (reply?.kind === 'error' && errorCode(reply.text) === 'ERR') this.pauseMs = PAUSE_MAX_MS;
      if (reply?.kind === 'bulk') this.current = new Chain(byteString(reply.bytes), nowMs);
      else this.pause();
    });
  }

  private pause(): void {
    const nowMs = this.clock.now();
    if (nowMs > this.openAtMs + PAUSE_MAX_MS) this.pauseMs = PAUSE_MIN_MS;
    this.current = null;
    this.openAtMs = nowMs + this.pauseMs;
    this.pauseMs = Math.min(2 * this.pauseMs, PAUSE_MAX_MS);
  }
}
