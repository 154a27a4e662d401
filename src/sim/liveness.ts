import type { Term } from '../base/log/ids.ts';
import type { Outcome } from '../client/outcome.ts';
import { ExpiryDelay } from './expiry-delay.ts';
import { areAtRest as areMembersAtRest } from './members/at-rest.ts';
import { Observer, type SimOperation, Violation } from './observer.ts';
import { Recoverable } from './recoverable.ts';
import type { SimServer } from './server.ts';
import type { Course, World } from './world.ts';

/** How late after its deadline a call may end. Each call has its own timer, so the margin is small. */
const CALL_SLACK_MS = 1;
const SAMPLE_MS = 250;
/** How long a fault, such as a hanging disk, may last after the faults were stopped. */
const AFTERMATH_MS = 5000;
const ELECTIONS = 10;
const COMMIT_MS = 3000;
const CONVERGE_MS = 8000;
/**
 * The longest wait after the faults, however much progress the cluster makes. The limit is needed because
 * state checks add entries for ever, so even a cluster with a stuck member seems to make progress.
 */
const PROGRESS_MAX_MS = 20 * 60_000;
const QUIET_MS = 2000;
/**
 * How long a change of the members may go without an outcome or any commit. An operator retries what the
 * cluster can't do yet, and waits for each reply.
 */
const OPERATOR_MS = 15_000;
const GATEWAY_MS = 15_000;
const REST_STEP_MS = 20;
/** An upper bound for the time of one operation on a good disk. */
const DISK_MS = 100;
/** The rate of the slowest clocks: half the true speed. */
const SLOWEST_CLOCK = 0.5;

/**
 * Checks liveness. After the faults have stopped, the core (a majority of undamaged, connected nodes)
 * must elect a leader, commit, converge and stay stable (L1 to L4), and suspects must be repaired (L11).
 * During the whole run, calls must end (L6), and a leader without a quorum must step down (L5).
 */
export class Liveness extends Observer {
  private readonly world: World;
  private readonly recoverable: Recoverable;
  private core: readonly SimServer[] = [];
  /** A follower that currently receives no messages. It isn't required to keep up with the core. */
  private deaf: SimServer | null = null;
  /** Since when each leader has been without a quorum. Cleared when the network changes. */
  private readonly aloneSince = new Map<SimServer, number>();
  private networkChanges = 0;

  constructor(world: World) {
    super();
    this.world = world;
    this.recoverable = new Recoverable(world);
  }

  override began(): void {
    this.sampleLater();
  }

  override returned(operation: SimOperation, outcome: Outcome): void {
    this.recoverable.returned(operation, outcome);
    const tookMs = this.world.nowMs - operation.invokedAtMs;
    if (tookMs <= operation.deadlineMs + CALL_SLACK_MS) return;
    const what = `${operation.args[0]} (${operation.id}) ended as ${outcome.kind} after ${tookMs} ms`;
    throw new Violation('L6', `${what}, its deadline being ${operation.deadlineMs} ms`);
  }

  heal(core: readonly SimServer[]): void {
    this.core = core;
  }

  /**
   * Checks everything that must happen after the faults. Yields the time up to which the world is to run
   * next.
   */
  *check(): Course {
    const { scheduler, plan, workload } = this.world;
    const electMs = AFTERMATH_MS + ELECTIONS * plan.raftTiming.electionTimeoutMaxMs;
    if (this.core.length > 0) {
      yield* this.within(
        'L1',
        electMs,
        'no leader that the core follows',
        () => this.leader() !== null,
      );
      yield* this.checkCommits();
      yield* this.checkGatewaysServe();
    } else {
      yield* this.checkRecovery(electMs);
    }
    workload.stop();
    yield scheduler.nowMs + plan.workload.deadlineMs + CALL_SLACK_MS;
    if (workload.pending > 0) {
      throw new Violation('L6', `${workload.pending} calls have not ended at their deadlines`);
    }
    if (this.core.length === 0) {
      if (this.world.leader === null) this.recoverable.checkErrors();
      return;
    }
    yield* this.awaitDisks();
    yield* this.checkOperator();
    yield* this.checkMembers();
    yield* this.checkGatewaysRest();
    yield* this.checkNodesRest();
    yield* this.checkConvergence();
    yield* this.checkRepair();
    yield* this.checkStability();
  }

  /** L21: each gateway finds the leader again. */
  private *checkGatewaysServe(): Course {
    for (const gateway of this.world.workload.gateways) {
      const { address, served } = gateway;
      const what = `${address.host} serves no program`;
      yield* this.within('L21', GATEWAY_MS, what, () => gateway.served > served);
    }
  }

