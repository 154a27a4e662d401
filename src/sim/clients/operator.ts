import type { Prng } from '../../base/prng.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Login } from '../../client/transport.ts';
import type { Address, Network } from '../../platform/network.ts';
import { errorCode, NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Observer, SimOperation } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimClock } from '../platform/clock.ts';
import type { ClientScenario } from './client-scenarios.ts';
import { observedOutcome } from './observed-outcome.ts';
import { placeOf } from './redis-client.ts';
import { type Answer, RedisConnection } from './redis-connection.ts';

const REPLY_MS = 2000;
/**
 * How long to wait for the reply to MEMBER. The leader answers after the commit, or after five seconds.
 */
const INSISTING_MS = 6000;
const INSISTING_PAUSE_MS = 100;
/** How many times a read is attempted while the operator looks for the leader. */
const ATTEMPTS_MAX = 20;

export interface OperatorWorld {
  readonly network: Network;
  readonly clock: SimClock;
  readonly nodes: readonly Address[];
  readonly random: Prng;
  readonly observer: Observer;
  /** A name that no other operator has. */
  readonly name: string;
  /** The scenarios that the operator runs, one at a time, all equally likely. */
  readonly scenarios: readonly ((operator: Operator) => ClientScenario)[];
  /** The longest time between two scenarios. */
  readonly pauseMaxMs: number;
  /** Tells the checkers about a command that is about to be sent. */
  invoke(args: readonly string[], deadlineMs: number): SimOperation;
}

/** Thrown to end a scenario that can't continue, because a node is down or there is no leader. */
class GaveUp extends Error {
  override readonly name = 'GaveUp';
}

export interface Command {
  /** The position in `nodes` of the node that receives the command. */
  readonly node: number;
  readonly args: readonly string[];
  readonly withinMs: number;
  /** The user who sends the command; undefined for `default`. */
  readonly login?: Login | undefined;
  /** Whether the command is sent over a second connection, as if by another client. */
  readonly isElsewhere?: boolean;
}

export interface Pause {
  readonly pauseMs: number;
}

/**
 * A client that runs scenarios (client-scenarios.ts) over ordinary Redis connections, one after the other
 * with pauses between them. Scenarios cover what takes several commands, such as scans and backups. The
 * operator reports the results, and the checkers compare them with what really happened.
 */
export class Operator {
  private readonly world: OperatorWorld;
  /** The open connections, by node and user. */
  private readonly connections: Map<string, RedisConnection> = new Map();
  /** The node that was the leader when it last replied. */
  leader = 0;
  /** The number of connections opened so far, apart from those for `isElsewhere`. A scenario uses it to
   *  notice a reconnect, which loses the watched keys. */
  connected = 0;
  private written = 0;
  private isStopped = false;
  private isLastScenario = false;
  /** Whether the operator has ended its last scenario. */
  isDone = false;

  constructor(world: OperatorWorld) {
    this.world = world;
  }

  get nodes(): readonly Address[] {
    return this.world.nodes;
  }

  get nowMs(): number {
    return this.world.clock.now();
  }

  get observer(): Observer {
    return this.world.observer;
  }

  get random(): Prng {
    return this.world.random;
  }

  /** A name that no other client uses. */
  uniqueName(kind: string): string {
    return `${kind}.${this.world.name}${++this.written}`;
  }

