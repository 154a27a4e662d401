import type { FeatureLevel } from '../../base/log/feature-level.ts';
import { error } from '../../base/replies/reply.ts';
import {
  clusterDown,
  type ErrorReply,
  NOTHING_APPLIED,
  needsFeatureLevel,
  tryAgain,
  unknownOutcome,
} from '../../protocol/errors.ts';
import { type NoLeader, noLeaderError } from '../../protocol/no-leader.ts';
import type { Member } from '../../raft/configuration.ts';
import type { NodeView } from '../../replica/node-view.ts';

/** The reply to a request that has waited in vain for space in the leader's log. */
export const logFull = (waitedMs: number): ErrorReply =>
  tryAgain(`log is full: the disks can't keep up (waited ${waitedMs} ms)`);

/** The reply to a write that has waited in vain for a late answer. */
export const stillUnknown = (waitedMs: number): ErrorReply =>
  unknownOutcome(`no leader has decided the outcome within ${waitedMs} ms`);

/** The error code that Redis uses when it can't write to its disk. */
const DISK_CODE = 'MISCONF';

/**
 * The reply to a command that needs disk space while a majority of the members has none to spare.
 * @param members the members that are short of space
 */
export const diskLow = (members: readonly Member[]): ErrorReply => {
  const names = members.map(({ name }) => name).join(', ');
  const disks = members.length === 1 ? `the disk of ${names} is` : `the disks of ${names} are`;
  return error(
    `${DISK_CODE} ${disks} almost full, so only commands that add no data are accepted: free some space, or ` +
      'delete keys; nothing was applied',
  );
};

/** The reply to every command but a delete while the disks have no space to compact the log. */
export const deletesOnly = (): ErrorReply =>
  tryAgain(
    'the disks have no room for a snapshot, so the rest of the log is kept for deletes: free some space, or ' +
      'delete keys (reads work after READS INDEX)',
  );

/** The reply to a request that waited for a leader, if its record needs a higher feature level than the
 *  new leader has reached. */
export const levelFell = (): ErrorReply =>
  tryAgain('the new leader has not raised the feature level of the cluster yet');

/** The reply to a request for which no leader was found. */
export function noLeader(view: NodeView): ErrorReply {
  if (view.phase === 'joining') {
    return clusterDown('first start: waiting for the other members to answer');
  }
  return noLeaderError(whyNoLeader(view), NOTHING_APPLIED);
}

/**
 * The reply to a command that asks who leads, such as CLUSTER SLOTS, while no leader is known. redis-py 4
 * strips the error code, and tries the next node only if the remaining text contains CLUSTERDOWN.
 */
export const nobodyToName = (view: NodeView): ErrorReply =>
  noLeaderError(whyNoLeader(view), ': ask another node, as after every CLUSTERDOWN');

/** Why this node knows of no leader. */
export const whyNoLeader = (view: NodeView): NoLeader => ({
  node: view.self.name,
  term: view.term,
  voters: view.voters.length,
  reached: view.reachableMembers,
  isDiskFull: view.storageSpace === 'full',
  ...(view.missingFile !== null && { missingFile: view.missingFile }),
  corrupt: view.suspects.map(({ name }) => name),
});

/** The reply to a command that needs more of the log than this node has replayed since its start. */
export const catchingUp = ({ self }: NodeView): ErrorReply =>
  tryAgain(`${self.name} has started and is catching up`);

/**
 * The reply to a command that needs a higher feature level than the cluster has. In a new cluster, that
 * lasts less than a second, and clients retry by themselves.
 * @param what the command or option, in lower case
 */
export function needsUpgrade(what: string, level: FeatureLevel, view: NodeView): ErrorReply {
  const steps = stepsToLevel(level, view);
  if (steps.length === 0) {
    return tryAgain(
      `${what.toUpperCase()} needs feature level ${level}, which the cluster will have soon`,
    );
  }
  return needsFeatureLevel(what.toUpperCase(), level, steps);
}

/** What an operator has to do before the cluster can have this level; empty: nothing. */
function stepsToLevel(level: FeatureLevel, view: NodeView): readonly string[] {
  const blockers = view.levelBlockers(level);
  const namesOf = (absent: boolean) =>
    blockers
      .filter(({ featureLevel }) => (featureLevel === null) === absent)
      .map(({ member }) => member.name)
      .join(', ');
  const [old, absent] = [namesOf(false), namesOf(true)];
  return [...(old === '' ? [] : [`upgrade ${old}`]), ...(absent === '' ? [] : [`start ${absent}`])];
}
