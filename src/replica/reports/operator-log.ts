import { type Index, NOBODY, type NodeId, type Term } from '../../base/log/ids.ts';
import { majorityOf } from '../../base/log/majority.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Log, LogLevel, LogLine, SubjectState } from '../../platform/log.ts';
import { type Address, formatAddress } from '../../platform/network.ts';
import { DIAL_ERROR_TEXTS, type DialErrorCode } from '../../protocol/dial-error.ts';
import { type LateCommits, lateCommitsText } from '../../protocol/late-commits.ts';
import { reachableText } from '../../protocol/no-leader.ts';
import type { Member } from '../../raft/configuration.ts';
import type { Trace, TraceEvent } from '../../raft/trace.ts';
import { describeCorruption } from '../../storage/recovery/corruption.ts';
import type { FoundCorruption } from '../../storage/recovery/log-check.ts';
import type { RemovedCorruption } from '../../storage/recovery/recovered-log.ts';
import type { Storage } from '../../storage/storage.ts';
import type { DiskHeadroom } from '../space/disk-headroom.ts';
import type { DiskSpeed } from './node-stats.ts';

/** Elections since the start of this node. */
export interface ElectionCounts {
  /** How often this node was a candidate. */
  campaigns: number;
  won: number;
  /** How many leaders this node has known, including itself. */
  leaders: number;
}

/** How much disk space is left. `low`: the data can't grow much more. `full`: the log has no space at
 *  all. */
export type DiskSpace = 'ok' | 'low' | 'full';

/** The time after which the log warns that there is no leader, or no connection to a peer. */
const MISSING_MS = 5000;
/** Membership changes that follow each other within this time are logged as one. */
const SETTLED_MS = 500;
/** The number of different notices about unknown hosts that are logged separately. */
const UNKNOWN_HOSTS_MAX = 32;

/** Writes the log for operators: sentences for people, each with a stable event name for
 *  programs. */
export class OperatorLog {
  /** Counts elections. They are counted here because the operator's log sees every transition of the
   *  core. */
  readonly elections: ElectionCounts = { campaigns: 0, won: 0, leaders: 0 };
  private readonly log: Log;
  private readonly members: () => readonly Member[];
  /** Whether the connection to a peer is open; absent: it has never been open. */
  private readonly connections = new Map<NodeId, boolean>();
  /** For each peer, the address and the reason of the last failure to reach it. */
  private readonly errors = new Map<NodeId, string>();
  private readonly unknownHostNotices = new Set<string>();
  /** The term of the last known leader; 0: none since the start. */
  private ledTerm = 0;
  private diskCondition: DiskSpeed['condition'] = 'ok';
  /** The last comparison of the data has found a difference. */
  private differed = false;
  /** The index of the last snapshot taken since the start; 0: none. */
  private lastSnapshotIndex = 0;

  /** @param members returns the current members */
  constructor(log: Log, members: () => readonly Member[]) {
    this.log = log;
    this.members = members;
  }

  /**
   * Logs a new list of members.
   * @param voters during a membership change, the voters after it
   */
  membersChanged(members: readonly Member[], voters: readonly NodeId[]): void {
    const namesOf = (isVoter: boolean) =>
      members
        .filter(({ id }) => voters.includes(id) === isVoter)
        .map(({ name }) => name)
        .join(', ');
    const [fields, others] = [{ voters: namesOf(true) }, namesOf(false)];
    const more = others === '' ? '' : `, and without a vote ${others}`;
    const message = `The members are ${fields.voters}${more}`;
    // The line is delayed so that only the last of several quick changes is logged. A node that was down
    // receives all the changes that it has missed in quick succession.
    const change = { about: 'members', state: message, afterMs: SETTLED_MS };
    this.log({ level: 'info', event: 'members', message, fields: { ...fields, others }, change });
  }