  start(): void {
    if (this.isLastScenario) {
      this.isDone = true;
      return;
    }
    const { clock, scenarios, pauseMaxMs, random } = this.world;
    clock.timer(clock.now() + pauseMaxMs * random.float(), () => {
      if (this.isLastScenario) this.isDone = true;
      else if (!this.isStopped) this.continue(pick(random, scenarios)(this), null);
    });
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Ends the current scenario, and begins no other. */
  finish(): void {
    this.isLastScenario = true;
  }

  private continue(scenario: ClientScenario, reply: RespValue | null): void {
    let next: IteratorResult<Command | Pause, void>;
    try {
      next = reply === null ? scenario.next() : scenario.next(reply);
    } catch (thrown) {
      if (!(thrown instanceof GaveUp)) throw thrown;
      next = { done: true, value: undefined };
    }
    if (next.done === true || this.isStopped) {
      const open = [...this.connections.values()];
      this.connections.clear();
      for (const connection of open) connection.close();
      this.start();
    } else if ('pauseMs' in next.value) {
      const { clock } = this.world;
      const nothing: RespValue = { kind: 'null' };
      clock.timer(clock.now() + next.value.pauseMs, () => this.continue(scenario, nothing));
    } else {
      this.ask(next.value, (answer) => {
        const heard: RespValue =
          typeof answer === 'string' ? { kind: 'error', text: `LOST ${answer}` } : answer;
        this.continue(scenario, heard);
      });
    }
  }

  private ask(command: Command, done: (answer: Answer) => void): void {
    const { node, args, withinMs, login, isElsewhere = false } = command;
    const { clock, network, nodes } = this.world;
    const name = `${node} ${login?.user} ${isElsewhere}`;
    let connection = this.connections.get(name);
    if (connection === undefined || connection.isClosed) {
      connection = new RedisConnection(network, clock, nodes[node]!, login);
      if (!isElsewhere) this.connected++;
      this.connections.set(name, connection);
    }
    const timer = clock.timer(clock.now() + withinMs, () => connection.close());
    connection.ask(args, (answer) => {
      timer.cancel();
      clock.soon(() => done(answer));
    });
  }

  /** Reads from the leader. After an error it looks for the leader and tries again. */
  *read(...args: string[]): Generator<Command, RespValue, RespValue> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const reply = yield { node: this.leader, args, withinMs: REPLY_MS };
      if (reply.kind !== 'error') return reply;
      this.lookElsewhere(reply.text);
    }
    throw new GaveUp();
  }

  /** Retries a change of the members until the cluster has made or refused it. */
  *changeMembers(...args: string[]): Generator<Command | Pause, RespValue, RespValue> {
    const { observer } = this;
    const change = { args };
    observer.membersAsked(change);
    for (let isCertain = true; ;) {
      const reply = yield {
        node: this.leader,
        args: ['MEMBER', ...args],
        withinMs: INSISTING_MS,
      };
      const { kind } = outcomeOf(reply);
      if (kind === 'reply' || kind === 'refused') {
        observer.membersAnswered(change, reply, isCertain);
        return reply;
      }
      if (kind === 'unknown') isCertain = false;
      // A redirect is sometimes ignored, because it may name an address from which the leader has moved.
      this.lookElsewhere(reply.kind === 'error' && this.random.chance(0.9) ? reply.text : '');
      yield { pauseMs: INSISTING_PAUSE_MS };
    }
  }

  /**
   * Sends a command once, and reports it to the checkers.
   * @param args the words in the log, if they differ from what is sent
   */
  *call(
    sent: readonly string[],
    args = sent,
    login?: Login,
    isElsewhere = false,
  ): Generator<Command, Outcome, RespValue> {
    const { observer } = this.world;
    const operation = this.world.invoke(args, REPLY_MS);
    const reply = yield { node: this.leader, args: sent, withinMs: REPLY_MS, login, isElsewhere };
    const outcome = observedOutcome(outcomeOf(reply));
    observer.returned(operation, outcome);
    if (outcome.kind !== 'reply' && outcome.kind !== 'refused') {
      this.lookElsewhere('reason' in outcome ? outcome.reason : '');
    }
    return outcome;
  }

  /** Sends a command that doesn't go through the log. If it fails, the scenario ends. */
  *local(...args: string[]): Generator<Command, RespValue, RespValue> {
    const reply = yield { node: this.leader, args, withinMs: REPLY_MS };
    if (reply.kind !== 'error') return reply;
    this.lookElsewhere(reply.text);
    throw new GaveUp();
  }

  /** Writes a key that no other client uses. Sends the write only once. */
  *write(kind: string): Generator<Command, readonly string[], RespValue> {
    const name = this.uniqueName(kind);
    const args = ['SET', name, `of ${name}`];
    const outcome = yield* this.call(args);
    if (outcome.kind === 'reply') return args;
    throw new GaveUp();
  }

  private lookElsewhere(text: string): void {
    const { nodes, random } = this.world;
    this.leader = text.startsWith('MOVED ') ? placeOf(nodes, text) : random.below(nodes.length);
  }
}

export function outcomeOf(reply: RespValue): Outcome {
  if (reply.kind !== 'error') return { kind: 'reply', value: reply };
  const { text } = reply;
  if (text === 'LOST unsent' || NOT_APPLIED_CODES.has(errorCode(text))) {
    return { kind: 'unavailable', reason: text };
  }
  return text.startsWith('LOST ') || text.startsWith('UNKNOWN ')
    ? { kind: 'unknown', reason: text }
    : { kind: 'refused', text };
}
