import type { Address } from '../../client/address.ts';
import type { Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { Connection } from '../../client/nodes/connection.ts';
import type { Clock } from '../../platform/clock.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';

/** The node doesn't answer, or the connection was lost. */
export class NodeGone extends Error {
  override readonly name = 'NodeGone';
}

/**
 * One connection to one node. A node keeps the snapshot of a backup for the connection that asked
 * for it, so the client library, which replaces lost connections silently, can't be used.
 */
export class NodeSession {
  readonly clock: Clock;
  private readonly connection: Connection;

  constructor({ transport }: Client, address: Address) {
    this.clock = transport.clock;
    this.connection = new Connection(transport, address, () => {});
  }

  get roundTripMs(): number {
    return this.connection.roundTripMs;
  }

  /**
   * Sends a command. @returns its reply, which may be an error.
   * @param silentMsMax if the node sends nothing for this long, the connection is closed, so that no
   *   late reply is taken for the next.
   * @throws NodeGone; ReplyError if the node refuses the login
   */
  ask(args: readonly string[], silentMsMax: number): Promise<RespValue> {
    return new Promise((resolve, reject) => {
      const check = () => {
        const leftMs = this.connection.isOpen ? silentMsMax - this.connection.silentMs() : 0;
        if (leftMs > 0) timer = this.clock.timer(this.clock.now() + Math.ceil(leftMs), check);
        else this.connection.destroy("it didn't answer in time");
      };
      let timer = this.clock.timer(this.clock.now() + silentMsMax, check);
      this.connection.send(encodeRequest(args), (outcome) => {
        timer.cancel();
        if (outcome.kind === 'reply') resolve(outcome.value);
        else if (outcome.kind === 'refused') reject(new ReplyError(outcome.reason));
        else reject(new NodeGone(outcome.reason));
      });
    });
  }

  /** Closes the connection. @param why the reason that pending calls of `ask` report. */
  close(why = 'closed'): void {
    this.connection.destroy(why);
  }
}
