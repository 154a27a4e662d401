import type { Socket } from 'node:net';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { InputBuffer } from '../../src/protocol/resp/input-buffer.ts';
import { encodeRequests } from '../../src/protocol/resp/request-writer.ts';
import { splitReplies } from '../protocol/raw-replies.ts';

/** The words of a request. A string has one character for each byte. */
type Request = readonly (string | Uint8Array)[];

const wordBytes = (word: Request[number]) => (typeof word === 'string' ? bytesOf(word) : word);

/** A connection to a node, a gateway or Redis that returns the bytes of each reply. */
export class RawLink {
  private readonly socket: Socket;
  /** Has the start of an incomplete reply. A copy for each chunk would pause the reader for seconds. */
  private readonly input = new InputBuffer();
  private readonly replies: Buffer[] = [];
  private wanted = 0;
  private done: (replies: Buffer[]) => void = () => {};

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => this.read(chunk));
  }

  /** Sends a pipeline, and waits for one reply to each request. */
  ask(requests: readonly Request[]): Promise<Buffer[]> {
    if (requests.length === 0) return Promise.resolve([]);
    this.wanted = requests.length;
    return new Promise((resolve) => {
      this.done = resolve;
      this.send(requests);
    });
  }

  /** Like `ask`, for one request. The text has one character for each byte. */
  async askText(request: Request): Promise<string> {
    return Buffer.concat(await this.ask([request])).toString('latin1');
  }

  /** Sends a pipeline without waiting. The replies stay in `heard`. */
  send(requests: readonly Request[]): void {
    this.socket.write(encodeRequests(requests.map((words) => words.map(wordBytes))));
  }

  /** All bytes that neither `ask` nor `takeHeard` has returned, one character for each. */
  get heard(): string {
    return Buffer.concat([...this.replies, this.unread]).toString('latin1');
  }

  /** The complete replies that no `ask` has waited for, such as messages. */
  takeHeard(): Buffer[] {
    return this.replies.splice(0);
  }

  close(): void {
    this.socket.destroy();
  }

  private get unread(): Buffer {
    const { at, bytes, end } = this.input;
    return Buffer.from(bytes.buffer, bytes.byteOffset + at, end - at);
  }

  private read(chunk: Buffer): void {
    this.input.feed(chunk);
    for (const reply of splitReplies(this.unread)) {
      this.replies.push(reply);
      this.input.at += reply.length;
    }
    if (this.wanted === 0 || this.replies.length < this.wanted) return;
    this.wanted = 0;
    this.done(this.takeHeard());
  }
}
