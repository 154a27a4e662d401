import { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';

const CTRL_C = 0x03;
const TAB = 0x09;
const CR = 0x0d;
const LF = 0x0a;

/**
 * Passes input from the keyboard to the line editor, one line at a time. While a command or a
 * completion is running, input waits here, without an echo, until the next prompt. Ctrl-C
 * interrupts a running command at once and discards the input before it, as a terminal does.
 */
export class TypeAhead extends Readable {
  private readonly decoder = new StringDecoder();
  private readonly waiting: Uint8Array[] = [];
  private readonly onInterrupt: () => void;
  private readonly setRaw: (isRaw: boolean) => void;
  private isHeld = false;
  private isStopped = false;
  private isEnded = false;
  private isFeeding = false;
  private endsInReturn = false;

  /** @param onInterrupt called if the user presses Ctrl-C while input is held back. */
  constructor(onInterrupt: () => void, setRaw: (isRaw: boolean) => void) {
    super({ read: () => {} });
    this.onInterrupt = onInterrupt;
    this.setRaw = setRaw;
  }

  /** Passes readline's request for raw mode on to the terminal. */
  setRawMode(isRaw: boolean): this {
    this.setRaw(isRaw);
    return this;
  }

  type(bytes: Uint8Array): void {
    if (this.isHeld) {
      const at = bytes.lastIndexOf(CTRL_C);
      if (at >= 0) {
        this.waiting.length = 0;
        this.onInterrupt();
      }
      this.waiting.push(bytes.subarray(at + 1));
      return;
    }
    this.waiting.push(bytes);
    this.feed();
  }

  /** Ends the input, because the terminal was closed. */
  end(): void {
    this.isEnded = true;
    this.feed();
  }

  /** Holds all input back until `release`. To be called while a line is being handled. */
  hold(): void {
    this.isHeld = true;
  }

  release(): void {
    this.isHeld = false;
    this.feed();
  }

  // Readline pauses its input during a completion. `emit` delivers input synchronously, so `feed`
  // sees at once whether a line has paused or held it.

  override pause(): this {
    this.isStopped = true;
    return this;
  }

  override resume(): this {
    this.isStopped = false;
    // Input is passed on later, so that readline inserts the completion first.
    setImmediate(() => this.feed());
    return this;
  }

  private feed(): void {
    if (this.isFeeding) return;
    this.isFeeding = true;
    while (!this.isHeld && !this.isStopped && this.waiting.length > 0) {
      const bytes = this.waiting.shift()!;
      const end = endOfPiece(bytes);
      if (end < bytes.length) this.waiting.unshift(bytes.subarray(end));
      this.emitPiece(bytes.subarray(0, end));
    }
    this.isFeeding = false;
    if (this.isEnded && !this.isHeld && this.waiting.length === 0) this.emit('end');
  }

  /** Passes input to readline. CR LF counts as one line end, even if it arrives in two pieces. */
  private emitPiece(bytes: Uint8Array): void {
    const isRest = this.endsInReturn && bytes[0] === LF;
    const text = isRest ? bytes.subarray(1) : bytes;
    this.endsInReturn = bytes.at(-1) === CR;
    const typed = this.decoder.write(text);
    if (typed !== '') this.emit('data', typed);
  }
}

/** The length of the input up to and including its first line end or tab. */
function endOfPiece(bytes: Uint8Array): number {
  const at = bytes.findIndex((byte) => byte === CR || byte === LF || byte === TAB);
  return at < 0 ? bytes.length : at + 1;
}
