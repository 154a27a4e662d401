import { type ByteReader, ByteWriter } from '../../base/bytes.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../../base/feature-level.ts';

const BAD_FIELDS = 'bad fields';

/**
 * Writes the fields of a frame, or reads them. So each frame has one function that lists its fields for
 * both directions: `fields.u64(message.term)` writes the term and returns it, or it returns the term that
 * it reads and ignores the argument.
 */
export class FieldStream {
  /** The bytes that were written. */
  readonly out = new ByteWriter();
  /** The frame that is being read; null while fields are written. */
  private from: ByteReader | null = null;
  private added: ByteReader | null = null;
  private receiverLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** Two positions in the written bytes: the end of the fields that the first release knows, and the end
   *  of those that the receiver knows. Null means that all fields are known. */
  private firstEnd: number | null = null;
  private sentEnd: number | null = null;
  /** The reason that is reported if reading the frame has failed. */
  defect: string = BAD_FIELDS;

  /**
   * Starts writing a frame.
   * @param receiverLevel the feature level that the receiver has announced on this connection.
   */
  startWriting(receiverLevel: FeatureLevel): void {
    this.out.clear();
    this.from = null;
    this.receiverLevel = receiverLevel;
    this.firstEnd = null;
    this.sentEnd = null;
  }

  /**
   * Starts reading a frame.
   * @param added the fields that were added after the first release. Where their bytes are missing or
   *   invalid, zeros are read.
   */
  startReading(from: ByteReader, added: ByteReader): void {
    this.from = from;
    this.added = added;
    this.defect = BAD_FIELDS;
  }

  /** Marks the next fields as added at this feature level. They follow those of the first release, and
   *  are sent only to members of at least this level. */
  since(level: FeatureLevel): this {
    if (this.from !== null) {
      this.from = this.added;
    } else {
      this.firstEnd ??= this.out.length;
      if (this.receiverLevel < level) this.sentEnd ??= this.out.length;
    }
    return this;
  }

  /** Whether the frame has its last, optional fields. @param value what would be written into them */
  hasOptional(value: object | undefined): boolean {
    return this.from === null ? value !== undefined : !this.isAtEnd;
  }

  /** The end of the fields that the receiver knows. */
  get writtenEnd(): number {
    return this.sentEnd ?? this.out.length;
  }

  /** How many of the written bytes belong to fields that the first release doesn't know. */
  get addedBytes(): number {
    return this.writtenEnd - (this.firstEnd ?? this.writtenEnd);
  }

  u8(value: number): number {
    if (this.from !== null) return this.from.u8();
    this.out.u8(value);
    return value;
  }

  u16(value: number): number {
    if (this.from !== null) return this.from.u16();
    this.out.u16(value);
    return value;
  }

  u32<T extends number>(value: T): T {
    if (this.from !== null) return this.from.u32() as T;
    this.out.u32(value);
    return value;
  }

  /** Writes or reads a number below 2^53. */
  u64<T extends number>(value: T): T {
    if (this.from !== null) return this.from.u64() as T;
    this.out.u64(value);
    return value;
  }

  /** Writes or reads a boolean, as a byte that must be 0 or 1. */
  flag(value: boolean): boolean {
    const byte = this.u8(value ? 1 : 0);
    if (byte > 1) this.reject();
    return byte === 1;
  }

  text(value: string): string {
    if (this.from !== null) return this.from.text();
    this.out.text(value);
    return value;
  }

  /** Writes or reads bytes. They are copied when they are read, because they are kept as long as the
   *  connection is open. */
  bytes(value: Uint8Array, length: number): Uint8Array {
    if (this.from !== null) return this.from.slice(length).slice();
    this.out.raw(value);
    return value;
  }

  /** Whether the frame has no more fields, because its sender has an older build. */
  get isAtEnd(): boolean {
    return this.from !== null && this.from.remaining === 0;
  }

  /** Marks the frame that is being read as invalid. */
  reject(reason = BAD_FIELDS): void {
    if (this.from === null || !this.from.ok) return;
    this.from.ok = false;
    this.defect = reason;
  }
}
