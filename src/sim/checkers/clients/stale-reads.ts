import type { Entry } from '../../../base/log/entry.ts';
import type { SnapshotInfo } from '../../../base/log/snapshot.ts';
import type { Message } from '../../../raft/messages.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, type SimStaleRead, Violation } from '../../observer.ts';
import { shownReply } from '../../reference/command-text.ts';
import { NIL, type ReplyText } from '../../reference/store.ts';
import type { InternedCommand } from '../run-history/command-interner.ts';
import { CommandChecker } from './command-checker.ts';

/** A key's value from this entry on, until the next version. */
interface Version {
  readonly index: number;
  /** The value; undefined if the key doesn't exist. */
  readonly value: string | undefined;
  /** Whether the key has a TTL, so that a node may treat it as expired before the log says so. */
  readonly isMortal: boolean;
}

const ABSENT: Version = { index: 0, value: undefined, isMortal: false };

/** A message that tells a node how recent its state is. */
interface Arrival {
  readonly atMs: number;
  /** How out of date the message was on arrival: the time since the first commit that it doesn't report,
   *  or 0 if it reports all. A message is out of date if it was delayed, or if its leader was deposed. */
  readonly lateMs: number;
}

/** The last entry that a node had applied before it restarted with an earlier state. */
interface FormerState {
  readonly host: string;
  readonly index: number;
  readonly untilMs: number;
}

/**
 * R11, stale reads: a read of level `stale` is true of the state after some entry, and on one connection
 * it never goes back. If the node states an age, the state has everything that was committed that long
 * before the read was sent. The age doesn't include how late the node's last message was.
 *
 * Evidence: the clients' reports, the log, and what each node had applied. A value that occurs several
 * times in the log counts as the oldest version it can be.
 */
export class StaleReadChecker extends CommandChecker {
  private readonly versions = new Map<string, Version[]>();
  /** For each connection, the index of the oldest state that its next read may show. */
  private readonly floors = new Map<number, number>();
  /** By index, when the entry was committed. */
  private readonly committedAtMs: number[] = [0];
  /** By term, when its leader was elected. */
  private readonly electedAtMs = new Map<number, number>();
  /** For each host, the messages that told the node how recent its state is. */
  private readonly arrivals = new Map<string, Arrival[]>();
  /** By host: the latest entry that the node has ever applied. */
  private readonly reached = new Map<string, number>();
  private readonly formerStates: FormerState[] = [];
  /** The rate of the slowest clock so far. */
  private slowestRate = 1;

  protected override firstApplied(_command: InternedCommand, index: number): void {
    const { reference } = this.runHistory;
    for (const { key, value } of reference.changes) {
      const versions = this.versions.get(key) ?? [];
      this.versions.set(key, versions);
      if (versions.at(-1)?.index === index) versions.pop();
      versions.push({ index, value, isMortal: reference.expiry(key) !== null });
    }
  }

  override applied(node: SimNode, entry: Entry): void {
    super.applied(node, entry);
    this.reached.set(node.host, entry.index);
  }

  override started({ host, machine }: SimNode): void {
    const index = this.reached.get(host) ?? 0;
    this.formerStates.push({ host, index, untilMs: this.runHistory.world.nowMs });
    this.reached.set(host, machine!.lastApplied);
  }

  override snapshotInstalled({ host }: SimNode, { index }: SnapshotInfo): void {
    this.reached.set(host, index);
  }

  override stepped({ clockRate }: SimNode): void {
    if (clockRate < this.slowestRate) this.slowestRate = clockRate;
  }

  override traced(_node: SimNode, event: TraceEvent): void {
    const { committedAtMs } = this;
    const { ledger, world } = this.runHistory;
    if (event.kind === 'role' && event.role === 'leader') {
      this.electedAtMs.set(event.term, world.nowMs);
    }
    while (committedAtMs.length <= ledger.lastIndex) committedAtMs.push(world.nowMs);
  }

