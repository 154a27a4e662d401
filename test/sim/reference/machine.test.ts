import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { byteString, bytesOf, EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import {
  ENTRY_HEADER_BYTES,
  EntryType,
  sealEntry,
  unsealedRecord,
} from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { INT64_MAX, INT64_MIN, type Int64 } from '../../../src/base/numbers/int64.ts';
import { Prng } from '../../../src/base/prng.ts';
import {
  type Command,
  type CommandSession,
  decodeCommand,
  encodeCommand,
  type SetCommand,
  stampTime,
} from '../../../src/kv/commands/command.ts';
import { encodeOperation } from '../../../src/kv/commands/transaction.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { resolveCommand } from '../../../src/protocol/commands/command-table.ts';
import {
  normalized,
  replyText,
  wordsOf,
  wordsWithSession,
} from '../../../src/sim/reference/command-text.ts';
import { execute, hasChanged } from '../../../src/sim/reference/commands.ts';
import { ReferenceMachine } from '../../../src/sim/reference/machine.ts';
import { agrees } from '../../../src/sim/reference/store.ts';
import { slow } from '../../amount.ts';

const KEYS = ['a', 'b', '\xff\x00', '__proto__'];
const VALUES = ['', '0', '7', '-0', '01', ' 1', '9223372036854775807', '-9223372036854775808', 'x'];

function drawCommand(random: Prng): Command {
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const some = () => Array.from({ length: 1 + random.below(3) }, () => one(KEYS));
  const deltas: Int64[] = [1, -1, 2 ** 53 - 1, INT64_MAX, INT64_MIN];
  switch (random.below(6)) {
    case 0:
      return { kind: 'get', key: one(KEYS) };
    case 1:
      return { kind: 'del', keys: some() };
    case 2:
      return { kind: 'exists', keys: some() };
    case 3:
      return { kind: 'incrby', key: one(KEYS), delta: deltas[random.below(deltas.length)]! };
    default:
      return drawSet(random);
  }
}

function drawSet(random: Prng): SetCommand {
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const condition = (['none', 'nx', 'xx', 'ifeq', 'ifne'] as const)[random.below(5)]!;
  const compares = condition === 'ifeq' || condition === 'ifne';
  const comparand = compares ? one(VALUES) : bytesOf('');
  const [key, value, get] = [one(KEYS), one(VALUES), random.chance(0.3)];
  return { kind: 'set', key, value, condition, comparand, get };
}

function drawSession(random: Prng, ids: readonly Uint8Array[]): CommandSession | null {
  if (ids.length === 0) return null;
  const sequence = 1 + random.below(20);
  return { id: ids[random.below(ids.length)]!, sequence, acknowledged: random.below(sequence) };
}

/** Commands about collections. Some keys have a type of their own, and one has any. */
function drawCollectionCommand(random: Prng): Command {
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const isLong = random.chance(0.5);
  const names = ['1', '20', '3', '-4', 'b', 'a', '', 'f', 'g', 'h', 'i', 'j'];
  const element = () => bytesOf(names[random.below(12)]!.padEnd(isLong ? 150 : 0, '.'));
  const some = () => Array.from({ length: 1 + random.below(3) }, element);
  const keyOf = (type: string) => one([`${type}:1`, `${type}:1`, `${type}:2`, 'any']);
  const [hash, set, zset, list] = ['hash', 'set', 'zset', 'list'].map(keyOf) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  const any = () => one([hash, set, zset, list].map((key) => byteString(key)));
  const scores = ['1', '-2.5', '0', 'Infinity', '1e30'];
  const conditions = { nx: false, xx: false, gt: false, lt: false };
  const range = { start: random.below(5) - 2, stop: random.below(9) - 3 };
  const whole = { by: 0, isReversed: false, withScores: true, offset: 0, limit: -1 } as const;
  const atEnd = random.chance(0.5);
  const draws: readonly (() => Command)[] = [
    () => ({ kind: 'hdel', key: hash, names: some() }),
    () => ({ kind: 'hincrby', key: hash, field: element(), delta: random.below(9) - 4 }),
    () => ({ kind: 'hget', key: hash, field: element() }),
    () => ({ kind: 'hgetall', key: hash }),
    () => ({ kind: 'hlen', key: hash }),
    () => {
      const pairs = some().map((name) => ({
        key: name,
        value: random.chance(0.5) ? name : one(VALUES),
      }));
      return { kind: 'hset', returnsCount: true, key: hash, pairs };
    },
    () => ({ kind: 'sadd', key: set, members: some() }),
    () => ({ kind: 'srem', key: set, members: some() }),
    () => ({ kind: 'smove', source: set, destination: keyOf('set'), member: element() }),
    () => ({ kind: 'sinter', keys: [set] }),
    () => ({ kind: 'scard', key: set }),
    () => {
      const pairs = some().map((value) => ({ key: one(scores), value }));
      return { kind: 'zadd', options: 0, key: zset, pairs };
    },
    () => ({ kind: 'zrem', key: zset, members: some() }),
    () => ({ kind: 'zpopmin', isMax: false, hasCount: false, count: 1, key: zset }),
    () => ({ kind: 'zrange', ...whole, key: zset, min: bytesOf('0'), max: bytesOf('-1') }),
    () => ({ kind: 'lpush', atEnd, mustExist: false, key: list, elements: some() }),
    () => ({ kind: 'lpop', atEnd, hasCount: false, count: 1, key: list }),
    () => ({ kind: 'lrem', count: 0, key: list, element: element() }),
    () => ({ kind: 'lrange', ...range, key: list }),
    () => ({ kind: 'ltrim', ...range, key: list }),
    () => {
      const destination = keyOf('list');
      return {
        kind: 'lmove',
        fromEnd: atEnd,
        toEnd: random.chance(0.5),
        source: list,
        destination,
      };
    },
    () => ({ kind: 'del', keys: [any()] }),
    () => ({ kind: 'type', key: any() }),
    () => ({ kind: 'rename', key: any(), newKey: any() }),
    () => ({ kind: 'copy', replace: atEnd, source: any(), destination: any() }),
    () => ({ kind: 'expire', ...conditions, expiry: 'after', ms: random.below(500), key: any() }),
  ];
  return draws[random.below(draws.length)]!();
}

/** Commands about streams, which keep their last entries. */
function drawStreamCommand(random: Prng): Command {
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const [key, group] = [one(['stream:1', 'stream:2']), one(['g', 'h'])];
  const draws: readonly (() => Command)[] = [
    () => ({
      kind: 'xadd',
      ...{ mayCreate: true, lengthMax: 4, idMin: EMPTY_BYTES, countMax: 0 },
      ...{ removesPending: false, onlyAcknowledged: false },
      ...{ key, id: bytesOf('*'), fields: [one(['a', 'name']), one(VALUES)] },
    }),
    () => ({
      kind: 'xgroup|create',
      ...{ mkstream: true, entriesRead: -1, key, group, id: bytesOf('0') },
    }),
    () => ({
      kind: 'xreadgroup',
      ...{ noAck: false, countMax: 1 + random.below(3), group, consumer: one(['c', 'b']) },
      streams: [{ key, value: bytesOf('>') }],
    }),
    () => ({ kind: 'xack', key, group, ids: [one(['0-1', '50-0', '51-0', '100-1'])] }),
    () => ({ kind: 'xlen', key }),
    () => ({ kind: 'del', keys: [key] }),
    () => ({
      kind: 'copy',
      replace: true,
      source: key,
      destination: one(['stream:1', 'stream:2']),
    }),
  ];
  return draws[random.below(random.chance(0.8) ? 3 : draws.length)]!();
}

/** Any newer command. */
function drawNewCommand(random: Prng, revision: number): Command {
  if (random.chance(0.3)) return drawCollectionCommand(random);
  if (random.chance(0.1)) return drawStreamCommand(random);
  if (random.chance(0.7)) return drawTimedCommand(random);
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const [key, value] = [one(KEYS), one(VALUES)];
  // Often the revision of a recent change.
  const guess = Math.max(0, revision - random.below(4));
  switch (random.below(5)) {
    case 0:
      return { kind: 'getrev', key };
    case 1:
      return { kind: 'keyrev', keys: KEYS.map((each) => bytesOf(each)) };
    case 2:
      return { kind: 'delrev', key, revision: guess };
    case 3: {
      const [get, comparand] = [random.chance(0.3), bytesOf(String(guess))];
      const time = { expiry: 'after', ms: 50 } as const;
      return { kind: 'setex', key, value, condition: 'ifrev', comparand, get, ...time };
    }
    default: {
      const guards = random.chance(0.5) ? [{ key, revision: guess }] : [];
      const size = random.below(4);
      const commands = Array.from({ length: size }, () =>
        random.chance(0.5) ? drawTimedCommand(random) : drawCollectionCommand(random),
      );
      return { kind: 'transaction', guards, operations: commands.map(encodeOperation) };
    }
  }
}

function drawTimedCommand(random: Prng): Command {
  const one = (of: readonly string[]) => bytesOf(of[random.below(of.length)]!);
  const key = one(KEYS);
  const ms = [0, 1, 50, 1000, 60_000][random.below(5)]!;
  const expiry = random.chance(0.9) ? 'after' : 'at';
  switch (random.below(11)) {
    case 0:
      return { kind: 'expire', nx: false, xx: false, gt: false, lt: false, expiry, ms, key };
    case 1: {
      const [nx, xx] = [random.chance(0.3), false];
      const gt = !nx && random.chance(0.5);
      return { kind: 'expire', nx, xx, gt, lt: !nx && !gt, expiry, ms, key };
    }
    case 2:
      return { kind: 'persist', key };
    case 3:
      return { kind: 'getex', ...getexChange(random, ms), key };
    case 4:
      return {
        kind: (['ttl', 'pttl', 'expiretime', 'pexpiretime'] as const)[random.below(4)]!,
        key,
      };
    case 5:
      return { kind: 'tick' };
    case 8: {
      const comparison = (['ifeq', 'ifne'] as const)[random.below(2)]!;
      return { kind: 'delex', key, comparison, comparand: one(VALUES) };
    }
    case 6:
    case 7: {
      const { condition, comparand, get } = drawSet(random);
      const keeps = random.chance(0.2);
      const time = { expiry: keeps ? 'keep' : expiry, ms: keeps ? 0 : ms + 1 } as const;
      return { kind: 'setex', key, value: one(VALUES), condition, comparand, get, ...time };
    }
    default:
      return drawCommand(random);
  }
}

function getexChange(random: Prng, ms: number) {
  const expiry = (['keep', 'never', 'after'] as const)[random.below(3)]!;
  return { expiry, ms: expiry === 'after' ? ms + 1 : 0 };
}

/** Since when a machine knows all changes, and what they are. */
function historyOf(machine: StateMachine | ReferenceMachine) {
  if (machine instanceof ReferenceMachine) {
    const { begin, next, from, to } = machine.history.range;
    return { begin, next, changes: machine.history.changes.slice(from, to) };
  }
  const all = machine.changesFrom(EMPTY_BYTES, 0, 1e9, 1e9);
  const begin = 'begin' in all ? all.begin : 0;
  return { begin, ...machine.changesFrom(EMPTY_BYTES, begin, 1e9, 1e9) };
}

describe('the reference machine', () => {
  test('agrees with the real state machine in sessions, transactions and expiry', {
    skip: slow,
  }, () => {
    const random = new Prng(8);
    // Clocks and lists are short here, so that everything reaches its limit.
    const limits = {
      ...defaultLimits,
      historyBytesMax: 2000,
      sessions: { ...defaultLimits.sessions, sessionsMax: 12 },
    };
    const [real, reference] = [new StateMachine(undefined, limits), new ReferenceMachine()];
    reference.history.bytesMax = limits.historyBytesMax;
    reference.sessions.limits = limits.sessions;
    const sessions: Uint8Array[] = [];
    const seen = new Set<string>();
    let timeMs = 1_767_225_600_000;
    const level = unsealedRecord(encodeFeatureLevel(3));
    real.apply(sealEntry(level, EntryType.FeatureLevel, term(1), index(1)));
    reference.raiseFeatureLevel(3);
    for (let at = 2; at <= 15_000; at++) {
      // Leaders' clocks are not the same, and some entries come after a long pause.
      timeMs += random.below(40) - 10;
      if (random.chance(0.2)) timeMs += random.below(random.chance(0.005) ? 20 * 60_000 : 1000);
      const command = drawNewCommand(random, real.revision);
      if (random.chance(0.02)) {
        const id = newSessionId(real.clockMs, real.lastApplied, [random.u32(), random.u32()]);
        sessions.push(id);
        if (sessions.length > 20) sessions.shift();
      }
      const session = random.chance(0.3) ? drawSession(random, sessions) : null;
      const record = encodeCommand(command, undefined, 2, session);
      stampTime(record, timeMs);
      const entry = sealEntry(record, EntryType.Command, term(1), index(at));
      const words = wordsWithSession(command, session);
      const reply = replyText(real.apply(entry));
      const expected = reference.apply(words, timeMs, at);
      assert.ok(agrees(reply, expected), `${words.join(' ')}: ${reply}, not ${expected}`);
      assert.equal(real.revision, reference.revision, words.join(' '));
      assert.equal(real.size, reference.size, words.join(' '));
      assert.equal(real.hash(), reference.hash(real.partsDigest), words.join(' '));
      assert.deepEqual(historyOf(real), historyOf(reference), words.join(' '));
      seen.add(/^-[A-Z]+/.exec(reply)?.[0] ?? '');
      if (command.kind === 'transaction') seen.add(reply === '(nil)' ? 'changed' : 'unchanged');
      if (reference.expired.length > 0) seen.add('expired');
    }
    for (const what of [
      'expired',
      'changed',
      'unchanged',
      '-NOSESSION',
      '-ONCEFULL',
      '-ACKNOWLEDGED',
    ])
      assert.ok(seen.has(what), what);
  });

  test('agrees with the real state machine in replies, revisions and hashes', {
    skip: slow,
  }, () => {
    const random = new Prng(7);
    const [real, reference] = [new StateMachine(), new ReferenceMachine()];
    const replies = new Set<string>();
    for (let at = 1; at <= 8_000; at++) {
      const command = drawCommand(random);
      const words = wordsOf(command);
      const before = reference.hash();
      const entry = sealEntry(encodeCommand(command), EntryType.Command, term(1), index(at));
      const reply = replyText(real.apply(entry));
      const expected = reference.apply(words, 0);
      assert.equal(reply, expected, words.join(' '));
      assert.equal(real.revision, reference.revision);
      assert.equal(real.size, reference.size);
      assert.equal(real.hash(), reference.hash());
      if (!hasChanged(words, reply)) assert.equal(reference.hash(), before, words.join(' '));
      replies.add(reply.slice(0, 8));
    }
    assert.ok(replies.has('+OK') && replies.has('(nil)') && replies.has('-ERR val'));
    assert.ok(replies.has('-ERR inc'), 'an overflow was tried');
  });

  test('normalizes the words of a client to the form of the log', () => {
    const lines = [
      'set k v',
      'SET k v get nx',
      'SET k v IFEQ old GET',
      'SET k v GET IFNE old',
      'SET k v xx XX',
      'Get k',
      'DEL a b a',
      'exists a b',
      'INCR k',
      'DECR k',
      'INCRBY k -12',
      'DECRBY k -12',
      'DECRBY k 9223372036854775807',
    ];
    for (const line of lines) {
      const words = line.split(' ');
      const args = words.map((word) => bytesOf(word));
      const spec = resolveCommand(args);
      assert.ok('where' in spec && spec.where === 'replicated', line);
      const command = spec.parse(args, defaultLimits);
      assert.ok(command.kind !== 'error', line);
      const decoded = decodeCommand(encodeCommand(command), ENTRY_HEADER_BYTES);
      assert.ok(typeof decoded !== 'string');
      assert.deepEqual(normalized(words), wordsOf(decoded), line);
      // Both forms have the same effect.
      const [one, other] = [new ReferenceMachine(), new ReferenceMachine()];
      assert.equal(one.apply(words, 0), other.apply(wordsOf(decoded), 0), line);
      assert.equal(one.hash(), other.hash(), line);
    }
  });

  test('rejects commands that it does not know', () => {
    const store = new ReferenceMachine();
    assert.throws(() => execute(store, ['LINSERT', 'k', 'v']), /doesn't implement/);
    assert.throws(() => execute(store, ['SET', 'k', 'v', 'IFGT', '3']), /doesn't implement/);
  });
});
