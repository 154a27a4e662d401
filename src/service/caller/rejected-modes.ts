import { error, OK, type Reply } from '../../base/replies/reply.ts';
import { isExecOnce } from '../../protocol/commands/once.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { type ErrorReply, errorCode, notRun, transactionAborted } from '../../protocol/errors.ts';

const afterCaching = notRun('CLIENT CACHING', 'disable client-side caching');
/** Some clients wrap a cached read in a transaction, and report only the reply to its EXEC. */
const abortedByCaching = error(
  'EXECABORT Transaction discarded because of: CLIENT CACHING is not supported by DKVS: disable client-side caching',
);

/**
 * Some commands change what later ones mean: MULTI queues them, CLIENT CACHING YES asks to be told
 * when the keys change that the next one reads. Clients send those later commands without waiting for
 * the answer. So when such a command is rejected, for whatever reason, the commands that depend on it
 * are rejected too.
 *
 * SELECT is different. Some clients go on after its error, and keep their data in database 0 of a cluster
 * that has no other. So later commands run, and only the parser of FLUSHDB acts on `isSelectRefused`.
 * For scripts, the log entry carries it (`CommandScope`).
 *
 * The queue of an accepted MULTI is in transaction.ts.
 */
export class RejectedModes {
  /** Whether any later command may have to be rejected. The dispatcher checks this before each
   *  command. */
  isActive = false;
  /** The error for the commands between a rejected MULTI and its EXEC or DISCARD; null at other times. */
  private transaction: ErrorReply | null = null;
  /** True from a rejected SELECT until one succeeds. */
  isSelectRefused = false;
  /** The next command is the one that a rejected CLIENT CACHING YES was meant for. */
  private caching = false;

  /** MULTI was rejected, and the client has not ended the transaction yet. */
  get isInTransaction(): boolean {
    return this.transaction !== null;
  }

  /** Takes note of a rejected command, on which later ones may depend. */
  add(args: readonly Uint8Array[], why: ErrorReply): void {
    const [name, subcommand, argument] = args as [Uint8Array, Uint8Array?, Uint8Array?];
    if (isWord(name, 'multi')) this.transaction = answerAfter(why);
    else if (isWord(name, 'select')) this.isSelectRefused = true;
    else if (subcommand !== undefined && argument !== undefined && isWord(name, 'client')) {
      this.caching = isWord(subcommand, 'caching') && isWord(argument, 'yes');
    }
    this.update();
  }

  clear(): void {
    this.transaction = null;
    this.isSelectRefused = false;
    this.caching = false;
    this.isActive = false;
  }

  /** What to answer instead of running the command; null: run it. */
  answerTo(args: readonly Uint8Array[]): Reply | null {
    const name = args[0]!;
    const { caching } = this;
    this.caching = false;
    this.update();
    if (isWord(name, 'reset') || isWord(name, 'quit')) return null;
    if (this.transaction !== null) return this.answerInTransaction(args, this.transaction);
    if (!caching) return null;
    this.add(args, afterCaching);
    return afterCaching;
  }

  private answerInTransaction(args: readonly Uint8Array[], why: ErrorReply): Reply {
    const [name] = args as [Uint8Array];
    const isExec = isWord(name, 'exec');
    const isOnce = isExecOnce(args);
    if (!isExec && !isOnce && !isWord(name, 'discard')) return why;
    this.transaction = null;
    this.update();
    // With ONCE, an earlier copy of the transaction may have been applied. So the reply is the original
    // error, which is only about this copy, and not EXECABORT.
    if (isOnce) return why;
    if (!isExec) return OK;
    return why === afterCaching ? abortedByCaching : transactionAborted;
  }

  private update(): void {
    this.isActive = this.transaction !== null || this.caching;
  }
}

/** After a redirected MULTI, each command gets the same redirect, because cluster clients retry a
 *  transaction at the other node only if all its errors are equal. */
const answerAfter = (why: ErrorReply): ErrorReply =>
  why === afterCaching || ['MOVED', 'REDIRECT'].includes(errorCode(why.text))
    ? why
    : notRun('MULTI', 'send EXEC or DISCARD to end the transaction');
