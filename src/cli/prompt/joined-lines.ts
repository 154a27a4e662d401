import type { Client } from '../../client/client.ts';
import { ReplyError, UnknownOutcomeError } from '../../client/errors.ts';
import { repliesOf, transactionRequest } from '../../client/requests/transaction.ts';
import { hasShortReply } from '../../protocol/commands/short-replies.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

/** So many writes delay other clients by about a millisecond. */
const LINES_MAX = 256;
/** `maxmemory` is checked before a transaction, so the data can exceed it by about this much. */
const BYTES_MAX = 32 * 1024;

/** PUBLISH counts its receivers at all nodes, and a short SETBIT can add megabytes. */
const UNJOINED: ReadonlySet<string> = new Set(['publish', 'setbit']);

/** Whether a session can keep the replies to many such commands. @param name in lower case */
export const isJoinable = (name: string, words: readonly Uint8Array[]): boolean =>
  hasShortReply(name, words) && !UNJOINED.has(name);

export interface CommandLine {
  readonly number: number;
  readonly words: readonly Uint8Array[];
}

/** What has become of joined lines. */
export type JoinedOutcome =
  /** Each line has run, and has a reply or an error of its own. */
  | { readonly kind: 'ran'; readonly replies: readonly RespValue[] }
  /** No line has run. Each has to be sent alone, which shows whether it is the cause. */
  | { readonly kind: 'refused' }
  /** The first `count` lines have this error. The others haven't run. */
  | { readonly kind: 'failed'; readonly thrown: unknown; readonly count: number };

/**
 * Collects consecutive piped writes, and sends them as one transaction. They can't simply be pipelined: a
 * node may refuse one command and apply the next, and then the first can't be retried in its place. A
 * transaction runs once and in order, or not at all, and a command that fails in it stops no other.
 *
 * The number of lines doubles with each success, and falls to 1 after a failure. So input with many
 * invalid lines, or a user who may not send transactions, wastes few requests.
 */
export class JoinedLines {
  private lines: CommandLine[] = [];
  private bytes = 0;
  private linesMax = 1;
  /** The highest `linesMax`. It falls when the cluster refuses lines only because they are joined. */
  private ceiling = LINES_MAX;

  get isEmpty(): boolean {
    return this.lines.length === 0;
  }

  /** Whether a line of this length may join the collected ones. */
  hasRoomFor(bytes: number): boolean {
    return this.lines.length < this.linesMax && this.bytes + bytes <= BYTES_MAX;
  }

  add(line: CommandLine, bytes: number): void {
    this.lines.push(line);
    this.bytes += bytes;
  }

  take(): readonly CommandLine[] {
    this.bytes = 0;
    return this.lines.splice(0);
  }

  async send(
    client: Client,
    lines: readonly CommandLine[],
    signal: AbortSignal,
  ): Promise<JoinedOutcome> {
    const request = transactionRequest(lines.map(({ words }) => words));
    let reply: RespValue;
    try {
      reply = (await client.ask(request, { signal, ownsBytes: true, orderedAs: null })).take()
        .value;
    } catch (thrown) {
      this.linesMax = 1;
      if (thrown instanceof ReplyError) return { kind: 'refused' };
      const count = thrown instanceof UnknownOutcomeError ? lines.length : 1;
      return { kind: 'failed', thrown, count };
    }
    this.succeeded();
    return { kind: 'ran', replies: repliesOf(reply)! };
  }

  /** Called when all lines of a `take` have succeeded alone. @param wereRefused as a transaction */
  succeededAlone(count: number, wereRefused: boolean): void {
    if (wereRefused) this.ceiling = Math.floor(count / 2);
    this.succeeded();
  }

  private succeeded(): void {
    this.linesMax = Math.min(2 * this.linesMax, this.ceiling);
  }
}
