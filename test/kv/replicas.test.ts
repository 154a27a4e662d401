import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits, type StateLimits } from '../../src/base/limits.ts';
import { type Entry, EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import type { Account } from '../../src/kv/access/users.ts';
import { encodeCommand, stampTime } from '../../src/kv/commands/command.ts';
import { RereadFindings } from '../../src/kv/memory/reread.ts';
import { newSessionId } from '../../src/kv/sessions/session-id.ts';
import type { StateSnapshot } from '../../src/kv/snapshot/state-snapshot.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { resolveCommand } from '../../src/protocol/commands/command-table.ts';
import { amount, slow } from '../amount.ts';
import { CollectionCommands } from '../real/redis/collection-commands.ts';
import { CommandGenerator, type Words } from '../real/redis/generated-commands.ts';
import { otherSeeds, seeds } from '../seeds.ts';
import { bytes } from './commands.ts';
import { contentOf, OTHER_HASH_KEY, raiseLevel, restoreState } from './snapshots.ts';

const SEEDS = seeds(amount(6, 30));
const COMMANDS = 1500;
const START_MS = 1_700_000_000_000;
/** Sessions, replies and changes are forgotten all the time. */
const LIMITS: StateLimits = {
  ...defaultLimits,
  historyBytesMax: 3000,
  sessions: {
    ...defaultLimits.sessions,
    ...{ freshSeconds: 2, freshEntries: 20, idleMs: 4000, sessionsMax: 6 },
    ...{ sessionBytesMax: 1000, bytesMax: 3000, replyBytesMax: 300 },
  },
};
const RULES: readonly Words[] = [
  ['on', 'nopass', 'allkeys', 'allcommands', 'allchannels'],
  ['reset', 'on', 'nopass', '~a*', '+@all'],
  ['-@write'],
  ['%R~*', '+@read'],
  ['off'],
];
const UNDONE =
  "redis.pcall(unpack(ARGV)) redis.pcall('APPEND', ARGV[2] or 'a', 'x') error('undone')";
const SHORT_MS = ['1', '40', '900'];

installNodeNative();

/** One that starts from a snapshot again and again, or gets one while it runs, and the log goes on. */
class Restarted {
  machine = new StateMachine(OTHER_HASH_KEY, LIMITS);
  restarts = 0;
  private snapshot: StateSnapshot | null = null;
  private chunks: Uint8Array[] = [];
  private begunAt = index(0);
  private since: Entry[] = [];

  apply(entry: Entry, random: Prng): Reply {
    if (this.snapshot === null && random.chance(0.05)) {
      this.snapshot = this.machine.beginSnapshot();
      this.begunAt = this.machine.lastApplied;
    }
    const reply = this.machine.apply(entry);
    if (this.snapshot === null) return reply;
    this.since.push(entry);
    const chunk = this.snapshot.next(1 + random.below(4000));
    if (chunk !== null) this.chunks.push(chunk.slice());
    else this.restart();
    return reply;
  }

  private restart(): void {
    const hash = this.machine.hash();
    this.machine = new StateMachine(OTHER_HASH_KEY, LIMITS);
    if (this.restarts % 2 === 1) raiseLevel(this.machine, FEATURE_LEVEL);
    this.machine.restore(restoreState(this.chunks), this.begunAt);
    for (const entry of this.since) this.machine.apply(entry);
    assert.equal(this.machine.hash(), hash, 'a snapshot and the log after it give another state');
    this.snapshot = null;
    this.chunks = [];
    this.since = [];
    this.restarts++;
  }
}

/** Clients that return to the same few keys, users and sessions. */
class Clients {
  private readonly random: Prng;
  private readonly machine: StateMachine;
  private readonly sources: readonly { next(): Words }[];
  /** They use the same keys with different types, so each has its time. */
  private source: { next(): Words };
  private readonly sessions: { id: Uint8Array; sequence: number }[] = [];
  private timeMs = START_MS;

  constructor(seed: number, machine: StateMachine) {
    this.random = new Prng(seed);
    this.machine = machine;
    const types = ['set', 'zset', 'list', 'stream'] as const;
    const collections = types.map((type) => new CollectionCommands(type, seed));
    const plain = new CommandGenerator(seed);
    this.sources = [plain, ...collections];
    this.source = plain;
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)]!;
  }

  private draw(): Words {
    const { random } = this;
    if (random.chance(0.2)) return this.other();
    if (random.chance(0.98)) return this.source.next();
    this.source = this.pick(this.sources);
    return ['DEL', 'a', 'b', 'c', 'd'];
  }

  /** What the generators for comparisons with Redis lack. */
  private other(): Words {
    const { random } = this;
    const user = `user${random.below(3)}`;
    const key = this.pick(['a', 'b', 'ab', 'c', 'd']);
    return this.pick<() => Words>([
      () => ['ACL', 'SETUSER', user, ...this.pick(RULES)],
      () => ['ACL', 'DELUSER', user],
      () => ['PEXPIRE', key, this.pick(SHORT_MS)],
      () => ['HSETEX', key, 'PX', this.pick(SHORT_MS), 'FIELDS', '1', 'f', 'short'],
      () => ['HPEXPIRE', key, this.pick(SHORT_MS), 'FIELDS', '2', 'f', 'name'],
      () => ['SADD', key, ...Array.from({ length: 150 }, () => `${random.below(999)}`.repeat(9))],
      () => ['SPOP', key, '3'],
      () => ['SRANDMEMBER', key, '-3'],
      () => ['HRANDFIELD', key, '2'],
      () => ['ZRANDMEMBER', key, '2'],
      () => ['SCRIPT', 'LOAD', `return ${random.below(20)}`],
      () => ['SCRIPT', 'FLUSH'],
      () => ['KEYREV', 'a', 'b', 'c'],
    ])();
  }

  /** @returns null if a node would refuse the command */
  next(): { readonly entry: Entry; readonly words: Words } | null {
    const { machine, random } = this;
    if (random.chance(0.2)) this.timeMs += random.below(random.chance(0.1) ? 6000 : 100);
    const drawn = this.draw();
    const words = random.chance(0.1) ? ['EVAL', UNDONE, '0', ...drawn] : drawn;
    const args = words.map(bytes);
    const spec = resolveCommand(args);
    if ('kind' in spec || spec.where !== 'replicated') return null;
    const command = spec.parse(args, { ...defaultLimits, allowFlushall: true });
    if (command.kind === 'error') return null;
    const users = machine.users.all();
    const user: Account | null = random.chance(0.3) ? this.pick(users) : null;
    const session = random.chance(0.3) ? this.drawSession() : null;
    const { default: anyone } = machine.users;
    const sender = user ?? (anyone.version === 0 ? null : anyone);
    const record = encodeCommand(command, undefined, FEATURE_LEVEL, session, sender);
    stampTime(record, this.timeMs);
    const at = index(machine.lastApplied + 1);
    return { entry: sealEntry(record, EntryType.Command, term(1), at), words };
  }

  private drawSession() {
    const { machine, random, sessions } = this;
    if (sessions.length === 0 || random.chance(0.2)) {
      const id = newSessionId(machine.clockMs, machine.lastApplied, [random.below(2 ** 32), 0]);
      sessions.push({ id, sequence: 1 });
    }
    const one = this.pick(sessions.slice(-4));
    const sequence = Math.max(1, one.sequence - (random.chance(0.3) ? random.below(3) : 0));
    one.sequence = Math.max(one.sequence, sequence + 1);
    return { id: one.id, sequence, acknowledged: Math.max(0, sequence - 1 - random.below(6)) };
  }
}

