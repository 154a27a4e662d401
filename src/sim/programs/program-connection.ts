import { assert } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes/bytes.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Address, Network, Stream, StreamHandlers } from '../../platform/network.ts';
import { RespReader, type RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';

interface Pipeline {
  readonly length: number;
  readonly replies: RespValue[];
  readonly timer: Timer;
  readonly done: (replies: readonly RespValue[]) => void;
}

/** How a program ends a connection. */
export type Ending =
  /** It closes its sending side, and the socket still takes replies. */
  | 'half-close'
  /** It closes the socket, so a reply that arrives later causes a reset. */
  | 'close'
  /** It resets the connection, like a killed program with unread replies. */
  | 'reset';

/** The connection of a Redis library. Unlike `RedisConnection`, it usually ends without a reset, so a
 *  node still reads all the commands before it learns of the end. */
export class ProgramConnection implements StreamHandlers {
  readonly host: string;
  readonly openedAtMs: number;
  isClosed = false;
  /** Whether the node has ended the connection on purpose. */
  wasSentAway = false;
  /** Whether the other side has ended or reset the connection. */
  wasLost = false;
  private readonly clock: Clock;
  private readonly ending: Ending;
  private readonly stream: Stream;
  private readonly reader = new RespReader();
  private pending: Pipeline | null = null;
  private isInputEnded = false;

  constructor(network: Network, clock: Clock, node: Address, ending: Ending = 'half-close') {
    this.host = node.host;
    this.openedAtMs = clock.now();
    this.ending = ending;
    this.clock = clock;
    this.stream = network.connect(node, this);
  }

  /** Sends the commands in one write, and closes the connection if they aren't all answered in time.
   *  @param done gets the replies that have arrived */
  send(commands: readonly (readonly string[])[], timeoutMs: number, done: Pipeline['done']): void {
    const timer = this.clock.timer(this.clock.now() + timeoutMs, () => this.close());
    this.pending = { length: commands.length, replies: [], timer, done };
    if (this.isClosed) this.finish();
    else this.stream.write(concatBytes(commands.map((args) => encodeRequest(args))));
  }

  /** Reads nothing for this time. */
  pauseFor(ms: number): void {
    this.stream.pause();
    this.clock.timer(this.clock.now() + ms, () => this.stream.resume());
  }

  /** Closes the sending side after a `send`, which still gets its replies. */
  endInput(): void {
    this.isInputEnded = true;
    this.stream.end();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (this.ending === 'reset') this.stream.destroy();
    else if (!this.isInputEnded) this.stream.end();
    this.finish();
  }

  private finish(): void {
    const { pending } = this;
    if (pending === null) return;
    this.pending = null;
    pending.timer.cancel();
    this.clock.soon(() => pending.done(pending.replies));
  }

  onBytes(chunk: Uint8Array): void {
    if (this.isClosed && this.ending === 'close') this.stream.destroy();
    if (this.isClosed) return;
    this.reader.feed(chunk);
    for (let reply = this.reader.next(); reply !== 'more'; reply = this.reader.next()) {
      const { pending } = this;
      assert(pending !== null && 'kind' in reply, () => 'a program got an unexpected reply');
      if (pending.replies.push(reply) === pending.length) this.finish();
    }
    this.reader.keep();
  }

  onEnd(): void {
    this.wasSentAway = !this.isClosed;
    this.onClose();
  }

  onClose(): void {
    this.wasLost ||= !this.isClosed && (!this.isInputEnded || this.pending !== null);
    this.close();
  }

  onOpen(): void {}

  onDrain(): void {}
}
