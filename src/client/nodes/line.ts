import type { Clock, Timer } from '../../platform/clock.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import type { Transport } from '../transport.ts';
import type { AttemptOutcome, Connection } from './connection.ts';
import type { KnownNode } from './known-node.ts';

/** The node doesn't answer, or the connection was lost. */
export class NodeGone extends Error {
  override readonly name = 'NodeGone';
}

/**
 * A connection to one node that isn't shared, and is never replaced. It is for commands that wait at the
 * node, and for those that leave state in their connection, such as SUBSCRIBE and BACKUP BEGIN.
 */
export class Line {
  readonly node: KnownNode;
  readonly connection: Connection;
  readonly clock: Clock;

  constructor(node: KnownNode, transport: Transport) {
    this.node = node;
    this.connection = node.dial(transport);
    this.clock = transport.clock;
  }

  get roundTripMs(): number {
    return this.connection.roundTripMs;
  }

  /**
   * Sends a command. @returns its reply, which may be an error
   * @param silentMsMax as for `limitSilence`
   * @throws NodeGone; ReplyError if the node refuses the login
   */
  ask(args: readonly Argument[], silentMsMax: number): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      this.send(args, silentMsMax, (outcome) => {
        if (outcome.kind === 'reply') resolve(outcome.value);
        else if (outcome.kind === 'refused') reject(new ReplyError(outcome.reason));
        else reject(new NodeGone(outcome.reason));
      });
    });
  }

  /** `ask` with a callback, which runs before anything later on this line is read. */
  send(
    args: readonly Argument[],
    silentMsMax: number,
    done: (outcome: AttemptOutcome) => void,
  ): void {
    const limit = this.limitSilence(silentMsMax);
    this.connection.send(encodeRequest(args), (outcome) => {
      limit.cancel();
      done(outcome);
    });
  }

  /** Until it is cancelled, closes the line if the node owes a reply and sends nothing for this long. A
   *  reply may take any time while its bytes arrive. */
  limitSilence(silentMsMax: number): Timer {
    const { clock, connection } = this;
    const check = () => {
      const leftMs = silentMsMax - connection.silentMs();
      if (leftMs >= 1) timer = clock.timer(clock.now() + leftMs, check);
      else connection.destroy('the node does not answer', 'silent');
    };
    let timer = clock.timer(clock.now() + silentMsMax, check);
    return { cancel: () => timer.cancel() };
  }

  /** Closes the connection. @param why the reason that pending commands report */
  close(why = 'no longer needed'): void {
    this.connection.destroy(why);
  }
}
