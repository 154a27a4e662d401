import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Dialed, KnownName } from '../../../src/nodejs/network/known-name.ts';
import type { Clock } from '../../../src/platform/clock.ts';

class Dial implements Dialed {
  /** The addresses that the lookup has given, or its error; null while it waits. */
  given: string | null = null;
  remoteIp: string | undefined;
  isOver = false;

  destroy(): void {
    this.isOver = true;
  }
}

/** One name, with a name server and a clock that the test controls. */
class Rig {
  /** An address, an error code, or null if the server hangs. */
  answer: string | null = '10.0.0.1';
  isUrgent = false;
  lookups = 0;
  readonly logs: string[] = [];
  readonly timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();
  private nowMs = 0;
  private readonly clock: Clock = {
    now: () => this.nowMs,
    wallMs: () => this.nowMs,
    soon: (callback) => this.clock.timer(this.nowMs, callback),
    timer: (atMs, callback) => {
      const timer = { atMs, callback };
      this.timers.add(timer);
      return { cancel: () => this.timers.delete(timer) };
    },
  };
  readonly name = new KnownName('db', {
    clock: this.clock,
    log: ({ message }) => this.logs.push(message),
    isUrgent: () => this.isUrgent,
    resolve: (_host, _options, done) => {
      const reply = (): void => {
        const { answer } = this;
        if (answer === null) this.clock.timer(this.nowMs + 10, reply);
        else if (/^\d/.test(answer)) done(null, [{ address: answer, family: 4 }]);
        else done(Object.assign(new Error(answer), { code: answer }), []);
      };
      this.lookups++;
      this.clock.soon(reply);
    },
  });

  run(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 10;
      for (const timer of [...this.timers])
        if (timer.atMs <= this.nowMs && this.timers.delete(timer)) timer.callback();
    }
  }

  /** Dials, without letting any time pass. */
  async dial(): Promise<Dial> {
    const dial = new Dial();
    this.name.find({}, (error, found) => {
      dial.given = error?.code ?? found.map(({ address }) => address).join();
    });
    this.name.watch(dial);
    await Promise.resolve();
    return dial;
  }

  /** Fails to connect four times a second. @returns the number of lookups */
  async retry(seconds: number): Promise<number> {
    const before = this.lookups;
    for (let i = 0; i < 4 * seconds; i++) {
      (await this.dial()).destroy();
      this.run(250);
    }
    return this.lookups - before;
  }
}

/** A name that was resolved a while ago. */
async function known(): Promise<Rig> {
  const rig = new Rig();
  const first = await rig.dial();
  assert.equal(first.given, null);
  rig.run(5000);
  assert.equal(first.given, '10.0.0.1');
  return rig;
}

for (const [answer, reason] of [
  ['EAI_AGAIN', 'EAI_AGAIN'],
  ['ENOTFOUND', 'ENOTFOUND'],
  [null, 'no answer'],
] as const) {
  test(`after ${reason} from DNS, the last address is used immediately, with one warning`, async () => {
    const rig = await known();
    rig.answer = answer;
    await rig.retry(10);
    const dial = await rig.dial();
    assert.equal(dial.given, '10.0.0.1');
    dial.remoteIp = '10.0.0.1';
    rig.answer = '10.0.0.1';
    rig.run(5000);
    assert.deepEqual(rig.logs, [
      `DNS doesn't resolve db (${reason}), so its last known address is used: 10.0.0.1`,
      'DNS resolves db again, to 10.0.0.1',
    ]);
    assert.deepEqual([dial.isOver, rig.timers.size], [false, 0]);
  });
}

test('an attempt at the old address ends as soon as DNS has a new one', async () => {
  const rig = await known();
  const dial = await rig.dial();
  rig.run(700);
  assert.equal(dial.isOver, false);
  rig.answer = '10.0.0.2';
  rig.run(700);
  assert.deepEqual([dial.isOver, (await rig.dial()).given], [true, '10.0.0.2']);
});

test('a connection to a different host that has taken the address is closed once DNS says so', async () => {
  const rig = await known();
  rig.answer = 'ENOTFOUND';
  const dial = await rig.dial();
  dial.remoteIp = '10.0.0.1';
  rig.run(60_000);
  assert.equal(dial.isOver, false);
  rig.answer = '10.0.0.2';
  rig.run(2200);
  assert.equal(dial.isOver, true);
});

test("a connection to an address of the caller's choice is checked too", async () => {
  const rig = await known();
  await rig.retry(0.25);
  const dial = new Dial();
  dial.remoteIp = '10.0.0.9';
  rig.name.watch(dial, false);
  rig.run(700);
  assert.equal(dial.isOver, true);
});

test('a connection stays open if it was right, although every answer is different', async () => {
  const rig = await known();
  rig.answer = '10.0.0.2';
  await rig.retry(0.25);
  const dial = await rig.dial();
  dial.remoteIp = dial.given!;
  for (const answer of ['10.0.0.3', '10.0.0.4']) {
    rig.answer = answer;
    await rig.retry(1);
  }
  assert.deepEqual([dial.remoteIp, dial.isOver], ['10.0.0.2', false]);
});

test('lookups of a name that has never resolved back off, unless a host is missing', async () => {
  const rig = new Rig();
  rig.answer = 'ENOTFOUND';
  assert.equal(await rig.retry(30), 6);
  assert.equal(await rig.retry(120), 4);
  assert.deepEqual([(await rig.dial()).given, rig.logs], ['ENOTFOUND', []]);
  rig.answer = '10.0.0.1';
  rig.isUrgent = true;
  await rig.retry(1);
  assert.equal((await rig.dial()).given, '10.0.0.1');
});

test('a hanging name server gets one lookup, and a working one two a second', async () => {
  const rig = await known();
  assert.ok((await rig.retry(10)) <= 20);
  rig.answer = null;
  assert.equal(await rig.retry(10), 1);
});
