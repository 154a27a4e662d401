import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, type NodeId } from '../../base/log/ids.ts';
import { majorityOf } from '../../base/log/majority.ts';
import type { Prng } from '../../base/prng.ts';
import type { TraceEvent } from '../../raft/trace.ts';
import { Observer, type SimNode, type SimWorldView } from '../observer.ts';
import { pick } from '../pick.ts';
import type { World } from '../world.ts';

/** How many disasters a run has at random times, and at most while logs contradict each other. */
const TIMED = 2;
const IN_CONFLICT_MAX = 3;

/** What would be left if all nodes had lost power at one moment, and a minority their disks too. */
export interface Disaster {
  readonly atMs: number;
  /** The last entry that any node had applied. No later one was acknowledged. */
  readonly acknowledged: Index;
  /** The files of a random majority, by the names of the nodes. */
  readonly disks: ReadonlyMap<string, ReadonlyMap<string, Uint8Array>>;
}

/** Collects disasters and the true states during a run, without changing the run. */
export class Disasters extends Observer {
  readonly all: Disaster[] = [];
  /** The hash of the state after each entry. */
  readonly hashes = new Map<Index, number>();
  acknowledged: Index = INDEX_ZERO;
  readonly random: Prng;
  private world!: World;
  private timesMs: number[] = [];
  private conflicts = 0;

  constructor(random: Prng) {
    super();
    this.random = random;
  }

  override began(world: SimWorldView): void {
    this.world = world as World;
    const draw = () => this.random.float() * this.world.plan.healAtMs;
    this.timesMs = Array.from({ length: TIMED }, draw).sort((a, b) => a - b);
  }

  override applied(node: SimNode, { index }: Entry): void {
    if (node.damage.memory || this.hashes.has(index)) return;
    this.hashes.set(index, node.machine!.hash());
    if (index > this.acknowledged) this.acknowledged = index;
    if (this.timesMs.length === 0 || this.world.nowMs < this.timesMs[0]!) return;
    this.timesMs.shift();
    this.strike(null);
  }

  /** The disk of a node that decides to truncate its log still has the entries that have lost. */
  override traced(node: SimNode, { kind }: TraceEvent): void {
    if (kind === 'truncate' && this.conflicts++ < IN_CONFLICT_MAX) this.strike(node.id);
  }

  override ended(): void {
    this.strike(null);
  }

  /** Does nothing unless the undamaged disks are a majority. @param wanted survives if it can */
  private strike(wanted: NodeId | null): void {
    const { acknowledged, random } = this;
    const { nowMs, roster, servers } = this.world;
    const { voters, outgoing } = roster.membership;
    const sound = servers.filter(({ damage }) => !damage.log && !damage.hardState && !damage.lost);
    const left = sound.filter(({ id }) => id === wanted);
    const areMajority = (nodes: readonly SimNode[]) =>
      [voters, outgoing].every(
        (ids) =>
          ids.length === 0 ||
          nodes.filter(({ id }) => ids.includes(id)).length >= majorityOf(ids.length),
      );
    if (acknowledged === 0 || !areMajority(sound)) return;
    while (!areMajority(left) || (left.length < sound.length && random.chance(0.3))) {
      left.push(
        pick(
          random,
          sound.filter((server) => !left.includes(server)),
        ),
      );
    }
    const disks = new Map(left.map(({ disk, name }) => [name, disk.imageAfterCrash(random)]));
    this.all.push({ atMs: nowMs, acknowledged, disks });
  }
}
