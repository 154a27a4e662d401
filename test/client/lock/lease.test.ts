import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Lease } from '../../../src/client/lock/lease.ts';

const TTL_MS = 10_000;

/** A lease taken at 0, a clock to move, and the answers to its renewals. */
function lease(...answers: readonly (boolean | Error)[]) {
  const clock = { ms: 0, now: () => clock.ms };
  const problems: string[] = [];
  let renewals = 0;
  const renew = async () => {
    const answer = answers[renewals++] ?? true;
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const made = new Lease({ renew }, clock, TTL_MS, 0, (reason) => problems.push(reason));
  /** What `check` returns at this time, with the answer to a renewal that it may have sent. */
  const at = async (ms: number) => {
    clock.ms = ms;
    made.check();
    await new Promise((resolve) => setImmediate(resolve));
    return made.check();
  };
  return { at, clock, problems, count: () => renewals };
}

describe('the lease of a lock', () => {
  it('is renewed after a third of the TTL', async () => {
    const { at, count } = lease();
    assert.equal(await at(3000), null);
    assert.equal(count(), 0);
    for (const ms of [3400, 7000, 10_500, 14_000]) assert.equal(await at(ms), null);
    assert.equal(count(), 4);
  });

  it('survives failed renewals until 70 % of the TTL have passed', async () => {
    const down = new Error('No leader.');
    const { at, problems } = lease(down, down, down, down, down, down, down, down);
    for (const ms of [3400, 5000, 6900]) assert.equal(await at(ms), null);
    assert.equal(problems[0], 'No leader.');
    assert.equal(await at(7000), 'not renewed for 7.0 s: No leader.');
  });

  it('blames the cluster if a renewal gets no answer while the process runs', () => {
    const clock = { ms: 0, now: () => clock.ms };
    const made = new Lease({ renew: () => new Promise(() => {}) }, clock, TTL_MS, 0, () => {});
    for (; clock.ms < 7000; clock.ms += 100) assert.equal(made.check(), null);
    assert.equal(made.check(), "not renewed for 7.0 s: the cluster hasn't answered in time");
  });

  it('is over at once if the key has another value', async () => {
    const { at } = lease(false);
    assert.equal(await at(3400), 'its key expired, or was changed or deleted');
  });

  it('is over after an hour of suspension, even if a late renewal succeeds', async () => {
    let answer = (_isHeld: boolean) => {};
    const clock = { ms: 0, now: () => clock.ms };
    const renew = () => new Promise<boolean>((resolve) => (answer = resolve));
    const made = new Lease({ renew }, clock, TTL_MS, 0, () => {});
    clock.ms = 3400;
    assert.equal(made.check(), null);
    clock.ms = 3_600_000;
    answer(true);
    await new Promise((resolve) => setImmediate(resolve));
    assert.match(made.check() ?? '', /suspended/);
    clock.ms += 1;
    assert.notEqual(made.check(), null, 'a lost lock stays lost');
  });
});
