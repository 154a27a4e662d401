import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { drawPlan } from '../../src/sim/draw-plan.ts';
import { allJudges } from '../../src/sim/judges/judges.ts';
import { Observer, type SimNode, Violation } from '../../src/sim/observer.ts';
import { defaultSettings, type Plan } from '../../src/sim/plan.ts';
import { World } from '../../src/sim/world.ts';

prepareForRuns();

/** Three nodes, and no faults except those of the test. */
function quiet(seed: number): Plan {
  const settings = { ...defaultSettings, seed, seconds: 5, nodes: 3, onlyFaults: [] };
  return { ...drawPlan(settings), anythingGoes: false };
}

/** Runs a quiet world to its end. `meddle` is called first, and may schedule faults. */
function run(meddle: (world: World) => void, judges = allJudges(), seed = 5): World {
  const world = new World(quiet(seed), judges);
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
  test('serves nearly every command without faults', () => {
    // In the run of this seed, every node has the newest build, so the cluster knows all commands.
    const { workload, coverage } = run(() => {}, allJudges(), 9);
    const replies = coverage.counts.get('answer: reply') ?? 0;
    assert.ok(replies > 60 && replies > 0.8 * workload.asked, `${replies} of ${workload.asked}`);
    assert.equal(coverage.counts.get('election'), 1);
  });

  const cutAll = (world: World) => {
    for (const a of world.members) {
      for (const b of world.members) if (a !== b) world.network.cut(a.host, b.host);
    }
  };

  test('never starts a lost machine, even if its start was due', () => {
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

  test('breaks L1 if its nodes stay disconnected', () => {
    const afterwards = new Afterwards();
    const meddle = (world: World) => {
      world.scheduler.at(2000, () => cutAll(world));
      afterwards.act = () => cutAll(world);
    };
    assert.throws(() => run(meddle, [...allJudges(), afterwards]), violates('L1'));
  });

  test('breaks L2 if the leader loses all followers', () => {
    const afterwards = new Afterwards();
    const meddle = (world: World) => {
      afterwards.act = () => cutAll(world);
    };
    // With this seed, no entry in flight is committed afterwards.
    assert.throws(() => run(meddle, [...allJudges(), afterwards], 1), violates('L2'));
  });

  test('breaks L3 if followers vote against a working leader', () => {
    /** Makes followers forget that they have just heard their leader (dissertation §9.6). */
    class Disloyal extends Observer {
      override stepped({ raftState }: SimNode): void {
        if (raftState !== null) raftState.isLoyal = () => raftState.role === 'leader';
      }
    }
    // In few runs, the core has a node to spare, and a grant reaches it when it can hear again. The first
    // of these seeds is one.
    const runAll = () => {
      for (let seed = 24; seed < 200; seed++) run(() => {}, [new Disloyal()], seed);
    };
    assert.throws(runAll, violates('L3'));
  });

  test('breaks D2 if a log becomes corrupt without a planned fault', () => {
    const corrupt = (world: World) => {
      world.scheduler.at(3000, () => {
        const [victim] = world.servers;
        const name = victim!.disk.list().find((file) => file.startsWith('wal-0'))!;
        victim!.disk.damage(name, 600, Uint8Array.of(1, 2, 3));
        victim!.kill();
        world.restartLater(victim!);
      });
    };
    // The judges see it at once, and the world when the node returns as a suspect.
    assert.throws(() => run(corrupt), Violation);
    assert.throws(() => run(corrupt, []), violates('D2'));
  });

  test('fails if a replica throws an error', () => {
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
