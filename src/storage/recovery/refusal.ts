import type { DiskError } from '../../platform/disk.ts';

/**
 * Why a data directory can't be opened, as an explanation for the operator.
 *
 * - `not-empty`: it isn't a data directory, and has other files in it
 * - `missing`: a required file is missing
 * - `state`: both slots of the hard state are corrupt, or they contradict the log or a snapshot
 * - `rot`: the log is corrupt, and recovery can't repair it
 * - `stale`: it is an old copy: other members know a later state of the directory
 * - `contradicted`: it has committed entries that a leader lacked, and perhaps the only copy of them
 * - `version`: a newer version of DKVS wrote it
 * - `io`: the operating system reported an error
 */
export interface Refusal {
  readonly kind:
    | 'not-empty'
    | 'missing'
    | 'state'
    | 'rot'
    | 'stale'
    | 'contradicted'
    | 'version'
    | 'io';
  readonly file: string;
  /** The byte offset in the file at which the problem begins. */
  readonly offset: number;
  /** Where the problem is, and what is wrong. */
  readonly message: string;
  /** What the operator should do about the problem. */
  readonly remedy: string;
}

const KEEP_AND_RESTORE =
  'Delete nothing, and keep a copy of the directory. If the RAID array or file system can repair this ' +
  'very file, do that, then start again. Otherwise start this node with --join, --replace and a new ' +
  'directory, and it gets the data from the other members. Never copy files of another member here. A ' +
  'cluster of one node has to be restored from a backup, into a new directory (dkvs restore).';

export const REMEDIES: Record<Refusal['kind'], string> = {
  'not-empty':
    'Check the path given with --data. A node that has run before needs the directory it used then; ' +
    'only the very first start takes an empty one.',
  missing: KEEP_AND_RESTORE,
  state: KEEP_AND_RESTORE,
  rot: KEEP_AND_RESTORE,
  stale:
    'Put the newest copy of the directory in its place, and start that. If there is none, start this ' +
    'node with --join, --replace and a new directory, and it gets the data from the other members.',
  contradicted:
    'Delete nothing: the log and the snapshots are kept, and no node starts with them again. Save their data ' +
    'with "dkvs recover" on this directory alone, and copy the missing writes into the cluster, or restore ' +
    'the cluster from that backup (docs/operating/failures.md). To bring this node back into the running ' +
    'cluster, start it with --join, --replace and a new directory.',
  version:
    'A newer version of DKVS wrote this file. Start the node with that version, or a later one; the ' +
    'directory is unchanged.',
  io: 'Look for the cause in the kernel log and the health report of the disk, then start again.',
};

export const UNFINISHED_RESTORE_REMEDY =
  'If this node has never run, "dkvs restore" was interrupted: move the files aside, and run it again. ' +
  `The rest is for a node that has run. ${KEEP_AND_RESTORE}`;

export const UNLOADABLE_REMEDY =
  'The directory is unchanged; delete nothing in it. If other members still run, leave them running: their ' +
  'snapshots may have the same fault. Delete the key that "dkvs wal verify" names, and start this node with --join, ' +
  '--replace and a new directory. If no member starts, save the other keys with "dkvs recover".';

export const FOREIGN_SNAPSHOT_REMEDY =
  'The directory is unchanged. Move that file out of it, then start again. To use the data in the file, ' +
  'give it to "dkvs restore" or "dkvs export --from".';

/** Advice for the operator, by the error code of the operating system. */
const ERROR_REMEDIES: Partial<Record<string, string>> = {
  EACCES:
    'This user may not use it. Start the node as the user that owns the data directory, or change the ' +
    'owner of the directory and of all files in it.',
  EPERM:
    'The owner or the file system does not allow it. Start the node as the user that owns the data ' +
    'directory, on a file system that has symbolic links.',
  EROFS:
    'The file system is mounted read-only. Look for the cause in the kernel log, remount it, then start ' +
    'again.',
  ENOSPC: 'The disk is full. Make room outside the data directory, then start again.',
  EDQUOT:
    'The disk quota is used up. Raise it or make room outside the data directory, then start again.',
  EMFILE: 'This process may not open more files. Raise the limit (ulimit -n), then start again.',
  ENOENT:
    'Check the path given with --data, and that its volume is mounted. A service may write only to the ' +
    'directories that its unit allows.',
  EEXIST: 'There is a file of that name. Give --data the path of a directory.',
  ENOTDIR: 'A part of the path is a file. Give --data the path of a directory.',
};

/** What the operator can do about an error code of the operating system. */
export function errorRemedy(code: string): string {
  return ERROR_REMEDIES[code] ?? REMEDIES.io;
}

export function refusal(
  kind: Refusal['kind'],
  file: string,
  offset: number,
  what: string,
): Refusal {
  const where = offset === 0 ? file : `${file} at byte ${offset}`;
  return { kind, file, offset, message: `${where}: ${what}`, remedy: REMEDIES[kind] };
}

/** The refusal of a directory with the committed entry `at`, which a leader lacked. */
export const contradicted = (name: string, at: number): Refusal => ({
  ...refusal('contradicted', '', 0, ''),
  message:
    `the leader lacks entry ${at}, which ${name} knows to be committed. Other members have forgotten ` +
    `acknowledged writes, as after a rollback of a virtual machine, and ${name} may have the only copy`,
});

export function diskErrorRefusal(error: DiskError): Refusal {
  return { ...refusal('io', error.file, 0, error.message), remedy: errorRemedy(error.code) };
}

export function isRefusal(value: object): value is Refusal {
  return 'remedy' in value;
}
