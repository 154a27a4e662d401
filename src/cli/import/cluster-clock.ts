import { byteString } from '../../base/bytes.ts';
import type { Client } from '../../client/client.ts';

/** Returns the current time, in ms since 1970. */
export type WallClock = () => number;

/** Reads the cluster's clock, because a wrong local one would make keys count as expired. */
export async function clusterClock(client: Client): Promise<WallClock> {
  const reply = await client.command(['TIME']).catch(() => null);
  const [seconds, microseconds] = (reply?.kind === 'array' ? reply.items : []).map((item) =>
    item.kind === 'bulk' ? Number(byteString(item.bytes)) : undefined,
  );
  const wallMs = seconds === undefined ? Date.now() : 1000 * seconds + (microseconds ?? 0) / 1000;
  const differenceMs = wallMs - performance.now();
  return () => differenceMs + performance.now();
}
