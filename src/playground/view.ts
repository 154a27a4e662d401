import type { Index } from '../base/log/ids.ts';
import type { RaftState } from '../raft/state.ts';
import type { Role } from '../raft/trace.ts';
import type { SimServer } from '../sim/server.ts';
import { isDiskFull } from './disk-space.ts';
import { exists, isCut, isCutOff } from './machines.ts';
import type { Player } from './player.ts';
import {
  placeInLogs,
  type RecordedCall,
  type RecordedMessage,
  type RecordedPeriod,
  type RecordedState,
  statesSince,
} from './recording.ts';
import type { Simulation } from './simulation.ts';
import { type Status, statusOf } from './status.ts';
import { type PlainVerdict, plainVerdict } from './verdict-text.ts';

/** How far an entry has come on one node. */
export type EntryStage = 'memory' | 'disk' | 'committed' | 'applied';

export interface EntryView {
  readonly index: number;
  readonly term: number;
  readonly text: string;
  readonly stage: EntryStage;
  /** An entry can be committed and applied before this node has synced it. */
  readonly isOnDisk: boolean;
}

export interface FollowerView {
  readonly name: string;
  readonly nextIndex: number;
  readonly matchIndex: number;
}

export interface NodeView {
  readonly id: number;
  readonly name: string;
  readonly condition: 'runs' | 'frozen' | 'stopped' | 'removed';
  /** Whether the scene has frozen the node, so that another one wins an election. */
  readonly isHeld: boolean;
  /** Whether all of the node's links to other nodes are cut. */
  readonly isCutOff: boolean;
  /** Why the node has stopped by itself; null if it hasn't. */
  readonly error: string | null;
  readonly role: Role | null;
  readonly term: number;
  readonly votedFor: string | null;
  /** Whether the node's term and vote are on its disk. */
  readonly isVoteOnDisk: boolean;
  readonly leader: string | null;
  readonly isVoter: boolean;
  readonly isSuspect: boolean;
  /** Whether the node's disk is full. Its log may still have space. */
  readonly isDiskFull: boolean;
  /** Whether the visitor has filled the node's disk. */
  readonly isFilled: boolean;
  /** How many bytes of a torn write the node removed from its log when it last started. */
  readonly tornBytes: number;
  readonly isSlow: boolean;
  readonly isFar: boolean;
  /** How long until the election timer runs out, and the longest timeout; null if it isn't running. */
  readonly timer: { readonly leftMs: number; readonly maxMs: number } | null;
  /** What a leader knows of each follower (Figure 2). Empty on other nodes. */
  readonly followers: readonly FollowerView[];
  /** The first entry of the node's log. A snapshot has replaced the earlier ones. */
  readonly first: number;
  readonly appended: number;
  readonly onDisk: number;
  readonly committed: number;
  readonly applied: number;
  /** The last entries of the node's log. For a node that is down, the last ones on its disk. */
  readonly entries: readonly EntryView[];
  readonly keys: number | null;
}

/** What the page shows of one moment. */
export interface View {
  readonly atMs: number;
  readonly latestMs: number;
  readonly hash: string;
  /** How many events the simulator has run. */
  readonly events: number;
  readonly status: Status;
  readonly nodes: readonly NodeView[];
  /** Pairs of nodes that can't reach each other, in at least one direction. */
  readonly cuts: readonly (readonly [string, string])[];
  /** The recent messages, for the timeline. */
  readonly messages: readonly RecordedMessage[];
  readonly states: readonly RecordedState[];
  readonly syncs: readonly RecordedPeriod[];
  readonly pauses: readonly RecordedPeriod[];
  readonly calls: readonly RecordedCall[];
  /** Whether the scene has nothing more to do. */
  readonly isPlayed: boolean;
  /** Whether the simulation has ended with a crash or a violation, and can't continue. */
  readonly isOver: boolean;
  readonly verdicts: readonly PlainVerdict[];
  readonly checkerError: string | null;
}

/** How many entries of each log are shown. */
const ENTRIES = 12;
/** The transcript has this many calls, even if the diagram no longer shows them. */
const CALLS = 60;

/**
 * Builds what the page shows of the current moment.
 * @param windowMs how much of the past the diagram shows
 */
export function viewOf({ atMs, latestMs, simulation }: Player, windowMs: number): View {
  const { recording, hash, isOver, isPlayed, monitor, world } = simulation;
  const fromMs = atMs - windowMs;
  const isRecent = (endedAtMs: number | null) => endedAtMs === null || endedAtMs >= fromMs;
  const nodes = world.servers.filter(exists);
  return {
    atMs,
    latestMs,
    hash,
    events: world.scheduler.events,
    status: statusOf(world, recording),
    nodes: nodes.map((server) => nodeView(simulation, server)),
    cuts: cutsBetween(simulation, nodes),
    messages: recording.messages
      .filter(({ endedAtMs }) => isRecent(endedAtMs))
      .map((message) => asSeen(simulation, message)),
    states: statesSince(recording.states, fromMs),
    syncs: recording.syncs.all.filter(({ toMs }) => isRecent(toMs)),
    pauses: recording.pauses.all.filter(({ toMs }) => isRecent(toMs)),
    calls: recording.calls.filter(
      ({ answeredAtMs }, at, all) => at >= all.length - CALLS || isRecent(answeredAtMs),
    ),
    isPlayed,
    isOver,
    verdicts: monitor.verdicts.map((verdict) => plainVerdict(verdict)),
    checkerError: monitor.checkerError,
  };
}

