import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel, FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import type { Command } from '../../../src/kv/commands/command.ts';
import { replicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { ListingChecker } from '../../../src/sim/checkers/clients/listings.ts';
import { argumentsOf } from '../../kv/commands.ts';
import { CheckerHarness, catches, commandEntry } from './harness.ts';

function commandOf(line: string): Command {
  const args = argumentsOf(line);
  return replicatedCommand(args)!.parse(args, { ...defaultLimits, allowFlushall: true }) as Command;
}

/** Sets the keys a and b, and runs these commands during a scan.
 *  @returns a function that reports the keys of that scan */
function scanDuring(...lines: readonly string[]) {
  let checker: ListingChecker | null = null;
  const harness = new CheckerHarness(1, (runHistory) => {
    checker = new ListingChecker(runHistory);
    return checker;
  });
  const raise = unsealedRecord(encodeFeatureLevel(FEATURE_LEVEL));
  const entries = [
    sealEntry(raise, EntryType.FeatureLevel, term(1), index(1)),
    ...['MSET a 1 b 1', ...lines].map((line, at) => commandEntry(at + 2, 1, commandOf(line))),
  ];
  harness.beginTerm(entries);
  for (const { index: at } of entries) {
    harness.nowMs = at <= 2 ? 0 : 20;
    harness.apply(1, at);
  }
  return (keys: readonly string[], prefix = '') =>
    checker!.scanned({ keys, prefix, sinceMs: 10, hasReplaced: false });
}

describe('R18: listings', () => {
  const replacement = 'TRANSACTION 2 DEL a 3 SET a 2';

  test('a scan returns every key with its prefix that existed throughout, and none twice', () => {
    const report = scanDuring('SET a 2', 'SET c 1');
    report(['b', 'a']);
    report(['b'], 'b');
    catches('R18', () => report(['b', 'a', 'b']), /returned b twice/);
    catches('R18', () => report(['b']), /didn't return a/);
  });

  test('a key exists throughout although an entry deletes and creates it', () => {
    catches('R18', () => scanDuring(replacement)(['b']), /didn't return a/);
  });

  test('a key may be left out if it was missing between two entries, or has a TTL', () => {
    scanDuring('DEL a', 'SET a 2')(['b']);
    scanDuring('FLUSHALL', 'MSET a 2 b 2')([]);
    scanDuring('PEXPIRE a 5')(['b']);
  });
});
