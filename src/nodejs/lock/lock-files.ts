import fs from 'node:fs';
import path from 'node:path';
import { type Beacon, isLocalFileSystem, parseBeacon } from './beacon.ts';
import { decodeIdentity, type ProcessIdentity } from './process-identity.ts';

const LOCK_NAME = /^lock\.(\d{1,15})$/;

/** The locks in a data directory, and the beacons that belong to them. */
export interface LockFiles {
  /** The numbers of the locks, highest first. */
  readonly numbers: readonly number[];
  readonly beacons: readonly Beacon[];
}

export function listLocks(directory: string): LockFiles {
  return parseLocks(fs.readdirSync(directory));
}

export function parseLocks(names: readonly string[]): LockFiles {
  const numbers = names.map((name) => Number(LOCK_NAME.exec(name)?.[1] ?? 0));
  return {
    numbers: numbers.filter((number) => number > 0).sort((a, b) => b - a),
    beacons: names.map(parseBeacon).filter((beacon) => beacon !== null),
  };
}

export function lockPath(directory: string, number: number): string {
  return path.join(directory, `lock.${number}`);
}

/** Creates a lock. Returns false if its number is taken. */
export function makeLock(directory: string, number: number, owner: string): boolean {
  return isMade(() => fs.symlinkSync(owner, lockPath(directory, number)));
}

/**
 * Creates a lock without an owner: an empty file. It keeps its number from being taken again, and
 * unlike a symbolic link that leads nowhere it can be copied by every tool. False when the number is
 * taken.
 */
export function makeFreeLock(directory: string, number: number): boolean {
  return isMade(() => fs.closeSync(fs.openSync(lockPath(directory, number), 'wx', 0o600)));
}

/**
 * The process that a lock names as its owner; null if the lock has no owner, or no longer exists.
 * @throws what node:fs throws
 */
export function readOwner(directory: string, number: number): ProcessIdentity | null {
  try {
    return decodeIdentity(fs.readlinkSync(lockPath(directory, number)));
  } catch (error) {
    // EINVAL: an empty file, which means that the lock has no owner.
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'EINVAL') return null;
    throw error;
  }
}

/** Makes an NFS client list the directory anew instead of from its cache, by changing the directory. The
 *  client must drop its cache when it changes a directory that others have changed too. */
export function refreshListing(directory: string): void {
  if (isLocalFileSystem(directory)) return;
  const file = path.join(directory, 'lock.refresh');
  isMade(() => fs.symlinkSync('refresh', file));
  fs.rmSync(file, { force: true });
}

/** Removes the files left by earlier owners, and by processes that failed to take the lock. */
export function removeLocksBelow(directory: string, number: number): void {
  const { numbers, beacons } = listLocks(directory);
  const old = [
    ...numbers.filter((other) => other < number).map((other) => lockPath(directory, other)),
    ...beacons
      .filter((beacon) => beacon.number < number)
      .map(({ name }) => path.join(directory, name)),
  ];
  for (const file of old) fs.rmSync(file, { force: true });
}

function isMade(make: () => void): boolean {
  try {
    make();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}