  /** Reports what was recovered from disk. */
  recovered({ recovered, state }: Storage): void {
    const { base, lastIndex, commitIndex, tornBytes, snapshot, corruptSnapshots } = recovered;
    const { currentTerm: term, incarnation } = state;
    const entries = counted(lastIndex - base.index, 'log entry', 'log entries');
    const found =
      snapshot === null ? entries : `a snapshot at index ${snapshot.index} and ${entries}`;
    const torn =
      tornBytes === 0
        ? ''
        : `; truncated ${tornBytes} bytes of a write that a crash had interrupted`;
    const message = `Recovered ${found} (last index ${lastIndex}, term ${term})${torn}`;
    const snapshotIndex = snapshot?.index ?? 0;
    const fields = { snapshotIndex, lastIndex, commitIndex, term, incarnation, tornBytes };
    this.log({ level: 'info', event: 'recovered', message, fields });
    if (recovered.hadWrongState) this.stateReplaced(corruptSnapshots);
    else if (corruptSnapshots.length > 0) this.corruptSnapshots(corruptSnapshots);
    if (recovered.corruption !== null) this.corruption(recovered.corruption);
    else if (state.suspect) this.stillSuspect(lastIndex);
  }

  private corruption(removed: RemovedCorruption): void {
    const copies =
      removed.kept.length === 0 ? '' : `; the corrupt part is kept as ${removed.kept.join(', ')}`;
    const message =
      `The log is corrupt: ${describeCorruption(removed)}. The rest was truncated${copies}. This node has no ` +
      'vote until the leader has repaired its log. Check the disk';
    const { file, offset, goodIndex } = removed;
    const fields = { file, offset, goodIndex, kept: removed.kept.join(',') };
    this.log({ level: 'error', event: 'rot', message, fields });
  }

  private corruptSnapshots(kept: readonly string[]): void {
    const message =
      `A snapshot is corrupt, and kept as ${kept.join(', ')}. No data is lost, since the node does not ` +
      'need it. Check the disk';
    const fields = { kept: kept.join(',') };
    this.log({ level: 'error', event: 'snapshot-damaged', message, fields });
  }

  /** Reports a corrupt snapshot that was found while the node runs. */
  snapshotCorrupt(index: Index, defect: string): void {
    const message =
      `The snapshot at index ${index} is corrupt: ${defect}. No data is lost: this node takes another one. ` +
      'Check the disk';
    this.log({ level: 'error', event: 'snapshot-damaged', message, fields: { index } });
  }

  snapshotMissing(index: Index): void {
    const message =
      `The snapshot at index ${index} is no longer in the data directory. No data is lost: this node takes ` +
      'another one. Find out what has deleted or moved it';
    this.log({ level: 'warn', event: 'snapshot-missing', message, fields: { index } });
  }

  /** Reports corruption in the log that was found while the node runs. */
  logCorrupt({ corruption: { file, offset, what }, upTo }: FoundCorruption): void {
    const message =
      `The log is corrupt: ${file} at byte ${offset}: ${what}. No data is lost: this node replaces that ` +
      'part of its log with a snapshot. Check the disk';
    this.log({ level: 'error', event: 'log-damaged', message, fields: { file, offset, upTo } });
  }

  snapshotReceiving({ bytes, index }: SnapshotInfo): void {
    const message = `Receiving a snapshot at index ${index} (${bytes} bytes) from the leader`;
    this.log({ level: 'info', event: 'snapshot-receiving', message, fields: { index, bytes } });
  }

  snapshotRefused(index: Index, defect: string): void {
    const message =
      `The leader has sent a snapshot at index ${index} with wrong data: ${defect}. This node waits for ` +
      'another one. Check the memory of the leader';
    const change = { about: 'received snapshot', state: 'refused' };
    this.log({ level: 'error', event: 'snapshot-refused', message, fields: { index }, change });
  }

