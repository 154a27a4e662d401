import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { Limits } from '../../base/limits.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import { Book } from '../../ledger/book.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { tryAgain } from '../../protocol/errors.ts';
import { RespParser, requestLimits } from '../../protocol/resp/request-parser.ts';
import { UNSERVED } from './table.ts';

const CAPA = ['client', 'capa'];

const beginsWith = (args: readonly Uint8Array[], words: readonly string[]): boolean =>
  words.every((word, at) => at < args.length && isWord(args[at]!, word));

/** The clients of a node that is loading its data. It knows no users yet, so it runs no command, and
 *  every client has the limits of an unauthenticated connection. */
export class LoadingPort {
  private readonly limits: Limits;
  private readonly reason: () => string;
  private readonly streams = new Set<Stream>();
  private readonly knowCodes = new WeakSet<Stream>();
  private readonly memory = new Book<Stream>();

  constructor(limits: Limits, reason: () => string) {
    this.limits = limits;
    this.reason = reason;
  }

  readonly accept = (stream: Stream): StreamHandlers => {
    const parser = new RespParser(requestLimits(this.limits));
    this.streams.add(stream);
    if (this.streams.size > this.limits.clientsMax) this.drop(stream);
    return {
      onOpen: () => {},
      onBytes: (chunk) => this.answer(stream, parser, chunk),
      onEnd: () => stream.end(),
      onDrain: () => {},
      onClose: () => this.forget(stream),
    };
  };

  /** Ends all connections, because their AUTH, SELECT or HELLO had no effect. */
  close(clock: Clock): void {
    if (this.streams.size === 0) return;
    for (const stream of this.streams) stream.end();
    clock.timer(clock.now() + this.limits.clientLingerMs, () => {
      for (const stream of this.streams) this.drop(stream);
    });
  }

  private answer(stream: Stream, parser: RespParser, chunk: Uint8Array): void {
    const { memory } = this;
    let commands = 0;
    let knowsCodes = this.knowCodes.has(stream);
    parser.feed(chunk);
    for (let item = parser.next(); item !== 'more'; item = parser.next()) {
      if (item === 'again') continue;
      if ('protocolError' in item) {
        this.drop(stream);
        return;
      }
      commands++;
      knowsCodes ||= 'args' in item && (item.inline || beginsWith(item.args, CAPA));
    }
    parser.keep();
    if (knowsCodes) this.knowCodes.add(stream);
    const isTold = UNSERVED.loading[knowsCodes ? 'codes' : 'cluster'] === 'error';
    if (isTold) stream.write(utf8Encode(`-${tryAgain(this.reason()).text}\r\n`.repeat(commands)));
    else if (commands > 0) stream.end();
    memory.set(stream, parser.heldBytes + stream.bufferedBytes);
    while (memory.bytes > this.limits.clientStrangersBytesMax) this.drop(memory.greediest!);
  }

  private drop(stream: Stream): void {
    this.forget(stream);
    stream.destroy();
  }

  private forget(stream: Stream): void {
    this.streams.delete(stream);
    this.memory.set(stream, 0);
  }
}