  /** L21: after its programs have left, a gateway settles their commands, and keeps nothing of them. */
  private *checkGatewaysRest(): Course {
    for (const gateway of this.world.workload.gateways) {
      const what = () => `no rest at ${gateway.leftovers().join(', ')}`;
      yield* this.within('L21', GATEWAY_MS, what, () => gateway.leftovers().length === 0);
      this.world.coverage.count('gateway: at rest');
    }
  }

  /** L21: then the nodes have got back all places, loans and bytes too. */
  private *checkNodesRest(): Course {
    const held = () =>
      this.core.flatMap(({ name, replica }) =>
        (replica?.service.leftovers() ?? []).map((what) => `${name}: ${what}`),
      );
    const what = () => `no rest at ${held().join(', ')}`;
    // A cut may have swallowed the reset of a gateway that has died.
    if (held().length > 0) for (const { host } of this.core) this.world.network.keepAlive(host);
    yield* this.within('L21', GATEWAY_MS, what, () => held().length === 0);
  }

  /** L14: a change of the members that has begun is completed or refused. */
  private *checkOperator(): Course {
    const { operators } = this.world;
    if (operators === null) return;
    const committed = () => this.world.leader?.raftState?.commitIndex ?? 0;
    while (!operators.isDone) {
      // The operator may have to wait until an overloaded cluster has committed everything else.
      const before = committed();
      const makesProgress = () => operators.isDone || committed() > before;
      yield* this.within(
        'L14',
        OPERATOR_MS,
        'a change of the members has no outcome',
        makesProgress,
      );
    }
  }

  /** L14: the membership settles. Each running learner becomes a voter, and removed nodes exit. */
  private *checkMembers(): Course {
    const { operators, roster } = this.world;
    if (operators === null) return;
    const reached = () => this.knownMatches(this.world.servers).reduce((sum, at) => sum + at, 0);
    const areAtRest = () => areMembersAtRest(this.world, this.recoverable);
    while (!areAtRest()) {
      const { configuration } = roster;
      const before = reached();
      const makesProgress = () =>
        areAtRest() || roster.configuration !== configuration || reached() > before;
      yield* this.within('L14', CONVERGE_MS, 'the members do not come to rest', makesProgress);
    }
    yield* this.within(
      'L1',
      CONVERGE_MS,
      'no leader that the core follows',
      () => this.leader() !== null,
    );
  }

  /** Updates the core after the members have changed: it now consists of the undamaged voters. */
  private followMembers(): void {
    const { damageLimit, operators, roster, servers } = this.world;
    if (operators === null) return;
    const voters = roster.membership.voters.map((id) => servers[id - 1]!);
    this.core = voters.filter((one) => one !== this.deaf && !damageLimit.isDamaged(one));
  }

  private get voters(): number {
    const { operators, roster, servers } = this.world;
    return operators === null ? servers.length : roster.membership.voters.length;
  }

  /** Checks L11 in a run with unlimited damage, where the cluster may or may not still have all it needs.
   *  Nodes restart first, because most corruption is only found by a start. */
  private *checkRecovery(electMs: number): Course {
    const { scheduler } = this.world;
    yield scheduler.nowMs + electMs;
    this.core = this.recoverable.sound();
    const { coverage } = this.world;
    if (this.core.length > 0) {
      coverage.count('corruption everywhere, and a sound majority');
      yield* this.within('L11', electMs, 'a sound majority has no leader', () => {
        return this.leader() !== null;
      });
      yield* this.checkCommits();
    } else {
      coverage.count('corruption everywhere, and no sound majority');
      this.recoverable.listen();
      yield scheduler.nowMs + COMMIT_MS;
    }
  }

  /**
   * L11: the leader repairs all suspects that it can reach. As with L4, this may take long, but
   * must make progress.
   */
  private *checkRepair(): Course {
    const left = () => {
      const leader = this.leader();
      return leader === null ? null : this.recoverable.suspectsBeside(leader);
    };
    const reached = () => this.knownMatches(this.world.servers).reduce((sum, at) => sum + at, 0);
    let before = reached();
    const makesProgress = () => left()?.length === 0 || reached() > before;
    while (left()?.length !== 0) {
      yield* this.within('L11', CONVERGE_MS, 'a suspect is not repaired', makesProgress);
      before = reached();
    }
  }

