import { byteString } from '../../src/base/bytes/bytes.ts';
import type { Prng } from '../../src/base/prng.ts';
import { errorCode, leaderIn } from '../../src/protocol/errors.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { type Node, type SimClient, show, type World } from './world.ts';

/** Runs the command in its arguments. */
const CALL = 'return redis.call(unpack(ARGV))';
/** After this time without a reply, the connection is given up. */
const PATIENCE_MS = 4000;
const PAUSE_MAX_MS = 30;
/** Some values have several sectors, so that a batch can be torn. */
const VALUE_BYTES_MAX = 2500;
const REFUSALS = ['CLUSTERDOWN', 'TRYAGAIN', 'NOTAPPLIED'];

export interface Habits {
  /** The node to connect to; by default any. */
  readonly pick?: () => Node;
  /** How many commands it may send before it reads a reply; by default one. */
  readonly batchMax?: number;
  /** It keeps its connection after a refusal, and follows no redirect. */
  readonly stays?: boolean;
  /** Half of its commands have no key. Followers forward those even if they redirect the others. */
  readonly hidesKeys?: boolean;
}

type Step =
  | { readonly kind: 'incr' | 'get' | 'ping' }
  | { readonly kind: 'set'; readonly value: string }
  /** Reads the counter of a client. `least` was acknowledged when the read was sent. */
  | { readonly kind: 'look'; readonly at: CountingClient; readonly least: number };

/**
 * A client in a simulation, with a counter and a value of its own. It checks each reply as it comes: on
 * one connection, what is acknowledged later took effect later, and a read sees what any client was told
 * before.
 */
export class CountingClient {
  readonly name: string;
  /** Of its INCRs: answered, and those of unknown outcome. */
  acked = 0;
  unknown = 0;
  refused = 0;
  private readonly world: World;
  private readonly all: readonly CountingClient[];
  private readonly habits: Habits;
  private readonly random: Prng;
  private client: SimClient | null = null;
  /** Sent and not answered yet, oldest first. */
  private steps: Step[] = [];
  /** The last value that was acknowledged, and all that may be applied, now or later. */
  private value: string | null = null;
  private readonly maybeValues = new Set<string>();
  private lastCount = 0;
  private serial = 0;
  private isStopped = false;

  /** @param all the clients whose counters it reads */
  constructor(world: World, name: string, all: readonly CountingClient[], habits: Habits = {}) {
    this.world = world;
    this.name = name;
    this.all = all;
    this.habits = habits;
    this.random = world.scheduler.random.fork();
  }

  /** Sends the next commands, and goes on once their outcome is known, or given up. */
  start(): void {
    if (this.isStopped) return;
    const { habits, random, world } = this;
    if (this.client === null || this.client.closed) {
      this.connect(habits.pick?.() ?? world.nodes[random.below(world.nodes.length)]!);
    }
    const client = this.client!;
    const steps = Array.from({ length: 1 + random.below(habits.batchMax ?? 1) }, () => this.draw());
    this.steps = steps;
    let checked = client.replies.length;
    const timeLimit = world.scheduler.after(PATIENCE_MS, () => end());
    const end = () => {
      timeLimit.cancel();
      client.onChange = () => {};
      if (steps.length > 0) this.leave();
      for (const step of steps.splice(0)) this.lost(step);
      world.scheduler.after(random.float() * PAUSE_MAX_MS, () => this.start());
    };
    client.onChange = () => {
      while (checked < client.replies.length)
        this.check(steps.shift()!, client.replies[checked++]!);
      if (steps.length === 0 || client.closed) end();
    };
    for (const step of steps) client.send(...this.wordsOf(step));
  }

  stop(): void {
    this.isStopped = true;
  }

  /** What its counter can be: no less than was acknowledged, no more than may have been applied. */
  get bounds(): { readonly least: number; readonly most: number } {
    const unanswered = this.steps.filter(({ kind }) => kind === 'incr').length;
    return { least: this.acked, most: this.acked + this.unknown + unanswered };
  }

