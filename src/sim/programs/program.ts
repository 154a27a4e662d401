import { byteString } from '../../base/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Network } from '../../platform/network.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { observedOutcome } from '../clients/observed-outcome.ts';
import type { Observer, SimOperation } from '../observer.ts';
import { pick } from '../pick.ts';
import { gatewayClaims } from './gateway-claims.ts';
import { GATEWAY, type GatewayHost } from './gateway-host.ts';
import type { LoadBalancer } from './load-balancer.ts';
import { ProgramConnection } from './program-connection.ts';

/** How long libraries wait for a reply. The last stands for those without a timeout. */
const TIMEOUTS_MS = [1500, 1500, 3000, 30_000] as const;
/** The gateway's delays are shorter. With the first timeout, programs leave even without a fault. */
const GATEWAY_TIMEOUTS_MS = [2, 100, 100, 400, 400, 1500, 30_000, 30_000, 30_000, 30_000] as const;
const RECONNECT_MS = 50;
const SENTINEL_TIMEOUT_MS = 300;
const WHO_LEADS = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster'];

/** A part of a program. It yields each wait, as a function that calls back when the wait is over. */
export type Steps<Result = void> = Generator<(resume: () => void) => void, Result, void>;

export interface Call {
  readonly args: readonly string[];
  /** The words in the log, if they differ; null if the checkers aren't told of the command. */
  readonly logged?: readonly string[] | null;
}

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
  /** Tells the checkers about a command that is about to be sent. */
  invoke(args: readonly string[], deadlineMs: number): SimOperation;
}

/** An ordinary program that takes the cluster for one Redis, with its library: it pipelines, times out,
 *  closes its connection and opens another. behaviours.ts has what programs do. */
export class Program {
  readonly world: ProgramWorld;
  private readonly steps: Steps;
  private readonly timeoutMs: number;
  private connection: ProgramConnection | null = null;
  private names = 0;
  private isStopped = false;

  constructor(world: ProgramWorld, behaviour: (program: Program) => Steps) {
    this.world = world;
    this.timeoutMs = pick(world.random, TIMEOUTS_MS);
    this.steps = behaviour(this);
  }

  start(): void {
    this.resume();
  }

  stop(): void {
    this.isStopped = true;
    this.connection?.close();
  }

  private resume(): void {
    if (!this.isStopped) this.steps.next().value?.(() => this.resume());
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
    while (this.connection?.isClosed !== false) {
      if (this.connection?.wasLost === true) this.checkGateway(this.connection, [], 0);
      yield* this.sleep(RECONNECT_MS);
      this.connection = yield* this.connect();
    }
    return this.connection;
  }

  /** Sends a pipeline. @param blockMs how long its commands may block */
  *send(on: ProgramConnection, calls: readonly Call[], blockMs = 0): Steps<readonly Outcome[]> {
    const { clock, gateway, observer, random } = this.world;
    const sentAtMs = clock.now();
    const waitMs = gateway === null ? this.timeoutMs : pick(random, GATEWAY_TIMEOUTS_MS);
    const timeoutMs = waitMs + blockMs;
    const operations = calls.map(
      ({ args, logged = args }) => logged && this.invoke(logged, timeoutMs),
    );
    const replies = yield* exchange(on, calls, timeoutMs);
    this.checkGateway(
      on,
      calls.map((_, at) => outcomeOf(replies[at])),
      clock.now() - sentAtMs - blockMs,
    );
    return operations.map((operation, at) => {
      const outcome = outcomeOf(replies[at]);
      if (operation === null) return outcome;
      observer.returned(operation, outcome);
      if (outcome.kind === 'reply' && gateway !== null) gateway.served++;
      if (outcome.kind === 'unknown') observer.abandoned(operation, on.host);
      return outcome;
    });
  }

  private invoke(args: readonly string[], deadlineMs: number): SimOperation {
    const { gateway, invoke, observer } = this.world;
    const operation = invoke(args, deadlineMs);
    if (gateway !== null) observer.sentToGateway(operation);
    return operation;
  }

  private checkGateway(on: ProgramConnection, outcomes: readonly Outcome[], delayMs: number): void {
    const { clock, gateway, number: client, observer } = this.world;
    if (gateway === null) return;
    const seen = { client, outcomes, wasClosed: on.wasLost, endedAtMs: clock.now(), delayMs };
    for (const claim of gatewayClaims(gateway.plan, seen)) observer.claimed(claim);
  }

  private *connect(): Steps<ProgramConnection | null> {
    const { balancer, clock, gateway, network, random } = this.world;
    if (gateway !== null) return new ProgramConnection(network, clock, GATEWAY, random.chance(0.3));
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

  private open(node: Address): ProgramConnection {
    return new ProgramConnection(this.world.network, this.world.clock, node);
  }
}

function* exchange(
  connection: ProgramConnection,
  calls: readonly Call[],
  timeoutMs: number,
): Steps<readonly RespValue[]> {
  const commands = calls.map(({ args }) => args);
  let replies: readonly RespValue[] = [];
  yield (resume) =>
    connection.send(commands, timeoutMs, (arrived) => {
      replies = arrived;
      resume();
    });
  return replies;
}

function outcomeOf(reply: RespValue | undefined): Outcome {
  if (reply === undefined) return { kind: 'unknown', reason: 'the connection has ended' };
  if (reply.kind !== 'error') return { kind: 'reply', value: reply };
  if (reply.text.startsWith('LOADING ')) return { kind: 'unavailable', reason: reply.text };
  return observedOutcome({ kind: 'refused', text: reply.text });
}