  /**
   * Checks L2: the cluster commits again, if any client asks for anything. That can take long if the
   * majority needs a member that is far behind, because it must first get an entry of the current term
   * (§5.4.2). Until then, the connected majority must keep receiving more of the log that the leader had
   * when the faults stopped. That log is finite, so a cluster that stalls, repeats itself, or only
   * appends fails.
   */
  private *checkCommits(): Course {
    const { scheduler, workload } = this.world;
    const { asked } = workload;
    const before = this.world.leader?.raftState;
    const committed = before?.commitIndex ?? 0;
    const backlog = before?.log.lastIndex ?? 0;
    const isCommitting = () => (this.world.leader?.raftState?.commitIndex ?? 0) > committed;
    // If the leader belongs to the connected majority, its own copy of the log counts in full.
    const own = () => (this.core.some((one) => one === this.world.leader) ? backlog : 0);
    const held = () => this.knownMatches().reduce((sum, at) => sum + Math.min(at, backlog), own());
    for (let most = held(); !isCommitting(); most = held()) {
      const untilMs = scheduler.nowMs + AFTERMATH_MS + COMMIT_MS;
      const wasQuiet = () => {
        return scheduler.nowMs >= untilMs && workload.asked === asked && this.isAllCommitted();
      };
      const makesProgress = () => isCommitting() || held() > most || wasQuiet();
      yield* this.within(
        'L2',
        AFTERMATH_MS + COMMIT_MS,
        'nothing more is committed',
        makesProgress,
      );
      if (wasQuiet()) return;
    }
  }

  private isAllCommitted(): boolean {
    const state = this.world.leader?.raftState;
    return state != null && state.commitIndex === state.log.lastIndex;
  }

  /** The leader's matchIndex of each of these nodes. */
  private knownMatches(of = this.core): readonly number[] {
    const followers = this.world.leader?.raftState?.asLeader?.followers ?? [];
    const known = followers.filter(({ peer }) => of.some(({ id }) => id === peer));
    return known.map(({ matchIndex }) => matchIndex);
  }

  /** Waits for disks that hung when the faults stopped. They may still depose a leader (L10), so
   *  stability can only be checked afterwards. */
  private *awaitDisks(): Course {
    const { scheduler, servers } = this.world;
    const busyUntilMs = Math.max(...servers.map((server) => server.diskBusyUntilMs));
    if (busyUntilMs <= scheduler.nowMs + DISK_MS) return;
    yield busyUntilMs;
    const { electionTimeoutMaxMs } = this.world.plan.raftTiming;
    const isLed = () => this.leader() !== null;
    yield* this.within(
      'L1',
      ELECTIONS * electionTimeoutMaxMs,
      'no leader that the core follows',
      isLed,
    );
  }

  /** Checks L4: all nodes of the connected majority catch up. With small windows and a slow disk, a node
   *  that is far behind takes long, but must make progress. */
  private *checkConvergence(): Course {
    // A growing matchIndex counts as progress, as the leader may first have to learn what a follower has.
    const reached = () => {
      const known = this.world.leader?.raftState?.asLeader?.followers ?? [];
      const matched = known.reduce((sum, { matchIndex }) => sum + matchIndex, 0);
      return this.core.reduce((sum, { machine }) => sum + (machine?.lastApplied ?? 0), matched);
    };
    let before = reached();
    const hasProgress = () => this.hasConverged() || reached() > before;
    while (!this.hasConverged()) {
      yield* this.within('L4', CONVERGE_MS, 'the core does not converge', hasProgress);
      before = reached();
    }
  }

  /**
   * Checks L3: the leader stays, whatever the nodes outside the connected majority do. It even stays when
   * a follower with an up-to-date log can send but not receive for a while, and so keeps asking for
   * votes.
   */
  private *checkStability(): Course {
    const { network, servers } = this.world;
    const term = this.leader()?.raftState?.currentTerm;
    yield* this.staysIn(term, 'nothing happened');
    const deaf = this.dispensable();
    if (deaf === null) return;
    const { host } = deaf.member;
    const others = servers.map(({ member }) => member.host).filter((other) => other !== host);
    const passed = others.filter((other) => network.passes(other, host));
    for (const other of passed) network.cutOneWay(other, host);
    this.deaf = deaf;
    this.core = this.core.filter((server) => server !== deaf);
    yield* this.staysIn(term, `${deaf.name} could not hear`);
    for (const other of passed) network.healOneWay(other, host);
    yield* this.staysIn(term, `${deaf.name} could not hear for a while`);
  }

  private *staysIn(term: Term | undefined, what: string): Course {
    yield* this.rest();
    const now = this.leader()?.raftState?.currentTerm;
    if (now === term) return;
    const then = `the core was stable in term ${term}`;
    throw new Violation('L3', `${then}, ${what}, and now is in ${now}; ${this.describe()}`);
  }