function nodeView(simulation: Simulation, server: SimServer): NodeView {
  const { disk, failure, isUp, machine, name, raftState } = server;
  const { servers } = simulation.world;
  const core = raftState ?? simulation.cores.get(server.id) ?? null;
  const nameOf = (id: number | undefined) => servers[(id ?? 0) - 1]?.name ?? null;
  const common = {
    id: server.id,
    name,
    condition: conditionOf(server),
    isHeld: simulation.held.has(name),
    isCutOff: isCutOff(simulation.world, server),
    error: failure?.message ?? null,
    role: raftState?.role ?? null,
    isDiskFull: isDiskFull(simulation.world, server),
    isFilled: disk.capacityBytes < Number.POSITIVE_INFINITY,
    tornBytes: simulation.recording.tornBytes.get(server.id) ?? 0,
    isSlow: server.diskDelay.minMs > server.usualDiskDelay.minMs,
    isFar: simulation.recording.distances.has(server.host),
    timer: timerOf(server),
    followers: (raftState?.asLeader?.followers ?? []).map((follower) => {
      const { matchIndex, nextIndex, peer } = follower;
      return { name: nameOf(peer) ?? '', nextIndex, matchIndex };
    }),
    keys: machine?.size ?? null,
  };
  if (core === null) return { ...common, ...UNKNOWN };
  const { durability, hardState, log, membership } = core;
  const onDisk = simulation.disks.lastSynced(server, core);
  // A node that is down has lost the entries that were only in its memory.
  const appended = isUp ? log.lastIndex : onDisk;
  const saved = isUp ? hardState : durability.durable;
  const { voters, outgoing } = membership;
  const marks = {
    appended,
    onDisk,
    // The commit index and the applied index are volatile (Figure 2), so a node that is down has neither.
    committed: isUp ? core.commitIndex : 0,
    applied: machine?.lastApplied ?? 0,
  };
  return {
    ...common,
    ...marks,
    term: saved.currentTerm,
    votedFor: nameOf(saved.votedFor),
    isVoteOnDisk: !isUp || durability.isVoteDurable(hardState),
    leader: isUp ? nameOf(core.leaderId) : null,
    isVoter: voters.includes(server.id) || outgoing.includes(server.id),
    isSuspect: core.isSuspect,
    first: log.base.index + 1,
    entries: entriesOf(simulation, core, marks, Math.max(1, appended - ENTRIES + 1)),
  };
}

const UNKNOWN = {
  term: 0,
  votedFor: null,
  isVoteOnDisk: true,
  leader: null,
  isVoter: false,
  isSuspect: false,
  first: 1,
  appended: 0,
  onDisk: 0,
  committed: 0,
  applied: 0,
  entries: [],
} satisfies Partial<NodeView>;

type Marks = Pick<NodeView, 'appended' | 'onDisk' | 'committed' | 'applied'>;

function entriesOf(
  { recording }: Simulation,
  { log }: RaftState,
  marks: Marks,
  from: number,
): readonly EntryView[] {
  const entries: EntryView[] = [];
  for (let index = Math.max(from, log.base.index + 1); index <= marks.appended; index++) {
    const term = log.termAt(index as Index);
    const text = recording.texts.get(placeInLogs(index, term)) ?? '';
    entries.push({
      index,
      term,
      text,
      stage: stageOf(index, marks),
      isOnDisk: index <= marks.onDisk,
    });
  }
  return entries;
}

function stageOf(index: number, { applied, committed, onDisk }: Marks): EntryStage {
  if (index <= applied) return 'applied';
  if (index <= committed) return 'committed';
  return index <= onDisk ? 'disk' : 'memory';
}

function conditionOf({ hasLeft, isPaused, isUp }: SimServer): NodeView['condition'] {
  if (!isUp) return hasLeft ? 'removed' : 'stopped';
  return isPaused ? 'frozen' : 'runs';
}

function timerOf({ clock, raftState }: SimServer): NodeView['timer'] {
  if (raftState === null || raftState.role === 'leader' || !raftState.mayCampaign) return null;
  const leftMs = Math.max(0, raftState.electionTimer.dueMs - clock!.now());
  return { leftMs, maxMs: raftState.timing.electionTimeoutMaxMs };
}

function cutsBetween({ world }: Simulation, nodes: readonly SimServer[]): View['cuts'] {
  return nodes.flatMap((node, i) =>
    nodes
      .slice(i + 1)
      .filter((other) => isCut(world, node, other))
      .map((other): readonly [string, string] => [node.name, other.name]),
  );
}

/** A message that can't get through is shown as stopped halfway. TCP may retransmit it later. */
function asSeen({ recording, world }: Simulation, message: RecordedMessage): RecordedMessage {
  if (message.end !== null) return message;
  const [from, to] = [world.servers[message.from - 1]!, world.servers[message.to - 1]!];
  const wayMs = world.plan.pipe.delayMaxMs + recording.extraMs(from.host, to.host);
  if (world.nowMs - message.sentAtMs <= wayMs || (to.isUp && !isCut(world, from, to)))
    return message;
  return { ...message, end: 'held up', endedAtMs: message.sentAtMs + wayMs / 2 };
}
