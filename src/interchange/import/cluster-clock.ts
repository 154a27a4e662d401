import { byteString } from '../../base/bytes/bytes.ts';
import type { Client } from '../../client/client.ts';
import { approximately, WRONG_CLOCK_MS } from '../../protocol/cluster-time.ts';
import { ImportError } from '../error.ts';

/** Returns the current time, in ms since 1970. */
export type WallClock = () => number;

/**
 * Reads the time by which the cluster's keys expire, because another one would make live keys count as
 * expired. Only a script gets that time: outside of one, TIME is the clock of the node that answers.
 * @param movesTimes whether expiry times are converted to this clock, so that it must not be behind
 * @throws ImportError if no script runs, and the clocks of that node and of this machine disagree
 */
export async function clusterClock(client: Client, movesTimes = false): Promise<WallClock> {
  const [ofNode, ofLog] = await Promise.all([
    clockFrom(client, ['TIME']),
    clockFrom(client, ['EVAL_RO', "return redis.call('TIME')", '0']),
  ]);
  if (ofLog !== null) return ofLog;
  const clock = ofNode ?? Date.now;
  const aheadMs = clock() - Date.now();
  if ((movesTimes ? Math.abs(aheadMs) : aheadMs) <= WRONG_CLOCK_MS) return clock;
  throw new ImportError(
    `can't tell which keys have expired: the clocks of the node and of this machine differ by ${approximately(aheadMs)}`,
    'set the wrong clock, or allow EVAL_RO, which reads the time of the cluster; nothing was imported',
  );
}

/** A clock that continues from a reply in the form of TIME; null if the command fails. */
async function clockFrom(client: Client, words: readonly string[]): Promise<WallClock | null> {
  const reply = await client.command(words).catch(() => null);
  const [seconds, microseconds] = (reply?.kind === 'array' ? reply.items : []).map((item) =>
    item.kind === 'bulk' ? Number(byteString(item.bytes)) : undefined,
  );
  if (seconds === undefined) return null;
  const differenceMs = 1000 * seconds + (microseconds ?? 0) / 1000 - performance.now();
  return () => differenceMs + performance.now();
}

/** A warning for an import that has skipped keys as expired; null unless the cluster may be wrong. */
export function earlyExpiryWarning(clock: WallClock): string | null {
  const aheadMs = clock() - Date.now();
  if (aheadMs <= WRONG_CLOCK_MS) return null;
  return (
    `warning: keys count as expired by the time of the cluster, which is ${approximately(aheadMs)} ` +
    'ahead of this machine; see "dkvs status"'
  );
}
