import { byteString } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { SimOperation } from '../observer.ts';
import type { Scheduler } from '../platform/scheduler.ts';
import type { WorkloadPlan } from './operations.ts';

const REGISTERS = 4;
const COUNTERS = 2;
const SETS = 2;
const SET_KEYS = 3;
/**
 * How long keys for multi-key commands stay in use. It is short, because these commands join the
 * histories of their keys, which makes the linearizability check slower.
 */
const SET_LIFE_MS = 1000;
/** How long clients append to the same key: briefly, so that its value stays within the size limit. */
const LIST_LIFE_MS = 250;
/** The length of a long value. Two of them don't fit into one disk sector. */
const LONG_VALUE_BYTES = 250;

/**
 * The keys that clients use, and the values that they write. Keys change with time, so that the
 * history of each is short enough for the linearizability checker. Each value is written only once,
 * so that a read tells which write it saw.
 */
export class Keyspace {
  private readonly scheduler: Scheduler;
  private readonly random: Prng;
  private readonly plan: WorkloadPlan;
  private readonly seen = new Map<string, string>();
  private readonly revisions = new Map<string, number>();

  constructor(scheduler: Scheduler, random: Prng, plan: WorkloadPlan) {
    this.scheduler = scheduler;
    this.random = random;
    this.plan = plan;
  }

  /** Draws a key that is used as a register: clients read it, overwrite it and compare-and-set it. */
  register(): string {
    return `r${this.random.below(REGISTERS)}.${this.period(this.plan.keyLifeMs)}`;
  }

  counter(): string {
    return `n${this.random.below(COUNTERS)}.${this.period(this.plan.keyLifeMs)}`;
  }

  /** The key that clients append to. */
  list(): string {
    return `a${this.period(LIST_LIFE_MS)}`;
  }

  /** One or more keys that are read, written and deleted together. */
  some(): readonly string[] {
    const period = this.period(SET_LIFE_MS);
    const set = `s${this.random.below(SETS)}.${period}`;
    const first = this.random.below(SET_KEYS);
    const count = 1 + this.random.below(SET_KEYS);
    return Array.from({ length: count }, (_, i) => `${set}.${(first + i) % SET_KEYS}`);
  }

  any(): string {
    return this.random.chance(0.6) ? this.register() : this.some()[0]!;
  }

  anyOrCounter(): string {
    return this.random.chance(0.3) ? this.counter() : this.any();
  }

  value(id: number): string {
    const unique = `v${id}`;
    const isLong = this.random.chance(this.plan.longValueChance);
    return isLong ? unique.padEnd(LONG_VALUE_BYTES, '.') : unique;
  }

  /** The value that a client last read or wrote; undefined if there is none, or the key was deleted. */
  lastSeen(key: string): string | undefined {
    return this.seen.get(key);
  }

  /** The key's revision when a client last read it; 0 if none has. */
  lastRevision(key: string): number {
    return this.revisions.get(key) ?? 0;
  }

  learn({ args }: SimOperation, outcome: Outcome): void {
    if (outcome.kind !== 'reply') return;
    const [command, key = '', value = ''] = args;
    const { value: reply } = outcome;
    if (command === 'SET' && reply.kind === 'simple') this.seen.set(key, value);
    if (command === 'GET' && reply.kind === 'bulk') this.seen.set(key, byteString(reply.bytes));
    if (command === 'GET' && reply.kind === 'null') this.seen.delete(key);
    if (command === 'GETREV' && reply.kind === 'array') {
      const revision = reply.items[1];
      if (revision?.kind === 'integer') this.revisions.set(key, Number(revision.value));
    }
  }

  private period(lengthMs: number): number {
    return Math.floor(this.scheduler.nowMs / lengthMs);
  }
}
