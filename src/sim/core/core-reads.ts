import type { NodeId } from '../../base/ids.ts';
import { Violation } from '../observer.ts';
import { randomStream } from '../random-stream.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode } from './core-node.ts';
import type { Witness } from './witness.ts';

/** The share of runs that have reads without log entries. */
const CHANCE = 0.5;
/** The time limit for a read: enough for a node to learn its leader, and for a round of heartbeats. */
const ANSWER_MS = 1000;

interface PendingRead {
  readonly round: number;
  /** How many entries were committed anywhere when the read began. */
  readonly floor: number;
}

/**
 * Starts reads that need no log entry, and checks R2: the read index that a core returns covers
 * everything that was committed anywhere when the read began. The reads have their own random generator,
 * so runs without them stay the same.
 */
export class CoreReads implements Pick<Witness, 'started' | 'crashing' | 'stepped'> {
  readonly weight: number;
  /** How many reads have begun, and how many could be answered. */
  begun = 0;
  confirmed = 0;
  private readonly cluster: CoreCluster;
  private readonly ledger: readonly unknown[];
  private readonly pending = new Map<NodeId, PendingRead[]>();

  /** @param ledger everything that was committed anywhere */
  constructor(seed: number, cluster: CoreCluster, ledger: readonly unknown[]) {
    const random = randomStream(seed, 'reads');
    this.weight = random.chance(CHANCE) ? 1 + random.float() * 20 : 0;
    this.cluster = cluster;
    this.ledger = ledger;
  }

  started({ id }: CoreNode): void {
    this.pending.set(id, []);
  }

  crashing({ id }: CoreNode): void {
    this.pending.delete(id);
  }

  begin({ id, raft }: CoreNode): void {
    if (raft === null) return;
    this.cluster.act(id, () => {
      const round = raft.beginRead();
      if (round === null) return;
      this.begun++;
      this.pending.get(id)!.push({ round, floor: this.ledger.length });
    });
  }

  stepped({ id, name, up }: CoreNode): void {
    const pending = this.pending.get(id)!;
    const { confirmed, index } = up.status.reads;
    while (pending.length > 0 && pending[0]!.round <= confirmed) {
      const { round, floor } = pending.shift()!;
      this.confirmed++;
      if (index >= floor) continue;
      throw new Violation(
        'R2',
        `${name} would answer a read of round ${round} from a state at ${index}, though ${floor} ` +
          'entries were committed when it began',
      );
    }
  }

  /** Begins reads on all voters, and requires that they are answered. The cluster must be healthy. */
  converge(): void {
    if (this.weight === 0) return;
    const { cluster } = this;
    const [leader] = cluster.leaders();
    const { voters } = cluster.raft(leader!).status.membership;
    for (const id of voters) this.begin(cluster.node(id));
    cluster.run(ANSWER_MS);
    for (const id of voters) {
      const left = this.pending.get(id)!.length;
      if (left > 0) throw new Violation('L1', `${left} reads of n${id} were never confirmed`);
    }
  }
}
