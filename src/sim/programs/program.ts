import { byteString } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Network } from '../../platform/network.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { observedOutcome } from '../clients/observed-outcome.ts';
import type { Observer, SimOperation } from '../observer.ts';
import { pick } from '../pick.ts';
import { gatewayClaims, isLostOutcome } from './gateway-claims.ts';
import type { GatewayHost } from './gateway-host.ts';
import type { LoadBalancer } from './load-balancer.ts';
import { type Ending, ProgramConnection } from './program-connection.ts';
import type { ProgramLogin } from './users.ts';

/** How long libraries wait for a reply. The last stands for those without a timeout. */
const TIMEOUTS_MS = [1500, 1500, 3000, 30_000] as const;
/** The gateway's delays are shorter. With the first timeout, programs leave even without a fault. */
const GATEWAY_TIMEOUTS_MS = [2, 100, 100, 400, 400, 1500, 30_000, 30_000, 30_000, 30_000] as const;
const ENDINGS: readonly Ending[] = ['half-close', 'half-close', 'close', 'reset'];
/** The timeout of logins and scripts. */
const PATIENT_MS = 30_000;
const RECONNECT_MS = 50;
const SENTINEL_TIMEOUT_MS = 300;
const WHO_LEADS = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'];
const NOT_STARTED: Outcome = { kind: 'unavailable', reason: 'the gateway has stopped' };

/** A part of a program. It yields each wait, as a function that calls back when the wait is over. */
export type Steps<Result = void> = Generator<(resume: () => void) => void, Result, void>;

export interface Call {
  readonly args: readonly string[];
  /** The words in the log, if they differ; null if the checkers aren't told of the command. */
  readonly logged?: readonly string[] | null;
  /** Whether the command can't run in a session. */
  readonly isUnrepeatable?: boolean;
}

/** The operation of each call; null if the checkers aren't told of it. */
type Operations = readonly (SimOperation | null)[];

export interface ProgramWorld {
  readonly number: number;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Prng;
  readonly observer: Observer;
  readonly nodes: readonly Address[];
  /** With neither a balancer nor a gateway, the program asks the nodes as Sentinels. */
  readonly balancer: LoadBalancer | null;
  readonly gateway: GatewayHost | null;
  readonly login: ProgramLogin | null;
  /** Tells the checkers about a command that is about to be sent. */
  invoke(args: readonly string[], deadlineMs: number): SimOperation;
}

/** An ordinary program that takes the cluster for one Redis, with its library: it pipelines, times out,
 *  closes its connection and opens another. behaviours.ts has what programs do. */
export class Program {
  readonly world: ProgramWorld;
  private readonly steps: Steps;
  private readonly timeoutMs: number;
  /** The connection for most commands, and all that may be open. */
  private connection: ProgramConnection | null = null;
  private connections: ProgramConnection[] = [];
  private readonly movesAtLogin = new WeakMap<ProgramConnection, number>();
  private names = 0;
  private isStopped = false;

  constructor(world: ProgramWorld, behaviour: (program: Program) => Steps) {
    this.world = world;
    this.timeoutMs = pick(world.random, TIMEOUTS_MS);
    this.steps = behaviour(this);
  }

  start(): void {
    this.run(this.steps, () => {});
  }

  stop(): void {
    this.isStopped = true;
    for (const connection of this.connections) connection.close();
  }

  private run(steps: Steps, done: () => void): void {
    if (this.isStopped) return;
    const next = steps.next();
    if (next.done) done();
    else next.value(() => this.run(steps, done));
  }

  /** Runs the parts concurrently, until all have ended. */
  *together(parts: readonly Steps[]): Steps {
    let running = parts.length;
    yield (resume) => {
      for (const part of parts) this.run(part, () => --running === 0 && resume());
    };
  }

  /** Reports a check of the gateway. @param what what the program did, if the check fails */
  claim(invariant: string, holds: boolean, what: string, covers: string | null): void {
    const { clock, number, observer } = this.world;
    observer.claimed({
      invariant,
      sinceMs: clock.now(),
      holds,
      text: () => `at the gateway, c${number} ${what}`,
      covers: covers && `gateway: ${covers}`,
    });
  }

  /** A word that no other command has, so that the checkers can tell a command from its next attempt. */
  uniqueName(): string {
    return `${this.world.number}.${++this.names}`;
  }

