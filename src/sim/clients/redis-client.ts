import type { Outcome } from '../../client/outcome.ts';
import type { Login } from '../../client/transport.ts';
import type { Address, Network } from '../../platform/network.ts';
import { errorCode, NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import type { SimClock } from '../platform/clock.ts';
import { type Answer, RedisConnection } from './redis-connection.ts';

/**
 * An ordinary Redis client with one command at a time. It keeps to one node as long as that answers,
 * follows MOVED, and never sends a command twice.
 */
export class RedisClient {
  private readonly network: Network;
  private readonly clock: SimClock;
  private readonly nodes: readonly Address[];
  private at = 0;
  private readonly onReply: (from: Address) => void;
  private readonly login: Login | null;
  private connection: RedisConnection | null = null;

  constructor(
    network: Network,
    clock: SimClock,
    nodes: readonly Address[],
    onReply: (from: Address) => void,
    login: Login | null = null,
  ) {
    this.login = login;
    this.network = network;
    this.clock = clock;
    this.nodes = nodes;
    this.onReply = onReply;
  }

  /** Sends a command. @param done called exactly once with the outcome, but never before this returns. */
  submit(args: readonly string[], deadlineMs: number, done: (outcome: Outcome) => void): void {
    const connection = this.connected();
    const timer = this.clock.timer(this.clock.now() + deadlineMs, () => connection.close());
    connection.ask(args, (answer) => {
      timer.cancel();
      // The callback is deferred, because a lost connection reports its outcome while it is still
      // closing, and the callback may send the next command at once.
      this.clock.soon(() => done(this.outcomeOf(answer)));
    });
  }

  private connected(): RedisConnection {
    if (this.connection === null || this.connection.isClosed) {
      this.connection = new RedisConnection(
        this.network,
        this.clock,
        this.nodes[this.at]!,
        this.login,
      );
    }
    return this.connection;
  }

  private outcomeOf(answer: Answer): Outcome {
    if (answer === 'unsent' || answer === 'lost') {
      this.moveTo((this.at + 1) % this.nodes.length);
      const reason = 'the connection was lost';
      return { kind: answer === 'lost' ? 'unknown' : 'unavailable', reason };
    }
    if (answer.kind !== 'error') {
      this.onReply(this.nodes[this.at]!);
      return { kind: 'reply', value: answer };
    }
    const { text } = answer;
    const code = errorCode(text);
    if (code === 'UNKNOWN') return { kind: 'unknown', reason: text };
    if (!NOT_APPLIED_CODES.has(code)) return { kind: 'refused', text };
    if (code === 'MOVED') this.moveTo(placeOf(this.nodes, text));
    return { kind: 'unavailable', reason: text };
  }

  private moveTo(node: number): void {
    this.connection?.close();
    this.connection = null;
    this.at = node;
  }
}

/** The position of the node that an error like `MOVED 1234 n2:7001` names. */
export function placeOf(nodes: readonly Address[], moved: string): number {
  const address = moved.slice(moved.lastIndexOf(' ') + 1);
  return Math.max(
    0,
    nodes.findIndex(({ host, port }) => address === `${host}:${port}`),
  );
}
