import { formatList, formatMs } from '../format.ts';
import type { LiveCluster, LiveCondition, LiveNode, PastEvent } from '../live-cluster.ts';
import { leaderOf } from './roles.ts';

export interface ClusterEvent {
  /** When the event happened; null if that was at an unknown time before the page was opened. */
  readonly at: Date | null;
  readonly kind: 'election' | 'trouble' | 'recovery';
  readonly text: string;
}

const changes: Record<LiveCondition, string> = {
  runs: 'runs again',
  frozen: 'was frozen',
  'cut-off': 'was cut off from the others',
  stopped: 'was stopped',
  lost: 'has lost its data directory',
  unreachable: 'does not answer',
};

/**
 * Detects events, such as elections and failures, by comparing each state of the cluster with the
 * previous one.
 */
export class EventDetector {
  private before: LiveCluster | null = null;
  /** The last known leader and its term. */
  private leader: { readonly name: string; readonly term: number | null } | null = null;
  private leaderlessSinceMs: number | null = null;
  /**
   * The highest term whose leader the nodes knew while the page saw no leader. Infinity until a majority
   * has answered, because the leader's own answer may only be late.
   */
  private ledTerm = Number.POSITIVE_INFINITY;
  /** The terms of the elections that `compare` has reported. */
  private readonly reportedTerms = new Set<number | null>();

  /** Compares the cluster with its previous state. @returns the new events, in order */
  compare(cluster: LiveCluster, nowMs: number): readonly ClusterEvent[] {
    const at = new Date();
    const found = cluster.nodes.flatMap((node) => {
      const before = this.before?.nodes.find(({ name }) => name === node.name);
      return before === undefined ? [] : changesOf(before, node);
    });
    const election = this.electionIn(cluster, nowMs);
    if (election !== null) found.push({ kind: 'election', text: election });
    this.before = cluster;
    // A failure comes before the election that it causes.
    const isElection = ({ kind }: Omit<ClusterEvent, 'at'>) => Number(kind === 'election');
    return found.sort((a, b) => isElection(a) - isElection(b)).map((one) => ({ at, ...one }));
  }

  /**
   * What happened before the page was opened, oldest first.
   * @param first the first state that the page has seen
   */
  earlier(past: readonly PastEvent[], first: LiveCluster): readonly ClusterEvent[] {
    const events = past
      .filter(({ term }) => term === null || !this.reportedTerms.has(term))
      .flatMap(eventOf);
    const leader = leaderOf(first);
    // Nodes remember only their latest events, so the current leader's election is added if it is missing.
    if (leader === null || past.some(({ term }) => term === leader.term)) return events;
    const text = `${leader.name} was elected in term ${leader.term}`;
    return [...events, { at: null, kind: 'election', text }];
  }

  private electionIn(cluster: LiveCluster, nowMs: number): string | null {
    const leader = leaderOf(cluster);
    if (leader === null) {
      this.leaderlessSinceMs ??= nowMs;
      const answered = cluster.nodes.filter(({ term }) => term !== null);
      const terms = answered.map((node) => (node.leader === null ? 0 : node.term!));
      if (answered.length > cluster.nodes.length / 2) this.ledTerm = Math.max(...terms);
      return null;
    }
    const { name, term } = leader;
    const last = this.leader;
    const pauseMs = this.leaderlessSinceMs === null ? null : nowMs - this.leaderlessSinceMs;
    this.leader = { name, term };
    this.leaderlessSinceMs = null;
    if (last?.name === name && last.term === term) return null;
    // The first leader that the page sees may have been elected long ago.
    if (last === null && (term ?? 0) <= this.ledTerm) return null;
    this.reportedTerms.add(term);
    // If the page has never seen a leader, it doesn't know when the pause began.
    const pause =
      pauseMs === null || last === null ? '' : `, after ${formatMs(pauseMs)} without a leader`;
    return `${name} was elected in term ${term}${pause}`;
  }
}

function eventOf({ atMs, event, member, term, witnesses }: PastEvent): readonly ClusterEvent[] {
  const others = formatList(witnesses.toSorted());
  const known = new Map<string, readonly [ClusterEvent['kind'], string]>([
    ['leader', ['election', `${member} was elected in term ${term}`]],
    ['recovered', ['recovery', `${member} started`]],
    ['peer-lost', ['trouble', `${others} lost the connection to ${member}`]],
    ['peer-connected', ['recovery', `${others} reconnected to ${member}`]],
    ['disk-full', ['trouble', `${member} has no disk space left`]],
    ['disk-ok', ['recovery', `${member} has disk space again`]],
    ['rot', ['trouble', `${member} found its log corrupt`]],
    ['reinstated', ['recovery', `${member} has a repaired log`]],
  ]).get(event);
  return known === undefined ? [] : [{ at: new Date(atMs), kind: known[0], text: known[1] }];
}

function changesOf(before: LiveNode, node: LiveNode): readonly Omit<ClusterEvent, 'at'>[] {
  const found: Omit<ClusterEvent, 'at'>[] = [];
  const add = (kind: ClusterEvent['kind'], words: string) =>
    found.push({ kind, text: `${node.name} ${words}` });
  // A stopped node doesn't answer while it starts again. That isn't reported as a failure.
  const isStarting = before.condition !== 'runs' && node.condition === 'unreachable';
  if (before.condition !== node.condition && !isStarting) {
    const isReconnected = before.condition === 'cut-off' && node.condition === 'runs';
    const change = isReconnected ? 'was reconnected' : changes[node.condition];
    const words = node.wasKilled ? 'was killed' : change;
    add(node.condition === 'runs' ? 'recovery' : 'trouble', words);
  }
  if (node.role === 'candidate' && (before.role !== 'candidate' || before.term !== node.term)) {
    // STATUS also calls a node a candidate during a pre-vote, which doesn't raise its term.
    add(
      'election',
      before.term === node.term ? 'asks for pre-votes' : `asks for votes in term ${node.term}`,
    );
  }
  if (node.storage !== null && before.storage !== null && before.storage !== node.storage) {
    if (node.storage === 'full') add('trouble', 'has no disk space left');
    else add('recovery', 'has disk space again');
  }
  if (node.suspect === true && before.suspect === false) add('trouble', 'found its log corrupt');
  if (node.suspect === false && before.suspect === true) add('recovery', 'has a repaired log');
  if (node.differs === true && before.differs === false) add('trouble', 'has different data');
  if (node.differs === false && before.differs === true)
    add('recovery', 'has the right data again');
  return found;
}
