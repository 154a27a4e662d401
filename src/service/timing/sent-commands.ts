import { Copy } from '../../protocol/gateway-reports.ts';

/** One command as its client has sent it. It follows the command to its reply. */
export interface SentCommand {
  /** Without ONCE and other wrappers; null if the client's gateway has sent it for itself. */
  readonly name: string | null;
  /** The commands of a transaction, in the order of its reply. */
  readonly inner: readonly InnerCommand[];
  readonly copy: Copy;
  /** Whether the command counts for its keys already. A blocking command runs several times. */
  hasRun: boolean;
}

export interface InnerCommand {
  readonly name: string;
  /** Whether the state machine runs it. */
  readonly isApplied: boolean;
}

/**
 * What one client sends. Only some commands get a `SentCommand`: those that arrive during a measurement,
 * and those that a gateway repeats. All others cost one check of `isBusy`.
 */
export class SentCommands {
  /** The latest command. A connection parses the next one only when this one has a place among the
   *  replies. */
  current: SentCommand | null = null;
  /** Whether the next command must be looked at, even if nothing is measured. */
  isBusy = false;
  /** The names of the queued commands of a transaction, by their places in its queue. */
  queuedNames: string[] | null = null;
  /** One `Copy` for each of the next requests. */
  private copies = '';
  /** For how many further requests the first of the `copies` holds. */
  private furtherRequests = 0;
  private isAttemptNext = false;

  /** Whether an earlier copy of the latest command was counted. */
  get isRepeat(): boolean {
    return this.current !== null && this.current.copy !== Copy.First;
  }

  /** @param firstCount for how many requests the first copy holds */
  expectCopies(copies: string, firstCount = 1): void {
    this.copies = copies;
    this.furtherRequests = firstCount - 1;
    this.isBusy = true;
  }

  /** Called when a gateway is told to try its client's blocking pop again. */
  expectAttempt(): void {
    this.isAttemptNext = true;
    this.isBusy = true;
  }

  /** @param isOfProgram false if a gateway has sent the request for itself */
  takeCopy(isOfProgram: boolean): Copy {
    const copy = (this.copies[0] ?? Copy.First) as Copy;
    if (this.furtherRequests > 0) this.furtherRequests--;
    else this.copies = this.copies.slice(1);
    if (!this.isAttemptNext || !isOfProgram) return copy;
    this.isAttemptNext = false;
    return copy === Copy.Failed ? copy : Copy.Ran;
  }

  arrived(command: SentCommand | null): void {
    this.current = command;
    this.isBusy = command !== null || this.copies !== '' || this.isAttemptNext;
    if (command === null) this.queuedNames = null;
  }
}
