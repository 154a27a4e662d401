import { INDEX_ZERO, type Index, type Term } from '../base/log/ids.ts';
import type { LogPoint } from '../base/log/snapshot.ts';
import type { Message } from './messages.ts';
import type { RaftStatus } from './status.ts';

/*
 * Every leader has all committed entries (§5.4), unless nodes have forgotten what they acknowledged: a
 * virtual machine was rolled back, or an operator has accepted a corrupt log. Then a node may hold the
 * only copy of committed entries. Its host finds that with `contradictedBy` before the core gets the
 * message, and stops the node. `dkvs recover` compares its sources by the same rule.
 */

/** The terms of a log. `termAt` is asked only from the base to the commit index. */
export interface LogTerms {
  readonly base: LogPoint;
  termAt(index: Index): Term;
}

/** Whether no log can have both this entry and the entries of `log` up to `commitIndex`. Where the log doesn't
 *  have that index, it is still known that terms never decrease (§5.3). */
export function contradicts({ index, term }: LogPoint, log: LogTerms, commitIndex: Index): boolean {
  if (index < log.base.index) return term > log.base.term;
  if (index > commitIndex) return term < log.termAt(commitIndex);
  return term !== log.termAt(index);
}

/** A committed entry that the sender of this message lacks although it leads; INDEX_ZERO if there is
 *  none. A leader of an earlier term may lack any. */
export function contradictedBy(
  { commitIndex, currentTerm, log }: Pick<RaftStatus, 'commitIndex' | 'currentTerm' | 'log'>,
  message: Message,
): Index {
  if (message.term < currentTerm) return INDEX_ZERO;
  let isContradicted = false;
  if (message.kind === 'InstallSnapshot') {
    isContradicted = contradicts(message.snapshot, log, commitIndex);
  } else if (message.kind === 'AppendEntries') {
    const { entries, prevLogIndex: index, prevLogTerm: term } = message;
    isContradicted = contradicts({ index, term }, log, commitIndex);
    // Entries after the commit index have no lower term than the entry before them.
    for (let at = 0; at < entries.length && index + at < commitIndex; at++)
      isContradicted ||= contradicts(entries[at]!, log, commitIndex);
  }
  // Logs that differ in one entry differ in all later ones (§5.3).
  return isContradicted ? commitIndex : INDEX_ZERO;
}
