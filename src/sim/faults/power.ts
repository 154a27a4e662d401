import { segmentIdOf } from '../../storage/log/segment.ts';
import type { SimServer } from '../server.ts';
import type { FaultWorld } from './fault.ts';

const SECTOR_BYTES = 512;
/** The interval at which a disk is checked for an unsynced write, and the number of checks. */
const CHECK_MS = 0.05;
const CHECKS_MAX = 200;

export function cutPower(world: FaultWorld, server: SimServer): void {
  if (!server.isUp) return;
  world.coverage.count(server.disk.hasUnsynced ? 'power cut on un-synced writes' : 'power cut');
  server.powerOff();
  world.restartLater(server);
}

/**
 * Calls `act` as soon as the node's log has an unsynced batch of several sectors, which a power cut can
 * tear. If no such batch comes soon, any unsynced write will do. If there is none at all, `act` isn't
 * called, because a power cut would destroy nothing.
 */
export function whileWriting(
  world: FaultWorld,
  server: SimServer,
  act: () => void,
  checks = CHECKS_MAX,
): void {
  const { disk, run } = server;
  const canTear = disk.longestUnsynced((name) => segmentIdOf(name) > 0) > SECTOR_BYTES;
  if (canTear || (checks === 0 && disk.hasUnsynced)) act();
  else if (checks > 0) {
    world.later(CHECK_MS, () => {
      if (server.isUp && server.run === run) whileWriting(world, server, act, checks - 1);
    });
  }
}