  snapshotNotStored({ bytes, index }: SnapshotInfo, error: string): void {
    const message =
      `This node can't store the leader's snapshot of ${megabytes(bytes, Math.ceil)}: ${error}. It can't ` +
      'catch up without it, and keeps trying. If the data disk is full, free some space';
    const change = { about: 'received snapshot', state: 'not stored' };
    const fields = { index, bytes, error };
    this.log({ level: 'error', event: 'snapshot-not-stored', message, fields, change });
  }

  private stateReplaced(kept: readonly string[]): void {
    const copies = kept.length === 0 ? '' : `, which are kept as ${kept.join(', ')}`;
    const message =
      'The data of this node was wrong when it stopped. It does not use the snapshots of that data' +
      `${copies}, and makes its data anew`;
    const fields = { kept: kept.join(',') };
    this.log({ level: 'warn', event: 'state-replaced', message, fields });
  }

  /** The nodes have compared their data after entry `at`. @param differing those with other data
   *  @param isKnown whether a majority agrees on what is right */
  statesCompared(at: Index, differing: readonly string[], isKnown: boolean): void {
    const names = differing.join(' and ');
    const change = { about: 'states', state: names };
    const fields = { index: at, differing: differing.join(',') };
    if (differing.length === 0) {
      const message = 'All members have the same data again';
      if (this.differed)
        this.log({ level: 'info', event: 'states-agree', message, fields, change });
      this.differed = false;
      return;
    }
    this.differed = true;
    const message = isKnown
      ? `The data of ${names} is wrong: after entry ${at}, a majority has other data. Start a node that has ` +
        'stopped for this reason again, and check its memory'
      : `The data of ${names} differs after entry ${at}, and no majority agrees on what is right. Start ` +
        'the missing members';
    this.log({ level: 'error', event: 'states-differ', message, fields, change });
  }

  private stillSuspect(lastIndex: Index): void {
    const message =
      'This node has no vote until the leader has repaired its log: corruption was found at an ' +
      'earlier start';
    this.log({ level: 'warn', event: 'suspect', message, fields: { lastIndex } });
  }

  /** Reports the condition of the disk, but only when it has changed. */
  diskSpeed({ condition, syncMs }: DiskSpeed): void {
    if (condition === this.diskCondition) return;
    this.diskCondition = condition;
    const fsyncMs = Math.round(syncMs);
    const texts = {
      ok: 'The data disk is fast again',
      slow: `The data disk is slow: an fsync takes ${fsyncMs} ms. Writes and elections wait for it`,
      stalled:
        `The data disk has stalled: an fsync takes ${fsyncMs} ms or more, so this node can't vote or lead. If ` +
        'the disk is always this slow, raise --election-timeout to the time of one fsync',
    };
    this.log({
      level: ({ ok: 'info', slow: 'warn', stalled: 'error' } as const)[condition],
      event: condition === 'ok' ? 'disk-fast' : `disk-${condition}`,
      message: texts[condition],
      fields: { fsyncMs },
      change: { about: 'disk speed', state: condition },
    });
  }

  /** This node has won an election, after a long wait. */
  slowVotes(tookMs: number): void {
    const message = `The votes took ${tookMs} ms to arrive: the other members are distant, or their disks are slow`;
    const change = { about: 'votes', state: 'slow' };
    this.log({ level: 'warn', event: 'slow-votes', message, fields: { tookMs }, change });
  }

  /** @param late null if the commits of this leader are on time again, or it has stepped down */
  lateCommits(leader: string, late: LateCommits | null): void {
    const change = { about: 'commits', state: late?.cause ?? 'on time' };
    if (late === null) {
      const message = 'This node has no late commits any more';
      this.log({ level: 'info', event: 'commits-on-time', message, fields: {}, change });
      return;
    }
    const message = lateCommitsText(leader, late);
    const fields = { lateMs: late.ms, cause: late.cause, members: late.members.join(',') };
    this.log({ level: 'warn', event: 'commits-late', message, fields, change });
  }

