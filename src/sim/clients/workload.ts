import type { Prng } from '../../base/prng.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Address } from '../../platform/network.ts';
import { profileOfClientPort } from '../../service/caller/client-profile.ts';
import type { SimOperation } from '../observer.ts';
import { SimClock } from '../platform/clock.ts';
import { SimProcess } from '../platform/process.ts';
import { BEHAVIOURS, type Behaviour } from '../programs/behaviours.ts';
import { gatewayBehaviours } from '../programs/gateway-behaviours.ts';
import { GATEWAY, GatewayHost, SECOND_GATEWAY } from '../programs/gateway-host.ts';
import { GatewayListener } from '../programs/gateway-listener.ts';
import type { GatewayPlan } from '../programs/gateway-plan.ts';
import { LoadBalancer } from '../programs/load-balancer.ts';
import { Program, type ProgramWorld } from '../programs/program.ts';
import { createUsers, LOGINS } from '../programs/users.ts';
import { randomStream } from '../random-stream.ts';
import { type ClientScenario, SCENARIOS } from './client-scenarios.ts';
import { COLLECTION_SCENARIOS } from './collection-scenarios.ts';
import { FEATURE_SCENARIOS, flush } from './feature-scenarios.ts';
import { Keyspace } from './keyspace.ts';
import { Listener } from './listener.ts';
import { LISTENING_USERS } from './message-scenarios.ts';
import { observedOutcome } from './observed-outcome.ts';
import { OPERATION_KINDS, OPERATIONS, type WorkloadPlan } from './operations.ts';
import { Operator } from './operator.ts';
import { READERS, Reader } from './reader.ts';
import { RedisClient } from './redis-client.ts';
import { type ClientWorld, SimClient } from './sim-client.ts';
import { WAITING_SCENARIOS } from './waiting-scenarios.ts';

const CLIENTS_MAX = 64;
/** The operator's number among the clients. */
const OPERATOR = 0;
/** The longest time between two scenarios of the operator. */
const OPERATOR_PAUSE_MS = 6000;
/** Application clients are numbered from this client number on. */
const APPLICATIONS = 100;
/** Pub/sub listeners are numbered from this client number on. */
const LISTENERS = 400;
/** Most use the gateway whose links the faults strike. */
const GATEWAY_OF_LISTENER = [0, 0, 0, 1] as const;
/** Clients that use collections are numbered from this client number on. */
const COLLECTORS = 500;
/** Clients that use blocking pops are numbered from this client number on. */
const WAITERS = 600;
/** Programs that take the cluster for one Redis are numbered from this client number on. */
const PROGRAMS = 700;
/** The client number of the commands that fault scenarios send. */
const SCENARIO = 900;
/** An application pauses between scenarios for at most this time multiplied by the number of
 *  applications. So their total load doesn't depend on their number. */
const APPLICATION_PAUSE_MS = 200;

/**
 * Sends the operations of a run. They come in bursts, because concurrent operations find more bugs,
 * and because bursts make batches of several entries.
 */
export class Workload {
  /** None, or the first and the second gateway. */
  readonly gateways: readonly GatewayHost[] = [];
  private readonly world: ClientWorld;
  private readonly plan: WorkloadPlan;
  private readonly random: Prng;
  private readonly keys: Keyspace;
  private readonly clients: SimClient[] = [];
  private readonly totalWeight: number;
  private readonly operators: readonly { start(): void; stop(): void }[];
  private operations = 0;
  private unanswered = 0;
  private isStopped = false;

  constructor(world: ClientWorld, plan: WorkloadPlan) {
    this.world = world;
    this.plan = plan;
    this.random = world.scheduler.random.fork();
    this.keys = new Keyspace(world.scheduler, this.random, plan);
    this.totalWeight = OPERATION_KINDS.reduce((sum, kind) => sum + plan.weights[kind], 0);
    const { follower, gateway } = world;
    if (gateway !== null) {
      this.gateways = [GATEWAY, SECOND_GATEWAY].map((at) => new GatewayHost(world, gateway, at));
      this.operators = [
        ...this.makeGatewayPrograms(gateway),
        ...this.makeGatewayListeners(gateway),
      ];
    } else {
      const { seesOneServer } = profileOfClientPort({ follower });
      this.operators = seesOneServer ? this.makePrograms() : this.makeClusterClients();
    }
  }

  private makeClusterClients(): (Listener | Operator | Reader)[] {
    const { plan } = this;
    const scenarios = plan.flushes ? [...FEATURE_SCENARIOS, flush] : FEATURE_SCENARIOS;
    return [
      this.makeOperator(),
      ...this.makeApplications(APPLICATIONS, plan.applications, scenarios),
      ...this.makeReaders(),
      ...this.makeListeners(),
      ...this.makeApplications(COLLECTORS, plan.collectors, COLLECTION_SCENARIOS),
      ...this.makeApplications(WAITERS, plan.waiters, WAITING_SCENARIOS),
    ];
  }