  /** Lets the cluster run without load, so that it does nothing but remove expired keys. */
  private *rest(): Course {
    const { plan, scheduler } = this.world;
    const expiry = new ExpiryDelay(plan);
    for (const untilMs = scheduler.nowMs + QUIET_MS; scheduler.nowMs < untilMs;) {
      yield Math.min(untilMs, scheduler.nowMs + REST_STEP_MS);
      const leader = this.leader();
      if (leader !== null) expiry.check(leader, scheduler.nowMs);
    }
  }

  /** A follower without which the connected nodes are still a majority; null if there is none. */
  private dispensable(): SimServer | null {
    const { leader } = this.world;
    if (this.core.length - 1 <= this.voters / 2) return null;
    return this.core.find((server) => server !== leader) ?? null;
  }

  private *within(
    invariant: string,
    mostMs: number,
    what: string | (() => string),
    done: () => boolean,
  ): Course {
    const { plan, scheduler } = this.world;
    const violation = (when: string) => {
      const text = typeof what === 'string' ? what : what();
      return new Violation(invariant, `${text}, ${when}; ${this.describe()}`);
    };
    if (scheduler.nowMs > plan.healAtMs + PROGRESS_MAX_MS) {
      throw violation('although entries are committed');
    }
    const untilMs = scheduler.nowMs + mostMs;
    // The condition is polled instead of checked at each event, because it has to look at all nodes.
    for (this.followMembers(); !done(); this.followMembers()) {
      if (scheduler.nowMs >= untilMs) throw violation(`${mostMs} ms later`);
      yield scheduler.nowMs + 20;
    }
  }

  /** The leader that all nodes of the connected majority follow; null if there is none. */
  private leader(): SimServer | null {
    const { leader, servers } = this.world;
    if (leader === null) return null;
    const isFollowed = this.core.every(({ raftState }) => {
      return raftState !== null && raftState.leaderId === leader.id;
    });
    return isFollowed && servers.includes(leader) ? leader : null;
  }

  private hasConverged(): boolean {
    const leader = this.leader();
    if (leader === null) return false;
    const { lastIndex } = leader.raftState!.log;
    const hash = leader.machine!.hash();
    return this.core.every(({ machine }) => {
      return machine !== null && machine.lastApplied === lastIndex && machine.hash() === hash;
    });
  }

  private sampleLater(): void {
    this.world.scheduler.after(SAMPLE_MS, () => {
      this.sample();
      this.sampleLater();
    });
  }

  private sample(): void {
    const { network, servers } = this.world;
    if (network.changes !== this.networkChanges) this.aloneSince.clear();
    this.networkChanges = network.changes;
    for (const server of servers) {
      const state = server.raftState;
      if (state === null) continue;
      if (server.replica?.view.storageSpace === 'full') this.world.coverage.count('full disk');
      if (state.role !== 'leader' || server.isClosed) {
        this.aloneSince.delete(server);
        continue;
      }
      this.checkQuorum(server);
    }
  }

  /**
   * L5: a leader that can't exchange messages with a quorum steps down within about an election
   * timeout.
   */
  private checkQuorum(server: SimServer): void {
    const { network, nowMs, plan, servers } = this.world;
    const reaches = (other: SimServer) =>
      other === server ||
      (other.process?.state === 'running' &&
        network.passes(server.member.host, other.member.host) &&
        network.passes(other.member.host, server.member.host));
    const { voters, outgoing } = server.raftState!.membership;
    const hasQuorum = [voters, outgoing].every((set) => {
      const reached = set.filter((id) => reaches(servers[id - 1]!)).length;
      return set.length === 0 || reached > set.length / 2;
    });
    if (server.isPaused || hasQuorum) {
      this.aloneSince.delete(server);
      return;
    }
    const sinceMs = this.aloneSince.get(server) ?? nowMs;
    this.aloneSince.set(server, sinceMs);
    const mostMs = (2 * plan.raftTiming.electionTimeoutMaxMs + SAMPLE_MS) / SLOWEST_CLOCK;
    if (nowMs - sinceMs <= mostMs) return;
    throw new Violation('L5', `${server.name} leads without a quorum for ${nowMs - sinceMs} ms`);
  }

  private describe(): string {
    const { nowMs, servers } = this.world;
    const core = this.core.map(({ name }) => name).join(' ');
    const nodes = servers.map(({ name, isUp, raftState, machine }) => {
      if (!isUp) return `${name} is down`;
      if (raftState === null) return `${name} is joining`;
      const { role, currentTerm, leaderId, commitIndex, log } = raftState;
      return (
        `${name} is ${role} in term ${currentTerm}, follows ${leaderId}, ` +
        `has ${log.lastIndex}, committed ${commitIndex}, applied ${machine?.lastApplied}`
      );
    });
    return `at ${nowMs.toFixed(0)} ms, core ${core}: ${nodes.join('; ')}`;
  }
}