  *sleep(ms: number): Steps {
    const { clock } = this.world;
    yield (resume) => clock.timer(clock.now() + ms, resume);
  }

  /** The program's connection, or a new one if that has ended. */
  *connected(): Steps<ProgramConnection> {
    const { clock } = this.world;
    if (this.connection?.isClosed === false) return this.connection;
    if (this.connection?.wasLost === true) this.checkGateway(this.connection, [], [], clock.now());
    this.connection = yield* this.newConnection();
    return this.connection;
  }

  /** Opens a further connection, and logs in. */
  *newConnection(): Steps<ProgramConnection> {
    const { clock, gateway, login } = this.world;
    for (;;) {
      yield* this.sleep(RECONNECT_MS);
      const connection = yield* this.connect();
      if (connection === null) continue;
      if (login === null) return connection;
      const outcome = yield* this.logIn(connection, login.args);
      // As at a node, a new login may wait for the wrong passwords of its host.
      this.checkGateway(connection, [], [outcome], clock.now());
      this.movesAtLogin.set(connection, gateway!.stats.moves);
      if (outcome.kind === 'reply') return connection;
      connection.close();
    }
  }

  *logIn(on: ProgramConnection, args: readonly string[]): Steps<Outcome> {
    const [reply] = yield* exchange(on, [{ args }], PATIENT_MS);
    return outcomeOf(reply);
  }

  /** Sends a pipeline. @param blockMs how long its commands may block */
  *send(on: ProgramConnection, calls: readonly Call[], blockMs = 0): Steps<readonly Outcome[]> {
    const { clock, gateway, random } = this.world;
    const sentAtMs = clock.now();
    const waitMs = gateway === null ? this.timeoutMs : pick(random, GATEWAY_TIMEOUTS_MS);
    const timeoutMs = waitMs + blockMs;
    const epoch = isRepeatable(calls) ? gateway?.epoch() : gateway?.newEpoch();
    const operations = this.invoke(on, calls, timeoutMs, epoch);
    const replies = yield* exchange(on, calls, timeoutMs);
    const outcomes = calls.map((_, at) => outcomeOf(replies[at]));
    this.checkGateway(on, calls, outcomes, sentAtMs, blockMs);
    if (outcomes.at(-1)!.kind === 'reply') this.countKeptLogin(on);
    return this.report(on, operations, outcomes);
  }

  /** Counts a reply on a connection that has logged in at a different node. */
  private countKeptLogin(on: ProgramConnection): void {
    const { gateway, login } = this.world;
    const moves = this.movesAtLogin.get(on);
    if (moves === undefined || moves === gateway!.stats.moves) return;
    this.movesAtLogin.delete(on);
    this.claim('R22', true, 'has lost its login', `${login!.form} kept through a failover`);
  }

  /** Connects to the gateway, sends the login and the commands in one write, and closes immediately. */
  *sendAndClose(calls: readonly Call[], ending: 'half-close' | 'close'): Steps<readonly Outcome[]> {
    const { clock, gateway, login } = this.world;
    const sentAtMs = clock.now();
    const on = this.dial(ending);
    const all = login === null ? calls : [{ args: login.args, logged: null }, ...calls];
    // Such a client hasn't given up, so the writes of other clients may pass its own.
    const operations = this.invoke(on, all, PATIENT_MS, gateway!.newEpoch());
    const close = () => (ending === 'close' ? on.close() : on.endInput());
    const replies = yield* exchange(on, all, PATIENT_MS, close);
    const outcomes = all.map((_, at) => outcomeOf(replies[at]));
    // In an outage, the gateway can't tell it from a client that has given up, and refuses it.
    if (gateway!.isCalmSince(sentAtMs)) this.checkGateway(on, all, outcomes, sentAtMs);
    return this.report(on, operations, outcomes).slice(-calls.length);
  }

  /** Tells the checkers about commands that are about to be sent. @param epoch only with a gateway */
  private invoke(
    connection: ProgramConnection,
    calls: readonly Call[],
    deadlineMs: number,
    epoch?: string,
  ): Operations {
    const { invoke, observer } = this.world;
    return calls.map(({ args, logged = args }) => {
      if (logged === null) return null;
      const operation = invoke(logged, deadlineMs);
      if (epoch !== undefined) observer.sentToGateway(operation, { connection, epoch });
      return operation;
    });
  }

