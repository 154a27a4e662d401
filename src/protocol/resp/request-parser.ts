import type { Limits } from '../../base/limits.ts';
import { loopStep } from '../../base/long-loops.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import { type ProtocolError, protocolErrors } from '../errors.ts';
import { InputBuffer, LENGTH_INVALID, LENGTH_MORE, LENGTH_NEGATIVE } from './input-buffer.ts';
import {
  ArraySkipper,
  BULK_BYTES_MAX,
  type Excess,
  LineSkipper,
  type OversizedRequest,
} from './request-skipper.ts';
import { firstWord, isSpace, splitInline, withQuotingHint } from './typed-line.ts';
import { countWrapperWords, guardWordsMax } from './wrapper-words.ts';

const ASTERISK = 0x2a;
const DOLLAR = 0x24;
const CR = 0x0d;
const LF = 0x0a;
/** The maximum length of a typed line, as Redis's PROTO_INLINE_MAX_SIZE. */
const INLINE_BYTES_MAX = 64 * 1024;
/** Redis's limit for the arguments of a request. */
const COUNT_MAX = 2 ** 31 - 1;
/** After skipping this many empty requests, the parser lets the turn end. They take time too, though less
 *  than a command. */
const EMPTIES_AT_ONCE = 16;
/** The array of offsets is reused after a command of up to this many arguments. Growing a new one would
 *  cost a short command 1 % of its instructions. */
const REUSED_ARGUMENTS_MAX = 16;
/** `FitsMemory` is asked only for arguments that end after this many bytes. */
const ASKED_BYTES_MIN = 64 * 1024;

/** Whether the process has the memory for a request with this many arguments and bytes. */
export type FitsMemory = (count: number, bytes: number) => boolean;

/**
 * Limits for requests, in bytes as sent. A larger request is skipped and returned as an
 * `OversizedRequest`.
 */
export interface RequestLimits {
  /** The most arguments of a command, without the words that wrap it (wrapper-words.ts). */
  readonly argumentsMax: number;
  /** The most words that watched keys add to a transaction. */
  readonly guardWordsMax: number;
  /**
   * Maximum size of an argument. It is above the limits for keys and values, which have their own
   * errors.
   */
  readonly bulkBytesMax: number;
  /** Maximum size of a request, including lengths and line ends. */
  readonly requestBytesMax: number;
  /** Maximum length of a typed line without its end. */
  readonly inlineBytesMax: number;
}

export function requestLimits(limits: Limits): RequestLimits {
  return {
    argumentsMax: limits.argumentsMax,
    guardWordsMax: guardWordsMax(limits),
    bulkBytesMax: limits.entryBytesMax,
    // A request may be larger than its log entry, because a key of n bytes takes 4 + n bytes in an entry,
    // and about 6 + n in RESP.
    requestBytesMax: 2 * limits.entryBytesMax,
    inlineBytesMax: INLINE_BYTES_MAX,
  };
}

/** One request of a client. It has at least one argument, the command's name. */
export interface Request {
  /** The arguments, as slices that keep their whole input chunk in memory. A caller that keeps one must
   *  copy it. */
  readonly args: readonly Uint8Array[];
  /** Whether the request was typed as a line instead of sent as an array. */
  readonly inline: boolean;
}

/**
 * Parses the requests of a client, which are RESP arrays of bulk strings or typed lines. Chunks can
 * be cut anywhere. It is stricter than Redis: each length and each argument must end in CR LF.
 * Otherwise, two programs that read the same stream could see different commands.
 */
export class RespParser {
  private readonly limits: RequestLimits;
  private readonly fitsMemory: FitsMemory;
  /** The unread input, which starts at the current request. The parser's positions are relative to that
   *  start, so they stay valid when the bytes move. */
  private readonly input = new InputBuffer();
  /** Number of missing arguments, or 0 if no array has started. */
  private argsLeft = 0;
  /** Length of the current argument, or -1 if it is unknown. */
  private bulkLength = -1;
  /** The position after the part of the array that has been read. */
  private cursor = 0;
  /** How many arguments of an incomplete command have arrived. Only the parser changes it. */
  argumentsRead = 0;
  /** Start and end of each of those arguments, followed by leftovers of earlier commands. */
  private offsets: number[] = [];
  /** Skips the rest of a request that is too large. */
  private skipper: ArraySkipper | LineSkipper | null = null;
  private failed: ProtocolError | null = null;

  constructor(limits: RequestLimits, fitsMemory: FitsMemory = () => true) {
    this.limits = limits;
    this.fitsMemory = fitsMemory;
  }

  /** Number of bytes that have arrived and aren't part of a returned request. */
  get unread(): number {
    return this.input.unread;
  }

  /** Memory kept by the parser, in bytes. */
  get heldBytes(): number {
    return this.input.heldBytes;
  }

