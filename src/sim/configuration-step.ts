import type { Index } from '../base/log/ids.ts';
import type { RaftLog } from '../raft/log.ts';

/**
 * Checks S20 for the configuration that a leader has just appended, and returns what is wrong, or null.
 * Only one configuration may be uncommitted, and two in a row must have quorums that always overlap: both
 * have the same voters, or the second one also needs the majority of the first.
 */
export function wrongStep({ configurations }: RaftLog, commitIndex: Index): string | null {
  if (configurations.countAfter(commitIndex) > 1) {
    return 'appends a configuration while another one is uncommitted';
  }
  const { membership, previous } = configurations;
  const isSame = membership.voters.join() === previous.voters.join();
  const isJoint = membership.outgoing.join() === previous.voters.join();
  if (isSame || isJoint) return null;
  return `goes from the voters ${previous.voters} to ${membership.voters} at once`;
}