  yielded(transferee: NodeId): void {
    const name = this.nameOf(transferee);
    const message =
      'This node yields its leadership, because its links to the other members are too slow for the ' +
      `writes, and asks ${name} to campaign. Check its network`;
    this.log({ level: 'warn', event: 'leader-yields', message, fields: { member: name } });
  }

  preferredLeader(member: NodeId): void {
    const name = this.nameOf(member);
    const message = `Transferring the leadership to ${name}, which has --prefer-leader`;
    this.log({ level: 'info', event: 'preferred-leader', message, fields: { member: name } });
  }

  /**
   * Reports a change in how much disk space is left.
   * @param segmentBytes the space that the next file of the log needs
   */
  space(
    space: DiskSpace,
    { freeBytes, growthBytes }: Pick<DiskHeadroom, 'freeBytes' | 'growthBytes'>,
    segmentBytes: number,
  ): void {
    const free = Number.isFinite(freeBytes) ? freeBytes : 0;
    const left = `${megabytes(free, Math.floor)} are free`;
    const texts = {
      ok: 'The data disk has room again',
      low:
        `The data disk is almost full: ${left}, most of it reserved for deletes. The data on this node can ` +
        `grow by ${megabytes(growthBytes, Math.floor)} more. Free some space, or delete keys`,
      full:
        `The next log file needs ${megabytes(segmentBytes, Math.ceil)}; ${left}. This node stores no new ` +
        'writes until there is room',
    };
    this.log({
      level: ({ ok: 'info', low: 'warn', full: 'error' } as const)[space],
      event: `disk-${space}`,
      message: texts[space],
      fields: { freeBytes: free, segmentBytes },
      change: { about: 'disk', state: space },
    });
  }

  snapshotTaken({ index, bytes }: SnapshotInfo, tookMs: number): void {
    const took = Math.round(tookMs);
    const message = `Took a snapshot at index ${index} (${bytes} bytes, ${took} ms)`;
    this.lastSnapshotIndex = index;
    this.log({ level: 'info', event: 'snapshot', message, fields: { index, bytes, tookMs: took } });
  }

  snapshotPostponed(error: string): void {
    const message = `No room for a snapshot, so the log keeps growing: ${error}. The node tries again`;
    const change = { about: 'snapshot', state: `postponed after ${this.lastSnapshotIndex}` };
    this.log({ level: 'warn', event: 'snapshot-postponed', message, fields: { error }, change });
  }

  /** Reports a new snapshot that would not load. The node has dropped it before it got its final name. */
  snapshotUnloadable(index: Index, defect: string): void {
    const message =
      `A snapshot at index ${index} would not load: ${defect}. No data is lost: this node keeps its log, which ` +
      'grows until a snapshot succeeds. If a key is named, delete it. Please report this as a bug';
    const change = { about: 'snapshot', state: `unloadable after ${this.lastSnapshotIndex}` };
    const fields = { index, defect };
    this.log({ level: 'error', event: 'snapshot-unloadable', message, fields, change });
  }

  entryThrew(index: Index, command: string, error: string): void {
    this.fatalEntry(index, command, `has failed with ${error}, and this node stops`);
  }

  /** Reports, at a start, that earlier processes crashed while they applied this entry. */
  endedAtEntry(index: number, command: string, times: number): void {
    const what =
      `was being applied when this node ended, ${times} times in a row. The node tries again. Unless it was ` +
      'killed, it has failed or run out of memory: try a larger heap';
    this.fatalEntry(index, command, what);
  }

  private fatalEntry(index: number, command: string, what: string): void {
    const message =
      `Entry ${index} of the log (${command}) ${what}. If no node gets past it, stop all of them, and save ` +
      `all other writes with "dkvs recover DIR… --skip ${index} --to FILE"`;
    this.log({ level: 'error', event: 'fatal-entry', message, fields: { index, command } });
  }