  /** The likely length of the incomplete command, if its missing arguments are like the others; 0 if none
   *  has begun. */
  get expectedBytes(): number {
    if (this.argsLeft === 0) return 0;
    const { argsLeft, argumentsRead, bulkLength, cursor, limits } = this;
    const eachBytes = (cursor + bulkLength) / (argumentsRead + 1);
    return Math.min(limits.requestBytesMax, Math.ceil(eachBytes * (argumentsRead + argsLeft)));
  }

  /** The bytes of the array that `next` has just returned. They are valid as long as its arguments. */
  get lastArray(): Uint8Array {
    return this.input.slice(this.input.at - this.cursor, this.input.at);
  }

  /** The unread bytes; null if they don't begin with a request. */
  get rest(): Uint8Array | null {
    const { failed, input, skipper } = this;
    return failed === null && skipper === null ? input.slice(input.at, input.end) : null;
  }

  /** Takes the next chunk of input, at any time. The caller must not change the chunk afterwards. */
  feed(chunk: Uint8Array): void {
    if (this.failed !== null) return;
    // A value of 4 MiB shouldn't take a buffer of 8. The extra sixteenth is for what follows it.
    const { bulkLength, cursor } = this;
    this.input.feed(chunk, bulkLength > cursor ? cursor + bulkLength + (bulkLength >>> 4) : 0);
  }

  /** Copies the unread input. Must be called before the chunk that was fed last is reused.
   *  @param isPaused whether the next chunk won't come soon */
  keep(isPaused = false): void {
    this.input.keep(isPaused);
  }

  /** Frees the input if it has all been parsed. Arguments that are still in use stay valid. */
  release(): void {
    this.input.release();
  }

  /**
   * The next request, 'more' if bytes are missing, or 'again' if there was much to read without a
   * request, so that the caller can end its turn. No call may follow a protocol error.
   */
  next(): Request | OversizedRequest | 'more' | 'again' | ProtocolError {
    if (this.failed !== null) return this.failed;
    if (this.skipper !== null) return this.skip(this.skipper);
    const { input } = this;
    for (let skipped = 0; this.argsLeft === 0; skipped++) {
      if (skipped === EMPTIES_AT_ONCE) return 'again';
      if (input.unread === 0) {
        input.release();
        return 'more';
      }
      if (input.bytes[input.at] !== ASTERISK) {
        const request = this.nextLine();
        if (request !== null) return request;
        continue;
      }
      const count = input.readLength(input.at + 1);
      if (count === LENGTH_MORE) return 'more';
      if (count === LENGTH_INVALID || count > COUNT_MAX) {
        return this.fail(protocolErrors.multibulkLength);
      }
      if (count === LENGTH_NEGATIVE || count === 0) {
        input.at = input.lineEnd; // Redis ignores an empty request, and so a client may send one
        continue;
      }
      this.argsLeft = count;
      this.cursor = input.lineEnd - input.at;
    }
    if (this.argsLeft > this.limits.argumentsMax && this.argumentsRead === 0) {
      const isTooLong = this.hasTooManyWords();
      if (isTooLong === null) return 'more';
      if (isTooLong) return this.skipArray({ kind: 'arguments', count: this.argsLeft });
    }
    return this.nextArray();
  }

  /** Whether the request has more arguments than allowed; null if more bytes are needed to tell. Called
   *  before the first argument is read. */
  private hasTooManyWords(): boolean | null {
    const { argsLeft, cursor, input, limits } = this;
    const around = countWrapperWords(
      input.slice(input.at + cursor, input.end),
      limits.guardWordsMax,
    );
    return around === null ? null : argsLeft > limits.argumentsMax + around;
  }

  private nextArray(): Request | OversizedRequest | 'more' | 'again' | ProtocolError {
    const { input } = this;
    const { bytes, at, end } = input;
    while (this.argsLeft > 0) {
      loopStep();
      if (this.bulkLength < 0) {
        const answer = this.readBulkLength();
        if (answer !== null) return answer;
      }
      const from = at + this.cursor;
      const to = from + this.bulkLength;
      if (to + 2 > end) return 'more';
      if (bytes[to] !== CR || bytes[to + 1] !== LF) return this.fail(protocolErrors.bulkEnd);
      const pair = 2 * this.argumentsRead++;
      this.offsets[pair] = this.cursor;
      this.offsets[pair + 1] = to - at;
      this.cursor = to + 2 - at;
      this.bulkLength = -1;
      this.argsLeft--;
    }
    return this.finishArray();
  }

  /** Reads the length of the next argument. Returns null if it is complete and within the limits. */
  private readBulkLength(): OversizedRequest | 'more' | 'again' | ProtocolError | null {
    const { input } = this;
    const from = input.at + this.cursor;
    if (from === input.end) return 'more';
    if (input.bytes[from] !== DOLLAR) {
      return this.fail(protocolErrors.expectedBulk(input.bytes[from]!));
    }
    const length = input.readLength(from + 1);
    if (length === LENGTH_MORE) return 'more';
    if (length < 0 || length > BULK_BYTES_MAX) return this.fail(protocolErrors.bulkLength);
    if (length > this.limits.bulkBytesMax) {
      return this.skipArray({ kind: 'argument', index: this.argumentsRead, bytes: length });
    }
    const cursor = input.lineEnd - input.at;
    const bytes = cursor + length + 2;
    if (bytes > this.limits.requestBytesMax) return this.skipArray(null);
    if (bytes > ASKED_BYTES_MIN && !this.fitsMemory(this.argumentsRead + this.argsLeft, bytes))
      return this.skipArray({ kind: 'memory' });
    this.cursor = cursor;
    this.bulkLength = length;
    return null;
  }

