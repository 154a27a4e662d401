import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../../../base/log/entry.ts';
import { decodeFeatureLevel } from '../../../base/log/feature-level.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import { aboveCeiling } from '../../../kv/ceiling.ts';
import {
  type Command,
  decodeCommand,
  scopeOf,
  sessionOf,
  timeOf,
  userOf,
} from '../../../kv/commands/command.ts';
import { definitionOf } from '../../../kv/commands/definitions.ts';
import { SKIPPED } from '../../../kv/skipped-reads.ts';
import type { Configuration } from '../../../raft/configuration.ts';
import type { Membership } from '../../../raft/membership.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { Roster } from '../../members/roster.ts';
import {
  type DurableChange,
  Observer,
  type SimDamageReport,
  type SimNode,
  type SimOperation,
  type SimRead,
  type SimWorldView,
  Violation,
} from '../../observer.ts';
import {
  knownToClients,
  replyText,
  wordsOf,
  wordsWithSession,
} from '../../reference/command-text.ts';
import { withDatabase } from '../../reference/databases.ts';
import type { HistoryRange } from '../../reference/history.ts';
import { type Change, PERMISSIONS_CHANGED, ReferenceMachine } from '../../reference/machine.ts';
import { agrees, type ReplyText } from '../../reference/store.ts';
import { CommandInterner, type InternedCommand } from './command-interner.ts';
import { DurableImage } from './durable-image.ts';
import { crcOf, LogModel } from './log-model.ts';
import { PartialReference } from './partial-reference.ts';
import type { TypedCommands } from './typed-commands.ts';

/** The user of an entry that names none. */
const UNCHANGED_DEFAULT = { name: 'default', version: 0 };

/**
 * The error for a write above the size limit. The reference machine doesn't know sizes, so it copies this
 * reply from the first node that applies the entry.
 */
const ABOVE_CEILING = replyText(aboveCeiling);
/** Whether a command was undone, because the disks or the memory had no space for its data. */
const lacksSpace = (reply: string): boolean => reply === ABOVE_CEILING || reply.startsWith('-OOM ');

const databaseIn = (record: Uint8Array): number => scopeOf(record, ENTRY_HEADER_BYTES).database;

/** What the run history knows about one node. */
export interface NodeRecord {
  readonly node: SimNode;
  /** The node's log in memory. Meaningful only while the node is up. */
  readonly log: LogModel;
  /** What a power cut now would leave on its disk. */
  readonly image: DurableImage;
}

/** A read of level `index`, answered from the state of a node. */
export interface AnsweredRead {
  readonly command: InternedCommand;
  readonly reply: ReplyText;
  /** The last entry that the node had applied. */
  readonly index: number;
}

/**
 * The history of a run, as no single node knows it: every log, in memory and on disk, the leader of
 * each term, and the ledger, which holds what was committed first at each index.
 *
 * The run history sees each event before the checkers, which use it as their evidence. It reports a
 * violation itself if an event contradicts the history (S18, S21, S22).
 */
export class RunHistory extends Observer {
  private readonly allRecords: NodeRecord[] = [];
  readonly ledger = new LogModel();
  /** For each term, the first node that won its election. */
  readonly leaders = new Map<number, SimNode>();
  /**
   * Nodes with a corrupt log that no leader has repaired yet (docs/internals/suspect-mode.md). They
   * must not vote or acknowledge entries. Maintained by the checker in storage/suspects.ts.
   */
  readonly abstaining = new Set<SimNode>();
  /** For each node, the process (`SimNode.run`) during which a fault last damaged its log. */
  private readonly damagedRun = new Map<SimNode, number>();
  readonly interner = new CommandInterner();
  /** For each log index, the command that was applied there; null for an entry that holds no command. */
  readonly commands: (InternedCommand | null)[] = [null];
  /** For each log index, the reply of the first node that applied the entry, or that of the reference
   *  machine if the node skipped a read; '' for an entry without a command. */
  readonly replies: ReplyText[] = [''];
  /** The reads that were answered without a log entry, in the order of their answers. */
  readonly reads: AnsweredRead[] = [];
  /** The reference machine: the state that the documentation promises after the last applied entry. */
  readonly reference = new ReferenceMachine();
  /** For each log index, the keys that expired between the previous entry and this one. */
  readonly expired: (readonly string[])[] = [[]];
  /** For each log index, the range of `reference.history` that CHANGES can return after that entry. */
  readonly histories: HistoryRange[] = [this.reference.history.range];
  /** The ids of the sessions that clients have opened. */
  private readonly clientSessions = new Set<string>();
  /** When a node first applied the last FLUSHALL. */
  flushedAtMs = Number.NEGATIVE_INFINITY;
  /** The reference machine's reply to the last entry; UNKNOWN if it couldn't run the command. */
  expected: ReplyText = '';
  private view: SimWorldView | null = null;
  private roster = new Roster([]);
  private readonly typed: TypedCommands | null;
  private readonly partial = new PartialReference(this.reference);

