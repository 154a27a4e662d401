import { setTimeout as sleep } from 'node:timers/promises';
import type { Argument, Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { GRACE, Lease, type LeaseClock } from '../../client/lock/lease.ts';
import { LockKey } from '../../client/lock/lock-key.ts';
import { type Failure, type Taken, takeLock } from '../../client/lock/take.ts';
import { uniqueName } from '../../nodejs/files/unique-name.ts';
import { quoteStart } from '../../nodejs/quoting.ts';
import { accessHint } from '../output/client-errors.ts';
import { Child, StartError } from './child.ts';
import type { LockLog } from './lock-log.ts';

/** The exit codes of `dkvs lock` itself. Like those of timeout(1), they are rarely used by commands. */
export const NOT_ACQUIRED = 124;
export const LOST = 125;

const PAUSE_MS = [250, 750] as const;
/** How often the lease is checked. If it has expired while this process was suspended, the command runs
 *  for at most this long afterwards. */
const CHECK_MS = 100;
const HOLDER_CHARS_MAX = 80;

export interface LockOptions {
  readonly name: Argument;
  readonly command: readonly Argument[];
  readonly ttlMs: number;
  /** How long to wait for the lock; Infinity waits until it is free. */
  readonly waitMs: number;
}

/** Takes the lock, runs the command, and releases the lock. @returns the exit code. */
export async function runLocked(
  options: LockOptions,
  client: Pick<Client, 'command'>,
  clock: LeaseClock,
  log: LockLog,
  interrupted: AbortSignal,
): Promise<number> {
  const { name, command, ttlMs } = options;
  const key = new LockKey(client, name, ttlMs, uniqueName());
  const taken = await take(key, options, clock, log, interrupted);
  if (taken === null) return NOT_ACQUIRED;
  const lease = new Lease(key, clock, ttlMs, taken.atMs, (reason) => {
    log.report({ kind: 'not-renewed', reason });
  });
  const child = new Child(command, { DKVS_LOCK_NAME: name, DKVS_LOCK_TOKEN: `${taken.token}` });
  const endForwarding = child.forwardSignals();
  let exitCode: number | null;
  try {
    exitCode = await whileHeld(child, lease, ttlMs * GRACE, log);
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    log.report({ kind: 'not-started', reason: error.message });
    exitCode = error.exitCode;
  } finally {
    endForwarding();
  }
  if (exitCode === null) return LOST;
  await child.release();
  await release(key, log);
  return exitCode;
}

/** Waits for the lock. @returns null if it wasn't acquired in time, or can't be. */
async function take(
  key: LockKey,
  { ttlMs, waitMs }: LockOptions,
  clock: LeaseClock,
  log: LockLog,
  interrupted: AbortSignal,
): Promise<Taken | null> {
  const startMs = clock.now();
  let reason = '';
  try {
    const result = await takeLock(key, {
      clock,
      ttlMs,
      untilMs: startMs + waitMs,
      signal: interrupted,
      pauseMs: PAUSE_MS,
      random: Math.random,
      wait: (ms, failure) => {
        log.report({ kind: 'waiting', reason: reasonOf(failure) });
        return sleep(ms, undefined, { signal: interrupted });
      },
    });
    if ('kind' in result) reason = reasonOf(result);
    else if (!interrupted.aborted) {
      log.report({
        kind: 'acquired',
        token: result.token,
        waitedMs: Math.round(result.atMs - startMs),
      });
      return result;
    }
  } catch (error) {
    reason = error instanceof ReplyError ? withHint(error.message) : (error as Error).message;
  }
  // An attempt may have taken the lock without getting its reply or token.
  await release(key, log);
  log.report({ kind: 'not-acquired', reason: interrupted.aborted ? 'interrupted' : reason });
  return null;
}

function reasonOf(failure: Failure): string {
  if (failure.kind === 'locked') return `held by ${shown(failure.holder)}`;
  return failure.kind === 'late' ? 'the cluster is too slow' : failure.error.message;
}

const withHint = (reason: string): string => {
  const hint = accessHint(reason);
  return hint === '' ? reason : `${reason.replace(/\.$/, '')}. ${hint}`;
};

const shown = (holder: Uint8Array): string => quoteStart(holder, HOLDER_CHARS_MAX);

/**
 * Waits for the end of the command, and stops it if the lock is lost.
 * @returns the exit code; null if the lock was lost.
 */
function whileHeld(
  child: Child,
  lease: Lease,
  graceMs: number,
  log: LockLog,
): Promise<number | null> {
  return new Promise((resolve, reject) => {
    let stopped: Promise<void> | null = null;
    const check = () => {
      const reason = lease.check();
      if (reason === null || stopped !== null) return;
      log.report({ kind: 'lost', reason });
      stopped = child.stop(graceMs).then((isStopped) => {
        if (!isStopped) log.report({ kind: 'not-stopped' });
      }, reject);
    };
    const timer = setInterval(check, CHECK_MS);
    child.ended
      .then((exitCode) => {
        // The lock is checked once more, because it may have expired unnoticed while this process was
        // suspended.
        check();
        resolve(stopped?.then(() => null) ?? exitCode);
      }, reject)
      .finally(() => clearInterval(timer));
  });
}

async function release(key: LockKey, log: LockLog): Promise<void> {
  try {
    if (await key.release()) log.report({ kind: 'released' });
  } catch (error) {
    log.report({ kind: 'not-released', reason: (error as Error).message });
  }
}