  /**
   * Starts to skip the rest of an oversized request, from the length of its next argument on.
   * @param excess the limit that it exceeds; null if the sum of all arguments is too large
   */
  private skipArray(excess: Excess | null): OversizedRequest | 'more' | 'again' | ProtocolError {
    const { input, offsets, argsLeft, argumentsRead } = this;
    const name = argumentsRead === 0 ? null : this.argumentAt(0);
    let bytes = 0;
    for (let i = 0; i < 2 * argumentsRead; i += 2) bytes += offsets[i + 1]! - offsets[i]!;
    input.at += this.cursor;
    this.argsLeft = 0;
    this.forgetArguments();
    return this.skip(new ArraySkipper(name, excess, argsLeft, bytes));
  }

  private skip(
    skipper: ArraySkipper | LineSkipper,
  ): OversizedRequest | 'more' | 'again' | ProtocolError {
    const answer = skipper.read(this.input);
    if (answer === 'more' || answer === 'again') {
      this.skipper = skipper;
      this.input.release();
      return answer;
    }
    this.skipper = null;
    if (answer === null) return 'again';
    if ('protocolError' in answer) return this.fail(answer.protocolError);
    return isOtherProtocol(answer.name) ? this.fail(protocolErrors.otherProtocol) : answer;
  }

  private finishArray(): Request | ProtocolError {
    const { input } = this;
    const args = this.listArguments();
    this.forgetArguments();
    if (isOtherProtocol(args[0]!)) return this.fail(protocolErrors.otherProtocol);
    input.at += this.cursor;
    return { args, inline: false };
  }

  /** The arguments of the array that has just been completed. */
  protected listArguments(): readonly Uint8Array[] {
    const args: Uint8Array[] = [];
    for (let i = 0; i < this.argumentsRead; i++) {
      loopStep();
      args.push(this.argumentAt(i));
    }
    return args;
  }

  protected argumentAt(index: number): Uint8Array {
    const { input, offsets } = this;
    return input.slice(input.at + offsets[2 * index]!, input.at + offsets[2 * index + 1]!);
  }

  private forgetArguments(): void {
    if (this.argumentsRead > REUSED_ARGUMENTS_MAX) this.offsets = [];
    this.argumentsRead = 0;
  }

  /** Parses the next typed line. Returns null for an empty line, which is ignored. */
  private nextLine(): Request | OversizedRequest | 'more' | ProtocolError | null {
    const { input, limits } = this;
    const lineFeed = input.findLineFeed();
    const lineEnd = lineFeed < 0 ? input.end : lineFeed;
    // A trailing CR doesn't count towards the line's length, even if the line feed after it hasn't
    // arrived yet.
    const end = lineEnd > input.at && input.bytes[lineEnd - 1] === CR ? lineEnd - 1 : lineEnd;
    if (end - input.at > limits.inlineBytesMax) return this.skipLine();
    if (lineFeed < 0) return 'more';
    if (isBlank(input.bytes, input.at, end)) {
      input.at = lineFeed + 1; // at once: a flood of them must cost no more than to read it
      return null;
    }
    const line = input.slice(input.at, end);
    const args = splitInline(line);
    if (args === null) return this.fail(withQuotingHint(protocolErrors.unbalancedQuotes, line));
    input.at = lineFeed + 1;
    if (isOtherProtocol(args[0]!)) return this.fail(protocolErrors.otherProtocol);
    return { args, inline: true };
  }

  /** Starts to skip a typed line that is too long. The error is returned at once, because the end of the
   *  line may never arrive. */
  private skipLine(): OversizedRequest | ProtocolError {
    const { input, limits } = this;
    const name = firstWord(input.slice(input.at, input.at + limits.inlineBytesMax));
    if (isOtherProtocol(name)) return this.fail(protocolErrors.otherProtocol);
    this.skipper = new LineSkipper();
    return { name, excess: { kind: 'line' } };
  }

  private fail(text: string): ProtocolError {
    this.failed = { protocolError: text };
    this.input.at = this.input.end;
    this.input.release();
    this.forgetArguments();
    return this.failed;
  }
}

function isBlank(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (!isSpace(bytes[at]!)) return false;
  return true;
}

/**
 * Detects HTTP. A web page can make a browser send a POST request to any address, with commands in
 * its body. Like Redis, the parser closes the connection at POST or at the Host header, which every
 * HTTP request has before its body.
 */
function isOtherProtocol(name: Uint8Array): boolean {
  return isWord(name, 'post') || isWord(name, 'host:');
}