  get possibleValues(): readonly (string | null)[] {
    return [this.value, ...this.maybeValues];
  }

  private draw(): Step {
    const { all, random } = this;
    const draw = random.below(8);
    if (draw === 0) return { kind: 'ping' };
    if (draw < 3) return { kind: 'incr' };
    if (draw < 5) return { kind: 'get' };
    if (draw === 5) {
      const at = all[random.below(all.length)]!;
      return { kind: 'look', at, least: at.acked };
    }
    const value = `${this.name}-${++this.serial}`.padEnd(random.below(VALUE_BYTES_MAX), '.');
    return { kind: 'set', value };
  }

  private wordsOf(step: Step): readonly string[] {
    if (step.kind === 'ping') return ['PING'];
    const words = this.commandOf(step);
    if (this.habits.hidesKeys !== true || this.random.chance(0.5)) return words;
    return [words[0] === 'GET' ? 'EVAL_RO' : 'EVAL', CALL, '0', ...words];
  }

  private commandOf(step: Step): readonly string[] {
    if (step.kind === 'look') return ['GET', `count-${step.at.name}`];
    if (step.kind === 'incr') return ['INCR', `count-${this.name}`];
    const key = `value-${this.name}`;
    return step.kind === 'set' ? ['SET', key, step.value] : ['GET', key];
  }

  private check(step: Step, reply: RespValue): void {
    const text = reply.kind === 'bulk' ? byteString(reply.bytes) : null;
    if (reply.kind === 'error') this.checkError(step, reply.text);
    else if (step.kind === 'ping')
      this.require(show(reply) === '+PONG', `PING gave ${show(reply)}`);
    else if (step.kind === 'set') {
      this.require(show(reply) === '+OK', `SET gave ${show(reply)}`);
      this.value = step.value;
    } else if (step.kind === 'get') {
      this.require(this.possibleValues.includes(text), `GET gave ${text?.slice(0, 20)}`);
    } else if (step.kind === 'look') {
      const { at, least } = step;
      const { most } = at.bounds;
      const count = Number(text);
      this.require(
        count >= least && count <= most,
        `${at.name} is ${count}, not in ${least}..${most}`,
      );
    } else {
      const count = reply.kind === 'integer' ? Number(reply.value) : Number.NaN;
      this.acked++;
      const isInOrder = count > this.lastCount && count >= this.acked;
      const isExplained = count <= this.acked + this.unknown;
      this.require(isInOrder && isExplained, `INCR gave ${count} after ${this.lastCount}`);
      this.lastCount = count;
    }
  }

  private checkError(step: Step, text: string): void {
    const code = errorCode(text);
    this.require(step.kind !== 'ping', `PING got ${text}`);
    if (code === 'UNKNOWN') {
      // Only the leader may say so of a read: it has appended it, and could not commit it in time.
      const isWrite = step.kind === 'incr' || step.kind === 'set';
      this.require(isWrite || text.includes('not committed and applied'), text);
      this.lost(step);
      return;
    }
    const isRedirect = code === 'MOVED' && this.world.follower === 'redirect';
    this.require(isRedirect || REFUSALS.includes(code), `${step.kind} got ${text}`);
    this.refused++;
    if (this.habits.stays === true) return;
    if (isRedirect) this.connect(this.world.node(leaderIn(text).split(':')[0]!));
    else this.leave();
  }

  /** The outcome stays unknown for ever. */
  private lost(step: Step): void {
    if (step.kind === 'incr') this.unknown++;
    if (step.kind === 'set') this.maybeValues.add(step.value);
  }

  private connect(node: Node): void {
    this.leave();
    this.client = this.world.client(node);
  }

  private leave(): void {
    this.client?.abandon();
    this.client = null;
  }

  private require(ok: boolean, what: string): void {
    if (ok) return;
    throw new Error(`${this.name} at ${this.world.scheduler.nowMs.toFixed(1)} ms: ${what}`);
  }
}
