import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type ProtocolError, protocolErrors } from '../errors.ts';
import { type InputBuffer, LENGTH_MORE } from './input-buffer.ts';
import { isSpace } from './typed-line.ts';

const DOLLAR = 0x24;
const CR = 0x0d;
const LF = 0x0a;
const BACKSLASH = 0x5c;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;

/** Redis's limit for one argument, 512 MiB. A client that announces more is refused at once. */
export const BULK_BYTES_MAX = 512 * 1024 * 1024;
/** The most bytes of a command's name that are kept for the error. No command has a longer name. */
const NAME_BYTES_MAX = 128;
/** Skipping this many arguments takes about as long as running one command. */
const ARGUMENTS_AT_ONCE = 16;

/**
 * The limit that a request exceeds, and the size that exceeds it. `index` 0 is the command's name.
 */
export type Excess =
  | { readonly kind: 'argument'; readonly index: number; readonly bytes: number }
  | { readonly kind: 'arguments'; readonly count: number }
  /** All arguments together are too large. */
  | { readonly kind: 'request'; readonly bytes: number }
  | { readonly kind: 'line' }
  /** It is within the limits, but the memory of its node is too small for it. */
  | { readonly kind: 'memory' };

/** A request that was skipped because it exceeds a limit. The connection can continue. */
export interface OversizedRequest {
  /** The command's name. If it is longer than that of any command, only its start, or nothing. */
  readonly name: Uint8Array;
  readonly excess: Excess;
}

/**
 * Reads the rest of an array without keeping it, so that a client that sends too much gets an error
 * in order and keeps its connection. It checks the framing as strictly as the parser does.
 */
export class ArraySkipper {
  /** The command's name; null until the first argument has been read. */
  private name: Uint8Array | null;
  private readonly excess: Excess | null;
  private argumentsLeft: number;
  /** Unread bytes of the current argument, or -1 if its length hasn't been read. */
  private bytesLeft = -1;
  /** Total length of the arguments so far. */
  private requestBytes: number;

  /**
   * @param name copied; null if the next argument is the name
   * @param excess null: the sum of all arguments is too large
   * @param argumentsLeft including the one whose length comes next
   * @param requestBytes lengths of the arguments before that
   */
  constructor(
    name: Uint8Array | null,
    excess: Excess | null,
    argumentsLeft: number,
    requestBytes: number,
  ) {
    this.name = name === null ? null : name.slice(0, NAME_BYTES_MAX);
    this.excess = excess;
    this.argumentsLeft = argumentsLeft;
    this.requestBytes = requestBytes;
  }

  /** Skips the input that has arrived. Returns 'more' if bytes are missing, and 'again' to let the turn
   *  end. */
  read(input: InputBuffer): OversizedRequest | 'more' | 'again' | ProtocolError {
    for (let skipped = 0; this.argumentsLeft > 0; skipped++) {
      if (skipped === ARGUMENTS_AT_ONCE) return 'again';
      if (this.bytesLeft < 0) {
        if (input.unread === 0) return 'more';
        const type = input.bytes[input.at]!;
        if (type !== DOLLAR) return { protocolError: protocolErrors.expectedBulk(type) };
        const length = input.readLength(input.at + 1);
        if (length === LENGTH_MORE) return 'more';
        if (length < 0 || length > BULK_BYTES_MAX) {
          return { protocolError: protocolErrors.bulkLength };
        }
        input.at = input.lineEnd;
        this.bytesLeft = length;
        this.requestBytes += length;
      }
      if (this.name === null && !this.readName(input)) return 'more';
      const here = Math.min(this.bytesLeft, input.unread);
      input.at += here;
      this.bytesLeft -= here;
      if (this.bytesLeft > 0 || input.unread < 2) return 'more';
      if (input.bytes[input.at] !== CR || input.bytes[input.at + 1] !== LF) {
        return { protocolError: protocolErrors.bulkEnd };
      }
      input.at += 2;
      this.bytesLeft = -1;
      this.argumentsLeft--;
    }
    return {
      name: this.name ?? EMPTY_BYTES,
      excess: this.excess ?? { kind: 'request', bytes: this.requestBytes },
    };
  }

  /** Reads the command's name. Returns false if it hasn't arrived yet. */
  private readName(input: InputBuffer): boolean {
    const { bytesLeft } = this;
    if (bytesLeft > NAME_BYTES_MAX) this.name = EMPTY_BYTES;
    else if (input.unread >= bytesLeft) {
      this.name = input.slice(input.at, input.at + bytesLeft).slice();
    }
    return this.name !== null;
  }
}

/**
 * Reads the rest of a typed line without keeping it. If the quotes in the line are unbalanced, the
 * next line may be the rest of a quoted text, so that is a protocol error, as in `splitInline`.
 */
export class LineSkipper {
  /** The character of the quote that is open; 0 outside of quotes. */
  private quote = 0;
  /** Whether the previous character was a backslash that may escape this one. */
  private escaped = false;
  /** Whether a quote has just been closed, so that only white space may follow. */
  private closed = false;
  private unbalanced = false;

  /** Skips the input that has arrived. Returns null at the end of the line. */
  read(input: InputBuffer): 'more' | ProtocolError | null {
    const { bytes, end } = input;
    let at = input.at;
    while (at < end && bytes[at] !== LF) this.scan(bytes[at++]!);
    input.at = at;
    if (at === end) return 'more';
    input.at++;
    if (this.quote === 0 && !this.unbalanced) return null;
    return { protocolError: protocolErrors.unbalancedQuotes };
  }

  private scan(char: number): void {
    if (this.quote === 0) {
      if (this.closed && !isSpace(char)) this.unbalanced = true;
      this.closed = false;
      if (char === DOUBLE_QUOTE || char === SINGLE_QUOTE) this.quote = char;
    } else if (char === this.quote && !this.escaped) {
      this.quote = 0;
      this.closed = true;
    } else {
      // Between double quotes, a backslash may itself be escaped; between single quotes it can't
      // be.
      const mayEscape = this.quote === SINGLE_QUOTE || !this.escaped;
      this.escaped = char === BACKSLASH && mayEscape;
    }
  }
}
