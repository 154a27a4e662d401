import { describe, test } from 'node:test';
import { EntryType, sealEntry } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { encodeCommand } from '../../../src/kv/commands/command.ts';
import { ClaimChecker } from '../../../src/sim/checkers/clients/claims.ts';
import { LockChecker } from '../../../src/sim/checkers/clients/locks.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

test('a client that got another reply than it must reports the invariant', () => {
  let checker: ClaimChecker | null = null;
  const harness = new CheckerHarness(1, (runHistory) => {
    checker = new ClaimChecker(runHistory);
    return checker;
  });
  const claim = (holds: boolean, sinceMs = 0) => {
    const text = () => 'INCR returned 3';
    checker!.claimed({ invariant: 'R4', sinceMs, holds, text, covers: null });
  };
  claim(true);
  catches('R4', () => claim(false), /INCR returned 3/);
  const flush = sealEntry(
    encodeCommand({ kind: 'flushall' }),
    EntryType.Command,
    term(1),
    index(1),
  );
  harness.beginTerm([flush]);
  harness.apply(1, 1);
  // FLUSHALL has deleted its keys, too.
  claim(false);
  catches('R4', () => claim(false, harness.nowMs + 1), /INCR returned 3/);
});

describe('R7: locks', () => {
  /** The checker, called directly with clients' reports. */
  function locks() {
    let checker: LockChecker | null = null;
    const harness = new CheckerHarness(3, (runHistory) => {
      checker = new LockChecker(runHistory);
      return checker;
    });
    const asks = (holder: string) => {
      const args = ['SET', 'lock.0', holder, 'NX', 'PX', '100'];
      checker!.invoked({ id: 1, client: 1, args, deadlineMs: 1, invokedAtMs: 0 });
    };
    const has = (holder: string, token: number) => {
      checker!.locked({ name: 'lock.0', holder, token });
    };
    return { harness, checker: checker! as LockChecker, asks, has };
  }

  test('a fencing token is higher than all that clients had before', () => {
    const { asks, has } = locks();
    asks('a');
    asks('b');
    has('b', 7);
    // This client asked before the other one had its token.
    has('a', 5);
    asks('c');
    catches('R7', () => has('c', 7), /token 7, after a client had 7/);
    has('c', 8);
  });

  test('a lock always has a TTL', () => {
    const { harness, checker, asks, has } = locks();
    asks('a');
    has('a', 1);
    checker.ended();
    harness.beginTerm([setEntry(1, 1, 'lock.0', 'a')]);
    harness.apply(1, 1);
    catches('R7', () => checker.ended(), /never free again/);
  });
});
