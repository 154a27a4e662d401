import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { revision } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { murmur3 } from '../../../src/kv/murmur3.ts';
import { itemShare, stateHash } from '../../../src/kv/snapshot/state-hash.ts';
import {
  encodeStateHeader,
  MalformedState,
  type StatePart,
  trailerHash,
  UnknownState,
} from '../../../src/kv/snapshot/state-stream.ts';
import { StateVerifier } from '../../../src/kv/snapshot/state-verifier.ts';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { applyLines, words } from '../entry-lines.ts';
import { changeWithoutStoring } from '../half-change.ts';
import { machineOfLevel, restoreState, streamOf, takeAll } from '../snapshots.ts';

installNodeNative();

function defectOf(stream: Uint8Array, chunkBytes = 700): string | null {
  const verifier = new StateVerifier();
  for (let at = 0; at < stream.length; at += chunkBytes) {
    verifier.add(stream.subarray(at, at + chunkBytes));
  }
  return verifier.defect;
}

function isMalformed(stream: Uint8Array): boolean {
  try {
    restoreState([stream]);
    return false;
  } catch (error) {
    if (!(error instanceof MalformedState)) throw error;
    return !(error instanceof UnknownState);
  }
}

function withEveryType() {
  const machine = machineOfLevel(FEATURE_LEVEL);
  const name = (at: number) => `element-number-${at}`;
  for (const count of [3, 130]) {
    applyLines(
      machine,
      `HSET hash${count} ${words(count, (at) => `${name(at)} ${at}`)}`,
      `HPEXPIRE hash${count} 5000 FIELDS 1 ${name(1)}`,
      `SADD set${count} ${words(count, name)}`,
      `ZADD sorted${count} ${words(count, (at) => `${at} ${name(at)}`)}`,
      `EVAL "for i=1,${count} do redis.call('XADD','stream${count}','*','f',i) end" 0`,
      // A long script freezes all blocks, and a test changes those of the list in place.
      `RPUSH list${count} ${words(count, name)}`,
    );
  }
  applyLines(machine, 'SET text 1 PX 5000', 'SADD numbers 1 2 3');
  return machine;
}

test('the verifier refuses exactly the streams that do not load', { skip: slow }, () => {
  const machine = withEveryType();
  const snapshot = machine.beginSnapshot();
  // These come out of order.
  applyLines(machine, 'DEL list130', 'SET text 2');
  const stream = streamOf(takeAll(snapshot));
  assert.equal(defectOf(stream, 1), null);
  const random = new Prng(1);
  let refused = 0;
  for (let round = 0; round < 400; round++) {
    const changed = stream.slice();
    const at = random.below(stream.length);
    changed[at]! ^= 1 << random.below(8);
    const defect = defectOf(changed);
    assert.equal(defect !== null, isMalformed(changed), `byte ${at}: ${defect}`);
    if (defect !== null) refused++;
  }
  assert.ok(refused > 300, `${refused}`);
});

for (const change of ['add', 'remove', 'replace'] as const) {
  test(`it names the key whose elements a command has changed without storing them: ${change}`, {
    skip: slow,
  }, () => {
    const machine = withEveryType();
    changeWithoutStoring(machine, 'list130', change);
    const stream = streamOf(takeAll(machine.beginSnapshot()));
    assert.ok(isMalformed(stream));
    assert.match(defectOf(stream) ?? '', /at the key "list130"$/);
  });
}

/** A stream whose hash is right. @param items with step 0, an item is out of order */
function streamWith(
  items: readonly (readonly [key: string, step: number, serial: number])[],
  parts: readonly StatePart[] = [],
): Uint8Array {
  const counts = { revision: revision(1), keysCreated: 9, count: items.length };
  const header = { ...counts, featureLevel: FEATURE_LEVEL, clockMs: 0, parts };
  let digest = 0;
  const body = items.map(([name, step, serial]) => {
    const key = bytesOf(name);
    const content = murmur3(key, 0, 0, murmur3(key, 0, key.length, 0));
    digest = (digest + itemShare(content, 1, serial)) | 0;
    return Uint8Array.of(...(step === 0 ? [0, serial] : [step]), 1, key.length, 0, ...key);
  });
  const hash = Int32Array.of(trailerHash(stateHash(digest, header.revision, 9), header));
  return streamOf([...encodeStateHeader(header), ...body, new Uint8Array(hash.buffer)]);
}

