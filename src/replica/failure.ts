import { errorRemedy, REMEDIES, type Refusal } from '../storage/recovery/refusal.ts';

/** Why a node can't start or continue, when the cause is its environment and not a bug. The process
 *  prints the message and the remedy, and ends with an exit code. */
export interface Failure {
  readonly code: FailureCode;
  /** What happened, and where. */
  readonly message: string;
  /** What the operator should do about the failure. */
  readonly remedy: string;
}

/**
 * The kinds of `Refusal`, of which `stale` may also be found by a running node, and:
 *
 * `settings`: the command line contradicts the data directory. `foreign`: the directory belongs to
 * another node. `emptied`: the other members know this name with another directory. `removed`: this node
 * isn't a member any more. `second`: it has begun a cluster beside its own. `diverged`: a majority has
 * other data after the same entry. `disk`: the disk failed while the node ran. `directory`, `address`:
 * found by the host before the start. `locked`: another process uses the data directory. `open`: the
 * cluster admits anonymous clients, and the settings forbid that.
 */
export type FailureCode =
  | Refusal['kind']
  | 'settings'
  | 'open'
  | 'foreign'
  | 'emptied'
  | 'removed'
  | 'second'
  | 'diverged'
  | 'disk'
  | 'locked'
  | 'directory'
  | 'address';

export const failureOf = (refusal: Refusal): Failure => ({
  code: refusal.kind,
  message: refusal.message,
  remedy: refusal.remedy,
});

/** The failure of a node whose data directory was emptied: `peer` knows the name `self` with another
 *  directory. The new directory has not voted or acknowledged anything yet. */
export const emptied = (self: string, peer: string): Failure => ({
  code: 'emptied',
  message:
    `${peer} knows ${self} with another data directory: this one is new or was emptied, so it lacks ` +
    `the votes and writes that ${self} has acknowledged`,
  remedy:
    `Start ${self} with the --data directory that it used before. If that is lost, start it with --join ` +
    `and --replace ${self}, and it gets the data from the other members.`,
});

/** The node `self` has started a new cluster with an empty directory, but `peer` knows it as a member of
 *  another cluster. */
export const secondCluster = (self: string, peer: string): Failure => ({
  code: 'second',
  message:
    `${self} is a member of a cluster with ${peer}, which has a leader. But this data directory belongs to ` +
    `another cluster, which ${self} has begun alone`,
  remedy:
    `${self} was started with an empty directory, as if it were the first node. Nothing is deleted. To keep ` +
    'what clients have written here since then, save it with "dkvs export --data", and later import it into the ' +
    `cluster. Then start ${self} with --join, --replace ${self} and a new directory, and it gets the data ` +
    'from the other members.',
});

/** The cluster has removed this node. */
export const removed = (self: string): Failure => ({
  code: 'removed',
  message: `${self} was removed from the cluster`,
  remedy:
    'The cluster has no more use for its data directory. To add the node again, start it with --join ' +
    'and a new directory.',
});

/**
 * The failure of a node whose data differs from that of a majority.
 * @param checked the entry after which the states were compared
 */
export const diverged = (self: string, checked: number): Failure => ({
  code: 'diverged',
  message:
    `the data of ${self} is wrong: after entry ${checked} of the log, a majority of the members has other ` +
    'data',
  remedy:
    `Start ${self} again: it keeps the wrong data in files named rot-*, and gets the right data from its log ` +
    'and the other members.',
});

/**
 * `peer` knows a later state of this directory, so this copy lacks votes or acknowledgements.
 * @param text the peer's message
 */
export const disowned = (peer: string, text: string): Failure => ({
  code: 'stale',
  message: `${peer} refuses this data directory: ${text}`,
  remedy: REMEDIES.stale,
});

/** Corruption was found while the node ran. The next start truncates the log there, and the node
 *  has no vote until the leader has repaired it. */
export const unreadable = (index: number, message: string): Failure => ({
  code: 'disk',
  message: `entry ${index} of the log can't be read back: ${message}`,
  remedy:
    'Check the health of the disk, then start the node again. It keeps a copy of the corrupt part of its ' +
    'log and gets the entries from the leader. Delete nothing in its directory.',
});

/**
 * The failure of a node whose disk has reported an error.
 * @param errorCode the error code of the operating system
 */
export const diskFailed = (message: string, errorCode = 'EIO'): Failure => ({
  code: 'disk',
  message,
  remedy:
    `${errorRemedy(errorCode)} Every acknowledged write is on a majority of the members; delete ` +
    'nothing in the data directory.',
});

/** A snapshot doesn't load. Its checksums are right, so the disk is not the cause. */
export const malformedSnapshot = (index: number, message: string): Failure => ({
  code: 'version',
  message: `the snapshot at entry ${index} can't be decoded: ${message}`,
  remedy: REMEDIES.version,
});
