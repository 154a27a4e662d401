import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import { SCRIPTS } from '../reference/scripts.ts';
import { joinTransaction } from '../reference/transactions.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';
import { run } from './script-scenarios.ts';

// Client scenarios for hashes, sets, sorted sets and lists. The clients share and reuse a few keys.

/** Clients use the same keys for this long, and then new ones. */
const LIFE_MS = 5000;
const COMMANDS = 6;
const ELEMENTS = ['1', '2', '30', '-4', 'a', 'b', 'c', 'd', 'e', 'f'] as const;
/** The length of the long elements that make some collections large (kv/collections/stored.ts). */
const LONG_BYTES = 140;
/** The largest transaction that is sent, because log entries have a size limit (environment.ts). */
const TRANSACTION_BYTES_MAX = 600;
const SCORES = ['1', '2', '-3.5', '1e9'] as const;
const ENDS = ['LEFT', 'RIGHT'] as const;

/** The scenarios for collections, all equally likely. */
export const COLLECTION_SCENARIOS: readonly ((operator: Operator) => ClientScenario)[] = [
  useHashes,
  useSets,
  useSortedSets,
  useLists,
  useAnyType,
  takeJobs,
];

/** Draws keys for collections of one type, and elements for them. */
class Drawer {
  private readonly random: Prng;
  private readonly isLong: boolean;
  private readonly type: string;
  private readonly period: number;

  constructor({ nowMs, random }: Operator, type: string) {
    this.random = random;
    this.type = type;
    this.period = Math.floor(nowMs / LIFE_MS);
    // The element length depends only on the time, so all clients agree on it for a collection.
    this.isLong = this.period % 2 === 0;
  }

  key(): string {
    return `${this.type}.${this.period}.${this.random.below(2)}`;
  }

  element(): string {
    const element = pick(this.random, ELEMENTS);
    return this.isLong ? element.padEnd(LONG_BYTES, '.') : element;
  }

  some(): string[] {
    const max = this.isLong ? 2 : 4;
    return Array.from({ length: 1 + this.random.below(max) }, () => this.element());
  }

  /** Draws one of these commands. */
  command(...commands: readonly (() => readonly string[])[]): readonly string[] {
    return pick(this.random, commands)();
  }
}

/** Sends commands one by one, or two in a transaction. */
function* send(operator: Operator, draw: () => readonly string[]): ClientScenario {
  for (let i = 0; i < COMMANDS; i++) {
    const command = draw();
    const transaction = joinTransaction({ guards: [], commands: [command, draw()] });
    const isShort = transaction.join(' ').length < TRANSACTION_BYTES_MAX;
    yield* operator.call(isShort && operator.random.chance(0.2) ? transaction : command);
  }
}

const hashCommand = (one: Drawer) =>
  one.command(
    () => ['HSET', one.key(), ...one.some().flatMap((field) => [field, one.element()])],
    () => ['HSET', one.key(), ...one.some().flatMap((field) => [field, '1'])],
    () => ['HINCRBY', one.key(), one.element(), '3'],
    () => ['HDEL', one.key(), ...one.some()],
    () => ['HGET', one.key(), one.element()],
    () => ['HGETALL', one.key()],
  );

const setCommand = (one: Drawer) =>
  one.command(
    () => ['SADD', one.key(), ...one.some()],
    () => ['SADD', one.key(), ...one.some()],
    () => ['SREM', one.key(), ...one.some()],
    () => ['SMOVE', one.key(), one.key(), one.element()],
    () => ['SCARD', one.key()],
    () => ['SMEMBERS', one.key()],
  );

const sortedSetCommand = (one: Drawer, random: Prng) =>
  one.command(
    () => ['ZADD', one.key(), ...one.some().flatMap((each) => [pick(random, SCORES), each])],
    () => ['ZADD', one.key(), ...one.some().flatMap((each) => [pick(random, SCORES), each])],
    () => ['ZINCRBY', one.key(), pick(random, SCORES), one.element()],
    () => ['ZREM', one.key(), ...one.some()],
    () => ['ZPOPMIN', one.key()],
    () => ['ZRANGE', one.key(), '0', '-1', 'WITHSCORES'],
  );

const listCommand = (one: Drawer, random: Prng) =>
  one.command(
    () => ['RPUSH', one.key(), ...one.some()],
    () => ['LPUSH', one.key(), ...one.some()],
    () => [pick(random, ['LPOP', 'RPOP']), one.key()],
    () => ['LMOVE', one.key(), one.key(), pick(random, ENDS), pick(random, ENDS)],
    () => ['LREM', one.key(), '0', one.element()],
    () => ['LTRIM', one.key(), '1', '12'],
    () => ['LRANGE', one.key(), '0', '-1'],
  );

function* useHashes(operator: Operator): ClientScenario {
  const one = new Drawer(operator, 'hash');
  yield* send(operator, () => hashCommand(one));
}

function* useSets(operator: Operator): ClientScenario {
  const one = new Drawer(operator, 'set');
  yield* send(operator, () => setCommand(one));
}

function* useSortedSets(operator: Operator): ClientScenario {
  const one = new Drawer(operator, 'zset');
  yield* send(operator, () => sortedSetCommand(one, operator.random));
}

function* useLists(operator: Operator): ClientScenario {
  const one = new Drawer(operator, 'list');
  yield* send(operator, () => listCommand(one, operator.random));
}

/** Copies, renames and deletes keys, and creates them again with another type. */
function* useAnyType(operator: Operator): ClientScenario {
  const { random } = operator;
  const one = new Drawer(operator, 'any');
  yield* send(operator, () =>
    one.command(
      () => ['DEL', one.key()],
      () => ['RENAME', one.key(), one.key()],
      () => ['COPY', one.key(), one.key(), 'REPLACE'],
      () => ['PEXPIRE', one.key(), pick(random, ['5', '100', '2000'])],
      () => ['TYPE', one.key()],
      () => hashCommand(one),
      () => setCommand(one),
      () => sortedSetCommand(one, random),
      () => listCommand(one, random),
    ),
  );
}

/** Runs a script that moves jobs from a list to other types of collections. If the script fails, it must
 *  leave no change behind. */
function* takeJobs(operator: Operator): ClientScenario {
  const keys = ['list', 'hash', 'zset', 'set'].map((type) => new Drawer(operator, type).key());
  yield* operator.call(['RPUSH', keys[0]!, ...new Drawer(operator, 'list').some()]);
  for (let i = 0; i < 3; i++) yield* run(operator, SCRIPTS.takeJob, keys, `${i}`);
}
