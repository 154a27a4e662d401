import { segmentIdOf } from '../../storage/log/segment.ts';
import type { SimServer } from '../server.ts';
import type { FaultWorld } from './fault.ts';

const SECTOR_BYTES = 512;
/** How long to wait for a batch of several sectors, and then for any batch. */
const WAIT_MS = 1000;

export function cutPower(world: FaultWorld, server: SimServer): void {
  if (!server.isUp) return;
  world.coverage.count(server.disk.hasUnsynced ? 'power cut on un-synced writes' : 'power cut');
  server.powerOff();
  world.restartLater(server);
}

/**
 * Calls `act` as soon as the node's log has an unsynced batch of several sectors, which a power cut can
 * tear. If no such batch comes soon, any unsynced batch will do. If there is none at all, `act` isn't
 * called, because a power cut would destroy nothing.
 */
export function whileWriting(world: FaultWorld, server: SimServer, act: () => void): void {
  const { disk, run } = server;
  const check = (waitedMs: number) => {
    if (!server.isUp || server.run !== run || waitedMs > 2 * WAIT_MS) return;
    const bytes = disk.longestUnsynced((name) => segmentIdOf(name) > 0);
    // No sync is quicker, so no batch is missed.
    const { minMs } = server.diskDelay;
    if (bytes > (waitedMs < WAIT_MS ? SECTOR_BYTES : 0)) act();
    else world.later(minMs, () => check(waitedMs + minMs));
  };
  check(0);
}
