import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { acknowledgementBars, longestSilence } from '../../../src/cli/demo/acknowledgements.ts';
import { fateOf } from '../../../src/cli/demo/inline-connection.ts';
import { Ledger } from '../../../src/cli/demo/ledger.ts';
import { compareLogs } from '../../../src/cli/demo/logs.ts';

/** A ledger with one write of each outcome, and a counter that was incremented 3 to 5 times. */
function ledgerOfAll(): Ledger {
  const ledger = new Ledger();
  ledger.wrote('kept', 'a', 'acknowledged');
  ledger.wrote('never', 'b', 'refused');
  ledger.wrote('maybe', 'c', 'unknown');
  for (const fate of ['unknown', 'unknown', 'refused'] as const) ledger.incremented('n', fate);
  for (const answer of [1, 2, 4]) ledger.incremented('n', 'acknowledged', answer);
  return ledger;
}

const found = (entries: Record<string, string>) => new Map(Object.entries(entries));
const faultsOf = (entries: Record<string, string>) => ledgerOfAll().check(found(entries)).faults;

describe('the verifier of the demo', () => {
  it('accepts every state that the replies allow', () => {
    for (const n of ['3', '4', '5']) assert.deepEqual(faultsOf({ kept: 'a', n }), []);
    assert.deepEqual(ledgerOfAll().check(found({ kept: 'a', maybe: 'c', n: '4' })), {
      acknowledged: 4,
      refused: 2,
      unknownApplied: 2,
      unknownNotApplied: 1,
      faults: [],
    });
  });

  it('finds a write that was lost, changed, or applied although it was refused', () => {
    assert.deepEqual(faultsOf({ n: '3' }), ['kept: acknowledged, but lost']);
    assert.deepEqual(faultsOf({ kept: 'z', n: '3' }), [
      'kept: has the value z, which no client wrote',
    ]);
    assert.deepEqual(faultsOf({ kept: 'a', maybe: 'z', n: '3' }), [
      'maybe: has the value z, which no client wrote',
    ]);
    assert.deepEqual(faultsOf({ kept: 'a', never: 'b', n: '3' }), [
      'never: reported as not applied, but applied',
    ]);
  });

  it('finds an increment that was lost, applied twice, or acknowledged twice', () => {
    assert.deepEqual(faultsOf({ kept: 'a', n: '2' }), [
      'n: 3 increments acknowledged, but the value is 2',
    ]);
    assert.deepEqual(faultsOf({ kept: 'a' }), ['n: 3 increments acknowledged, but the value is 0']);
    assert.deepEqual(faultsOf({ kept: 'a', n: '6' }), [
      'n: at most 5 increments sent, but the value is 6: one was applied twice',
    ]);
    const ledger = ledgerOfAll();
    ledger.incremented('n', 'acknowledged', 4);
    assert.deepEqual(ledger.check(found({ kept: 'a', n: '4' })).faults, [
      'n: an increment returned 4 after 4',
    ]);
    ledger.incremented('n', 'acknowledged', 9);
    assert.equal(
      ledger.check(found({ kept: 'a', n: '5' })).faults[1],
      'n: an increment returned 9: 5 acknowledged, 2 unknown',
    );
    assert.equal(faultsOf({ kept: 'a', n: 'no number' }).length, 1);
  });

  it('expects a write with an unknown outcome to stay as it was first seen', () => {
    const ledger = ledgerOfAll();
    ledger.settle(found({ kept: 'a', maybe: 'c', n: '5' }));
    assert.equal(ledger.acknowledged, 7);
    assert.deepEqual(ledger.check(found({ kept: 'a', n: '4' })).faults, [
      'maybe: acknowledged, but lost',
      'n: 5 increments acknowledged, but the value is 4',
    ]);
    const other = ledgerOfAll();
    other.settle(found({ kept: 'a', n: '3' }));
    assert.deepEqual(other.check(found({ kept: 'a', maybe: 'c', n: '4' })).faults, [
      'maybe: reported as not applied, but applied',
      'n: at most 3 increments sent, but the value is 4: one was applied twice',
    ]);
  });

  it('derives the outcome of a write from its reply', () => {
    const fates = ['+OK\r\n', ':3\r\n', '-CLUSTERDOWN x\r\n', '-NOTAPPLIED x\r\n', '-ERR x\r\n'];
    assert.deepEqual(fates.map(fateOf), [
      'acknowledged',
      'acknowledged',
      'refused',
      'refused',
      'refused',
    ]);
    assert.deepEqual(['-UNKNOWN x\r\n', '-WHATEVER x\r\n', null].map(fateOf), [
      'unknown',
      'unknown',
      'unknown',
    ]);
  });

  it('finds the first difference between logs, and their common length', () => {
    const entry = (at: number, payload: string) =>
      sealEntry(unsealedRecord(bytesOf(payload)), EntryType.Command, term(1), index(at));
    const log = [entry(1, 'a'), entry(2, 'b'), entry(3, 'c')];
    const other = [entry(1, 'a'), entry(2, 'x')];
    assert.deepEqual(compareLogs([log, log.slice(0, 2), log]), { common: 2, differsAt: null });
    assert.deepEqual(compareLogs([log, log, other]), { common: 1, differsAt: 2 });
    assert.deepEqual(compareLogs([log, []]), { common: 0, differsAt: null });
  });
});

describe('the measurements of the demo', () => {
  it('include the longest gap between acknowledgements, even at the start or end', () => {
    const at = [10, 20, 90, 100];
    assert.deepEqual(longestSilence(at, 0, 110), { fromMs: 20, ms: 70 });
    assert.deepEqual(longestSilence(at, 95, 300), { fromMs: 100, ms: 200 });
    assert.deepEqual(longestSilence([], 5, 25), { fromMs: 5, ms: 20 });
  });

  it('include a chart of acknowledgements over time', () => {
    assert.equal(acknowledgementBars([0, 1, 2, 3, 12, 31, 32], 0, 40, 10), '█▂·▄');
    assert.equal(acknowledgementBars([], 0, 20, 10), '··');
  });
});
