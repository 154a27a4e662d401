import type { Limits } from '../base/limits.ts';
import { nodeId } from '../base/log/ids.ts';
import type { Prng } from '../base/prng.ts';
import type { Address } from '../platform/network.ts';
import type { Member } from '../raft/configuration.ts';
import type { Failure } from '../replica/failure.ts';
import { Workload } from './clients/workload.ts';
import { Coverage } from './coverage.ts';
import { DamageLimit } from './faults/damage-limit.ts';
import { isEstablished } from './faults/durable-state.ts';
import type { FaultWorld, Trigger } from './faults/fault.ts';
import { FaultInjector } from './faults/fault-injector.ts';
import { Liveness } from './liveness.ts';
import { Fleet } from './members/fleet.ts';
import { FleetOperators } from './members/fleet-operators.ts';
import { Roster } from './members/roster.ts';
import {
  Observer,
  type SimNode,
  type SimRecovery,
  type SimWorldView,
  type StopKind,
  Violation,
} from './observer.ts';
import { observers } from './observers.ts';
import { pick } from './pick.ts';
import type { Plan } from './plan.ts';
import { SimNetwork } from './platform/network.ts';
import { Scheduler } from './platform/scheduler.ts';
import { GatewayCoverage } from './programs/gateway-coverage.ts';
import { type ServerWorld, SimServer } from './server.ts';

const CLIENT_PORT = 7001;
const PEER_PORT = 17_001;
/** The longest time before a supervisor restarts a process. */
const RESTART_MAX_MS = 2500;
/** How often a node that refuses to start is started again. */
const REFUSALS_MAX = 2;

/** The steps of a run, as a generator. It yields the time up to which the scheduler must run next. */
export type Course = Generator<number, void, void>;

/**
 * A cluster and its clients in one process. Replicas, connections, codecs and the client library
 * are the real ones; disks, network, clocks and processes are simulated. The plan decides what
 * happens, and the checkers see every event.
 */
export class World implements SimWorldView, ServerWorld, FaultWorld {
  readonly plan: Plan;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly coverage = new Coverage();
  /** The members with which the cluster starts. */
  readonly members: readonly Member[];
  /** All servers, ordered by id: servers[id - 1]. */
  readonly servers: SimServer[];
  /** Where clients find each server. */
  readonly addresses: Address[];
  readonly roster: Roster;
  readonly damageLimit: DamageLimit;
  readonly workload: Workload;
  armed: Trigger | null = null;
  private readonly random: Prng;
  private readonly faults: FaultInjector;
  private readonly liveness: Liveness;
  readonly fleet: Fleet;
  /** The operators who change the members; null in runs whose members stay the same. */
  readonly operators: FleetOperators | null;
  private readonly refusals = new Map<string, number>();
  /** Whether the faults have stopped. Processes that end are then restarted at once. */
  private isHealing = false;

  constructor(plan: Plan, checkers: readonly Observer[]) {
    this.plan = plan;
    this.scheduler = new Scheduler(plan.seed);
    this.random = this.scheduler.random.fork();
    this.network = new SimNetwork(this.scheduler, plan.pipe);
    this.members = Array.from({ length: plan.nodes }, (_, i) => {
      const name = `n${i + 1}`;
      return { id: nodeId(i + 1), name, host: name, port: CLIENT_PORT, peerPort: PEER_PORT };
    });
    this.servers = this.makeServers();
    this.addresses = this.members.map(({ host, port }) => ({ host, port }));
    this.roster = new Roster(this.members.map(({ id }) => id));
    this.damageLimit = new DamageLimit(this.servers, this.roster, plan.anythingGoes);
    this.liveness = new Liveness(this);
    this.faults = new FaultInjector(this, this.coverage, plan.faults);
    const own: Observer[] = [this.coverage, this.liveness, this.faults, new Supervisor(this)];
    if (plan.gateway !== null)
      own.push(new GatewayCoverage(this.coverage, () => this.workload.gateways[0]!));
    this.fleet = new Fleet(this);
    this.observer = observers([this.fleet, ...checkers, ...own]);
    this.operators = plan.changesMembers ? new FleetOperators(this, this.fleet) : null;
    const nodes = this.addresses;
    const leaderHost = () => this.leader?.member.host ?? null;
    const { follower, gateway, reads, turns } = plan;
    const { scheduler, network, observer, seed, servers } = this;
    this.workload = new Workload(
      {
        seed,
        scheduler,
        network,
        observer,
        nodes,
        servers,
        follower,
        gateway,
        reads,
        leaderHost,
        turns,
      },
      plan.workload,
    );
  }

