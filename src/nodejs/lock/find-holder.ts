import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Beacon, type Probe, probeBeacon } from './beacon.ts';
import { listLocks, lockPath, readOwner } from './lock-files.ts';
import { hasOpen, isRunning, type ProcessIdentity } from './process-identity.ts';

/** How long a lock is watched if its owner can't be probed. This is longer than the time for which an
 *  owner trusts its last renewal. */
const WATCH_MS = 15_000;
const WATCH_INTERVAL_MS = 250;
/** An older, released build opens the directory within this time after it has created its lock. */
const OPENING_MS = 100;

export interface LockHeld {
  /** A sentence for the operator that says which process holds the directory. */
  readonly heldBy: string;
  /** The owner's process id, in its own PID namespace. */
  readonly pid: number;
  /** A sentence that tells the operator what to do. */
  readonly remedy: string;
}

export interface LockOptions {
  /** Called with a sentence for the operator if the lock has to be watched. */
  readonly onWait?: (message: string) => void;
  readonly watchMs?: number;
}

/** A lock that was not renewed while it was watched. */
export interface WatchedLock {
  readonly path: string;
  readonly renewal: string;
}

/**
 * No process uses the directory. `watched` lists the locks that count as free only because they
 * were not renewed.
 */
interface Free {
  readonly watched: readonly WatchedLock[];
}

/** Finds out whether a living process holds one of these locks. The result `changed` means that the
 *  caller must list the directory again. */
export async function findHolder(
  directory: string,
  numbers: readonly number[],
  options: LockOptions,
): Promise<Free | 'changed' | LockHeld> {
  const watched: WatchedLock[] = [];
  for (const number of numbers) {
    const owner = readOwner(directory, number);
    if (owner === null) continue;
    const beacons = listLocks(directory).beacons.filter((beacon) => beacon.number === number);
    if (beacons.length === 0) {
      const held = await findHolderByProcess(directory, owner);
      if (held !== null) return held;
      continue;
    }
    const host = beacons[0]!.host;
    const probe = await probeAny(directory, beacons, owner);
    if (probe === 'removed') return 'changed';
    if (probe === 'alive') return heldBy(directory, owner, host);
    if (probe === 'gone') continue;
    const lock = lookAt(lockPath(directory, number));
    if (!(await watch(directory, lock, owner, host, options))) watched.push(lock);
    else if (fs.lstatSync(lock.path, { throwIfNoEntry: false }) === undefined) return 'changed';
    else return heldBy(directory, owner, host);
  }
  return { watched };
}

/** Probes all beacons of a lock. There may be several, because a process that failed to create this lock
 *  may have left one. */
async function probeAny(
  directory: string,
  beacons: readonly Beacon[],
  owner: ProcessIdentity,
): Promise<Probe> {
  const found = await Promise.all(beacons.map((beacon) => probeBeacon(directory, beacon, owner)));
  const first = (['alive', 'removed', 'unknown'] as const).find((one) => found.includes(one));
  return first ?? 'gone';
}

/** Finds the holder of a lock without a beacon: an older, released build created the lock, or it was
 *  copied with its directory. */
async function findHolderByProcess(
  directory: string,
  owner: ProcessIdentity,
): Promise<LockHeld | null> {
  if (!isRunning(owner)) return null;
  if (hasOpen(owner.pid, directory) === false) {
    await sleep(OPENING_MS);
    if (hasOpen(owner.pid, directory) === false) return null;
  }
  if (hasOpen(owner.pid, directory) !== null) return heldBy(directory, owner, '');
  return {
    heldBy: `process ${owner.pid} has the directory ${directory}, or the one that it was copied from`,
    pid: owner.pid,
    remedy:
      `If ${directory} is a copy, start it as root or as the user that runs process ${owner.pid}: then ` +
      'DKVS can tell the two apart. If it is not a copy, this node is running already.',
  };
}

function heldBy(directory: string, owner: ProcessIdentity, host: string): LockHeld {
  const { pid } = owner;
  if (isRunning(owner)) {
    return {
      heldBy: `process ${pid} has the directory ${directory}`,
      pid,
      remedy:
        'This node is running already, so there is nothing to start. To restart it, stop process ' +
        `${pid} first. Another member needs a --name and a --data directory of its own.`,
    };
  }
  return {
    heldBy: `process ${pid} on host ${host} has the directory ${directory}`,
    pid,
    remedy:
      'That process runs in another container or on another machine, and only one may use the ' +
      'directory. Leave this one stopped, or stop that one first.',
  };
}

/**
 * Watches a lock whose owner can't be probed. Returns true as soon as the lock is renewed or
 * removed, and false after a timeout: then the owner has ended, or will verify the lock before it
 * does anything else.
 */
async function watch(
  directory: string,
  lock: WatchedLock,
  { pid }: ProcessIdentity,
  host: string,
  { onWait, watchMs = WATCH_MS }: LockOptions,
): Promise<boolean> {
  onWait?.(
    `Waiting for ${Math.ceil(watchMs / 1000)} s to be sure that process ${pid} on host ${host} no ` +
      `longer uses ${directory}: it did not release the directory, and can't be seen from here`,
  );
  const untilMs = performance.now() + watchMs;
  while (performance.now() < untilMs) {
    await sleep(Math.min(WATCH_INTERVAL_MS, watchMs));
    if (wasRenewed(lock)) return true;
  }
  return false;
}

export function wasRenewed({ path, renewal }: WatchedLock): boolean {
  return lookAt(path).renewal !== renewal;
}

function lookAt(path: string): WatchedLock {
  try {
    const { uid, gid } = fs.lstatSync(path);
    // This call changes nothing, but makes an NFS client ask the server for the true time of the renewal.
    fs.lchownSync(path, uid, gid);
  } catch {
    // Ignore the error: the lock is gone, or belongs to another user.
  }
  const found = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  return { path, renewal: String(found?.mtimeNs ?? 'gone') };
}