  /**
   * @param typed is given for a run in which people can type any command. Without it, a command that the
   *   reference machine doesn't implement is an error of the simulator.
   */
  constructor(typed: TypedCommands | null = null) {
    super();
    this.typed = typed;
  }

  /** Whether `reference` has seen every change, so that the whole state can be compared with it. */
  get isReferenceComplete(): boolean {
    return this.partial.isComplete;
  }

  /** What the last command has changed; null if that isn't known. A value may be UNKNOWN. */
  get changes(): readonly Change[] | null {
    if (this.typed === null) return this.reference.changes;
    return this.partial.hasLostTrack ? null : this.partial.changes;
  }

  override began(world: SimWorldView): void {
    this.view = world;
    this.reference.history.bytesMax = world.limits.historyBytesMax;
    this.reference.sessions.limits = world.limits.sessions;
    this.roster = new Roster(world.nodes.map(({ id }) => id));
  }

  /** The record of each node, ordered by id: records[id - 1]. */
  get records(): readonly NodeRecord[] {
    const { allRecords, ledger } = this;
    const { nodes } = this.world;
    while (allRecords.length < nodes.length) {
      const node = nodes[allRecords.length]!;
      allRecords.push({ node, log: new LogModel(), image: new DurableImage(ledger) });
    }
    return allRecords;
  }

  get world(): SimWorldView {
    return this.view!;
  }

  /** The members according to the last committed configuration. */
  get membership(): Membership {
    return this.roster.membership;
  }

  /** The last committed configuration; null before the first. */
  get configuration(): Configuration | null {
    return this.roster.configuration;
  }

  /** The members according to the last configuration in the node's log, committed or not. */
  membershipIn(node: SimNode): Membership {
    const { log } = this.of(node);
    return this.roster.latestIn((index, term) => log.termAt(index) === term);
  }

  of(node: SimNode): NodeRecord {
    return this.records[node.id - 1]!;
  }

  /** Whether the node believes that it leads this term. */
  isLeading(node: SimNode, term: number): boolean {
    const state = node.raftState;
    return state !== null && state.role === 'leader' && state.currentTerm === term;
  }

  /**
   * Whether the fault plan has damaged the node's log since its last start. What a restart would
   * recover is then unknown, so the checkers don't rely on its durable image.
   */
  hasUnseenDamage(node: SimNode): boolean {
    return node.damage.log && this.damagedRun.get(node) === node.run;
  }

  override damaged(node: SimNode, { path }: SimDamageReport): void {
    if (!path.startsWith('state')) this.damagedRun.set(node, node.run);
  }

  override started(node: SimNode): void {
    const { log, image } = this.of(node);
    log.becomeCopyOf(image.log);
  }

  override durable(node: SimNode, change: DurableChange): void {
    this.of(node).image.change(change);
  }

  override directory(node: SimNode, names: ReadonlyMap<string, number>): void {
    this.of(node).image.directory(names);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    switch (event.kind) {
      case 'append':
        this.appended(node, event.from, event.to);
        return;
      case 'truncate':
        this.of(node).log.truncate(event.from);
        return;
      case 'snapshot':
        this.reset(node, event.index, event.snapshotTerm);
        return;
      case 'commit':
        this.committed(this.of(node).log, event.commitIndex);
        return;
      case 'role':
        if (event.role === 'leader' && !this.leaders.has(event.term)) {
          this.leaders.set(event.term, node);
        }
        return;
      default:
        return;
    }
  }

  override applied(node: SimNode, entry: Entry, reply: Reply): void {
    if (entry.index !== this.commands.length) return;
    if (entry.type !== EntryType.Command) {
      const level =
        entry.type === EntryType.FeatureLevel ? decodeFeatureLevel(entry.payload) : null;
      if (level !== null) this.reference.raiseFeatureLevel(level);
      this.histories.push(this.reference.history.range);
      this.commands.push(null);
      this.replies.push('');
      this.expected = '';
      this.expired.push([]);
      return;
    }
    const command = decodeCommand(entry.record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') {
      throw new Violation('S22', `committed entry ${entry.index} can't be decoded: ${command}`);
    }
    this.reference.refusal =
      reply.kind === 'error' && lacksSpace(replyText(reply)) ? replyText(reply) : null;
    const known =
      this.typed === null
        ? this.follow(entry, command)
        : this.followTyped(this.typed, node, entry, command, reply);
    this.replies.push(reply === SKIPPED ? this.expected : replyText(reply));
    this.commands.push(known === null ? null : this.interner.intern(knownToClients(known)));
    if (known?.[0] === 'FLUSHALL') this.flushedAtMs = this.world.nowMs;
    this.expired.push(this.reference.expired);
    this.histories.push(this.reference.history.range);
  }