test('it finds what the hash of the state can not show', () => {
  const first = ['a', 1, 1] as const;
  const stray = ['b', 0, 2] as const;
  assert.equal(defectOf(streamWith([first, stray, ['c', 2, 3]])), null);
  for (const [stream, defect] of [
    [streamWith([first, ['a', 1, 2]]), /a key is in it twice/],
    [streamWith([first, stray, ['c', 1, 2]]), /created as number 2/],
    [streamWith([first, stray, ['c', 0, 2]]), /created as number 2/],
    [streamWith([], [{ tag: 20, bytes: Uint8Array.of(1) }]), /sessions are malformed/],
  ] as const) {
    assert.ok(isMalformed(stream));
    assert.match(defectOf(stream) ?? '', defect);
  }
});

test('it checks the history of changes as loading does', () => {
  const part = (...bytes: number[]) => ({ tag: 100, bytes: Uint8Array.of(...bytes) });
  const u64 = (value: number) => [value, 0, 0, 0, 0, 0, 0, 0];
  const change = (at: number, code = 0) => [...u64(at), code, ...u64(1), 0x6b];
  const head = part(...u64(5));
  const newer = { tag: 199, bytes: Uint8Array.of(1) };
  for (const [parts, isWrong] of [
    [[head, part(...change(5), ...change(6)), part(), part(...change(6))], false],
    [[part(5)], true],
    [[head, part(...change(4))], true],
    [[head, part(...change(6)), part(...change(5)), part(...change(7))], true],
    [[head, part(...change(5).slice(0, -1))], true],
    [[head, part(...change(5, 15))], true],
    [[head, part(...change(5, 15)), newer], false],
  ] as const) {
    const stream = streamWith([], parts);
    assert.equal(isMalformed(stream), isWrong);
    const defect = isWrong ? 'not the stream of a state: its changes are malformed' : null;
    for (const chunkBytes of [1, 20, 700]) assert.equal(defectOf(stream, chunkBytes), defect);
  }
});

function liveBytes(): number {
  new NodeMemory(null).collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

test('it keeps no copy of that history', { skip: slow }, () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  for (let round = 0; round < 200; round++) applyLines(machine, `SET key ${'v'.repeat(30_000)}`);
  const stream = streamOf(takeAll(machine.beginSnapshot()));
  assert.ok(stream.length > 6_000_000);
  const bytesBefore = liveBytes();
  const verifier = new StateVerifier();
  for (let at = 0; at < stream.length; at += 50_000) verifier.add(stream.subarray(at, at + 50_000));
  const bytes = liveBytes() - bytesBefore;
  assert.ok(bytes < 500_000, `it has taken ${bytes} bytes`);
  // This also keeps all three alive during the measurement.
  assert.deepEqual([verifier.defect, defectOf(stream), machine.dataBytes > 0], [null, null, true]);
});

test('it gives up the buffer of a long value, but no unread byte', { skip: slow }, () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  applyLines(machine, `SET long ${'v'.repeat(3_000_000)}`);
  for (let key = 0; key < 20; key++) applyLines(machine, `SET k${key} ${'v'.repeat(30_000)}`);
  const stream = streamOf(takeAll(machine.beginSnapshot()));
  const bytesBefore = liveBytes();
  const verifier = new StateVerifier();
  for (let at = 0; at < stream.length; at += 50_000) {
    verifier.add(stream.subarray(at, at + 50_000));
    verifier.dropSpares();
  }
  const bytes = liveBytes() - bytesBefore;
  assert.ok(bytes < 500_000, `it has taken ${bytes} bytes`);
  assert.deepEqual([verifier.defect, defectOf(stream), machine.dataBytes > 0], [null, null, true]);
});
