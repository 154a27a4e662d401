import { utf8Decode } from '../../base/bytes/utf8.ts';
import { loginRequest } from '../../client/nodes/login.ts';
import type { Transport } from '../../client/transport.ts';
import type { TrafficReply } from '../../page/live-cluster.ts';
import type { Address } from '../../platform/network.ts';
import { errorCode } from '../../protocol/errors.ts';
import {
  CommandConnection,
  type PipelinedCommand,
} from '../../protocol/resp/command-connection.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';

/** The errors by which a gateway says what became of a command. Any other is the command's own. */
const OUTCOMES: ReadonlyMap<string, TrafficReply['outcome']> = new Map([
  ['LOADING', 'unavailable'],
  ['UNKNOWN', 'unknown'],
]);

interface Command extends PipelinedCommand {
  readonly resolve: (reply: TrafficReply) => void;
}

export interface Subscriber {
  onMessage(text: string): void;
  onClose(): void;
}

/**
 * A connection to a gateway, like that of the simplest Redis program: it has no timeout, knows no other
 * address, and never sends a command again. So the live page shows what the gateway alone achieves.
 */
export class GatewayConnection extends CommandConnection<Command> {
  private readonly subscriber: Subscriber | null;
  /** The error reply to the login; null unless it was refused. */
  private refusal: RespValue | null = null;

  /** @param subscriber null for a connection that doesn't subscribe */
  constructor(transport: Transport, address: Address, subscriber: Subscriber | null = null) {
    const { clock, login, network } = transport;
    super(network, clock, address, () => (login ? [loginRequest(login)] : []));
    this.subscriber = subscriber;
  }

  /** Sends a command. The promise never rejects. The connection must not be closed. */
  send(words: readonly string[]): Promise<TrafficReply> {
    const command = encodeRequest(words);
    return new Promise((resolve) => this.enqueue({ command, isSent: false, resolve }));
  }

  close(): void {
    this.destroy('the page has closed the connection');
  }

  protected override onHandshakeReply(reply: RespValue): boolean {
    if (reply.kind === 'error') this.refusal = reply;
    return this.refusal === null;
  }

  protected override pushed(reply: RespValue): boolean {
    if (this.subscriber === null) return false;
    const [kind, , text = ''] = stringsIn(reply);
    if (kind === 'message') this.subscriber.onMessage(text);
    return kind === 'message';
  }

  protected override replied({ resolve }: Command, reply: RespValue): void {
    resolve(trafficReply(reply));
  }

  protected override ended(commands: readonly Command[], reason: string): void {
    for (const { isSent, resolve } of commands) {
      if (this.refusal !== null) resolve(trafficReply(this.refusal));
      else resolve({ outcome: isSent ? 'unknown' : 'unavailable', text: reason, strings: [] });
    }
    this.subscriber?.onClose();
  }
}

function trafficReply(reply: RespValue): TrafficReply {
  if (reply.kind !== 'error') return { outcome: 'ok', text: '', strings: stringsIn(reply) };
  return { outcome: OUTCOMES.get(errorCode(reply.text)) ?? 'error', text: reply.text, strings: [] };
}

function stringsIn(reply: RespValue): readonly string[] {
  if ('items' in reply) return reply.items.flatMap(stringsIn);
  return 'bytes' in reply ? [utf8Decode(reply.bytes)] : [];
}