  /**
   * Records how recent a node can know its state to be. Followers learn from AppendEntries what is
   * committed, and leaders from the replies that they still lead. A new leader doesn't know what was
   * committed before its election (§8). That doesn't excuse a wrong age: until it knows, its messages
   * prove nothing.
   */
  override heard({ host, raftState }: SimNode, message: Message): void {
    if (raftState === null) return;
    const isAppend = message.kind === 'AppendEntries';
    if (isAppend === (raftState.role === 'leader')) return;
    const known = isAppend ? message.leaderCommit : raftState.commitIndex;
    const { nowMs } = this.runHistory.world;
    const nextAtMs = this.committedAtMs[known + 1] ?? nowMs;
    const isNew = nextAtMs < this.electedAtMs.get(message.term)!;
    const lateMs = isNew ? 0 : nowMs - nextAtMs;
    const arrivals = this.arrivals.get(host) ?? [];
    this.arrivals.set(host, arrivals);
    if (lateMs > 0 || arrivals.at(-1)?.lateMs !== 0) arrivals.push({ atMs: nowMs, lateMs });
  }

  override staleRead(read: SimStaleRead): void {
    const { ageMs, connection, seen, sentAtMs } = read;
    const before = this.floors.get(connection) ?? 0;
    const floor = Math.max(before, ageMs === null ? 0 : this.committedBefore(read, ageMs));
    const index = this.oldestWith(seen, floor);
    const latest = this.latestFor(read);
    if (index !== null && index <= latest) {
      this.floors.set(connection, index);
      return;
    }
    const replies = seen.map(
      ({ args, reply }) => `${args.join(' ')} returned ${shownReply(reply)}`,
    );
    const age = ageMs === null ? 'no age' : `an age of ${ageMs} ms`;
    throw new Violation(
      'R11',
      `${replies.join(', ')} on ${read.node}, with ${age}, at ${sentAtMs} ms. That was never true there ` +
        `from entry ${floor} to entry ${latest}. The connection had seen entry ${before}`,
    );
  }

  /** The last entry that the reply can reflect. A node that is stopping may have forwarded the read to
   *  another node. And a reply may arrive after the process that sent it has been replaced. */
  private latestFor({ node: host, sentAtMs }: SimStaleRead): number {
    const { ledger, world } = this.runHistory;
    const isServing = world.nodes.some((node) => node.host === host && node.isServing);
    if (!isServing) return ledger.lastIndex;
    const former = this.formerStates.filter((was) => was.host === host && was.untilMs >= sentAtMs);
    return Math.max(this.reached.get(host) ?? 0, ...former.map(({ index }) => index));
  }

  /** The last entry that a state of this age must have. */
  private committedBefore({ node, sentAtMs }: SimStaleRead, ageMs: number): number {
    const freshMs = sentAtMs - ageMs / this.slowestRate;
    let lateMs = 0;
    for (const arrival of (this.arrivals.get(node) ?? []).toReversed()) {
      lateMs = Math.max(lateMs, arrival.lateMs);
      if (arrival.atMs <= freshMs) break;
    }
    return this.committedAtMs.findLastIndex((atMs) => atMs < freshMs - lateMs);
  }

  /** The first state from `floor` on that explains all replies; null if there is none. */
  private oldestWith(seen: SimStaleRead['seen'], floor: number): number | null {
    let index = floor;
    for (let isSame = false; !isSame;) {
      isSame = true;
      for (const { args, reply } of seen) {
        const next = this.firstTrue(args, reply, index);
        if (next === null) return null;
        if (next > index) isSame = false;
        index = next;
      }
    }
    return index;
  }

  private firstTrue(args: readonly string[], reply: ReplyText, from: number): number | null {
    const versions = this.versions.get(args[1]!) ?? [];
    const first = versions.findLastIndex(({ index }) => index <= from);
    for (let at = first; at < versions.length; at++) {
      const { index, isMortal, value } = versions[at] ?? ABSENT;
      const isTrue = reply === replyTo(args[0]!, value);
      if (isTrue || (isMortal && reply === replyTo(args[0]!, undefined))) {
        return Math.max(index, from);
      }
    }
    return null;
  }
}

/** The reply to a read of a single key that has this value. */
function replyTo(name: string, value: string | undefined): ReplyText {
  if (name === 'EXISTS') return value === undefined ? ':0' : ':1';
  if (name === 'STRLEN') return `:${value?.length ?? 0}`;
  return value === undefined ? NIL : `$${value}`;
}
