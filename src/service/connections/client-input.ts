import type { Limits } from '../../base/limits.ts';
import type { Stream } from '../../platform/network.ts';
import { type FitsMemory, RespParser, requestLimits } from '../../protocol/resp/request-parser.ts';
import { HEAP } from '../requests/heap-use.ts';
import type { RefusalWindow } from '../requests/refusal-window.ts';
import { InputBacklog } from './memory/input-backlog.ts';

interface Node {
  readonly limits: Limits;
  readonly clients: { readonly ledger: { readonly takesRequest: FitsMemory } };
}

/** Where the next bytes of a client go. Each state may follow any other. */
type Flow =
  /** To the parser, after the backlog if there is one. */
  | 'parsing'
  /** To the backlog: no command runs, but the node reads ahead (read-ahead.ts). */
  | 'buffering'
  /** They stay in the kernel. */
  | 'stopped';

/** The bytes that a client has sent, until they are commands. */
export class ClientInput {
  private readonly stream: Stream;
  private readonly parser: RespParser;
  private readonly window: RefusalWindow;
  /** The input that follows the parser's; null if there is none. */
  private backlog: InputBacklog | null = null;
  private flow: Flow = 'parsing';
  private isAtEnd = false;
  /** What the parser held before `release`. */
  private releasedBytes = 0;

  constructor(stream: Stream, { clients, limits }: Node, window: RefusalWindow) {
    this.stream = stream;
    this.parser = new RespParser(requestLimits(limits), clients.ledger.takesRequest);
    this.window = window;
  }

  get isPaused(): boolean {
    return this.flow !== 'parsing';
  }

  /** Whether the client has closed its side. */
  get hasEnded(): boolean {
    return this.isAtEnd;
  }

  get hasBacklog(): boolean {
    return this.backlog !== null;
  }

  get backlogBytes(): number {
    return this.backlog?.bytes ?? 0;
  }

  get unparsedBytes(): number {
    return this.parser.unread + this.backlogBytes;
  }

  /** The unparsed bytes; null if they don't begin with a request. */
  peek(): Uint8Array[] | null {
    const { rest } = this.parser;
    return rest && [rest, ...(this.backlog?.peek() ?? [])];
  }

  /** See `RespParser.expectedBytes`. */
  get expectedBytes(): number {
    return this.parser.expectedBytes;
  }

  get heldBytes(): number {
    const parserBytes = this.parser.heldBytes || this.releasedBytes;
    return parserBytes + (this.backlog?.heldBytes ?? 0) + (this.stream.heldBytes ?? 0);
  }

  get heapBytes(): number {
    return this.parser.argumentsRead * HEAP.offsets;
  }

  /**
   * Takes a chunk, which must stay valid until `keep`.
   * @param hasNext whether an earlier command is parsed, but hasn't been dispatched yet
   */
  push(chunk: Uint8Array, nowMs: number, hasNext: boolean): void {
    this.window.received(nowMs, hasNext || this.unparsedBytes > 0);
    if (this.isPaused) this.backlog ??= new InputBacklog();
    if (this.backlog === null) this.parser.feed(chunk);
    else this.backlog.push(chunk);
  }

  next(): ReturnType<RespParser['next']> {
    this.releasedBytes = 0;
    return this.parser.next();
  }

  /** Copies the rest of the last chunk. */
  keep(): void {
    this.parser.keep(this.flow === 'stopped');
  }

  /** Frees the input if it has all been parsed. It still counts as held until more is parsed, in place of
   *  the requests that were made from it. */
  release(): void {
    this.releasedBytes = this.parser.heldBytes || this.releasedBytes;
    this.parser.release();
  }

  /** Gives the parser the next block of the backlog. @returns false if there is none */
  feedBacklog(): boolean {
    if (this.backlog === null) return false;
    this.parser.feed(this.backlog.shift());
    if (this.backlog.bytes === 0) this.dropBacklog();
    return true;
  }

  dropBacklog(): void {
    this.backlog = null;
  }

  end(): void {
    this.isAtEnd = true;
  }

  enter(flow: Flow): void {
    const before = this.flow;
    if (flow === before) return;
    this.flow = flow;
    if (before === 'stopped') this.stream.resume();
    else if (flow === 'stopped') {
      this.window.paused();
      this.stream.pause();
    }
  }
}
