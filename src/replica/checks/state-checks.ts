import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, type NodeId } from '../../base/log/ids.ts';
import { type CheckResults, checkOf, encodeCheck } from '../../kv/commands/cluster/state-check.ts';
import { stateCheck } from '../../kv/commands/cluster/tick.ts';
import type { MemberReport } from '../../protocol/peer/member-report.ts';
import { diverged } from '../failure.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { CheckStats } from '../reports/check-stats.ts';
import type { ReplicaLog, Service } from '../service.ts';
import { compareHashes } from './compare-hashes.ts';
import { MemoryWalk } from './memory-walk.ts';

type Driver = ReplicaLog & { readonly service: Service };

/** After the first difference, the other nodes get this time to report their hashes. */
const SETTLED_MS = 1000;
const RETRY_MS = 1000;

/**
 * Compares the state of this node with those of the others (docs/internals/state-checks.md). The leader
 * appends a check regularly. Each node hashes its state after that entry and reports the hash with its
 * acknowledgements. The next check contains all of these hashes, so every node sees who differs.
 */
export class StateChecks implements CheckStats {
  agreedIndex: Index = INDEX_ZERO;
  differing: readonly string[] = [];
  private readonly context: ReplicaContext;
  private readonly driver: Driver;
  private readonly walk: MemoryWalk;
  /** The last check that was applied, and the hash of the state after it. */
  private index: Index = INDEX_ZERO;
  private hash = 0;
  /** The hashes that the other members have reported for that check. Only a leader collects them. */
  private readonly reports = new Map<NodeId, number>();
  /** When this node appends the next check, if it leads. */
  private dueMs: number;
  /** Whether this node's hash counts as independent confirmation. It doesn't while the node's state may
   *  be a copy of a wrong state, received as a snapshot. */
  private isWitness = true;
  /** Whether a state check has confirmed this node's state since the node loaded or received it. */
  private isConfirmed = false;
  private receivedAt: Index = INDEX_ZERO;

  constructor(context: ReplicaContext, driver: Driver) {
    this.context = context;
    this.driver = driver;
    const { clock, limits } = context.options;
    this.walk = new MemoryWalk(context.machine, clock);
    this.dueMs = clock.now() + limits.stateCheckMs;
  }

  /** The last entry after which this node's state is proven right: a majority had the same hash, and the
   *  memory was intact. */
  get provenIndex(): Index {
    return Math.min(this.agreedIndex, this.walk.intactAt) as Index;
  }

  get nextDeadlineMs(): number {
    return Math.min(this.walk.nextDeadlineMs, this.appendsAtMs);
  }

  private get appendsAtMs(): number {
    return this.driver.raft.status.role === 'leader' ? this.dueMs : Number.POSITIVE_INFINITY;
  }

  /** Does this turn's share of the memory check, and appends a state check if one is due. */
  run(nowMs: number): void {
    this.walk.run(nowMs);
    if (this.appendsAtMs <= nowMs) this.append(nowMs);
  }

  /** Keeps the memory check from holding too much old data. Must follow the entries of each turn. */
  limitMemory(): void {
    const { lendableBytes, oldDataBytesMax } = this.context.memory;
    this.walk.limitOldData((oldDataBytesMax + lendableBytes) / 2);
  }

  /** The check whose hash this node reports to the leader; 0 if there is none. */
  get reportedIndex(): Index {
    return this.isWitness ? this.index : INDEX_ZERO;
  }

  get reportedHash(): number {
    return this.isWitness ? this.ownHash : 0;
  }

  /** Records the state hash that a follower reports in its acknowledgement. */
  heard(from: NodeId, { checkIndex, checkHash }: MemberReport, nowMs: number): void {
    if (checkIndex === 0 || checkIndex !== this.index) return;
    this.reports.set(from, checkHash);
    const isChange = this.differing.length === 0 && checkHash !== this.ownHash && this.isWitness;
    if (isChange) this.dueMs = Math.min(this.dueMs, nowMs + SETTLED_MS);
  }

  applied(entry: Entry): void {
    if (this.context.machine.lastOperation !== stateCheck.opcode) return;
    const results = checkOf(entry.record);
    if (results === null) return;
    if (results.checked > 0 && results.checked === this.index) this.compareResults(results);
    const { machine, options } = this.context;
    this.index = entry.index;
    this.hash = machine.hash();
    this.reports.clear();
    this.dueMs = options.clock.now() + options.limits.stateCheckMs;
    this.walk.begin();
  }

  /** Ends the memory check, which would keep the dropped keys in memory. */
  keysDropped(): void {
    this.walk.restart();
  }

  /** The state machine has restored a snapshot from the leader. */
  installed(at: Index): void {
    this.index = INDEX_ZERO;
    this.agreedIndex = INDEX_ZERO;
    this.isWitness = false;
    this.isConfirmed = false;
    this.receivedAt = at;
    this.walk.restart();
  }

  /** The hash of the values as they are in memory now. */
  private get ownHash(): number {
    return (this.hash + this.walk.difference) | 0;
  }

  private append(nowMs: number): void {
    const { index: checked } = this;
    const hashes = new Map<string, number>();
    if (checked > 0) {
      const { self } = this.context.view;
      if (this.isWitness) hashes.set(self.name, this.ownHash);
      for (const [id, hash] of this.reports) hashes.set(this.nameOf(id), hash);
    }
    const outcome = this.driver.propose(encodeCheck({ checked, hashes }));
    const { stateCheckMs } = this.context.options.limits;
    this.dueMs = nowMs + (typeof outcome === 'number' ? stateCheckMs : RETRY_MS);
  }

  private compareResults({ checked, hashes }: CheckResults): void {
    const { operatorLog, view } = this.context;
    const { outgoing, voters } = this.driver.raft.status.membership;
    const sets = outgoing.length === 0 ? [voters] : [voters, outgoing];
    const names = sets.map((ids) => ids.map((id) => this.nameOf(id)));
    const { differing, majority } = compareHashes(hashes, names);
    const { name } = view.self;
    if (differing.length === 0 && checked >= this.receivedAt) {
      this.isConfirmed = true;
      this.isWitness = true;
    } else if (differing.length > 0 && !this.isConfirmed && !hashes.has(name)) {
      // This node's state is unconfirmed while the nodes differ, so its hash must not count: an earlier
      // process of this node may have received the state as a snapshot from a node with wrong data.
      this.isWitness = false;
    }
    const isDamaged = this.walk.difference !== 0 && !differing.includes(name);
    this.differing = isDamaged ? [...differing, name] : differing;
    operatorLog.statesCompared(checked, this.differing, majority !== null);
    if (majority === null) return;
    if (majority !== this.ownHash) this.context.distrust(this.provenIndex, diverged(name, checked));
    else if (!isDamaged) this.agreedIndex = checked;
  }

  private nameOf(id: NodeId): string {
    return this.context.view.memberOf(id)?.name ?? `member ${id}`;
  }
}
