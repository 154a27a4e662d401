import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Outcome } from '../../../src/client/outcome.ts';
import { GatewayChecker } from '../../../src/sim/checkers/clients/gateway.ts';
import { type GatewayExchange, gatewayClaims } from '../../../src/sim/programs/gateway-claims.ts';
import { type GatewayPlan, PLAIN_GATEWAYS } from '../../../src/sim/programs/gateway-plan.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

/**
 * Client 1 sends `SET k first`. Later, a client sends `SET k second`.
 * @returns what applies the values in the order of `log`
 */
function applying(
  log: readonly string[],
  secondClient: number,
  leaves?: 'between' | 'after',
  secondEpoch = 'one',
  { waitedMs, laterMs } = { waitedMs: 250, laterMs: 5 },
) {
  let checker: GatewayChecker | null = null;
  const harness = new CheckerHarness(1, (history) => (checker = new GatewayChecker(history)));
  harness.beginTerm(log.map((value, at) => setEntry(at + 1, 1, 'k', value)));
  const connections = [{}, {}, {}];
  const first = harness.invoke('SET k first');
  checker!.sentToGateway(first, { connection: connections[1]!, epoch: 'one' });
  harness.nowMs += waitedMs;
  if (leaves === 'between') checker!.abandoned(first);
  harness.nowMs += laterMs;
  checker!.sentToGateway(
    {
      ...harness.invoke('SET k second', secondClient),
      invokedAtMs: harness.nowMs,
    },
    { connection: connections[secondClient]!, epoch: secondEpoch },
  );
  if (leaves === 'after') checker!.abandoned(first);
  return () => {
    for (const at of log.keys()) harness.apply(1, at + 1);
  };
}

describe('R22: a write through the gateway', () => {
  test('must not run twice', () => catches('R22', applying(['first', 'first'], 1), /already run/));

  test("must not run after its client's next write", () =>
    catches('R22', applying(['second', 'first'], 1), /the later SET/));

  test('must not run after any write that was sent once its client had left', () =>
    catches('R22', applying(['second', 'first'], 2, 'between'), /had left/));

  test('may run after its client has left, or after a concurrent write of a different client', () => {
    applying(['first', 'second'], 1, 'between')();
    applying(['second', 'first'], 2, 'after')();
  });

  test('may run after a write that was sent soon after its client had sent and closed', () => {
    const after = (laterMs: number) =>
      applying(['second', 'first'], 2, 'between', 'one', { waitedMs: 0, laterMs });
    after(450)();
    catches('R22', after(550), /had left/);
  });

  test('may run after a write of a later epoch, as when its gateway was killed', () =>
    applying(['second', 'first'], 1, 'between', 'two')());
});

describe('a program at a gateway', () => {
  const usual: GatewayExchange = {
    client: 1,
    outcomes: [],
    loss: null,
    endedAtMs: 0,
    delayMs: 3000,
    isCalm: false,
    isRepeatable: true,
  };
  const ONE_FAULT = { delayMaxMs: 3000 };
  const broken = (seen: Partial<GatewayExchange>, plan: Partial<GatewayPlan> = {}) =>
    [...gatewayClaims({ ...PLAIN_GATEWAYS, ...plan }, { ...usual, ...seen })].find(
      ({ holds }) => !holds,
    )?.invariant;

  test('objects to a closed connection, unless the gateway has ended (R22)', () => {
    assert.equal(broken({ loss: 'unexplained' }), 'R22');
    assert.equal(broken({ loss: 'killed' }), undefined);
    assert.equal(broken({ loss: 'stopped' }), undefined);
  });

  test('objects to a lost login or outcome, unless no session could keep the outcome (R22)', () => {
    const outcomes: Outcome[] = [{ kind: 'refused', text: 'UNKNOWN outcome' }];
    assert.equal(broken({ outcomes }), 'R22');
    assert.equal(broken({ outcomes }, { forgetsSessions: true }), undefined);
    assert.equal(broken({ outcomes, isRepeatable: false }), undefined);
    assert.equal(broken({ outcomes: [{ kind: 'refused', text: 'ERR other' }] }), 'R22');
    assert.equal(broken({ outcomes: [{ kind: 'unavailable', reason: 'NOAUTH log in' }] }), 'R22');
  });

  test("objects to a command that isn't run, whatever was refused before it (R22)", () => {
    const notRun: Outcome = { kind: 'refused', text: 'ERR not run, because the MULTI before it' };
    const after = (reason: string): Outcome[] => [{ kind: 'unavailable', reason }, notRun];
    assert.equal(broken({ outcomes: [notRun] }), 'R22');
    assert.equal(broken({ outcomes: after('LOADING') }), 'R22');
    assert.equal(broken({ outcomes: after('ERR ONCE needs feature level 2: start n1') }), 'R22');
    assert.equal(broken({ outcomes: after('ERR MULTI needs feature level 5: start n1') }), 'R22');
  });

  test('objects to a refusal and a long delay while only one node fails (L21)', () => {
    const outcomes: Outcome[] = [{ kind: 'unavailable', reason: 'LOADING' }];
    assert.equal(broken({}, ONE_FAULT), undefined);
    assert.equal(broken({ delayMs: 3001 }, ONE_FAULT), 'L21');
    assert.equal(broken({ outcomes }, ONE_FAULT), 'L21');
    assert.equal(broken({ outcomes, delayMs: 60_000 }), undefined);
  });

  test('objects to a short delay while nothing fails (L22)', () => {
    assert.equal(broken({ delayMs: 251, isCalm: true }, ONE_FAULT), 'L22');
    assert.equal(broken({ delayMs: 250, isCalm: true }, ONE_FAULT), undefined);
  });
});
