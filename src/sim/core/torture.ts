import { bytesOf } from '../../base/bytes/bytes.ts';
import { EntryType, unsealedRecord } from '../../base/log/entry.ts';
import { INDEX_ZERO, nodeId } from '../../base/log/ids.ts';
import { Prng } from '../../base/prng.ts';
import type { Message } from '../../raft/messages.ts';
import type { EventLog } from '../event-log.ts';
import { checkConvergence } from './convergence.ts';
import { CoreChecker } from './core-checker.ts';
import { CoreCluster } from './core-cluster.ts';
import { CoreCoverage } from './core-coverage.ts';
import { CoreLog } from './core-log.ts';
import type { CoreNode } from './core-node.ts';
import { CoreReads } from './core-reads.ts';
import { applyPersist, renameSnapshot } from './durable-image.ts';
import { MembershipChanges } from './membership-changes.ts';
import { type Action, drawWeights, type Weights } from './weights.ts';

/** The stage of installing a snapshot at which the file has its final name, but the log is still the old
 *  one. A crash can stop the installation there. */
const RENAMED = 2;
/** How many of the latest snapshot chunks are kept, so that they can be delivered again much later. */
const CHUNKS_MAX = 4;

/** One random run: any action can happen at any step. Throws if an invariant is violated. */
export class Torture {
  readonly cluster: CoreCluster;
  readonly coverage = new CoreCoverage();
  /** The number of entries that leaders were asked to append. */
  proposals = 0;
  /** The last successful acknowledgement of each node. */
  private readonly acknowledged = new Map<CoreNode, Message>();
  private readonly log: CoreLog;
  private readonly changes: MembershipChanges;
  private readonly reads: CoreReads;
  private readonly chunks: Message[] = [];
  private readonly random: Prng;
  private readonly weights: Weights;
  private readonly total: number;
  /** Whether messages are taken from any position in the queue, or in order, as with TCP. */
  private readonly reorders: boolean;
  /** How many entries a node applies between two snapshots. */
  private readonly snapshotEvery: number;
  /** Maximum number of entries proposed at once. */
  private readonly burst: number;

