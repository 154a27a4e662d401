import fs from 'node:fs';
import { createBeacon } from './beacon.ts';
import { DirectoryLock, TRUST_MS } from './directory-lock.ts';
import { findHolder, type LockHeld, type LockOptions, wasRenewed } from './find-holder.ts';
import {
  listLocks,
  lockPath,
  makeLock,
  readOwner,
  refreshListing,
  removeLocksBelow,
} from './lock-files.ts';
import { encodeIdentity, identifySelf } from './process-identity.ts';

/**
 * Takes the lock of a data directory, so that no two processes use it at a time. Node has no `flock`.
 *
 * **Locks.** The owner's lock is `lock.N` with the highest N. A process that finds the owner gone creates
 * the next number. The file system creates a name only once, so only one process gets that number. It
 * then lists the directory again, and gives way if there is a higher lock: the number was free because it
 * is old. The highest number stays when the lock is released, so numbers are never used twice.
 *
 * A lock is a symbolic link whose target describes the owner. It is complete as soon as it exists, and
 * needs no disk block, so a node can start on a full disk. Released builds know only these links and look
 * the owner up in /proc. This build does the same for their locks.
 *
 * **Same kernel.** /proc does not show the processes of other containers. So an owner first creates a
 * beacon (beacon.ts), a socket that every process on the same kernel can probe. A lock is visible only
 * after its beacon, and the kernel refuses connections to the beacon only after the owner has ended. So
 * no living owner is taken for a dead one.
 *
 * **Other kernels.** On a network volume, another machine can't reach the beacon. It watches the lock for
 * longer than an owner relies on a renewal, creates its own lock, and checks that the watched one has
 * still not been renewed. The owner renews its lock first and then looks for a higher one. In whichever
 * order these four steps happen, at least one of the two sees the other and gives way.
 *
 * All locks are checked, not only the highest: a process that died during a takeover leaves a higher lock
 * next to the lock of a living owner.
 *
 * **Limits.** If a process is suspended after it has checked its lock and before the write that follows,
 * that one write is not stopped. If a virtual machine is paused and its clocks stop too, it notices the
 * takeover at its next renewal, up to 4 s later. A released build in another container takes the lock;
 * the owner notices that at its next renewal too, and ends.
 * @throws what node:fs throws, when the directory can't be written.
 */
export async function acquireDirectoryLock(
  directory: string,
  options: LockOptions = {},
): Promise<DirectoryLock | LockHeld> {
  const owner = encodeIdentity(identifySelf());
  for (;;) {
    refreshListing(directory);
    const { numbers } = listLocks(directory);
    const finding = await findHolder(directory, numbers, options);
    if (finding === 'changed') continue;
    if ('heldBy' in finding) return finding;
    const mine = (numbers[0] ?? 0) + 1;
    const beacon = createBeacon(directory, mine);
    if (makeLock(directory, mine, owner)) {
      if (listLocks(directory).numbers[0] === mine && !finding.watched.some(wasRenewed)) {
        removeLocksBelow(directory, mine);
        return new DirectoryLock(directory, mine, owner, beacon);
      }
      fs.unlinkSync(lockPath(directory, mine));
    }
    beacon.remove();
  }
}

/**
 * The id of the process that uses the directory now; null when there is none. Changes nothing, so the
 * answer may be outdated when it arrives. If the owner can't be reached, because it may run on another
 * machine, it counts as alive as long as its last renewal is recent.
 */
export async function lockHolder(directory: string): Promise<number | null> {
  for (;;) {
    const { numbers } = listLocks(directory);
    const finding = await findHolder(directory, numbers, { watchMs: 0 });
    if (finding === 'changed') continue;
    if ('heldBy' in finding) return finding.pid;
    const recent = numbers.find((number) => {
      const path = lockPath(directory, number);
      return finding.watched.some((lock) => lock.path === path) && isRecent(path);
    });
    return recent === undefined ? null : (readOwner(directory, recent)?.pid ?? null);
  }
}

function isRecent(path: string): boolean {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  return found !== undefined && Math.abs(Date.now() - found.mtimeMs) < TRUST_MS;
}