  get hosts(): readonly string[] {
    return [...this.clients, ...this.gateways.map(({ address }) => address)].map(
      ({ host }) => host,
    );
  }

  /** How many operations have been sent. */
  get asked(): number {
    return this.operations;
  }

  /** How many of the operations sent have no outcome yet. */
  get pending(): number {
    return this.unanswered;
  }

  get redirects(): number {
    return this.clients.reduce((sum, { transport }) => sum + (transport?.redirects ?? 0), 0);
  }

  get forwarded(): number {
    return this.clients.reduce((sum, client) => sum + client.forwarded, 0);
  }

  start(): void {
    this.burst();
    const startAll = () => {
      for (const operator of this.operators) operator.start();
    };
    if (this.world.gateway?.hasPasswords) this.createUsers(startAll);
    else startAll();
  }

  private createUsers(done: () => void): void {
    function* scenario(operator: Operator): ClientScenario {
      yield* createUsers(operator);
      operator.finish();
      done();
    }
    for (const operator of this.makeApplications(APPLICATIONS, 1, [scenario])) operator.start();
  }

  /** Sends no more operations. */
  stop(): void {
    this.isStopped = true;
    for (const operator of this.operators) operator.stop();
  }

  /** Sends one command of a fault scenario to this node, from a new Redis client. */
  sendTo(
    node: Address,
    args: readonly string[],
    deadlineMs: number,
    done: (outcome: Outcome) => void,
  ): void {
    const { network, observer, scheduler, turns } = this.world;
    const operation = this.invoke(SCENARIO, args, deadlineMs);
    const process = new SimProcess(scheduler, null, turns);
    const attached = network.attach(`c${SCENARIO}.${operation.id}`, process);
    const client = new RedisClient(attached, new SimClock(scheduler, process), [node], () => {});
    this.unanswered++;
    client.submit(args, deadlineMs, (outcome) => {
      this.unanswered--;
      observer.returned(operation, observedOutcome(outcome));
      done(outcome);
    });
  }

  private burst(): void {
    if (this.isStopped) return;
    const count = 1 + this.random.below(this.plan.burstMax);
    for (let i = 0; i < count; i++) this.ask();
    const meanMs = (count * 1000) / this.plan.operationsPerSecond;
    this.world.scheduler.after(meanMs * 2 * this.random.float(), () => this.burst());
  }

  private ask(): void {
    const client = this.idleClient();
    if (client === null) return;
    const { observer } = this.world;
    const operation = this.invoke(client.number, this.drawArgs(), this.plan.deadlineMs);
    client.isBusy = true;
    this.unanswered++;
    const done = (answer: Outcome) => {
      const outcome = observedOutcome(answer);
      client.isBusy = false;
      this.unanswered--;
      this.keys.learn(operation, outcome);
      observer.returned(operation, outcome);
    };
    client.process.deliver(() => {
      client.sender.submit(operation.args, operation.deadlineMs, done);
    });
  }

  private invoke(client: number, args: readonly string[], deadlineMs: number): SimOperation {
    const { observer, scheduler } = this.world;
    const invokedAtMs = scheduler.nowMs;
    const operation = { id: ++this.operations, client, args, deadlineMs, invokedAtMs };
    observer.invoked(operation);
    return operation;
  }

  private drawArgs(): readonly string[] {
    const { keys, random } = this;
    const id = this.operations + 1;
    let at = random.float() * this.totalWeight;
    for (const kind of OPERATION_KINDS) {
      at -= this.plan.weights[kind];
      if (at < 0) return OPERATIONS[kind].args(keys, random, id);
    }
    return OPERATIONS.get.args(keys, random);
  }

  private makeOperator(): Operator {
    const { scheduler, network, nodes, observer, turns } = this.world;
    const process = new SimProcess(scheduler, null, turns);
    return new Operator({
      name: '',
      network: network.attach('operator', process),
      clock: new SimClock(scheduler, process),
      random: scheduler.random.fork(),
      nodes,
      observer,
      scenarios: SCENARIOS,
      pauseMaxMs: OPERATOR_PAUSE_MS,
      invoke: (args, deadlineMs) => this.invoke(OPERATOR, args, deadlineMs),
    });
  }

  /**
   * Creates clients that run one scenario after the other.
   * @param first the client number of the first one
   */
  private makeApplications(
    first: number,
    count: number,
    scenarios: readonly ((operator: Operator) => ClientScenario)[],
  ): Operator[] {
    const { scheduler, network, nodes, observer, seed, turns } = this.world;
    return Array.from({ length: count }, (_, at) => {
      const number = first + at;
      const process = new SimProcess(scheduler, null, turns);
      return new Operator({
        name: `${number}.`,
        network: network.attach(`c${number}`, process),
        clock: new SimClock(scheduler, process),
        random: randomStream(seed, `c${number}`),
        nodes,
        observer,
        scenarios,
        pauseMaxMs: count * APPLICATION_PAUSE_MS,
        invoke: (args, deadlineMs) => this.invoke(number, args, deadlineMs),
      });
    });
  }

