import { concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { batchOf } from '../import/found.ts';
import { Crc64 } from './crc64.ts';

/*
 * Decoders are generators: one that lacks bytes yields MORE, and resumes when the next chunk has arrived.
 * So decoders buffer at most one chunk, and wait only between chunks.
 */

export const MORE = Symbol('more bytes are needed');

/** A decoder that returns one value. */
export type Reading<T> = Generator<typeof MORE, T, void>;
/** A decoder that yields several values. */
export type ReadingEach<T> = Generator<T | typeof MORE, void, void>;

/** Thrown when the input can't be decoded. The message doesn't include the position in the input. */
export class MalformedInput extends Error {
  override readonly name = 'MalformedInput';
}

/** Compares what was read with the count that the input states. @throws MalformedInput */
export function checkCount(what: string, items: string, found: number, stated: number): void {
  if (found === stated) return;
  throw new MalformedInput(`${what} has ${found} ${items}, but says that it has ${stated}`);
}

/** A reader for bytes that arrive in chunks. */
export class ByteInput {
  private chunk: Uint8Array = EMPTY_BYTES;
  /** The position of the next byte in the current chunk. */
  private at = 0;
  private hasEnded = false;
  /** The number of bytes in earlier chunks. */
  private before = 0;
  /** The position in the current chunk up to which the bytes are included in the checksum. */
  private summedTo = 0;
  private readonly crc = new Crc64();

  /** How many bytes have been read. */
  get position(): number {
    return this.before + this.at;
  }

  /** The CRC-64 of all bytes that have been read, as Redis writes it. */
  get checksum(): Uint8Array {
    this.sumUp();
    return this.crc.bytes;
  }

  /** Reads a length of one byte, and then that many bytes.
   *  @returns null, without reading, if the length is above `bytesMax` or bytes are missing */
  shortText(bytesMax: number): Uint8Array | null {
    const length = this.chunk[this.at];
    if (length === undefined || length > bytesMax || this.at + length >= this.chunk.length)
      return null;
    this.at++;
    return this.pass(length);
  }

  *isAtEnd(): Reading<boolean> {
    while (this.at === this.chunk.length && !this.hasEnded) yield MORE;
    return this.at === this.chunk.length;
  }

  *byte(): Reading<number> {
    while (this.at === this.chunk.length) yield this.more();
    return this.chunk[this.at++]!;
  }

  /** Reads this many bytes. Memory grows only with the bytes that really arrive, so a corrupt length is
   *  harmless. The result may share its memory with other results. */
  *take(length: number): Reading<Uint8Array> {
    if (length <= this.chunk.length - this.at) return this.pass(length);
    const parts: Uint8Array[] = [];
    for (let left = length; left > 0; left -= parts.at(-1)!.length) {
      while (this.at === this.chunk.length) yield this.more();
      parts.push(this.pass(left));
    }
    return concatBytes(parts);
  }

  *skip(length: number): Reading<void> {
    for (let left = length; left > 0; left -= this.pass(left).length)
      while (this.at === this.chunk.length) yield this.more();
  }

  /** Runs a decoder, feeds it chunks whenever it needs more bytes, and yields what it has decoded
   *  from each. */
  async *each<T>(
    items: ReadingEach<T>,
    chunks: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<readonly T[], void> {
    const iterator = chunks[Symbol.asyncIterator]();
    for (let isDone = false; ; this.add(await iterator.next())) {
      yield* batchOf<T>((batch) => {
        let next = items.next();
        for (; next.done !== true && next.value !== MORE; next = items.next())
          batch.push(next.value);
        isDone = next.done === true;
      });
      if (isDone) return;
    }
  }

  private add({ done, value }: IteratorResult<Uint8Array>): void {
    this.sumUp();
    this.before += this.chunk.length;
    this.hasEnded = done === true;
    const chunk = done === true ? EMPTY_BYTES : value;
    // The chunk is viewed as a plain Uint8Array, because slices of a Buffer take longer to create.
    this.chunk = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    this.at = 0;
    this.summedTo = 0;
  }

  /** Consumes up to this many bytes of the current chunk, and returns them. */
  private pass(length: number): Uint8Array {
    const part = this.chunk.subarray(this.at, this.at + length);
    this.at += part.length;
    return part;
  }

  private more(): typeof MORE {
    if (this.hasEnded) throw new MalformedInput('it ends early');
    return MORE;
  }

  private sumUp(): void {
    this.crc.add(this.chunk.subarray(this.summedTo, this.at));
    this.summedTo = this.at;
  }
}
