import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import type { RespValue } from '../../../../src/protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../../../src/protocol/resp/request-writer.ts';
import { readReplies } from '../../../protocol/raw-replies.ts';
import type { Endpoint } from '../../endpoint.ts';

const textOf = (value: RespValue | undefined): string =>
  value?.kind === 'bulk' ? Buffer.from(value.bytes).toString() : '';

/** A subscriber without a library, so nothing reconnects it. */
export class RawSubscriber {
  /** Its messages of the channel `numbers`. */
  readonly heard: number[] = [];
  /** Everything else that it has got after its confirmations, apart from other channels' messages. */
  readonly unexpected: string[] = [];
  readonly socket: Socket;
  /** The channel whose messages are 1, 2, 3 and so on. */
  private readonly numbers: string;
  private readonly waiting: ((reply: RespValue | null) => void)[] = [];
  private readonly messageKind: 'array' | 'push';

  /** Resolves when both channels are confirmed. */
  static async open(
    gateway: Endpoint,
    protocol: 2 | 3,
    numbers: string,
    other: string,
  ): Promise<RawSubscriber> {
    const subscriber = new RawSubscriber(await gateway.dial(), protocol, numbers);
    if (protocol === 3) assert.equal((await subscriber.ask('HELLO', '3'))?.kind, 'map');
    for (const channel of [numbers, other])
      assert.equal((await subscriber.ask('SUBSCRIBE', channel))?.kind, subscriber.messageKind);
    return subscriber;
  }

  private constructor(socket: Socket, protocol: 2 | 3, numbers: string) {
    this.numbers = numbers;
    this.messageKind = protocol === 2 ? 'array' : 'push';
    this.socket = socket
      .on(
        'data',
        readReplies((reply) => this.onReply(reply)),
      )
      .on('error', () => {})
      .on('close', () => {
        for (const resolve of this.waiting.splice(0)) resolve(null);
      });
  }

  /** @returns null if the connection closes first */
  ask(...words: string[]): Promise<RespValue | null> {
    if (this.socket.closed) return Promise.resolve(null);
    this.socket.write(encodeRequest(words));
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  private onReply(value: RespValue): void {
    const [word, channel, text] = value.kind === this.messageKind ? value.items.map(textOf) : [];
    if (word === 'message') {
      if (channel === this.numbers) this.heard.push(Number(text));
    } else if (this.waiting.length > 0) this.waiting.shift()!(value);
    else this.unexpected.push(`${value.kind} ${word}`);
  }
}
