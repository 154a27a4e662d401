import type { Prng } from '../../base/prng.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { Workload } from '../clients/workload.ts';
import type { Coverage } from '../coverage.ts';
import type { Roster } from '../members/roster.ts';
import type { Observer } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimNetwork } from '../platform/network.ts';
import type { Scheduler } from '../platform/scheduler.ts';
import type { SimServer } from '../server.ts';
import type { DamageLimit } from './damage-limit.ts';

/** The parts of the simulated world that faults can act on. */
export interface FaultWorld {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly servers: readonly SimServer[];
  readonly damageLimit: DamageLimit;
  readonly roster: Roster;
  /** A fault must count something when it strikes, and nothing if it finds no target. */
  readonly coverage: Pick<Coverage, 'count'>;
  readonly observer: Observer;
  readonly workload: Pick<Workload, 'gateways' | 'sendTo'>;
  /** The hosts of all clients so far. */
  readonly clientHosts: readonly string[];
  /** The leader of the latest term; null if no node leads. */
  readonly leader: SimServer | null;
  /** Starts the node again after a random time, as its supervisor does. */
  restartLater(server: SimServer): void;
  /** Calls `act` after this time, unless the faults have stopped by then. */
  later(afterMs: number, act: () => void): void;
  /** The Raft transition that a fault is waiting for; null if none is waiting. */
  armed: Trigger | null;
}

/** Calls `act` right after the next transition of this kind, on any node. */
export interface Trigger {
  readonly kind: TraceEvent['kind'];
  readonly act: (server: SimServer) => void;
}

/** Causes one kind of fault, or does nothing if the world has no target for it. */
export type Fault = (world: FaultWorld, random: Prng) => void;

/** Draws a running node; null if all are down. */
export function anyUp(world: FaultWorld, random: Prng): SimServer | null {
  const up = world.servers.filter((server) => server.isUp);
  return up.length === 0 ? null : pick(random, up);
}

/** Draws how long a fault lasts: mostly a short time, sometimes up to `mostMs`. */
export function duration(random: Prng, mostMs: number): number {
  return (random.chance(0.5) ? 0.2 : 1) * mostMs * random.float();
}