/** Everything that must be the same, though the hash of the state doesn't have it all. */
function factsOf(machine: StateMachine): unknown {
  const findings = new RereadFindings();
  for (const _ of machine.reread(findings));
  const { clockMs, dataBytes, earliestExpiryMs, users } = machine;
  return {
    content: contentOf(machine),
    changes: machine.changesFrom(bytes(''), 1, 1e9, 1e9),
    users: users.all().map(({ created, name, version }) => ({ created, name, version })),
    ...{ clockMs, dataBytes, earliestExpiryMs, changedInMemory: findings.count },
  };
}

const coverage = { applied: 0, restarts: 0, errors: 0 };

for (const seed of SEEDS) {
  test(`a node that restarts gives the same replies as one that never does, seed ${seed}`, {
    skip: slow,
  }, () => {
    const steady = new StateMachine(undefined, LIMITS);
    const restarted = new Restarted();
    for (const machine of [steady, restarted.machine]) raiseLevel(machine, FEATURE_LEVEL);
    const clients = new Clients(seed, steady);
    const random = new Prng(-seed);
    for (let i = 0; i < COMMANDS; i++) {
      const next = clients.next();
      if (next === null) continue;
      const { entry, words } = next;
      const name = () => `command ${i}, ${JSON.stringify(words).slice(0, 300)}`;
      const reply = steady.apply(entry);
      assert.deepEqual(restarted.apply(entry, random), reply, name());
      assert.equal(restarted.machine.hash(), steady.hash(), name());
      coverage.applied++;
      if (reply.kind === 'error') coverage.errors++;
      if (i % 100 === 0) assert.deepEqual(factsOf(restarted.machine), factsOf(steady), name());
    }
    assert.deepEqual(factsOf(restarted.machine), factsOf(steady));
    coverage.restarts += restarted.restarts;
  });
}

test('many commands had an effect between many restarts', { skip: slow || otherSeeds }, (t) => {
  t.diagnostic(JSON.stringify(coverage));
  assert.ok(coverage.restarts > 10 * SEEDS.length && coverage.applied > 1000 * SEEDS.length);
  assert.ok(coverage.errors < coverage.applied / 2);
});
