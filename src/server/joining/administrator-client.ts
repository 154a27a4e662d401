import { type Argument, Client, type ClientOptions } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import type { Transport } from '../../client/transport.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

const hasCode = (error: unknown, code: string): boolean =>
  error instanceof ReplyError && error.replyCode === code;

/**
 * The client with which a node changes its cluster. It logs in if the transport has a user. An older
 * cluster may not have this user, and be open to everybody. So after a refused login, it tries again
 * without one.
 */
export class AdministratorClient {
  private readonly transport: Transport;
  private readonly options: ClientOptions;
  private client: Client;
  private hasLogin: boolean;

  constructor(transport: Transport, options: ClientOptions) {
    this.transport = transport;
    this.options = options;
    this.client = new Client(transport, options);
    this.hasLogin = Boolean(transport.login);
  }

  /** Sends a command to the cluster. Throws as `Client.command` does. */
  command(args: readonly Argument[]): Promise<RespValue> {
    return this.ask((client) => client.command(args));
  }

  /** Sends a command to one node, only once. Throws as `Client.commandTo` does. */
  commandTo(node: string, args: readonly string[]): Promise<RespValue> {
    return this.ask((client) => client.commandTo(node, args));
  }

  close(): void {
    this.client.close();
  }

  private async ask(send: (client: Client) => Promise<RespValue>): Promise<RespValue> {
    try {
      return await send(this.client);
    } catch (error) {
      if (!this.hasLogin || !hasCode(error, 'WRONGPASS')) throw error;
      const open = new Client({ ...this.transport, login: null }, this.options);
      try {
        const reply = await send(open);
        this.client.close();
        this.client = open;
        this.hasLogin = false;
        return reply;
      } catch (other) {
        open.close();
        throw hasCode(other, 'NOAUTH') ? error : other;
      }
    }
  }
}
