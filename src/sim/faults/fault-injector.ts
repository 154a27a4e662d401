import { Prng } from '../../base/prng.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import type { Coverage } from '../coverage.ts';
import { Observer, type SimNode } from '../observer.ts';
import type { PlannedFault } from '../plan.ts';
import type { FaultWorld } from './fault.ts';
import { FAULTS } from './kinds.ts';

/** Causes the faults of a plan, each at its time, until it is stopped. */
export class FaultInjector extends Observer {
  private readonly world: FaultWorld;
  private isOver = false;

  constructor(world: FaultWorld, coverage: Coverage, faults: readonly PlannedFault[]) {
    super();
    this.world = world;
    for (const fault of faults) {
      world.scheduler.at(fault.atMs, () => {
        if (this.isOver) return;
        FAULTS[fault.kind]!(countingStrikes(world, coverage, fault.kind), new Prng(fault.seed));
      });
    }
  }

  /** Starts no more faults. Faults that last are ended by `World.heal`. */
  stop(): void {
    this.isOver = true;
    this.world.armed = null;
  }

  override traced(node: SimNode, event: TraceEvent): void {
    const { armed, scheduler, servers } = this.world;
    if (armed === null || armed.kind !== event.kind) return;
    this.world.armed = null;
    const server = servers[node.id - 1]!;
    const { run } = server;
    scheduler.after(0, () => {
      if (server.run === run && server.isUp && !this.isOver) armed.act(server);
    });
  }
}

/** The world as one fault sees it: whatever it counts, also later, shows that it has struck. */
function countingStrikes(world: FaultWorld, all: Coverage, kind: string): FaultWorld {
  const coverage: FaultWorld['coverage'] = {
    count: (what, times) => {
      all.count(what, times);
      all.struck(kind);
    },
  };
  return new Proxy(world, {
    get: (_, key) => (key === 'coverage' ? coverage : Reflect.get(world, key)),
  });
}
