import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { allCheckers } from '../../src/sim/checkers/checkers.ts';
import { Observer, type SimNode, Violation } from '../../src/sim/observer.ts';
import { World } from '../../src/sim/world.ts';
import { slow } from '../amount.ts';
import { quietPlan } from './quiet-plan.ts';

prepareForRuns();

/** Runs a quiet world to its end. `meddle` is called first, and may schedule faults. */
function run(meddle: (world: World) => void, checkers = allCheckers(), seed = 1): World {
  const world = new World(quietPlan(3, seed), checkers);
  meddle(world);
  world.run();
  return world;
}

const violates = (invariant: string) => (error: unknown) =>
  error instanceof Violation && error.invariant === invariant;

/** Calls `act` when the faults stop. */
class Afterwards extends Observer {
  act: () => void = () => {};

  override healed(_core: readonly SimNode[]): void {
    this.act();
  }
}

describe('a simulated world', () => {
  test('serves nearly every command without faults', { skip: slow }, () => {
    const { workload, coverage } = run(() => {});
    const replies = coverage.counts.get('answer: reply') ?? 0;
    assert.ok(replies > 40 && replies > 0.8 * workload.asked, `${replies} of ${workload.asked}`);
    assert.equal(coverage.counts.get('election'), 1);
  });

  const cutAll = (world: World) => {
    for (const a of world.members) {
      for (const b of world.members) if (a !== b) world.network.cut(a.host, b.host);
    }
  };

  test('never starts a lost machine, even if its start was due', { skip: slow }, () => {
    let wasUp: boolean | null = null;
    run((world) => {
      const server = world.servers[1]!;
      world.later(1000, () => {
        server.kill();
        server.startLater(100);
        server.destroy();
      });
      world.later(2000, () => {
        wasUp = server.isUp;
        server.startAgain();
      });
    });
    assert.equal(wasUp, false);
  });

  test('breaks L1 if its nodes stay disconnected', { skip: slow }, () => {
    const afterwards = new Afterwards();
    const meddle = (world: World) => {
      world.scheduler.at(2000, () => cutAll(world));
      afterwards.act = () => cutAll(world);
    };
    assert.throws(() => run(meddle, [...allCheckers(), afterwards]), violates('L1'));
  });

  test('breaks L2 if the leader loses all followers', { skip: slow }, () => {
    const afterwards = new Afterwards();
    const meddle = (world: World) => {
      // The first cut leaves no entry in flight that could be committed afterwards.
      world.scheduler.at(world.plan.healAtMs - 20, () => cutAll(world));
      afterwards.act = () => cutAll(world);
    };
    assert.throws(() => run(meddle, [...allCheckers(), afterwards]), violates('L2'));
  });

  test('breaks L3 if followers vote against a working leader', { skip: slow }, () => {
    /** Makes followers forget that they have just heard their leader (dissertation §9.6). */
    class ForgetsLeader extends Observer {
      override stepped({ raftState }: SimNode): void {
        if (raftState !== null) raftState.hasRecentLeader = () => raftState.role === 'leader';
      }
    }
    // In few runs, the core has a node to spare, and a grant reaches it when it can hear again.
    const runAll = () => {
      for (let seed = 1; seed < 200; seed++) run(() => {}, [new ForgetsLeader()], seed);
    };
    assert.throws(runAll, violates('L3'));
  });

  test('breaks D2 if a log becomes corrupt without a planned fault', { skip: slow }, () => {
    const corrupt = (world: World) => {
      world.scheduler.at(3000, () => {
        const [victim] = world.servers;
        const name = victim!.disk.list().find((file) => file.startsWith('wal-0'))!;
        victim!.disk.damage(name, 600, Uint8Array.of(1, 2, 3));
        victim!.kill();
        world.restartLater(victim!);
      });
    };
    // The checkers see it at once, and the world when the node returns as a suspect.
    assert.throws(() => run(corrupt), Violation);
    assert.throws(() => run(corrupt, []), violates('D2'));
  });

  test('fails if a replica throws an error', { skip: slow }, () => {
    const bug = (world: World) => {
      world.scheduler.at(2000, () => {
        const { machine } = world.servers[0]!;
        machine!.apply = () => {
          throw new Error('a bug');
        };
      });
    };
    assert.throws(() => run(bug), /n1: a bug/);
  });
});
