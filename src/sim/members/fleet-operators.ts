import type { Prng } from '../../base/prng.ts';
import type { Address } from '../../platform/network.ts';
import { Operator } from '../clients/operator.ts';
import type { Observer } from '../observer.ts';
import type { Plan } from '../plan.ts';
import { SimClock } from '../platform/clock.ts';
import type { SimNetwork } from '../platform/network.ts';
import { SimProcess } from '../platform/process.ts';
import type { Scheduler } from '../platform/scheduler.ts';
import { randomStream } from '../random-stream.ts';
import { fleetScenarios } from './change-scenarios.ts';
import type { Fleet } from './fleet.ts';

interface OperatedWorld {
  readonly plan: Plan;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly addresses: readonly Address[];
}

const HOST = 'members-operator';
const PAUSE_MAX_MS = 4000;
const ALONE_CHANCE = 0.4;

/**
 * The operators who change the members of a cluster. Each makes one change after the other, without
 * coordinating with the others.
 */
export class FleetOperators {
  private readonly all: readonly Operator[];

  constructor(world: OperatedWorld, fleet: Fleet) {
    const random = randomStream(world.plan.seed, 'operators');
    const count = random.chance(ALONE_CHANCE) ? 1 : 2;
    this.all = Array.from({ length: count }, (_, at) => {
      return makeOperator(world, fleet, `${HOST}-${at + 1}`, random.fork());
    });
  }

  start(): void {
    for (const operator of this.all) operator.start();
  }

  /** Completes the current changes, and begins no others. */
  finish(): void {
    for (const operator of this.all) operator.finish();
  }

  get isDone(): boolean {
    return this.all.every(({ isDone }) => isDone);
  }
}

function makeOperator(world: OperatedWorld, fleet: Fleet, host: string, random: Prng): Operator {
  const { addresses, network, observer, plan, scheduler } = world;
  const process = new SimProcess(scheduler, null, plan.turns);
  return new Operator({
    name: `${host}.`,
    network: network.attach(host, process),
    clock: new SimClock(scheduler, process),
    random,
    nodes: addresses,
    observer,
    scenarios: fleetScenarios(fleet),
    pauseMaxMs: PAUSE_MAX_MS,
    invoke: () => {
      throw new Error('changes of the members are not operations of clients');
    },
  });
}
