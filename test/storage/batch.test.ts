import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readU32 } from '../../src/base/bytes/bytes.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { BatchBuilder, decodeBatchHeader } from '../../src/storage/log/batch.ts';

/** The first release knows version 1 only, and refuses to start with a log that contains another. */
test('a batch that raises the feature level has format version 2', () => {
  const builder = new BatchBuilder();
  const level = unsealedRecord(encodeFeatureLevel(2));
  const records = [
    sealEntry(unsealedRecord(new Uint8Array(9)), EntryType.Command, term(1), index(1)),
    sealEntry(level, EntryType.FeatureLevel, term(1), index(2)),
  ].map(({ record }) => record);
  const versions = [records, records.slice(0, 1)].map((batch) => {
    builder.begin(1000);
    for (const record of batch) builder.addEntry(record);
    const place = { segmentId: 1, offset: 512 };
    const { bytes } = builder.seal(place, { sequence: 0, headerCrc: 0 }, 7, index(1));
    const header = decodeBatchHeader(bytes, 0, 7);
    assert.ok(typeof header !== 'string');
    assert.equal(header.records, batch.length);
    return readU32(bytes, 4);
  });
  assert.deepEqual(versions, [2, 1]);
});