  constructor(seed: number, log: EventLog) {
    this.random = new Prng(seed);
    const nodes = this.pick([1, 3, 3, 3, 3, 5, 5, 7]);
    this.changes = new MembershipChanges(seed, nodes);
    this.cluster = new CoreCluster({
      nodes: this.changes.nodes,
      members: nodes,
      seed,
      limits: {
        logWindowBytesMax: this.pick([0, 300, 100_000]),
        appendEntriesBytesMax: this.pick([60, 500, 100_000]),
        inflightMessagesMax: this.pick([1, 3, 64]),
        inflightBytesMax: this.pick([100, 1000, 1_000_000]),
        snapshotChunkBytesMax: this.pick([20, 60, 100_000]),
      },
      firstConfiguration: this.changes.first(this.random.chance(0.5) ? bytesOf('members') : null),
    });
    this.log = new CoreLog(this.cluster, log);
    const remember = { sent: (node: CoreNode, message: Message) => this.remember(node, message) };
    const checker = new CoreChecker(this.cluster);
    this.reads = new CoreReads(seed, this.cluster, checker.history);
    this.cluster.witnesses.push(this.log, this.coverage, checker, remember);
    this.reorders = this.random.chance(0.5);
    this.snapshotEvery = this.pick([5, 5, 10, 20, 40, 100]);
    this.burst = this.pick([3, 10, 20]);
    const own = { change: this.changes.weight, beginRead: this.reads.weight };
    this.weights = { ...drawWeights(this.random), ...own };
    this.total = Object.values(this.weights).reduce((sum, weight) => sum + weight, 0);
    for (const node of this.cluster.nodes) this.cluster.start(node.id);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)]!;
  }

  private anyNode(): CoreNode {
    return this.pick(this.cluster.nodes);
  }

  step(): void {
    let at = this.random.float() * this.total;
    for (const [action, weight] of Object.entries(this.weights)) {
      at -= weight;
      if (at >= 0) continue;
      this.actions[action as Action](this.anyNode());
      return;
    }
  }

  private readonly actions: Readonly<Record<Action, (node: CoreNode) => void>> = {
    deliver: () => this.cluster.deliverAt(this.place()),
    duplicate: () => this.cluster.duplicateAt(this.place()),
    lose: () => this.cluster.loseAt(this.place()),
    persist: ({ id, raft }) => {
      if (raft !== null) this.cluster.persist(id, 1 + this.random.below(3));
    },
    pass: () => this.passTime(),
    propose: () => this.propose(),
    crash: (node) => this.crash(node),
    corrupt: (node) => this.corruptLog(node),
    start: (node) => this.start(node),
    cut: (node) => this.cut(node, this.anyNode()),
    isolate: (node) => this.isolate(node),
    heal: () => this.heal(),
    connect: (node) => this.connect(node, this.anyNode()),
    gone: (node) => this.reportProcessGone(node, this.anyNode()),
    transfer: () => this.transfer(),
    read: (node) => this.answerRead(node),
    apply: ({ id, raft }) => {
      if (raft !== null) this.cluster.snapshots.apply(id);
    },
    snapshot: (node) => this.snapshot(node),
    compact: (node) => this.compact(node),
    readSnapshot: (node) => this.readSnapshot(node),
    absence: (node) => this.absence(node),
    chunk: (node) => this.takeChunk(node),
    replay: () => this.replay(),
    calm: () => this.calm(),
    beginRead: (node) => this.reads.begin(node),
    change: () =>
      this.changes.change(this.cluster, (line) => this.did(null, 'members changed', line)),
  };

  /** Repeats an old chunk of a snapshot. */
  private replay(): void {
    if (this.chunks.length > 0) this.cluster.messages.push(this.pick(this.chunks));
  }

  /** Keeps messages that may be delivered again much later. */
  private remember(node: CoreNode, message: Message): void {
    if (message.kind === 'AppendEntriesResponse' && message.success) {
      this.acknowledged.set(node, message);
    } else if (message.kind === 'InstallSnapshot' && message.bytes.length > 0) {
      this.chunks.push(message);
      if (this.chunks.length > CHUNKS_MAX) this.chunks.shift();
    }
  }

  private place(): number {
    return this.reorders ? this.random.below(this.cluster.messages.length) : 0;
  }

  private transfer(): void {
    const { cluster } = this;
    const to = this.random.chance(0.5) ? null : nodeId(this.anyNode().id);
    for (const leader of cluster.leaders()) {
      cluster.act(leader, (raft) => raft.transferLeadership(cluster.nowMs, to));
    }
  }

  private answerRead({ id, raft, reads }: CoreNode): void {
    if (raft === null || reads.length === 0) return;
    // The disk may return fewer entries than asked for, or none, which means that the read failed.
    this.cluster.answerRead(id, this.random.below(4));
  }

  /** Publishes the snapshot that the node has written, or writes one if it is time. */
  private snapshot({ id, raft, machine, image, unpublished }: CoreNode): void {
    if (raft === null) return;
    const { snapshots } = this.cluster;
    const last = image.snapshots.at(-1)?.index ?? 0;
    if (unpublished !== null) snapshots.publish(id);
    else if (machine.index - last >= this.snapshotEvery) {
      snapshots.write(id, 1 + this.random.below(this.pick([30, 300])));
      if (this.random.chance(0.7)) snapshots.publish(id);
    }
  }

  private compact({ id, raft }: CoreNode): void {
    if (raft !== null) this.cluster.snapshots.compact(id, this.random.chance(0.5));
  }

  private readSnapshot({ id, raft, snapshotReads }: CoreNode): void {
    if (raft === null || snapshotReads.length === 0) return;
    // The disk returns all requested bytes, some of them, or none, which means that the read failed.
    const { snapshots, limits } = this.cluster;
    const some = this.random.chance(0.3) ? 0 : 1 + this.random.below(100);
    snapshots.answerRead(id, this.random.chance(0.2) ? limits.snapshotChunkBytesMax : some);
  }

  /** Lets the node process a chunk of a snapshot. Crashes are more likely here, to hit transfers and
   *  installations that aren't durable yet. */
  private takeChunk(node: CoreNode): void {
    if (node.raft === null || node.chunks.length === 0) return;
    this.cluster.snapshots.takeChunk(node.id);
    const resets = node.persists.some(({ reset }) => reset !== null);
    if (this.random.chance(resets ? 0.5 : 0.08)) this.crash(node);
  }

  /** Lets the other nodes continue without this one, until they have compacted away entries that it
   *  needs. */
  private absence(node: CoreNode): void {
    const { cluster, random } = this;
    cluster.snapshots.areSlow = true;
    if (random.chance(0.7)) {
      this.heal();
      for (const each of cluster.nodes) this.start(each);
      cluster.run(random.below(1500));
    }
    if (node.raft !== null && random.chance(0.4)) this.crash(node);
    else this.separate(node);
    for (let rounds = 1 + random.below(8); rounds > 0; rounds--) {
      if (random.chance(0.6)) this.propose();
      cluster.run(random.below(400));
      this.snapshots(node);
    }
    cluster.snapshots.areSlow = false;
    if (random.chance(0.2)) return;
    this.heal();
    for (const leader of cluster.leaders()) this.connect(cluster.node(leader), node);
  }

  /** Isolates the node. Before that, it may receive entries that the other followers don't, and its
   *  replies are lost. Then the other nodes may take snapshots and compact their logs. */
  private separate(node: CoreNode): void {
    const { cluster, random } = this;
    const hears = node.raft !== null && node.raft.status.role !== 'leader' && random.chance(0.7);
    if (hears) {
      this.propose();
      cluster.deliverAll();
      this.propose();
      for (let at = cluster.messages.length - 1; at >= 0; at--) {
        if (cluster.messages[at]!.to === node.id) cluster.deliverAt(at);
        else cluster.loseAt(at);
      }
    }
    this.isolate(node);
    // An isolated leader appends entries that no other node will receive.
    for (let i = random.below(6); i > 0 && node.raft?.status.role === 'leader'; i--) this.propose();
    if (!hears) return;
    for (let at = cluster.messages.length - 1; at >= 0; at--) cluster.loseAt(at);
    for (const { id, raft } of cluster.nodes) if (raft !== null) cluster.persist(id);
    cluster.deliverAll();
    this.snapshots(node);
  }

  /** Lets all nodes except one apply entries, take snapshots and compact their logs. */
  private snapshots(but: CoreNode): void {
    for (const node of this.cluster.nodes) {
      if (node === but || node.raft === null) continue;
      this.cluster.snapshots.apply(node.id);
      this.snapshot(node);
      this.compact(node);
    }
  }

  /** Lets all nodes work for a while with few lost messages, so that long operations are in progress when
   *  the next fault comes. */
  private calm(): void {
    const { cluster, random } = this;
    // Reads of snapshots may stall for the whole time.
    const reads = random.chance(0.7);
    for (let turns = random.below(30); turns > 0; turns--) {
      cluster.nowMs += random.below(30);
      cluster.tickDue();
      for (let left = cluster.messages.length; left > 0; left--) {
        if (random.chance(0.05)) cluster.loseAt(0);
        else cluster.deliverAt(0);
      }
      for (const node of cluster.nodes) {
        if (node.raft !== null && random.chance(0.5)) cluster.persist(node.id, 1);
        if (node.raft !== null) this.answerRead(node);
        if (reads) this.readSnapshot(node);
        this.takeChunk(node);
      }
    }
  }

  private cut(from: CoreNode, to: CoreNode): void {
    if (from === to) return;
    this.cluster.cutLinks.add(`${from.id}>${to.id}`);
    this.did(from, 'one-way cut', `can no longer send to ${to.name}`);
  }

  private isolate(node: CoreNode): void {
    this.cluster.isolate(node.id);
    this.did(node, 'isolation', 'is isolated');
  }

  private heal(): void {
    this.cluster.heal();
    this.did(null, 'network healed', 'all links work again');
  }

  private did(node: CoreNode | null, what: string, line: string): void {
    this.coverage.count(what);
    this.log.did(node?.name ?? '  ', line);
  }

  private passTime(): void {
    const { cluster, random } = this;
    cluster.nowMs += random.chance(0.02) ? random.below(2000) : random.below(60);
    for (const { id, raft } of cluster.nodes) {
      const ticks = raft !== null && raft.nextTickMs <= cluster.nowMs && random.chance(0.9);
      if (ticks) cluster.act(id, (each) => each.tick(cluster.nowMs));
    }
  }

  private propose(): void {
    const { cluster, random } = this;
    const leaders = cluster.leaders();
    if (leaders.length === 0) return;
    cluster.act(this.pick(leaders), (raft) => {
      for (let i = random.below(this.burst); i >= 0; i--) {
        const record = unsealedRecord(random.bytes(random.below(60)));
        this.proposals++;
        raft.propose(EntryType.Command, record);
      }
    });
  }

  /** Crashes the node. Any prefix of its pending disk requests may have reached the disk, including a
   *  part of one request. */
  private crash(node: CoreNode): void {
    if (node.raft === null) return;
    const { random } = this;
    const kept = random.below(node.persists.length + 1);
    const next = node.persists[kept];
    this.cluster.crash(node.id, kept);
    if (next === undefined) return;
    const parts = next.reset !== null && random.chance(0.4) ? RENAMED : random.below(5);
    if (parts > 0) {
      this.did(node, 'crash within a request to the disk', 'had begun another request');
    }
    applyPersist(node.image, {
      sequence: next.sequence,
      hardState: parts >= 1 ? next.hardState : null,
      reset: parts >= 3 ? next.reset : null,
      truncateFrom: parts >= 3 ? next.truncateFrom : INDEX_ZERO,
      entries: parts >= 4 ? next.entries.slice(0, random.below(next.entries.length + 1)) : [],
      commitIndex: node.image.commitIndex,
    });
    if (parts !== RENAMED || next.reset === null) return;
    renameSnapshot(node.image, next.reset);
    this.did(
      node,
      'installation interrupted after the rename',
      'had renamed the snapshot that it received',
    );
  }

  /**
   * Crashes a node whose next start finds corruption. Fewer than half of the voters are suspects at
   * a time, because the others have to repair them.
   */
  private corruptLog(node: CoreNode): void {
    if (!this.changes.mayLose(this.cluster, node)) return;
    this.crash(node);
    const { snapshots, entries } = node.image;
    if (snapshots.length > 0 && this.random.chance(0.4)) {
      this.cluster.corruptSnapshots(node.id, this.random.chance(0.5));
      this.did(node, 'corrupt snapshot', 'has a corrupt snapshot');
    } else {
      this.cluster.corruptLog(node.id, this.random.below(entries.length + 1));
    }
  }

  /**
   * Starts the node. An acknowledgement from before the restart may arrive only now, when it may no
   * longer be true.
   */
  private start(node: CoreNode): void {
    if (node.raft !== null) return;
    this.cluster.start(node.id);
    const said = this.acknowledged.get(node);
    if (said === undefined || !this.reorders) return;
    this.did(
      node,
      'acknowledgement from before a restart',
      'has an old acknowledgement in flight, from before its restart',
    );
    this.cluster.repeat(said);
  }

  private connect(node: CoreNode, to: CoreNode): void {
    if (node.raft === null || to.raft === null || node === to) return;
    const { cluster } = this;
    this.did(node, 'connection', `connects to ${to.name}`);
    cluster.act(node.id, (raft) => raft.peerConnected(cluster.nowMs, to.id, to.incarnation));
  }

  private reportProcessGone(node: CoreNode, peer: CoreNode): void {
    if (node.raft === null || node === peer) return;
    const { cluster } = this;
    this.did(node, 'process gone', `learns that the process of ${peer.name} has ended`);
    cluster.act(node.id, (raft) => raft.peerProcessGone(cluster.nowMs, peer.id, peer.incarnation));
  }

  /** Stops the faults. Then the cluster must recover within a bounded time. */
  converge(): void {
    this.heal();
    for (const node of this.cluster.nodes) this.start(node);
    checkConvergence(this.cluster);
    this.reads.converge();
  }
}
