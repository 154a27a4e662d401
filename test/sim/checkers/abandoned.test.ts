import { describe, test } from 'node:test';
import { AbandonedChecker } from '../../../src/sim/checkers/clients/abandoned.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

/** Client 1 abandons a write, and then this command is answered. @returns what applies the write */
function after(line: string, client: number, pause?: 'before' | 'after', pausedHost = 'n1') {
  let checker: AbandonedChecker | null = null;
  const harness = new CheckerHarness(1, (history) => (checker = new AbandonedChecker(history)));
  harness.beginTerm([setEntry(1, 1, 'order', 'pending')]);
  if (pause === 'before') checker!.machinePaused(pausedHost);
  const write = harness.invoke('SET order pending');
  if (pause === 'after') checker!.machinePaused(pausedHost);
  checker!.abandoned(write, 'n1');
  harness.answer(harness.invoke(line, client), '+OK');
  return () => harness.apply(1, 1);
}

describe('R20: an abandoned write', () => {
  test("must not take effect after its client's next write", () =>
    catches('R20', after('SET order paid', 1)));

  test('is exempt if it was sent before the pause of a machine, but not during it', () => {
    after('SET order paid', 1, 'after')();
    catches('R20', after('SET order paid', 1, 'before'));
  });

  test('is not exempt after the pause of a different machine', () =>
    catches('R20', after('SET order paid', 1, 'after', 'n2')));

  test("may follow a read, or another client's write", () => {
    after('GET order', 1)();
    after('SET order paid', 2)();
  });
});
