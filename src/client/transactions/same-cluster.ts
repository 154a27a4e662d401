import type { Caller } from '../context/caller.ts';
import { withoutDoubt } from '../context/outage.ts';
import { ReplyError, UsageError } from '../errors.ts';
import { clusterIdIn } from '../nodes/node-state.ts';

/** The pause before a node of a new cluster, which has no id at first, is asked again. */
const PAUSE_MS = 50;

const clusterIds = new WeakMap<Caller, string | null>();

/**
 * Checks that a transaction may use a map, collection, queue or lock of another client.
 * @param what begins the message of the error
 * @throws UsageError if the two clients are known to have different clusters
 */
export async function checkSameCluster(own: Caller, other: Caller, what: string): Promise<void> {
  const ids = await Promise.all(
    [own, other].map(async (one) => one.host.cluster ?? (await clusterIdOf(one))),
  );
  if (ids[0] === ids[1] || ids.includes(null)) return;
  throw new UsageError(`${what} of another cluster, so nothing was written`);
}

/** @returns null if the client is closed or has no permission to ask, or gets no id in time */
async function clusterIdOf(caller: Caller): Promise<string | null> {
  const untilMs = caller.nowMs + caller.timeoutMs;
  while (!clusterIds.has(caller)) {
    try {
      const id = clusterIdIn(await caller.command(['CLUSTER', 'MYID']));
      if (id !== null || caller.nowMs >= untilMs) clusterIds.set(caller, id);
      else await caller.timers.pause(PAUSE_MS);
    } catch (error) {
      if (!(error instanceof ReplyError || caller.activity.ending.aborted))
        throw withoutDoubt(error);
      clusterIds.set(caller, null);
    }
  }
  return clusterIds.get(caller) ?? null;
}
