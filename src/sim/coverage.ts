import { type Entry, EntryType } from '../base/log/entry.ts';
import {
  decodeFeatureLevel,
  FEATURE_LEVEL,
  type FeatureLevel,
  FIRST_FEATURE_LEVEL,
} from '../base/log/feature-level.ts';
import type { Outcome } from '../client/outcome.ts';
import { PACKED_BYTES_MAX } from '../kv/collections/stored.ts';
import type { RespValue } from '../protocol/resp/reply-reader.ts';
import type { InstallSnapshot, Message } from '../raft/messages.ts';
import type { TraceEvent } from '../raft/trace.ts';
import type { Failure } from '../replica/failure.ts';
import { segmentIdOf } from '../storage/log/segment.ts';
import {
  Observer,
  type SimChanges,
  type SimClaim,
  type SimNode,
  type SimOperation,
  type SimRead,
  type SimRecovery,
  type SimScan,
  type SimSubscription,
  type StopKind,
} from './observer.ts';

/** The name under which the strikes of a kind of fault are counted. */
export const strikeOf = (kind: string): string => `struck at the newest level: ${kind}`;

/** Counts what happens in a run. */
export class Coverage extends Observer {
  readonly counts = new Map<string, number>();
  private readonly committed = new Map<number, number>();
  private readonly chunks = new Set<string>();
  private readonly lastSegment = new Map<number, number>();
  private featureLevel: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** For each read, the term in which its node received it. */
  private readonly readTerms = new WeakMap<SimRead, number>();