  pastEntry(index: number): void {
    const message = `This node is past entry ${index} now, so there is no need to skip it`;
    this.log({ level: 'info', event: 'fatal-entry-passed', message, fields: { index } });
  }

  heapTooSmall(heapBytes: number, neededMiB: number): void {
    const message =
      `The JavaScript heap is limited to ${megabytes(heapBytes, Math.floor)}, so a large command can end this ` +
      `node. Give it ${2 * neededMiB} MB of memory besides its data, or set ` +
      `NODE_OPTIONS=--max-old-space-size=${neededMiB}`;
    this.log({ level: 'warn', event: 'heap-small', message, fields: { heapBytes } });
  }

  /** A snapshot was received completely, and replaces the log. */
  snapshotReceived({ index, bytes }: SnapshotInfo): void {
    const message =
      `Received a snapshot at index ${index} (${bytes} bytes), because this node was too far behind ` +
      "for the leader's log";
    this.log({ level: 'info', event: 'snapshot-received', message, fields: { index, bytes } });
  }

  snapshotInstalled({ index, bytes }: SnapshotInfo): void {
    const message = `Restored the data from the snapshot at index ${index}`;
    this.log({ level: 'info', event: 'snapshot-installed', message, fields: { index, bytes } });
  }

  joining(waitingFor: readonly string[]): void {
    if (waitingFor.length > 0) this.log(joining(waitingFor));
  }

  peer(event: 'peer-refused' | 'peer-notice', peer: NodeId, message: string, code: string): void {
    const name = peer === NOBODY ? null : this.nameOf(peer);
    const change =
      name === null
        ? this.newsOfUnknownHost(message)
        : { about: `${event} ${name}`, state: code === '' ? message : code };
    this.log({ level: 'warn', event, message, fields: { peer: name, code }, change });
  }

  /** Chooses how a notice about an unknown host is throttled. Any host can connect and cause one, so only
   *  a limited number is logged separately. */
  private newsOfUnknownHost(message: string): SubjectState {
    if (this.unknownHostNotices.size < UNKNOWN_HOSTS_MAX) this.unknownHostNotices.add(message);
    return {
      about: this.unknownHostNotices.has(message) ? message : 'unknown hosts',
      state: 'refused',
    };
  }

  peerConnected(peer: NodeId): void {
    this.connections.set(peer, true);
    const name = this.nameOf(peer);
    this.connection(name, 'info', 'connected', `Connected to ${name}`);
  }

  /** Logs after a delay that the peer is unreachable, unless it was connected before: then it has
   *  probably stopped. */
  peerUnreached(peer: NodeId, at: Address, errorCode: DialErrorCode): void {
    this.errors.set(peer, `${formatAddress(at)}: ${DIAL_ERROR_TEXTS[errorCode]}`);
    if (!this.connections.has(peer)) this.missingSinceStart(peer);
  }

  private missingSinceStart(peer: NodeId): void {
    const name = this.nameOf(peer);
    const errorCode = this.errors.get(peer);
    const why = errorCode === undefined ? '' : ` (${errorCode})`;
    const text = `No connection to ${name} since the start of this node${why}`;
    this.connection(name, 'warn', 'missing', text, MISSING_MS);
  }

  peerLost(peer: NodeId): void {
    this.connections.set(peer, false);
    const name = this.nameOf(peer);
    this.connection(name, 'warn', 'lost', `Lost the connection to ${name}`);
  }

  private connection(
    peer: string,
    level: LogLevel,
    state: 'connected' | 'lost' | 'missing',
    message: string,
    afterMs: number = 0,
  ): void {
    const change = { about: `connection to ${peer}`, state, afterMs };
    this.log({ level, event: `peer-${state}`, message, fields: { peer }, change });
  }

