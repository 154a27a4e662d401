import { copyBytes, EMPTY_BYTES, readU32, writeU32 } from '../../base/bytes/bytes.ts';

/** The kinds of frames. Each has a head, `kind u8 · link u32 · value u32`. Only `Data` has a body. */
export const Frame = {
  /** The gateway opens a link with this number. */
  Open: 1,
  /** `value` bytes of the link follow. */
  Data: 2,
  /** The sender has no more bytes for the link. */
  End: 3,
  /** The sender has closed the link in both directions. */
  Reset: 4,
  /** The link's reader has taken `value` more bytes. With the value 0, it stalls, or ends its stall. */
  Credit: 5,
  /** From now on, all links together may borrow `value` bytes beyond their windows. */
  Offer: 6,
  /** Asks for a `Pong` with the same value. The value is the length of the preceding piece, or 0. */
  Ping: 7,
  Pong: 8,
  /** The node is reading, or is busy with a long command. */
  Heartbeat: 9,
} as const;

export type FrameKind = (typeof Frame)[keyof typeof Frame];

export const HEAD_BYTES = 9;
/** The link number in frames that concern the whole trunk. */
export const NO_LINK = 0;
/** The most bytes in one `Data` frame. Longer writes are split into *pieces* of this size. */
export const PIECE_BYTES: number = 16 * 1024;
/** A link may always send this many bytes before it has to wait for a `Credit`. */
export const WINDOW_BYTES: number = 2 * PIECE_BYTES;
/** Beyond its window, one link may use this share of the offered memory that is still free. */
export const BORROWED_SHARE: number = 1 / 4;

/** A block is twice as long as the last write, within these bounds. */
const BLOCK_BYTES_MIN = 1024;
const BLOCK_BYTES_MAX = 64 * 1024;
/** Longer data is passed on without a copy. */
const COPIED_BYTES_MAX = 4096;

/** Collects the frames of one write. Bytes that `take` has returned are never changed. */
export class FrameWriter {
  /** The number of bytes that `take` will return. */
  length = 0;
  private parts: Uint8Array[] = [];
  /** The bytes that follow `parts` are block[start, end). */
  private block: Uint8Array = EMPTY_BYTES;
  private start = 0;
  private end = 0;
  private lastLength = 0;

  head(kind: FrameKind, link: number, value: number): void {
    this.reserve(HEAD_BYTES);
    const { block, end } = this;
    block[end] = kind;
    writeU32(block, end + 1, link);
    writeU32(block, end + 5, value);
    this.end += HEAD_BYTES;
    this.length += HEAD_BYTES;
  }

  /** Adds bytes[from, to), which must not change afterwards. */
  data(bytes: Uint8Array, from: number, to: number): void {
    const length = to - from;
    this.length += length;
    if (length > COPIED_BYTES_MAX) {
      this.endPart();
      this.parts.push(bytes.subarray(from, to));
      return;
    }
    this.reserve(length);
    if (length === bytes.length) this.block.set(bytes, this.end);
    else copyBytes(bytes, from, to, this.block, this.end);
    this.end += length;
  }

  take(): readonly Uint8Array[] {
    this.endPart();
    const { parts } = this;
    this.parts = [];
    this.lastLength = this.length;
    this.length = 0;
    return parts;
  }

  private endPart(): void {
    if (this.end > this.start) this.parts.push(this.block.subarray(this.start, this.end));
    this.start = this.end;
  }

  private reserve(bytes: number): void {
    if (this.end + bytes <= this.block.length) return;
    this.endPart();
    const usualBytes = Math.min(2 * Math.max(this.lastLength, this.length), BLOCK_BYTES_MAX);
    this.block = new Uint8Array(Math.max(BLOCK_BYTES_MIN, usualBytes, bytes));
    this.start = 0;
    this.end = 0;
  }
}

export interface FrameHandlers {
  /** Gets each frame's head, even if its kind is unknown. @returns false to stop reading after it */
  onHead(kind: number, link: number, value: number): boolean;
  /** A part of the last `Data` frame. It is only valid until this returns. */
  onData(bytes: Uint8Array): void;
}

/** Splits a connection's bytes into frames. It passes data on as it arrives, and buffers only a head. */
export class FrameReader {
  private readonly handlers: FrameHandlers;
  private readonly head = new Uint8Array(HEAD_BYTES);
  private headBytes = 0;
  private dataBytesLeft = 0;

  constructor(handlers: FrameHandlers) {
    this.handlers = handlers;
  }

  /** @returns how many bytes were read: all, unless `onHead` has returned false */
  read(chunk: Uint8Array): number {
    const { length } = chunk;
    let at = 0;
    while (at < length) {
      if (this.dataBytesLeft > 0) {
        const from = at;
        at = Math.min(length, from + this.dataBytesLeft);
        this.dataBytesLeft -= at - from;
        this.handlers.onData(chunk.subarray(from, at));
      } else if (this.headBytes === 0 && at + HEAD_BYTES <= length) {
        at += HEAD_BYTES;
        if (!this.readHead(chunk, at - HEAD_BYTES)) break;
      } else {
        const to = Math.min(length, at + HEAD_BYTES - this.headBytes);
        this.headBytes = copyBytes(chunk, at, to, this.head, this.headBytes) % HEAD_BYTES;
        at = to;
        if (this.headBytes === 0 && !this.readHead(this.head, 0)) break;
      }
    }
    return at;
  }

  private readHead(bytes: Uint8Array, at: number): boolean {
    const kind = bytes[at] ?? 0;
    const value = readU32(bytes, at + 5);
    if (kind === Frame.Data) this.dataBytesLeft = value;
    return this.handlers.onHead(kind, readU32(bytes, at + 1), value);
  }
}
