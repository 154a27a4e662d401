import { byteString, bytesOf, EMPTY_BYTES, viewOf } from '../../base/bytes/bytes.ts';
import { type FeatureLevel, OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';

const BAD_FIELDS = 'bad fields';
/** Enough for the fields of every message. */
const FIRST_BUFFER_BYTES = 256;
/** The position of a field that can't be read. */
const MISSING = -1;
const WORD = 2 ** 32;

/**
 * Writes the fields of a frame, or reads them. So each frame has one function that lists its fields for
 * both directions: `fields.u64(message.term)` writes the term and returns it, or it returns the term that
 * it reads and ignores the argument. Numbers are little-endian.
 *
 * A missing or invalid field is read as zero, and so are all later ones. That makes the frame invalid,
 * unless the field was added after the first release.
 */
export class FieldStream {
  /** Why the frame that is being read is invalid; null if it isn't. */
  defect: string | null = null;
  /** Where the next field starts. */
  at = 0;
  /** The frame, up to the end of its fields. It is copied here, because a view reads and writes a
   *  number in one step, but making one for each frame would take longer. */
  private buffer = new Uint8Array(FIRST_BUFFER_BYTES);
  private view = viewOf(this.buffer);
  /** The start of `buffer`. Most messages are as long as the one before, and need no new view. */
  private lastWritten: Uint8Array = EMPTY_BYTES;
  private isReading = false;
  /** Where the next fields must end, or MISSING after an invalid one. */
  private end = FIRST_BUFFER_BYTES;
  /** While reading: the end of the added fields. */
  private addedEnd = 0;
  private receiverLevel: FeatureLevel = OLDEST_LIVE_LEVEL;
  /** The end of the fields that the first release knows, and the end of those that the receiver knows.
   *  Each is null until a field follows it. */
  private firstEnd: number | null = null;
  private sentEnd: number | null = null;

  /**
   * Starts writing a frame.
   * @param receiverLevel the feature level that the receiver has announced on this connection.
   */
  startWriting(receiverLevel: FeatureLevel): void {
    this.isReading = false;
    this.at = 0;
    this.end = this.buffer.length;
    this.receiverLevel = receiverLevel;
    this.firstEnd = null;
    this.sentEnd = null;
  }

  /** Starts reading the fields in frame[from, to). The rest of `frame` has the added ones. */
  startReading(frame: Uint8Array, from: number, to: number): void {
    if (frame.length > this.buffer.length) this.grow(frame.length);
    this.buffer.set(frame);
    this.isReading = true;
    this.at = from;
    this.end = to;
    this.addedEnd = frame.length;
    this.firstEnd = null;
    this.defect = null;
  }

  /** Marks the next fields as added ones, whose length the frame's header has. They are sent only to
   *  members of at least this level. */
  since(level: FeatureLevel): this {
    if (this.isReading && this.firstEnd === null) this.end = this.addedEnd;
    this.firstEnd ??= this.at;
    if (!this.isReading && this.receiverLevel < level) this.sentEnd ??= this.at;
    return this;
  }

  /** Whether the frame has its last, optional fields. @param value what would be written into them */
  hasOptional(value: object | undefined): boolean {
    return this.isReading ? !this.isAtEnd : value !== undefined;
  }

  /** The written fields that the receiver knows. They are valid until the next write. */
  get written(): Uint8Array {
    const length = this.sentEnd ?? this.at;
    if (this.lastWritten.length !== length) this.lastWritten = this.buffer.subarray(0, length);
    return this.lastWritten;
  }

  /** How many of the bytes that were read, or are `written`, belong to added fields. */
  get addedBytes(): number {
    return this.firstEnd === null ? 0 : (this.sentEnd ?? this.at) - this.firstEnd;
  }

  u8(value: number): number {
    const at = this.take(1);
    if (this.isReading) return at === MISSING ? 0 : this.view.getUint8(at);
    this.view.setUint8(at, value);
    return value;
  }

  u16(value: number): number {
    const at = this.take(2);
    if (this.isReading) return at === MISSING ? 0 : this.view.getUint16(at, true);
    this.view.setUint16(at, value, true);
    return value;
  }

  u32<T extends number>(value: T): T {
    const at = this.take(4);
    if (this.isReading) return (at === MISSING ? 0 : this.view.getUint32(at, true)) as T;
    this.view.setUint32(at, value, true);
    return value;
  }

  /** Writes or reads a number below 2^53. */
  u64<T extends number>(value: T): T {
    const at = this.take(8);
    if (this.isReading) return (at === MISSING ? 0 : this.safeIntegerAt(at)) as T;
    this.view.setUint32(at, value, true);
    this.view.setUint32(at + 4, value / WORD, true);
    return value;
  }

  /** Writes or reads a boolean, as a byte that must be 0 or 1. */
  flag(value: boolean): boolean {
    const byte = this.u8(value ? 1 : 0);
    if (byte > 1) this.reject();
    return byte === 1;
  }

  /** Writes or reads a byte string, preceded by its u16 length. */
  text(value: string): string {
    const bytes = this.isReading ? EMPTY_BYTES : bytesOf(value);
    return byteString(this.bytes(bytes, this.u16(bytes.length)));
  }

  /** Writes bytes, or reads a copy of `length` bytes. */
  bytes(value: Uint8Array, length: number): Uint8Array {
    const at = this.take(this.isReading ? length : value.length);
    if (this.isReading) return at === MISSING ? EMPTY_BYTES : this.buffer.slice(at, this.at);
    this.buffer.set(value, at);
    return value;
  }

  /** Whether the frame has no more fields, because its sender has an older build. */
  get isAtEnd(): boolean {
    return this.isReading && this.at === this.end;
  }

  /** Marks the field that was just read as invalid. */
  reject(reason = BAD_FIELDS): void {
    if (!this.isReading) return;
    this.end = MISSING;
    if (this.firstEnd === null) this.defect ??= reason;
  }

  /** Moves past a field of this length. @returns where it starts, or MISSING */
  private take(length: number): number {
    const { at } = this;
    if (at + length > this.end) return this.takePastEnd(length);
    this.at = at + length;
    return at;
  }

  private takePastEnd(length: number): number {
    if (this.isReading) {
      this.reject();
      return MISSING;
    }
    this.grow(this.at + length);
    this.end = this.buffer.length;
    return this.take(length);
  }

  private safeIntegerAt(at: number): number {
    const low = this.view.getUint32(at, true);
    const high = this.view.getUint32(at + 4, true);
    if (high === 0) return low;
    if (Number.isSafeInteger(low + high * WORD)) return low + high * WORD;
    this.reject();
    return 0;
  }

  private grow(length: number): void {
    const grown = new Uint8Array(2 * length);
    grown.set(this.buffer);
    this.buffer = grown;
    this.view = viewOf(grown);
    this.lastWritten = EMPTY_BYTES;
  }
}
