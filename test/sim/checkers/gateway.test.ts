import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Outcome } from '../../../src/client/outcome.ts';
import { GatewayChecker } from '../../../src/sim/checkers/clients/gateway.ts';
import { type GatewayExchange, gatewayClaims } from '../../../src/sim/programs/gateway-claims.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

/**
 * Client 1 sends `SET k first`. Later, a client sends `SET k second`.
 * @returns what applies the values in the order of `log`
 */
function applying(log: readonly string[], secondClient: number, leaves?: 'between' | 'after') {
  let checker: GatewayChecker | null = null;
  const harness = new CheckerHarness(1, (history) => (checker = new GatewayChecker(history)));
  harness.beginTerm(log.map((value, at) => setEntry(at + 1, 1, 'k', value)));
  const first = harness.invoke('SET k first');
  checker!.sentToGateway(first);
  if (leaves === 'between') checker!.abandoned(first);
  harness.nowMs += 50;
  checker!.sentToGateway({
    ...harness.invoke('SET k second', secondClient),
    invokedAtMs: harness.nowMs,
  });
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
});

test('R22 and L21: a program objects to a closed connection, an error and a long delay', () => {
  const usual = { client: 1, outcomes: [], wasClosed: false, endedAtMs: 0, delayMs: 3000 };
  const broken = (seen: Partial<GatewayExchange>, delayMaxMs: number | null) =>
    [...gatewayClaims({ delayMaxMs }, { ...usual, ...seen })].find(({ holds }) => !holds)
      ?.invariant;
  const loading: Outcome = { kind: 'unavailable', reason: 'LOADING' };
  assert.equal(broken({}, 3000), undefined);
  assert.equal(broken({ wasClosed: true }, null), 'R22');
  assert.equal(broken({ outcomes: [{ kind: 'refused', text: 'UNKNOWN' }] }, null), 'R22');
  assert.equal(broken({ delayMs: 3001 }, 3000), 'L21');
  assert.equal(broken({ outcomes: [loading] }, 3000), 'L21');
  assert.equal(broken({ outcomes: [loading], delayMs: 60_000 }, null), undefined);
});
