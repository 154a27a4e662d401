import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { Keyspace } from './keyspace.ts';

/** One kind of operation that clients send. */
interface OperationRow {
  /** How often the operation is drawn, relative to the other operations. */
  readonly weight: number;
  /**
   * Every run uses this operation at its full weight. Without this flag, a fifth of the runs leave the
   * operation out, and the others draw a smaller weight.
   */
  readonly isAlwaysOn?: true;
  /**
   * Draws the words of a command.
   * @param id the operation's number, which makes written values unique.
   */
  readonly args: (keys: Keyspace, random: Prng, id: number) => readonly string[];
}

/**
 * The operations that clients send. To test another command, add a row. Commands that depend on earlier
 * replies are scenarios (client-scenarios.ts).
 */
export const OPERATIONS = {
  set: {
    weight: 1,
    isAlwaysOn: true,
    args: (keys, _random, id) => ['SET', keys.any(), keys.value(id)],
  },
  get: {
    weight: 1,
    isAlwaysOn: true,
    args: (keys, random) => ['GET', random.chance(0.2) ? keys.counter() : keys.any()],
  },
  compareAndSet: {
    weight: 2,
    args: (keys, random, id) => {
      const key = keys.register();
      const expected = keys.lastSeen(key) ?? 'nothing';
      const condition = random.chance(0.8) ? 'IFEQ' : 'IFNE';
      return ['SET', key, keys.value(id), condition, expected];
    },
  },
  conditional: {
    weight: 1,
    args: (keys, random, id) => {
      const condition = random.chance(0.5) ? 'NX' : 'XX';
      const options = random.chance(0.3) ? [condition, 'GET'] : [condition];
      return ['SET', keys.any(), keys.value(id), ...options];
    },
  },
  increment: {
    weight: 2,
    args: (keys, random) =>
      random.chance(0.7)
        ? ['INCR', keys.counter()]
        : ['INCRBY', keys.counter(), `${random.below(100) - 30}`],
  },
  delete: { weight: 1, args: (keys) => ['DEL', ...keys.some()] },
  exists: { weight: 1, args: (keys) => ['EXISTS', ...keys.some()] },
  append: { weight: 1, args: (keys, _random, id) => ['APPEND', keys.list(), `+${id}`] },
  take: { weight: 0.5, args: (keys) => ['GETDEL', keys.any()] },
  setMany: {
    weight: 1,
    args: (keys, _random, id) => ['MSET', ...keys.some().flatMap((key, i) => [key, `m${id}.${i}`])],
  },
  getMany: { weight: 1, args: (keys) => ['MGET', ...keys.some(), keys.list()] },
  setWithTtl: {
    weight: 3,
    args: (keys, random, id) => {
      const condition = random.chance(0.3) ? [random.chance(0.5) ? 'NX' : 'XX'] : [];
      return ['SET', keys.register(), keys.value(id), ...condition, 'PX', drawLifeMs(random)];
    },
  },
  expire: {
    weight: 2,
    args: (keys, random) => ['PEXPIRE', keys.anyOrCounter(), drawLifeMs(random)],
  },
  persist: { weight: 1, args: (keys) => ['PERSIST', keys.anyOrCounter()] },
  timeToLive: {
    weight: 1,
    args: (keys) => ['TTL', keys.anyOrCounter()],
  },
  getAndExpire: {
    weight: 1,
    args: (keys, random) => ['GETEX', keys.register(), 'PX', drawLifeMs(random)],
  },
  getRevision: { weight: 2, args: (keys) => ['GETREV', keys.register()] },
  setIfRevision: {
    weight: 2,
    args: (keys, _random, id) => {
      const key = keys.register();
      return ['SET', key, keys.value(id), 'IFREV', `${keys.lastRevision(key)}`];
    },
  },
} satisfies Record<string, OperationRow>;

/** Draws a TTL, from less than a round trip to longer than an election. */
function drawLifeMs(random: Prng): string {
  return `${pick(random, [5, 100, 1000, 3000])}`;
}

export type OperationKind = keyof typeof OPERATIONS;

export const OPERATION_KINDS = Object.keys(OPERATIONS) as readonly OperationKind[];

/** The load of a run. */
export interface WorkloadPlan {
  /** The average rate of all clients together. */
  readonly operationsPerSecond: number;
  /** Operations come in bursts, from up to this many clients at once. */
  readonly burstMax: number;
  readonly deadlineMs: number;
  /** The probability that a value is about half a disk sector long. */
  readonly longValueChance: number;
  /** Clients use the same keys for this long, and then new ones. */
  readonly keyLifeMs: number;
  readonly weights: Readonly<Record<OperationKind, number>>;
  /** How many clients take locks, count in sessions, and run transactions. */
  readonly applications: number;
  /** How many clients subscribe to channels. */
  readonly listeners: number;
  /** How many clients use hashes, sets, sorted sets and lists. */
  readonly collectors: number;
  /** Whether clients sometimes delete all keys. */
  readonly flushes: boolean;
  /** How many clients use blocking pops, or push for them. */
  readonly waiters: number;
}

/** Draws the load of a run. */
export function drawWorkload(random: Prng, operationsPerSecond: number): WorkloadPlan {
  return {
    operationsPerSecond,
    burstMax: pick(random, [4, 12, 24]),
    deadlineMs: pick(random, [1000, 2000, 2000, 3000]),
    longValueChance: pick(random, [0.02, 0.2, 0.6]),
    keyLifeMs: pick(random, [4000, 10_000]),
    applications: pick(random, [0, 0, 0, 2, 5, 50]),
    listeners: pick(random, [0, 0, 0, 6]),
    collectors: pick(random, [0, 0, 1, 4]),
    flushes: random.chance(0.3),
    waiters: pick(random, [0, 0, 0, 0, 4]),
    weights: drawWeights(random),
  };
}

function drawWeights(random: Prng): Record<OperationKind, number> {
  const drawn = OPERATION_KINDS.map((kind) => {
    const { weight, isAlwaysOn }: OperationRow = OPERATIONS[kind];
    if (isAlwaysOn) return [kind, weight];
    return [kind, random.chance(0.2) ? 0 : weight * random.float()];
  });
  return Object.fromEntries(drawn);
}
