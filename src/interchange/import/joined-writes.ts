import type { Argument } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { repliesOf, transactionRequest } from '../../client/requests/transaction.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Command, Target } from './importer.ts';

/** A batch of this size delays other clients by about a millisecond. */
const WRITES_MAX = 128;
const BYTES_MAX = 32 * 1024;

const OK: RespValue = { kind: 'simple', text: 'OK' };

interface Batch {
  readonly commands: Command[];
  writes: number;
  bytes: number;
  /** The replies to the commands; none if all are OK. Null: each write needs a command of its own. */
  readonly replies: PromiseWithResolvers<readonly RespValue[] | null>;
}

/**
 * Joins consecutive writes into one command, which costs both sides much less: SETs without options into
 * an MSET, and others into an ATOMIC transaction.
 *
 * A refused batch has changed nothing. Then its writes and all later ones of that kind are sent singly:
 * so the error names its key, and a user who may only use SET can import.
 */
export class JoinedWrites implements Target {
  private readonly target: Target;
  private batch: Batch | null = null;
  private mayUseMset = true;
  private mayUseTransactions: boolean;

  /** @param hasTransactions whether the target is DKVS with sessions, where a transaction runs once */
  constructor(target: Target, hasTransactions: boolean) {
    this.target = target;
    this.mayUseTransactions = hasTransactions;
  }

  /** `onRepeat` isn't called for a joined write: a transaction runs once, and MSET has only one reply. */
  command(args: Command, onRepeat?: () => void, plain?: readonly Command[]): Promise<RespValue> {
    const commands = plain ?? (args[0] === 'SET' ? [args] : []);
    const bytes = bytesIn(commands);
    const mayJoin = isPlainSet(args) ? this.mayUseMset : this.mayUseTransactions;
    const isLong = bytes > BYTES_MAX;
    if (isLong || !mayJoin || commands.length === 0) this.send();
    if (!mayJoin || commands.length === 0 || (isLong && plain === undefined))
      return this.target.command(args, onRepeat);
    if (this.batch === null) {
      this.batch = { commands: [], writes: 0, bytes: 0, replies: Promise.withResolvers() };
      setImmediate(() => this.send());
    }
    const { batch } = this;
    const at = batch.commands.length;
    for (const command of commands) batch.commands.push(command);
    batch.bytes += bytes;
    if (++batch.writes >= WRITES_MAX || batch.bytes >= BYTES_MAX) this.send();
    return batch.replies.promise.then((replies) => {
      if (replies === null) return this.target.command(args, onRepeat);
      return plain === undefined ? (replies[at] ?? OK) : OK;
    });
  }

  private send(): void {
    const { batch } = this;
    if (batch === null) return;
    this.batch = null;
    batch.replies.resolve(this.run(batch.commands));
  }

  private async run(commands: readonly Command[]): Promise<readonly RespValue[] | null> {
    const { target } = this;
    const [first] = commands;
    if (commands.length === 1 && first![0] === 'SET') return [await target.command(first!)];
    const isMset = commands.every(isPlainSet);
    try {
      if (!isMset)
        return repliesOf(await target.command([...transactionRequest(commands), 'ATOMIC']));
      const args: Argument[] = ['MSET'];
      for (const set of commands) args.push(set[1]!, set[2]!);
      await target.command(args);
      return [];
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      if (isMset) this.mayUseMset = false;
      else this.mayUseTransactions = false;
      return null;
    }
  }
}

const isPlainSet = (args: Command): boolean => args[0] === 'SET' && args.length === 3;

function bytesIn(commands: readonly Command[]): number {
  let bytes = 0;
  for (const command of commands) for (const { length } of command) bytes += length;
  return bytes;
}