  /**
   * Applies a command to the reference machine.
   * @returns the command as its client sent it; null if it wasn't applied
   */
  private follow({ index, record }: Entry, command: Command): readonly string[] | null {
    const session = sessionOf(record, ENTRY_HEADER_BYTES);
    const words = withDatabase(databaseIn(record), wordsWithSession(command, session));
    const timeMs = timeOf(record, ENTRY_HEADER_BYTES);
    const hasNoUser = ['timesettled', 'timestep', 'subscribercounts'].includes(command.kind);
    const user = hasNoUser ? null : (userOf(record, ENTRY_HEADER_BYTES) ?? UNCHANGED_DEFAULT);
    this.expected = this.reference.apply(words, timeMs, index, user);
    this.commandRunsAgain = words[0] === 'ONCE' && !this.reference.hasRunOnce;
    return this.knownCommand(words);
  }

  /** Like `follow`, for a command that the reference machine may not implement. */
  private followTyped(
    typed: TypedCommands,
    node: SimNode,
    { record }: Entry,
    command: Command,
    reply: Reply,
  ): readonly string[] | null {
    const isPlain = sessionOf(record, ENTRY_HEADER_BYTES) === null && databaseIn(record) === 0;
    const words = isPlain ? typed.wordsOf(command) : null;
    if (definitionOf(command).changesSettings) this.partial.settingsChanged();
    this.expected = this.partial.apply(node, words, timeOf(record, ENTRY_HEADER_BYTES), reply);
    const isRefused = reply === aboveCeiling || agrees(replyText(reply), PERMISSIONS_CHANGED);
    return words === null || isRefused || !typed.isFollowed(words) ? null : words;
  }

  /**
   * The command as its client sent it. Null if it wasn't applied, because its user had lost the
   * permission or the disks had no space. A follower wraps a forwarded write in a session of its own;
   * that wrapper is removed here, and retries of such a write give null.
   */
  private knownCommand(words: readonly string[]): readonly string[] | null {
    if (this.expected === PERMISSIONS_CHANGED || lacksSpace(this.expected)) return null;
    if (words[0] !== 'ONCE' || this.clientSessions.has(words[1]!)) return words;
    return this.reference.hasRunOnce ? words.slice(5) : null;
  }

  /** Whether the last entry is a retry of a command that has already run in its session. */
  commandRunsAgain = false;

  override invoked({ args }: SimOperation): void {
    if (args[0] === 'ONCE') this.clientSessions.add(args[1]!);
  }

  override readAnswered(node: SimNode, { level, record }: SimRead, reply: Reply): void {
    if (level === 'stale') return;
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') {
      throw new Violation('S22', `a read that ${node.name} answers can't be decoded: ${command}`);
    }
    const words = this.typed?.wordsOf(command) ?? wordsOf(command);
    this.reads.push({
      command: this.interner.intern(withDatabase(databaseIn(record), words)),
      reply: replyText(reply),
      index: node.machine!.lastApplied,
    });
  }

  private appended(node: SimNode, from: number, to: number): void {
    const { log } = this.of(node);
    const inMemory = node.raftState!.log;
    for (let index = from; index <= to; index++) {
      const entry = inMemory.entryAt(index as Entry['index']);
      if (index !== log.lastIndex + 1 || entry.index !== index) {
        throw new Violation(
          'S18',
          `${node.name} appends entry ${entry.index} at index ${index}, after entry ${log.lastIndex}`,
        );
      }
      log.append(entry.term, crcOf(entry));
      if (entry.type === EntryType.Configuration) {
        this.roster.appended(index, entry.term, entry.payload);
      }
    }
  }

  /** §7: the node replaces its log with a snapshot, which must cover committed entries only. */
  private reset(node: SimNode, index: number, term: number): void {
    const { ledger } = this;
    if (ledger.termAt(index) !== term) {
      throw new Violation(
        'S21',
        `${node.name} installs a snapshot at entry ${index} of term ${term}, but the entry ` +
          `committed there is of term ${ledger.termAt(index)} (-1: none)`,
      );
    }
    this.of(node).log.becomeCopyOf(ledger, index);
  }

  private committed(log: LogModel, commitIndex: number): void {
    while (this.ledger.lastIndex < commitIndex && this.ledger.lastIndex < log.lastIndex) {
      this.ledger.extendBy(log);
    }
    this.roster.committedUpTo(commitIndex, (index, term) => this.ledger.termAt(index) === term);
  }
}
