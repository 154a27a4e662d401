import { describe, test } from 'node:test';
import { AbandonedChecker } from '../../../src/sim/checkers/clients/abandoned.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

/** Client 1 abandons a write, and then this command is answered. @returns what applies the write */
function after(line: string, client: number) {
  let checker: AbandonedChecker | null = null;
  const harness = new CheckerHarness(1, (history) => (checker = new AbandonedChecker(history)));
  harness.beginTerm([setEntry(1, 1, 'order', 'pending')]);
  checker!.abandoned(harness.invoke('SET order pending'));
  harness.answer(harness.invoke(line, client), '+OK');
  return () => harness.apply(1, 1);
}

describe('R20: an abandoned write', () => {
  test("must not take effect after its client's next write", () =>
    catches('R20', after('SET order paid', 1)));

  test("may follow a read, or another client's write", () => {
    after('GET order', 1)();
    after('SET order paid', 2)();
  });
});