  get seed(): number {
    return this.plan.seed;
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  get nodes(): readonly SimNode[] {
    return this.servers;
  }

  get limits(): Limits {
    return this.plan.limits;
  }

  get clientHosts(): readonly string[] {
    return this.workload.hosts;
  }

  get leader(): SimServer | null {
    let leader: SimServer | null = null;
    for (const server of this.servers) {
      const state = server.raftState;
      if (state?.role !== 'leader') continue;
      const latest = leader?.raftState?.currentTerm ?? 0;
      if (state.currentTerm > latest) leader = server;
    }
    return leader;
  }

  /** Runs the simulation from start to end. @throws Violation from any checker. */
  run(): void {
    for (const untilMs of this.course()) this.scheduler.run(untilMs);
  }

  /** Starts load and faults, then heals the cluster and requires that it serves again. The caller runs
   *  the scheduler, and may stop at any time to look at the world. */
  *course(): Course {
    this.observer.began(this);
    for (const server of this.servers) server.startLater(this.random.float() * 200);
    this.workload.start();
    this.operators?.start();
    yield this.plan.healAtMs;
    this.heal();
    yield* this.liveness.check();
    this.coverage.count('redirect', this.workload.redirects);
    this.coverage.count('command forwarded', this.workload.forwarded);
    this.observer.ended();
  }

  /** Lets the cluster go on after its run has ended, seen only by this observer. */
  continueWith(observer: Observer): void {
    Object.assign(this.observer, observers([observer]));
  }

  addServer(member: Member): void {
    const server = new SimServer(this, member);
    server.abandoned = true;
    this.servers.push(server);
    this.addresses.push({ host: member.host, port: member.port });
  }

  later(afterMs: number, act: () => void): void {
    this.scheduler.after(afterMs, () => {
      if (!this.isHealing) act();
    });
  }

  restartLater(server: SimServer): void {
    const { random } = this;
    const drawnMs = () => (random.chance(0.5) ? 0.2 : 1) * RESTART_MAX_MS * random.float();
    server.startLater(this.isHealing ? 1 : drawnMs());
  }

  /** Called when a process has ended. It is restarted, unless it was killed: the fault then does that
   *  itself. */
  ended(server: SimServer, how: StopKind, failure: Failure | null): void {
    if (failure !== null) this.checkFailure(server, failure);
    if (how === 'killed' || server.abandoned) return;
    this.restartLater(server);
  }

  /**
   * Ends all faults. A random majority, the core, runs and is connected, and must serve. Each other
   * node is up, down, or isolated in one or both directions.
   */
  private heal(): void {
    this.faults.stop();
    this.operators?.finish();
    if (this.operators !== null) this.workload.renewClients();
    const { network, random, servers } = this;
    network.healAll();
    network.calm();
    this.isHealing = true;
    const core = this.drawCore();
    // A node in its first start needs nearly all others (docs/internals/admission.md).
    const needAll = !core.every(isEstablished);
    // In runs with membership changes, all members stay connected, because a repaired one is needed
    // again.
    const isNeeded = ({ id }: SimServer) => this.operators !== null && this.roster.has(id);
    for (const server of servers) {
      const isCore = core.includes(server);
      server.calm();
      // An abandoned server stays down, because another machine may have its address.
      if (this.operators !== null && server.abandoned && !server.isUp) continue;
      const fate =
        isCore || needAll || isNeeded(server)
          ? 'in'
          : pick(random, ['in', 'down', 'cut', 'one-way'] as const);
      if (fate === 'down') {
        server.abandoned = true;
        server.kill();
      } else {
        server.process?.resume();
        if (!server.isUp) this.restartLater(server);
      }
      if (fate === 'cut' || fate === 'one-way') {
        for (const other of servers) {
          if (other === server) continue;
          network.cutOneWay(server.member.host, other.member.host);
          if (fate === 'cut') network.cutOneWay(other.member.host, server.member.host);
        }
      }
    }
    this.liveness.heal(core);
    this.observer.healed(core);
  }

  /** Draws the core: a random majority of undamaged nodes. Empty if too few nodes are undamaged. */
  private drawCore(): readonly SimServer[] {
    const core = this.damageLimit.undamaged().slice();
    if (this.operators !== null) return core.filter(({ id }) => this.roster.has(id));
    const majority = Math.floor(this.servers.length / 2) + 1;
    if (core.length < majority) return [];
    const size = majority + this.random.below(core.length - majority + 1);
    while (core.length > size) core.splice(this.random.below(core.length), 1);
    return core;
  }

  private makeServers(): SimServer[] {
    return this.members.map((member) => new SimServer(this, member));
  }

  /** Checks D2: a node may only fail because of a planned fault. */
  private checkFailure(server: SimServer, { code, message }: Failure): void {
    const { damage } = server;
    if (code === 'removed' && !this.roster.has(server.id)) {
      server.hasLeft = true;
      server.abandoned = true;
      return;
    }
    if (code === 'emptied' && server.isUnused) {
      server.abandoned = true;
      return;
    }
    const reasons: Readonly<Record<string, boolean>> = {
      disk: server.erred || damage.log,
      diverged: damage.memory,
      // A limited disk excuses an I/O error, as a node needs space for a copy before it truncates a
      // corrupt log.
      io: server.erred || server.disk.capacityBytes < Number.POSITIVE_INFINITY,
      rot: damage.log || server.erred,
      missing: damage.lost,
      state: damage.hardState || damage.log || server.erred,
      stale: damage.lost,
      emptied: damage.lost,
    };
    if (reasons[code] !== true) {
      throw new Violation('D2', `${server.name} ended without a reason: ${code}, ${message}`);
    }
    // After these errors the next start may succeed.
    if (code === 'disk' || code === 'io' || code === 'diverged' || server.erred) return;
    const refusals = (this.refusals.get(server.name) ?? 0) + 1;
    this.refusals.set(server.name, refusals);
    if (code !== 'emptied') damage.lost = true;
    if (refusals > REFUSALS_MAX) server.abandoned = true;
  }
}

/** Restarts nodes that have ended, and checks that every suspect has a damaged disk. */
class Supervisor extends Observer {
  private readonly world: World;

  constructor(world: World) {
    super();
    this.world = world;
  }

  override started(node: SimNode, { state }: SimRecovery): void {
    if (!state.suspect || this.world.damageLimit.isDamaged(this.world.servers[node.id - 1]!))
      return;
    throw new Violation('D2', `${node.name} is a suspect without a reason`);
  }

  override stopped(node: SimNode, how: StopKind, failure: Failure | null): void {
    this.world.ended(this.world.servers[node.id - 1]!, how, failure);
  }
}
