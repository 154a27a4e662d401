import { describe, test } from 'node:test';
import { WaitBackupChecker } from '../../../src/sim/checkers/clients/wait-backup.ts';
import { StateMachineChecker } from '../../../src/sim/checkers/consensus/state-machines.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

/** The checker, called directly with clients' reports. */
function reports(size = 3) {
  let checker: WaitBackupChecker | null = null;
  const harness = new CheckerHarness(size, (runHistory) => {
    checker = new WaitBackupChecker(runHistory, new StateMachineChecker(runHistory));
    return checker;
  });
  return { harness, checker: checker! as WaitBackupChecker };
}

describe('R5: WAIT and backups are true', () => {
  test('WAIT counts only other nodes that have the write on disk', () => {
    const { harness, checker } = reports();
    harness.beginTerm([setEntry(1, 1, 'k', 'v')]);
    harness.apply(1, 1);
    const wait = { args: ['SET', 'k', 'v'], node: 0 };
    checker.waited({ ...wait, holders: 2 });
    harness.eraseLog(3);
    catches('R5', () => checker.waited({ ...wait, holders: 2 }), /at most 1 have it/);
  });

  test('a corrupt backup is reported', () => {
    const { harness, checker } = reports();
    harness.beginTerm([setEntry(1, 1, 'k', 'v')]);
    harness.apply(1, 1);
    const backup = { args: ['SET', 'k', 'v'], node: 1, bytes: new Uint8Array(200) };
    catches('R5', () => checker.backedUp(backup), /the backup from n2 is corrupt/);
  });
});
