import { mkdirSync } from 'node:fs';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { syncPath } from '../../nodejs/files/pending-file.ts';
import { findHolder, type LockHeld } from '../../nodejs/lock/find-holder.ts';
import { acquireDirectoryLock } from '../../nodejs/lock/lock.ts';
import { listLocks } from '../../nodejs/lock/lock-files.ts';
import { systemText } from '../../nodejs/system-error.ts';
import type { Log } from '../../platform/log.ts';
import type { DirectoryClaim } from '../../replica/directory-claim.ts';
import type { Failure } from '../../replica/failure.ts';
import { errorRemedy } from '../../storage/recovery/refusal.ts';

/** A data directory that this process has locked. */
export interface OpenDirectory {
  readonly disk: NodeDisk;
  readonly claim: DirectoryClaim;
  /** Releases the lock. */
  release(): void;
}

/**
 * Makes the directory if there is none, and locks it.
 * @param onLost called at once if another process takes the directory while this one runs
 */
export async function openDataDirectory(
  path: string,
  log: Log,
  onLost: (failure: Failure) => void,
): Promise<OpenDirectory | Failure> {
  try {
    if (mkdirSync(path, { recursive: true }) !== undefined) syncPath(path);
    const onWait = (message: string) => log({ level: 'warn', event: 'lock', message, fields: {} });
    const lock = await acquireDirectoryLock(path, { onWait });
    if ('heldBy' in lock) return locked(lock);
    let loss = takenOver(path);
    lock.onLost = (error) => {
      if (error !== null) loss = unusable(path, error);
      onLost(loss);
    };
    return {
      disk: new NodeDisk(path, 'write', () => lock.isHeld()),
      claim: {
        check: () => (lock.isHeld() ? null : loss),
        verify: () => (lock.verify() ? null : loss),
      },
      release: () => lock.release(),
    };
  } catch (error) {
    return unusable(path, error as NodeJS.ErrnoException);
  }
}

/** Why the directory can't be locked now, if another process is seen to use it. Changes nothing. */
export async function lockFailure(path: string): Promise<Failure | null> {
  try {
    const found = await findHolder(path, listLocks(path).numbers, { watchMs: 0 });
    return found !== 'changed' && 'heldBy' in found ? locked(found) : null;
  } catch {
    return null;
  }
}

const locked = ({ heldBy, remedy }: LockHeld): Failure => ({
  code: 'locked',
  message: heldBy,
  remedy,
});

const takenOver = (path: string): Failure => ({
  code: 'locked',
  message:
    `another process has taken over the data directory ${path} while this one was suspended or had no ` +
    'access to it',
  remedy:
    'The node runs in that other process now, so there is nothing to repair. Make sure that only one ' +
    'process is started on a data directory.',
});

function unusable(path: string, error: NodeJS.ErrnoException): Failure {
  const { code, syscall } = error;
  const message = syscall === 'symlink' ? systemText(error) : error.message;
  return {
    code: 'directory',
    message: `the data directory ${path} can't be used: ${message}`,
    remedy: errorRemedy(code ?? ''),
  };
}
