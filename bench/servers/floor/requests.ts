const CR = 0x0d;
const ZERO = 0x30;
/** `*3\r\n`: a command has at most nine words. */
const COUNT_LINE_BYTES = 4;
const WORDS_MAX = 9;

/**
 * Finds the commands in one connection's RESP without copying them. It trusts the client to send
 * arrays of bulk strings.
 */
export class RequestReader {
  /** Where each word of the current command begins in the bytes that `onCommand` gets. */
  readonly starts: Int32Array = new Int32Array(WORDS_MAX);
  readonly lengths: Int32Array = new Int32Array(WORDS_MAX);
  private readonly onCommand: (bytes: Uint8Array, words: number) => void;
  /** The beginning of an incomplete command. */
  private rest: Uint8Array | null = null;

  constructor(onCommand: (bytes: Uint8Array, words: number) => void) {
    this.onCommand = onCommand;
  }

  feed(chunk: Uint8Array): void {
    const bytes = this.rest === null ? chunk : Buffer.concat([this.rest, chunk]);
    let at = 0;
    for (let end = this.scan(bytes, at); end <= bytes.length; end = this.scan(bytes, at)) {
      this.onCommand(bytes, bytes[at + 1]! - ZERO);
      at = end;
    }
    this.rest = at < bytes.length ? new Uint8Array(bytes.subarray(at)) : null;
  }

  /** Notes the words of a command. @returns its end; after that of `bytes` if it is incomplete */
  private scan(bytes: Uint8Array, from: number): number {
    let at = from + COUNT_LINE_BYTES;
    if (at > bytes.length) return at;
    const words = bytes[from + 1]! - ZERO;
    for (let word = 0; word < words && at <= bytes.length; word++) {
      // `$5\r\nhello\r\n`
      let length = 0;
      for (at++; at < bytes.length && bytes[at] !== CR; at++) {
        length = 10 * length + bytes[at]! - ZERO;
      }
      this.starts[word] = at + 2;
      this.lengths[word] = length;
      at += 2 + length + 2;
    }
    return at;
  }
}
