import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, readU32 } from '../../src/base/bytes/bytes.ts';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import {
  BATCH_HEADER_BYTES,
  BatchBuilder,
  batchExtent,
  bodyIsWhole,
  decodeBatchHeader,
} from '../../src/storage/log/batch.ts';
import { countZeroSectors, SECTOR_BYTES } from '../../src/storage/log/sectors.ts';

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
    const bytes = concatBytes(
      builder.seal(place, { sequence: 0, headerCrc: 0 }, 7, index(1)).chunks,
    );
    const header = decodeBatchHeader(bytes, 0, 7);
    assert.ok(typeof header !== 'string');
    assert.equal(header.records, batch.length);
    return readU32(bytes, 4);
  });
  assert.deepEqual(versions, [2, 1]);
});

test('long records are not copied, and give the same batch as if they were', () => {
  const random = new Prng(1);
  const builder = new BatchBuilder();
  const draw = () => {
    // Some lengths end the record at a sector.
    const extra = random.chance(0.5) ? random.below(2000) : 448 + 64 * random.below(2);
    const record = new Uint8Array((random.chance(0.5) ? 65_536 : 0) + Math.max(32, extra));
    for (let i = 0; i < 40; i++) record[random.below(record.length)] = random.below(256);
    return record;
  };
  for (let round = 0; round < 60; round++) {
    const records = Array.from({ length: 1 + random.below(4) }, draw);
    const body = concatBytes(records);
    builder.begin(body.length);
    for (const record of records) builder.addEntry(record);
    assert.ok(builder.fits(0) && !builder.fits(1));
    const place = { segmentId: 1, offset: 512 };
    const { chunks, length } = builder.seal(place, { sequence: 0, headerCrc: 0 }, 7, index(1));
    for (const record of records) {
      const isLent = chunks.some(({ buffer }) => buffer === record.buffer);
      assert.equal(isLent, record.length >= 65_536);
    }
    const bytes = concatBytes(chunks);
    const header = decodeBatchHeader(bytes, 0, 7);
    assert.ok(typeof header !== 'string' && bodyIsWhole(bytes, 0, header));
    const expected = new Uint8Array(batchExtent(body.length) - BATCH_HEADER_BYTES);
    expected.set(body);
    assert.deepEqual(bytes.subarray(BATCH_HEADER_BYTES), expected);
    assert.deepEqual(
      [length, header.bodyBytes, header.zeroSectors],
      [bytes.length, body.length, countZeroSectors(bytes, SECTOR_BYTES, bytes.length)],
    );
  }
});
