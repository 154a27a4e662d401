import { loginRequest } from '../../client/nodes/login.ts';
import type { Login } from '../../client/transport.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Network } from '../../platform/network.ts';
import {
  CommandConnection,
  type PipelinedCommand,
} from '../../protocol/resp/command-connection.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';

/** The result of a command: its reply, `unsent` if the node never got it, or `lost` if it may have. */
export type Answer = RespValue | 'unsent' | 'lost';

interface Question extends PipelinedCommand {
  readonly done: (answer: Answer) => void;
}

/**
 * A connection of an ordinary Redis client. It doesn't say that it understands REDIRECT, so a
 * follower answers MOVED or forwards its commands.
 */
export class RedisConnection extends CommandConnection<Question> {
  /** @param login the user and password; with null, the connection acts as the user `default` */
  constructor(network: Network, clock: Clock, address: Address, login: Login | null = null) {
    super(network, clock, address, () => (login === null ? [] : [loginRequest(login)]));
  }

  ask(args: readonly string[], done: (answer: Answer) => void): void {
    if (this.isClosed) done('unsent');
    else this.enqueue({ command: encodeRequest(args), isSent: false, done });
  }

  /** Closes the connection. Every unanswered command ends as `unsent` or `lost`. */
  close(): void {
    this.destroy('closed by the client');
  }

  protected override onHandshakeReply(reply: RespValue): boolean {
    return reply.kind !== 'error';
  }

  protected override replied({ done }: Question, reply: RespValue): void {
    done(reply);
  }

  protected override ended(questions: readonly Question[]): void {
    for (const { done, isSent } of questions) done(isSent ? 'lost' : 'unsent');
  }
}
