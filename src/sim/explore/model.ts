import { assert } from '../../base/assert.ts';
import { defaultLimits } from '../../base/limits.ts';
import { CLUSTER_ID_BYTES } from '../../base/log/cluster-id.ts';
import { FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { incarnation, nodeId } from '../../base/log/ids.ts';
import { encodeConfiguration } from '../../raft/configuration.ts';
import { joint, whole } from '../../raft/configuration-change.ts';
import { startElection } from '../../raft/election/election.ts';
import { isVoter } from '../../raft/membership.ts';
import type { Message } from '../../raft/messages.ts';
import { becomeFollower } from '../../raft/roles.ts';
import { CoreCluster } from '../core/core-cluster.ts';
import type { CoreNode, HeldPromise } from '../core/core-node.ts';
import { memberOf } from '../core/membership-changes.ts';
import { type Directive, numbers } from '../core/notation.ts';

/** Time stands still in the model. Instead, there is a step for each thing that a timer can cause. */
const NOW_MS = 0;
/** A snapshot is sent in two chunks of one byte. */
const SNAPSHOT_BYTES = 2;

type Settings = Directive['settings'];

/** Something that can happen to a node, other than a message. It may change only that node. */
interface Step {
  isPossible(node: CoreNode, settings: Settings): boolean;
  take(cluster: CoreCluster, node: CoreNode, settings: Settings): void;
}

const leads = ({ up }: CoreNode): boolean => up.state.role === 'leader';
const numberOf = (settings: Settings, name: string): number => Number(settings.get(name));

const STEPS: Readonly<Record<string, Step>> = {
  // timeout 1: its election timer runs out, so it asks for pre-votes.
  timeout: {
    isPossible: (node) => !leads(node),
    take: (cluster, { id }) =>
      cluster.act(id, (raft) => {
        raft.state.electionTimer['deadline'].set(NOW_MS);
        raft.tick(NOW_MS);
      }),
  },
  // campaign 1: it starts an election as if it had won a pre-vote, which can only prevent elections.
  campaign: {
    isPossible: ({ up }) => up.state.mayCampaign && !up.state.isSuspect,
    take: (cluster, { id }) =>
      cluster.act(id, ({ state }) => {
        becomeFollower(state, NOW_MS, state.currentTerm, 'timeout');
        startElection(state, NOW_MS, false);
        cluster.raft(id).tick(NOW_MS);
      }),
  },
  heartbeat: { isPossible: leads, take: heartbeat },
  // resign 1: the leader yields. Its other reasons to step down differ only in the next timer.
  resign: {
    isPossible: leads,
    take: (cluster, { id }) => cluster.act(id, (raft) => raft.yieldLeadership(NOW_MS)),
  },
  propose: {
    isPossible: (node) => node.up.state.asLeader?.transfer === null,
    take: (cluster, { id, name }) => cluster.propose(id, name),
  },
  // persist 1: its slow disk completes the oldest request.
  persist: {
    isPossible: ({ persists }) => persists.length > 0,
    take: (cluster, { id }) => cluster.persist(id, 1),
  },
  // restart 1: it loses power and what it hasn't synced, and starts again.
  restart: {
    isPossible: () => true,
    take: (cluster, { id }) => {
      cluster.crash(id);
      cluster.start(id);
    },
  },
  // corrupt 1 keep=2: it restarts as a suspect, with at most 2 entries.
  corrupt: {
    isPossible: () => true,
    take: (cluster, { id }, settings) => {
      cluster.crash(id);
      cluster.corruptLog(id, numberOf(settings, 'keep'));
      cluster.start(id);
    },
  },
  // get 1: a client begins a linearizable read.
  get: {
    isPossible: ({ up }) => !up.state.isSuspect,
    take: (cluster, { id }) => cluster.beginRead(id),
  },
  // hurry 1: its round of reads is late, so it asks all voters, and may start the next round.
  hurry: {
    isPossible: ({ up }) => up.state.reads.dueMs < Number.POSITIVE_INFINITY,
    take: (cluster, { id }) =>
      cluster.act(id, (raft) => {
        raft.state.reads.slowAtMs = NOW_MS;
        raft.tick(NOW_MS);
      }),
  },
  // transfer 1 to=2: it begins to hand its leadership over.
  transfer: {
    isPossible: leads,
    take: (cluster, { id }, settings) =>
      cluster.act(id, (raft) => raft.transferLeadership(NOW_MS, nodeId(numberOf(settings, 'to')))),
  },
  // nominate 1 to=2: it yields, and asks a voter to campaign, whatever the voter's log lacks.
  nominate: {
    isPossible: (node, settings) =>
      leads(node) && isVoter(node.up.state.membership, nodeId(numberOf(settings, 'to'))),
    take: (cluster, { id: from }, settings) =>
      cluster.act(from, (raft) => {
        const to = nodeId(numberOf(settings, 'to'));
        raft.yieldLeadership(NOW_MS);
        raft.state.outbox.send({ kind: 'TimeoutNow', from, to, term: raft.state.currentTerm });
      }),
  },
  // abandon 1: its transfer times out.
  abandon: {
    isPossible: (node) => leads(node) && node.up.state.asLeader!.transfer !== null,
    take: (cluster, node) => {
      const leader = node.up.state.asLeader!;
      leader.setTransfer({ ...leader.transfer!, deadlineMs: NOW_MS });
      heartbeat(cluster, node);
    },
  },
  // change 1 voters=(1,2,4): it begins a joint consensus.
  change: {
    isPossible: ({ up }) => up.changeRefusal === null,
    take: (cluster, { id, up }, settings) => {
      const now = whole(up.status.configuration!);
      const voters = numbers(settings.get('voters')!).map(nodeId);
      const ids = new Set([...now.members.map((member) => member.id), ...voters]);
      const members = [...ids].sort().map(memberOf);
      cluster.act(id, (raft) => raft.changeMembers(joint({ ...now, members }, voters)));
    },
  },
  // snapshot 1: it takes a snapshot of what it has applied, and compacts its log up to there.
  snapshot: {
    isPossible: ({ machine, up }) =>
      machine.index > (up.state.snapshot?.index ?? 0) && machine.index <= up.state.stableIndex,
    take: ({ snapshots }, { id, machine }) => {
      // The id follows from the contents, so it is the same in every order of events.
      snapshots.write(id, SNAPSHOT_BYTES, machine.hash * 10 + id);
      snapshots.publish(id);
      snapshots.compact(id, true);
    },
  },
  // reconnect 1 to=2: its connection to the process of 2 that it last heard of opens again.
  reconnect: {
    isPossible: ({ up }, settings) => up.state.peer(nodeId(numberOf(settings, 'to'))) !== null,
    take: (cluster, { id, up }, settings) => {
      const known = up.state.peer(nodeId(numberOf(settings, 'to')))!;
      const life = incarnation(Math.max(1, known.incarnation));
      cluster.act(id, (raft) => raft.peerConnected(NOW_MS, known.id, life));
    },
  },
};

function heartbeat(cluster: CoreCluster, { id }: CoreNode): void {
  cluster.act(id, (raft) => {
    raft.state.asLeader!.heartbeatTimer.set(NOW_MS);
    raft.tick(NOW_MS);
  });
}

/** Real cores in a world without time. The search and the replay of its traces both run this. */
export class Model {
  readonly cluster: CoreCluster;
  private readonly slowDisks: readonly number[];

  /**
   * `model nodes=3`, and optionally:
   * - `members=2`: only the first two nodes are members at first, and the members can change;
   * - `slow=(1,2)`: these disks sync in the step `persist`, and the others at once;
   * - `batch=1`: one entry in each message;
   * - `lenient`: see `CoreClusterOptions.isLenient`.
   */
  constructor({ settings, words }: Directive) {
    const nodes = numberOf(settings, 'nodes');
    const length = Number(settings.get('members') ?? nodes);
    const members = Array.from({ length }, (_, i) => memberOf(nodeId(i + 1)));
    const clusterId = new Uint8Array(CLUSTER_ID_BYTES);
    this.slowDisks = numbers(settings.get('slow') ?? '');
    this.cluster = new CoreCluster({
      nodes,
      members: length,
      firstConfiguration: settings.has('members')
        ? encodeConfiguration({ clusterId, members })
        : null,
      isLenient: words.includes('lenient'),
      limits: {
        appendEntriesBytesMax: Number(settings.get('batch') ?? defaultLimits.appendEntriesBytesMax),
        catchUpBytesPerSecond: Number.MAX_SAFE_INTEGER,
        inflightMessagesMax: 4,
        snapshotChunkBytesMax: 1,
      },
    });
    // Checkpoints skip what is frozen.
    Object.freeze(this.cluster.limits);
    Object.freeze(this.cluster.timing);
  }

  start(): void {
    for (const node of this.cluster.nodes) {
      this.cluster.start(node.id);
      this.finishStep(node);
    }
  }

  isPossible({ name, words, settings }: Directive): boolean {
    assert(Object.hasOwn(STEPS, name), () => `the model has no step "${name}"`);
    return STEPS[name]!.isPossible(this.cluster.node(Number(words[0])), settings);
  }

  take({ name, words, settings }: Directive): void {
    const node = this.cluster.node(Number(words[0]));
    STEPS[name]!.take(this.cluster, node, settings);
    this.finishStep(node);
  }

  receive(message: Message): void {
    this.cluster.deliver(message);
    this.finishStep(this.cluster.node(message.to));
  }

  /**
   * Delivers and syncs until nothing is left to do. Messages to the `absent` nodes are lost.
   * @param keeps those of them that are in flight already stay in the network
   */
  settle(absent: readonly number[], keeps: boolean): void {
    const { cluster } = this;
    const kept = cluster.messages.filter(({ to }) => keeps && absent.includes(to));
    for (const id of absent) cluster.isolate(id);
    cluster.messages = cluster.messages.filter(({ to }) => !absent.includes(to));
    cluster.settle();
    cluster.heal();
    cluster.messages = kept;
    for (const node of cluster.nodes) this.finishStep(node);
  }

  /** The host does all its work, except the syncs of a slow disk. */
  private finishStep(node: CoreNode): void {
    const { cluster } = this;
    const { id, up } = node;
    for (;;) {
      if (node.persists.length > 0 && !this.slowDisks.includes(id)) cluster.persist(id);
      else if (node.reads.length > 0) cluster.answerRead(id);
      else if (node.snapshotReads.length > 0) cluster.snapshots.answerRead(id);
      else if (node.chunks.length > 0) cluster.snapshots.takeChunk(id);
      else if (node.machine.index < node.effectsCommitIndex) cluster.snapshots.apply(id);
      else break;
    }
    if (node.promises.length > 1) node.promises = distinct(node.promises);
    cluster.trace.length = 0;

    const { state } = up;
    for (const peer of state.peers) up.peerSupports(peer.id, FEATURE_LEVEL);
    // Any time may pass before the next step. So the periods end in which a node withholds its vote;
    // during them, a request is as good as lost.
    const role = state.roleState;
    state.electionTimer['leaderAliveUntilMs'] = Number.NEGATIVE_INFINITY;
    if (role.kind === 'precandidate') Object.assign(role, { sinceMs: Number.NEGATIVE_INFINITY });
    state.followLoading(NOW_MS);
    if (role.kind === 'leader' && role.transfer !== null) role.transfer.waitedMs = 0;
  }
}

/** The network repeats and reorders messages anyway, so only the first copy of each needs to wait. */
function distinct(promises: readonly HeldPromise[]): HeldPromise[] {
  const first = new Map(promises.toReversed().map((one) => [JSON.stringify(one.message), one]));
  return [...first.keys()]
    .sort()
    .map((text) => first.get(text)!)
    .sort((a, b) => a.after - b.after);
}
