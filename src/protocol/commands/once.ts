import { defineConnectionCommands } from './connection-definition.ts';
import { isWord } from './word-hash.ts';

/** Whether a request is `ONCE session sequence [ACK sequence] EXEC`, which ends a transaction as EXEC
 *  does. */
export function isExecOnce(args: readonly Uint8Array[]): boolean {
  if (!isWord(args[0]!, 'once')) return false;
  const at = args.length > 4 && isWord(args[3]!, 'ack') ? 5 : 3;
  return args.length === at + 1 && isWord(args[at]!, 'exec');
}

/** ONCE makes another command take effect only once. The node unwraps it
 *  (service/commands/transactions/once.ts), and the inner command goes through the log. */
export const onceCommands = defineConnectionCommands([
  {
    name: 'once',
    flags: ['write', 'fast'],
    group: 'generic',
    isRead: false,
    complexity: 'O(1) and that of the command',
    summary: 'Runs a command at most once, however often it is sent, and repeats its reply.',
    syntax:
      'ONCE <OPEN [ORDERED] | WAIT command [arg ...] | session sequence [ACK sequence] [command [arg ...]]>',
    remark:
      '`OPEN` returns the id of a new session. Number its commands from 1 in `sequence`, and keep ' +
      'the number for a retry. An `ORDERED` session needs feature level 16, stores every reply, and ' +
      'answers `TRYAGAIN` until the previous number is applied or acknowledged. `ACK` lets the cluster forget the replies up to a number. Returns ' +
      "the command's reply, even for a retry. Without a command, it returns the stored reply for " +
      "`sequence`; if that command hasn't run, it cancels it and returns `CANCELLED`. `WAIT` " +
      'waits like a blocking pop, but takes nothing: it returns 1 if the pop may find something, ' +
      'and 0 at its timeout. See [exactly-once writes](../building/transactions.md#exactly-once).',
  },
]);
