import type { Argument } from '../requests/argument.ts';

/** The memory that a session needs for a reply, besides its text. */
const STORED_BYTES = 128;

/**
 * Predicts how much room the replies to the reads of one key would take in a session. A read is expected
 * to return as much as the last one with its name, and all that the client has written to the key since.
 */
export class ReplySizes {
  /** By the name of a command: the length of its last reply, less `writtenBytes` at that time. */
  private readonly known = new Map<Argument, number>();
  private writtenBytes = 0;

  /** Notes the reply to a read that no write has followed yet. */
  read(args: readonly Argument[], replyBytes: number): void {
    this.known.set(args[0]!, replyBytes - this.writtenBytes);
  }

  wrote(args: readonly Argument[]): void {
    for (let at = 2; at < args.length; at++) this.writtenBytes += args[at]!.length;
  }

  /** Drops a prediction that was too low. */
  forget(args: readonly Argument[]): void {
    this.known.delete(args[0]!);
  }

  /** @returns Infinity if no such read has been answered */
  expected(args: readonly Argument[]): number {
    const known = this.known.get(args[0]!) ?? Number.POSITIVE_INFINITY;
    return STORED_BYTES + known + this.writtenBytes;
  }
}