  /** Tells the checkers what the program has learned. @returns the outcomes in that form */
  private report(on: ProgramConnection, operations: Operations, seen: readonly Outcome[]) {
    const { gateway, observer } = this.world;
    // A clean stop answers each command that has run, so that clients can resend the others (R22).
    const isStopped = on.wasLost && gateway?.lossSince(on.openedAtMs) === 'stopped';
    return seen.map((one, at): Outcome => {
      const operation = operations[at] ?? null;
      const isUnanswered = one.kind === 'unknown';
      let outcome = isUnanswered && isStopped ? NOT_STARTED : one;
      if (gateway !== null && isLostOutcome(one)) outcome = { kind: 'unknown', reason: 'UNKNOWN' };
      if (operation === null) return outcome;
      observer.returned(operation, outcome);
      if (outcome.kind === 'reply' && gateway !== null) gateway.served++;
      if (isUnanswered && !isStopped) observer.abandoned(operation, on.host);
      return outcome;
    });
  }

  private checkGateway(
    on: ProgramConnection,
    calls: readonly Call[],
    outcomes: readonly Outcome[],
    sentAtMs: number,
    blockMs = 0,
  ): void {
    const { clock, gateway, number: client, observer } = this.world;
    if (gateway === null) return;
    const seen = {
      client,
      outcomes,
      loss: on.wasLost ? gateway.lossSince(on.openedAtMs) : null,
      endedAtMs: clock.now(),
      delayMs: clock.now() - Math.max(sentAtMs, gateway.disturbedUntilMs) - blockMs,
      isCalm: gateway.isCalmSince(sentAtMs),
      isRepeatable: isRepeatable(calls),
    };
    for (const claim of gatewayClaims(gateway.plan, seen)) observer.claimed(claim);
  }

  /** Opens a connection to the gateway, without a login. */
  dial(ending: Ending = pick(this.world.random, ENDINGS)): ProgramConnection {
    return this.open(this.world.gateway!.address, ending);
  }

  private *connect(): Steps<ProgramConnection | null> {
    const { balancer, gateway, random } = this.world;
    if (gateway !== null) return this.dial();
    if (balancer === null) return yield* this.connectToMaster();
    return balancer.connect(random.u32(), (node) => this.open(node));
  }

  private *connectToMaster(): Steps<ProgramConnection | null> {
    const { nodes, random } = this.world;
    const sentinel = this.open(pick(random, nodes));
    const [reply] = yield* exchange(sentinel, [{ args: WHO_LEADS }], SENTINEL_TIMEOUT_MS);
    sentinel.close();
    const [host, port] = reply?.kind === 'array' ? reply.items : [];
    if (host?.kind !== 'bulk' || port?.kind !== 'bulk') return null;
    return this.open({ host: byteString(host.bytes), port: Number(byteString(port.bytes)) });
  }

  private open(to: Address, ending?: Ending): ProgramConnection {
    const connection = new ProgramConnection(this.world.network, this.world.clock, to, ending);
    this.connections = [...this.connections.filter(({ isClosed }) => !isClosed), connection];
    return connection;
  }
}

const isRepeatable = (calls: readonly Call[]): boolean =>
  !calls.some(({ isUnrepeatable }) => isUnrepeatable);

function* exchange(
  connection: ProgramConnection,
  calls: readonly Call[],
  timeoutMs: number,
  onSent: () => void = () => {},
): Steps<readonly RespValue[]> {
  const commands = calls.map(({ args }) => args);
  let replies: readonly RespValue[] = [];
  yield (resume) => {
    connection.send(commands, timeoutMs, (arrived) => {
      replies = arrived;
      resume();
    });
    onSent();
  };
  return replies;
}

function outcomeOf(reply: RespValue | undefined): Outcome {
  if (reply === undefined) return { kind: 'unknown', reason: 'the connection has ended' };
  if (reply.kind !== 'error') return { kind: 'reply', value: reply };
  if (reply.text.startsWith('LOADING ')) return { kind: 'unavailable', reason: reply.text };
  return observedOutcome({ kind: 'refused', text: reply.text });
}