  /** Returns a trace that logs the transitions that matter to an operator, and passes all on. */
  following(next: Trace | null): Trace {
    return (event) => {
      next?.(event);
      if (event.kind === 'role') this.role(event);
      else if (event.kind === 'reinstated') this.reinstated(event.term);
      else if (event.kind === 'leader' && event.leader !== NOBODY) {
        const { node, term } = event;
        const leader = this.nameOf(event.leader);
        this.leads(node, term, { event: 'leader', fields: { leader, term } }, leader);
      }
    };
  }

  private reinstated(term: Term): void {
    const message =
      `The log is repaired (term ${term}): this node has a vote again, and no longer needs its rot-* ` +
      'files. Delete them once you have checked the disk';
    this.log({ level: 'info', event: 'reinstated', message, fields: { term } });
  }

  private role({ node, role, term, reason }: Extract<TraceEvent, { kind: 'role' }>): void {
    const line = { event: 'role', fields: { role, term, reason } };
    if (role === 'leader') {
      this.elections.won++;
      this.leads(node, term, line, this.nameOf(node));
      return;
    }
    if (role === 'candidate') this.elections.campaigns++;
    // Repeated campaigns are throttled, because a node without a majority asks for votes again and again.
    const change = { about: 'role', state: `${role} after term ${this.ledTerm}` };
    const message = `${roleTexts[role]} (term ${term}): ${reason}`;
    this.log({ ...line, level: 'info', message, change });
    if (role === 'precandidate') this.leaderless(node);
  }

  /**
   * Logs that a leader has become known.
   * @param line the event that told this node of the leader
   */
  private leads(
    self: NodeId,
    term: Term,
    line: { event: string; fields: Record<string, string | number> },
    leader: string,
  ): void {
    this.elections.leaders++;
    const known = this.ledTerm === 0 ? 'the' : this.ledTerm === term ? 'still the' : 'the new';
    const message = `${leader} is ${known} leader (term ${term})`;
    this.log({ ...line, level: 'info', message, change: { about: 'leader', state: `${term}` } });
    this.ledTerm = term;
    for (const { id } of this.missing(self)) {
      if (!this.connections.has(id)) this.missingSinceStart(id);
    }
  }

  private leaderless(self: NodeId): void {
    const { length } = this.members();
    const missing = this.missing(self).map(({ name }) => name);
    const needed = majorityOf(length);
    const reachable = length - missing.length;
    const disk = this.diskCondition === 'ok' ? '' : `, and the data disk is ${this.diskCondition}`;
    const reason =
      reachable < needed
        ? `${reachableText(reachable, length)} (missing: ${missing.join(', ')})`
        : `no member has won an election${disk}`;
    this.log({
      level: 'warn',
      event: 'no-leader',
      message: `No leader: ${reason}`,
      fields: { reachable, needed, missing: missing.join(',') },
      change: { about: 'leader', state: 'none', afterMs: MISSING_MS },
    });
  }

  /** The peers that this node has no connection to. */
  private missing(self: NodeId): readonly Member[] {
    return this.members().filter(({ id }) => id !== self && this.connections.get(id) !== true);
  }

  private nameOf(id: NodeId): string {
    return this.members().find((member) => member.id === id)?.name ?? `member ${id}`;
  }
}

const megabytes = (bytes: number, round: (value: number) => number): string =>
  `${round(bytes / 2 ** 20)} MB`;

/** The log line that names the members for which a first start is waiting. */
export function joining(waitingFor: readonly string[]): LogLine {
  const names = waitingFor.join(',');
  return {
    level: 'info',
    event: 'joining',
    message: `First start: waiting for ${waitingFor.join(', ')}`,
    fields: { waitingFor: names },
    change: { about: 'joining', state: names },
  };
}

const roleTexts = {
  follower: 'Became a follower',
  precandidate: 'Looking for a leader',
  candidate: 'Standing for election',
} as const;

const counted = (count: number, one: string, many: string): string =>
  `${count} ${count === 1 ? one : many}`;
