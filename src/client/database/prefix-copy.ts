import { byteString } from '../../base/bytes.ts';
import { type PositionOrigin, replyOf } from '../changes.ts';
import type { Caller } from '../context/caller.ts';
import { withoutDoubt } from '../context/outage.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { keysWith } from '../values/key-scan.ts';
import { type StoredEntry, storedEntries } from '../values/stored-entries.ts';

/** All keys with a prefix, as they were at one moment. */
export interface PrefixCopy {
  readonly entries: readonly StoredEntry[];
  /** The revision of the first change that the copy lacks. */
  readonly next: number;
  readonly origin: PositionOrigin;
}

/** The pause between two requests to a node that lags behind. */
const PAUSE_MS = 20;

/**
 * Copies all keys with a prefix. The pages are read at different times, so together they may have half
 * of a transaction. Replaying the changes that were made meanwhile corrects that.
 */
export async function copyPrefix(caller: Caller, prefix: string): Promise<PrefixCopy> {
  const changesFrom = async (from: string) =>
    replyOf(await caller.command(['CHANGES', prefix, 'FROM', from]));
  let { next } = await changesFrom('NOW');
  const origin = caller.client.origin();
  // The keys are listed with a linearizable read, because a stale one could miss a key that was written
  // before the replayed changes begin.
  const fresh = { ask: (args: readonly Argument[]) => caller.ask(args, { reads: 'index' }) };
  const pages: Uint8Array[][] = [];
  for await (const page of keysWith(fresh, prefix)) pages.push(page);
  const entries = new Map<string, StoredEntry>();
  let newest = 0;
  try {
    for await (const entry of storedEntries(caller, pages.flat())) {
      entries.set(byteString(entry.key), entry);
      newest = Math.max(newest, entry.revision);
    }
  } catch (error) {
    throw withoutDoubt(error);
  }
  newest = Math.max(newest, (await changesFrom('NOW')).next - 1);
  for (let movedAtMs = caller.nowMs; next <= newest; ) {
    const reply = await changesFrom(String(next)).catch((error: unknown) => {
      if (error instanceof ReplyError && error.replyCode === 'TOOOLD') return null;
      throw error;
    });
    // The cluster has forgotten these changes. The caller finds that out when it follows from `next`.
    if (reply === null) break;
    for (const change of reply.changes) {
      if (change.event === 'flushall') entries.clear();
      else if (change.event !== 'expire') entries.set(byteString(change.key), change);
    }
    if (reply.next > next) movedAtMs = caller.nowMs;
    else if (caller.nowMs - movedAtMs < caller.timeoutMs) {
      await caller.whileWaiting(() => caller.timers.pause(PAUSE_MS));
    } else throw new UnavailableError(`${prefix}*: no node has the latest changes`);
    next = Math.max(next, reply.next);
  }
  return { entries: [...entries.values()], next, origin };
}