  private makePrograms(): Program[] {
    const { follower, scheduler, servers } = this.world;
    const balancer = follower === 'standalone' ? new LoadBalancer(scheduler, servers) : null;
    return [...BEHAVIOURS, ...BEHAVIOURS].map((behaviour, at) =>
      this.makeProgram(PROGRAMS + at, behaviour, { balancer, gateway: null, login: null }),
    );
  }

  private makeGatewayPrograms(plan: GatewayPlan): Program[] {
    const all = gatewayBehaviours(plan).flatMap((behaviours, at) =>
      behaviours.map((behaviour) => ({ behaviour, gateway: this.gateways[at]! })),
    );
    // The seed shifts the logins, so that over several seeds each behaviour has each login.
    return all.map(({ behaviour, gateway }, at) => {
      const login = plan.hasPasswords ? LOGINS[(this.world.seed + at) % LOGINS.length]! : null;
      return this.makeProgram(PROGRAMS + at, behaviour, { balancer: null, gateway, login });
    });
  }

  private makeProgram(
    number: number,
    behaviour: Behaviour,
    way: Pick<ProgramWorld, 'balancer' | 'gateway' | 'login'>,
  ): Program {
    const { network, nodes, observer, scheduler, seed, turns } = this.world;
    const process = new SimProcess(scheduler, null, turns);
    return new Program(
      {
        ...way,
        number,
        network: (way.gateway?.loopback ?? network).attach(`c${number}`, process),
        clock: new SimClock(scheduler, process),
        random: randomStream(seed, `c${number}`),
        nodes,
        observer,
        invoke: (args, deadlineMs) => this.invoke(number, args, deadlineMs),
      },
      behaviour,
    );
  }

  private makeReaders(): Reader[] {
    const { scheduler, network, nodes, observer, reads, seed, turns } = this.world;
    if (reads === null) return [];
    return Array.from({ length: reads.readers }, (_, at) => {
      const number = READERS + at;
      const process = new SimProcess(scheduler, null, turns);
      const random = randomStream(seed, `c${number}`);
      return new Reader({
        number,
        network: network.attach(`c${number}`, process),
        clock: new SimClock(scheduler, process),
        random,
        nodes,
        observer,
        keys: new Keyspace(scheduler, random, this.plan),
        plan: reads,
        invoke: (args, deadlineMs) => this.invoke(number, args, deadlineMs),
      });
    });
  }

  private makeGatewayListeners({ hasPasswords }: GatewayPlan): GatewayListener[] {
    const { observer, scheduler, seed, turns } = this.world;
    return GATEWAY_OF_LISTENER.map((which, at) => {
      const gateway = this.gateways[which]!;
      const process = new SimProcess(scheduler, null, turns);
      return new GatewayListener({
        number: LISTENERS + at,
        network: gateway.loopback.attach(`c${LISTENERS + at}`, process),
        clock: new SimClock(scheduler, process),
        random: randomStream(seed, `c${LISTENERS + at}`),
        observer,
        gateway,
        login: hasPasswords ? LOGINS[at % LOGINS.length]! : null,
      });
    });
  }

  private makeListeners(): Listener[] {
    const { scheduler, network, nodes, observer, seed, turns } = this.world;
    return Array.from({ length: this.plan.listeners }, (_, at) => {
      const name = `c${LISTENERS + at}`;
      const process = new SimProcess(scheduler, null, turns);
      return new Listener({
        name,
        network: network.attach(name, process),
        clock: new SimClock(scheduler, process),
        random: randomStream(seed, name),
        nodes,
        observer,
        user: LISTENING_USERS[at] ?? null,
      });
    });
  }

  /**
   * Replaces the clients after the members' addresses have changed: only new clients get the new
   * addresses.
   */
  renewClients(): void {
    for (const client of this.clients) client.isRetired = true;
    for (const gateway of this.gateways) gateway.publishName();
  }

  /**
   * Finds or creates a client without a pending operation; null if all are busy and no more are allowed.
   */
  private idleClient(): SimClient | null {
    const current = this.clients.filter(({ isRetired }) => !isRetired);
    const idle = current.filter(({ isBusy }) => !isBusy);
    if (idle.length > 0) return idle[this.random.below(idle.length)]!;
    if (current.length >= CLIENTS_MAX) return null;
    const client = new SimClient(this.clients.length + 1, this.world);
    this.clients.push(client);
    return client;
  }
}
