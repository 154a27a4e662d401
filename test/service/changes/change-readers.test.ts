import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { revision } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { FEED_BYTES_PER_TURN } from '../../../src/base/shares.ts';
import { Users } from '../../../src/kv/access/users.ts';
import { FLUSHDB, History, SET } from '../../../src/kv/changes/history.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { Identity } from '../../../src/service/access/identity.ts';
import { ChangeReaders } from '../../../src/service/changes/change-readers.ts';
import { ChangeWait } from '../../../src/service/changes/change-wait.ts';
import { slow } from '../../amount.ts';

const VALUE = new Uint8Array(10_000);
const users = new Users();
const identity = {
  refusalTo: () => null,
  account: users.default,
  permissions: users.default.permissions,
} as unknown as Identity;

/** A history and its readers, whose turns the test takes. */
class Feeds {
  revision = revision(0);
  readonly databaseCount = 2;
  readonly users = users;
  readonly lastPermissionChange = () => null;
  searches = 0;
  private readonly history = new History();
  private readonly machine = this as unknown as StateMachine;
  private readonly readers = new ChangeReaders(this.machine);
  private readonly asking: (() => void)[] = [];

  constructor() {
    this.history.begin(revision(1));
  }

  readonly changesFrom: StateMachine['changesFrom'] = (prefix, from, ...rest) => {
    this.searches++;
    return this.history.read(prefix, from, this.revision, ...rest);
  };

  readonly visitChangedKeys: StateMachine['visitChangedKeys'] = (from, visit, bytesMax) => {
    this.searches++;
    return this.history.visitKeys(from, this.revision, visit, bytesMax!);
  };

  /** Adds one revision. The empty key stands for FLUSHDB. */
  write(keys: readonly string[], bytes: number, database = 0): void {
    this.revision = revision(this.revision + 1);
    for (const key of keys) {
      const code = key === '' ? FLUSHDB : SET;
      this.history.append(
        code,
        this.revision,
        bytesOf(key),
        0,
        key.length,
        VALUE,
        0,
        bytes,
        database,
      );
    }
    this.history.settle(this.revision);
  }

  /** Asks again one turn after each reply. @returns the revisions of the changes that it gets */
  watch(prefix: string, start: number, countMax = 4096, database = 0): number[] {
    const seen: number[] = [];
    const itemsOf = (reply: Reply) =>
      reply.kind === 'array' ? reply.items : assert.fail(JSON.stringify(reply));
    const firstOf = (reply: Reply) => (itemsOf(reply)[0] as { value: number }).value;
    const ask = (from: number) => {
      const proceed = (nowMs: number) => {
        const reply = wait.proceed(nowMs);
        if (reply === null) return false;
        seen.push(...itemsOf(itemsOf(reply)[1]!).map(firstOf));
        this.asking.push(() => ask(firstOf(reply)));
        return true;
      };
      const client = { identity, settings: { database }, proceed };
      const wait = new ChangeWait(client, this.readers, this.machine, bytesOf(prefix), from);
      wait.countMax = countMax;
      wait.wakeAtMs = Number.POSITIVE_INFINITY;
      if (!proceed(0)) wait.schedule();
    };
    ask(start);
    return seen;
  }

  /** @returns whether another turn is needed */
  turn(): boolean {
    for (const ask of this.asking.splice(0)) ask();
    return this.readers.proceed(0) || this.asking.length > 0;
  }
}

test('watchers that keep asking survive a megabyte of other keys in each turn, and share searches', {
  skip: slow,
}, () => {
  const feeds = new Feeds();
  const watchers = Array.from({ length: 200 }, (_, i) =>
    feeds.watch(i % 2 ? 'config:' : `quiet${i}`, 1),
  );
  feeds.searches = 0;
  for (let turn = 0; turn < 20; turn++) {
    for (let i = 0; i < 100; i++) {
      feeds.write(['other'], VALUE.length);
      if (i % 20 === 0) feeds.write(['config:a'], 1);
    }
    feeds.turn();
  }
  for (const [i, seen] of watchers.entries()) assert.equal(seen.length, i % 2 ? 100 : 0);
  assert.ok(feeds.searches <= 3 * 20, `${feeds.searches} searches`);
});

test('an idle node searches a long history in slices', () => {
  const feeds = new Feeds();
  for (let i = 0; i < 300; i++) feeds.write(['other'], VALUE.length);
  feeds.turn();
  feeds.watch('none', 1);
  while (feeds.turn());
  assert.equal(feeds.searches, Math.ceil((300 * VALUE.length) / FEED_BYTES_PER_TURN));
});

test('each watcher gets what a search of its own finds', { skip: slow }, () => {
  const random = new Prng(1);
  const feeds = new Feeds();
  const name = () => ['a', 'ab', 'b', 'c', 'c', 'c', ''][random.below(7)]!;
  const checks: (() => void)[] = [];
  for (let round = 0; round < 60; round++) {
    for (let i = random.below(20); i > 0; i--)
      feeds.write([name(), name(), name()], random.below(4000), random.below(2));
    const [prefix, from, database] = [
      name(),
      1 + random.below(feeds.revision + 20),
      random.below(2),
    ];
    const seen = feeds.watch(prefix, from, [1, 7, 4096][round % 3], database);
    checks.push(() => {
      const all = feeds.changesFrom(bytesOf(prefix), from, 1e9, 1e9, 1e9, database);
      assert.deepEqual(seen, 'changes' in all && all.changes.map((change) => change.revision));
    });
    feeds.turn();
  }
  while (feeds.turn());
  for (const check of checks) check();
});