  count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times);
  }

  /** A fault has struck. At an older level, that says too little about this build. */
  struck(kind: string): void {
    if (this.featureLevel === FEATURE_LEVEL) this.count(strikeOf(kind));
  }

  override started(node: SimNode, { recovered, state }: SimRecovery): void {
    this.committed.set(node.id, recovered.commitIndex);
    this.count('start');
    if (recovered.snapshot !== null) this.count('start from a snapshot');
    if (recovered.corruptSnapshots.length > 0 && !state.suspect) {
      this.count('start from the older snapshot');
    }
    if (recovered.finishedInstall) this.count('install finished by a start');
    if (recovered.tornBytes > 0) this.count('torn tail removed');
    if (state.suspect) this.count('suspect');
  }

  override stopped(_node: SimNode, how: StopKind, failure: Failure | null): void {
    if (how !== 'failed' || failure === null) return;
    const refuses = ['stale', 'emptied', 'removed'].includes(failure.code);
    this.count(`${refuses ? 'refused' : 'failed'}: ${failure.code}`);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'truncate') this.count('truncation');
    else if (event.kind === 'commit') this.commit(node, event.commitIndex);
    else if (event.kind === 'compact') this.count('log truncated after a snapshot');
    else if (event.kind === 'reinstated') this.count('suspect reinstated');
    else if (event.kind === 'role') this.role(event.role, event.reason);
  }

  override sent(node: SimNode, message: Message): void {
    switch (message.kind) {
      case 'AppendEntriesResponse':
        if (!message.success) this.count('conflicting entries rejected');
        return;
      case 'AppendEntries':
        if (message.entries.length > 0) this.appended(node, message.entries[0]!);
        return;
      case 'InstallSnapshot':
        this.chunk(node, message);
        return;
      case 'PreVoteResponse':
        if (!message.voteGranted) this.count('pre-vote refused');
        return;
      default:
        return;
    }
  }

  override applied(_node: SimNode, { type, payload }: Entry): void {
    if (type !== EntryType.FeatureLevel) return;
    const level = decodeFeatureLevel(payload) ?? FIRST_FEATURE_LEVEL;
    if (level <= this.featureLevel) return;
    this.count(
      this.featureLevel === FIRST_FEATURE_LEVEL
        ? 'feature level raised'
        : 'feature level raised again',
    );
    this.featureLevel = level;
  }

  override readBegan({ raftState }: SimNode, read: SimRead): void {
    this.readTerms.set(read, raftState!.currentTerm);
  }

  override readAnswered({ raftState }: SimNode, read: SimRead): void {
    const isLeader = raftState!.role === 'leader';
    if (read.level === 'log') {
      this.count('logged read postponed');
      return;
    }
    if (read.level === 'stale') {
      this.count('stale read answered');
      if (!isLeader) this.count('stale read answered by a follower');
      return;
    }
    this.count(`index read answered by ${isLeader ? 'the leader' : 'a follower'}`);
    if (this.readTerms.get(read) !== raftState!.currentTerm) {
      this.count('index read answered after a change of the leader');
    }
  }

  override abandoned(): void {
    this.count('command abandoned');
  }

  override claimed({ covers }: SimClaim): void {
    if (covers !== null) this.count(covers);
  }

  override messageHeard({ kind }: SimSubscription): void {
    this.count(`message to a ${kind}`);
  }

  override logFull(): void {
    this.count('no room in the leader’s log');
  }

  override snapshotTaken(): void {
    this.count('snapshot taken');
  }

  override snapshotInstalled(): void {
    this.count('snapshot installed');
  }

  override directory(node: SimNode, names: ReadonlyMap<string, number>): void {
    let last = 1;
    for (const name of names.keys()) last = Math.max(last, segmentIdOf(name));
    if (last > (this.lastSegment.get(node.id) ?? 1)) this.count('segment rolled');
    this.lastSegment.set(node.id, last);
  }

  override returned({ args }: SimOperation, outcome: Outcome): void {
    this.count(ANSWERS[outcome.kind]);
    if (outcome.kind === 'unavailable' && outcome.reason.startsWith('MISCONF ')) {
      this.count('write refused on full disks');
    }
    if (args[0] === 'EVAL' || args[0] === 'EVALSHA') this.script(outcome);
    if (outcome.kind !== 'reply') return;
    const what = CHANGES.get(args[0]!);
    if (what !== undefined) this.count(what);
    if (READS_OF_ALL.has(args[0]!) && lengthOf(outcome.value) > PACKED_BYTES_MAX) {
      this.count('large collection read');
    }
    if (args[0] === 'BLPOP' || args[2]?.startsWith('taken.') === true) {
      this.count(`blocking pop ${outcome.value.kind === 'null' ? 'timed out' : 'took an element'}`);
    }
    if (args[0] !== 'TRANSACTION') return;
    const hasChanged = outcome.value.kind === 'null';
    this.count(hasChanged ? 'transaction refused: a key has changed' : 'transaction applied');
  }

  private script(outcome: Outcome): void {
    if (outcome.kind === 'reply') this.count('script run');
    else if (outcome.kind === 'refused') {
      this.count(outcome.text.startsWith('NOSCRIPT') ? 'script unknown' : 'script failed');
    }
  }

  /** Counts a commit, and whether a leader commits entries of earlier terms with its first own one
   *  (§5.4.2). */
  private commit(node: SimNode, commitIndex: number): void {
    const before = this.committed.get(node.id) ?? 0;
    this.committed.set(node.id, commitIndex);
    const first = node.raftState?.asLeader?.termStart;
    if (first === undefined) return;
    if (before < first - 1 && commitIndex >= first) {
      this.count('entry of an earlier term committed');
    }
  }

  private chunk(node: SimNode, { to, snapshot, offset, bytes }: InstallSnapshot): void {
    // An empty chunk of a snapshot only asks how much the follower has.
    if (bytes.length === 0) return;
    const chunk = `${node.id} ${to} ${snapshot.id} ${offset}`;
    if (this.chunks.has(chunk)) this.count('chunk of a snapshot sent again');
    this.chunks.add(chunk);
  }

  private appended(node: SimNode, first: Entry): void {
    const log = node.raftState?.log;
    if (log !== undefined && first.index < log.firstIndexInMemory) {
      this.count('entries for a follower read from disk');
    }
  }

  override scanned({ hasReplaced }: SimScan): void {
    this.count('scan to its end');
    if (hasReplaced) this.count('key replaced during a scan');
  }

  override waited(): void {
    this.count('WAIT answered');
  }

  override backedUp(): void {
    this.count('backup read to its end');
  }

  override locked(): void {
    this.count('lock taken');
  }

  override changesRead({ changes }: SimChanges): void {
    if (changes.length > 0) this.count('changes read');
  }

  override changesLost(): void {
    this.count('changes lost');
  }

  private role(role: string, reason: string): void {
    if (role === 'leader') this.count('election');
    const name = ROLE_REASONS.get(reason);
    if (name !== undefined) this.count(name);
  }
}

const CHANGES: ReadonlyMap<string, string> = new Map([
  ['FLUSHALL', 'all keys deleted'],
  ['FLUSHDB', 'database flushed'],
  ['MOVE', 'MOVE answered'],
  ['CONFIG', 'databases set'],
  ['HSET', 'hash changed'],
  ['SADD', 'set changed'],
  ['ZADD', 'sorted set changed'],
  ['RPUSH', 'list changed'],
]);
const READS_OF_ALL: ReadonlySet<string> = new Set(['HGETALL', 'SMEMBERS', 'ZRANGE', 'LRANGE']);

/** The total length of the elements in a reply. */
const lengthOf = (value: RespValue): number =>
  value.kind === 'array'
    ? value.items.reduce((sum, item) => sum + lengthOf(item), 0)
    : value.kind === 'bulk'
      ? value.bytes.length
      : 0;

const ANSWERS: Readonly<Record<Outcome['kind'], string>> = {
  reply: 'answer: reply',
  refused: 'answer: refused',
  unavailable: 'answer: unavailable',
  unknown: 'answer: unknown',
};

/** The reasons for a change of role that are counted, in the core's words. */
export const ROLE_REASONS: ReadonlyMap<string, string> = new Map([
  ['lost contact with the quorum', 'leader lost contact with the quorum'],
  ['its disk makes no progress', 'leader gave up: its disk makes no progress'],
  ['leadership transfer', 'leadership handed over'],
  ['leader process gone', 'leader process gone'],
]);
