import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { chunksOf } from '../../../src/kv/collections/block.ts';
import { Fields } from '../../../src/kv/collections/fields.ts';
import {
  EMPTY_LARGE,
  PACKED_BYTES_MAX,
  SHRUNK_BYTES_MAX,
  type Stored,
  summaryOf,
} from '../../../src/kv/collections/stored.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import { murmur3 } from '../../../src/kv/murmur3.ts';
import { slow } from '../../amount.ts';

interface Field {
  readonly name: string;
  readonly value: string;
  readonly expiresAtMs: number;
}

const varintBytes = (value: number): number => (value < 128 ? 1 : 1 + varintBytes(value / 128));

/** @param sortBytes how many bytes the key has besides the name */
const packedBytes = ({ name, value, expiresAtMs }: Field, sortBytes: number): number =>
  varintBytes(sortBytes + name.length) +
  varintBytes(2 * value.length) +
  (expiresAtMs === 0 ? 0 : varintBytes(expiresAtMs)) +
  sortBytes +
  name.length +
  value.length;

const hashOf = (name: string): number => murmur3(bytesOf(name), 0, name.length, 0) >>> 0;

/** The same in an array. */
class Model {
  fields: readonly Field[] = [];
  isLarge = false;

  get(name: string): Field | undefined {
    return this.fields.find((field) => field.name === name);
  }

  set(field: Field): void {
    const { name } = field;
    this.fields = this.get(name)
      ? this.fields.map((other) => (other.name === name ? field : other))
      : [...this.fields, field];
    this.convert();
  }

  delete(name: string): void {
    this.fields = this.fields.filter((field) => field.name !== name);
    this.convert();
  }

  private convert(): void {
    const sortBytes = this.isLarge ? 4 : 0;
    const bytes = this.fields.reduce((sum, field) => sum + packedBytes(field, sortBytes), 0);
    this.isLarge = bytes > (this.isLarge ? SHRUNK_BYTES_MAX : PACKED_BYTES_MAX);
    if (!this.isLarge) return;
    this.fields = [...this.fields].sort(
      (a, b) => hashOf(a.name) - hashOf(b.name) || (a.name < b.name ? -1 : 1),
    );
  }

  copy(): Model {
    return Object.assign(new Model(), this);
  }
}

const contentOf = (fields: Fields): Field[] =>
  Array.from(fields.elements(), ({ name, value, expiresAtMs }) => ({ name, value, expiresAtMs }));

/** As the keyspace does it: packed elements are copied into a cell. */
const keep = (fields: Fields): Stored => {
  const { stored } = fields;
  return stored instanceof Uint8Array ? stored.slice() : stored;
};

function randomValue(random: Prng): string {
  const length = random.chance(0.02) ? random.below(4000) : random.below(40);
  return byteString(random.bytes(length));
}

test('fields behave like a map whose order follows from its content', { skip: slow }, () => {
  let conversions = 0;
  for (let seed = 1; seed <= 8; seed++) {
    const random = new Prng(seed);
    const context = new TreeContext();
    let stored: Stored = new Uint8Array(0);
    let model = new Model();
    const kept: { readonly stored: Stored; readonly model: Model }[] = [];
    // Some collections only just become large, others have many blocks.
    const names = [40, 60, 400][seed % 3]!;
    for (let step = 0; step < 4000; step++) {
      const fields = new Fields(context, stored);
      const name = random.chance(0.02) ? '' : `field-${random.below(names)}`;
      const { isLarge } = model;
      const { value: before, expiresAtMs: expiry } = fields.get(bytesOf(name)) ?? {};
      assert.deepEqual([before, expiry], [model.get(name)?.value, model.get(name)?.expiresAtMs]);
      const isNew = model.get(name) === undefined;
      if (random.chance(Math.floor(step / 1000) % 2 === 0 ? 0.7 : 0.3)) {
        const expiresAtMs = random.chance(0.1) ? 1_700_000_000_000 + random.below(50) : 0;
        const field = { name, value: randomValue(random), expiresAtMs };
        assert.equal(fields.set(bytesOf(name), bytesOf(field.value), expiresAtMs), isNew);
        model.set(field);
      } else {
        assert.equal(fields.delete(bytesOf(name)), !isNew);
        model.delete(name);
      }
      if (model.isLarge !== isLarge) conversions++;
      stored = keep(fields);
      assert.equal(stored instanceof Uint8Array, !model.isLarge);
      assert.equal(fields.count, model.fields.length);
      const earliest = Math.min(...model.fields.flatMap(({ expiresAtMs: ms }) => (ms ? [ms] : [])));
      assert.equal(fields.nextToExpire?.expiresAtMs ?? Number.POSITIVE_INFINITY, earliest);
      if (step % 50 !== 0) continue;
      fields.check();
      assert.deepEqual(contentOf(fields), model.fields);
      const rank = random.below(fields.count);
      if (fields.count > 0) assert.equal(fields.at(rank).name, model.fields[rank]!.name);
      // A snapshot or an undo keeps this state, and some changes are undone.
      context.protect();
      kept.push({ stored, model: model.copy() });
      if (random.chance(0.2)) {
        const earlier = kept[random.below(kept.length)]!;
        stored = earlier.stored;
        model = earlier.model.copy();
      }
    }
    for (const { stored: then, model: fields } of kept) {
      assert.deepEqual(contentOf(new Fields(context, then)), fields.fields);
    }
  }
  assert.ok(conversions > 50, `${conversions} conversions`);
});

test('the same content has the same hash and size, whatever its history', { skip: slow }, () => {
  const random = new Prng(9);
  const fill = (order: readonly number[]): Stored => {
    const fields = new Fields(new TreeContext());
    for (const i of order) {
      fields.set(bytesOf(`name-${i}`), bytesOf('later changed'));
      if (random.chance(0.5)) fields.set(bytesOf(`other-${i}`), bytesOf('removed'));
    }
    for (const i of order) {
      fields.delete(bytesOf(`other-${i}`));
      fields.set(bytesOf(`name-${i}`), bytesOf(`value ${i}`), i % 5 === 0 ? 2 ** 41 + i : 0);
    }
    return fields.stored;
  };
  const ascending = Array.from({ length: 3000 }, (_, i) => i);
  const [a, b] = [fill(ascending), fill([...ascending].reverse())];
  assert.ok(!(a instanceof Uint8Array) && !(b instanceof Uint8Array));
  assert.deepEqual([a.bytes, a.digest], [b.bytes, b.digest]);
});

test('a large collection is the same after a snapshot', { skip: slow }, () => {
  const random = new Prng(11);
  const fields = new Fields(new TreeContext());
  for (let i = 0; i < 20_000; i++) {
    const name = bytesOf(`name-${random.below(10_000)}`);
    const expiresAtMs = random.chance(0.1) ? 2 ** 41 + random.below(1000) : 0;
    if (random.chance(0.8)) fields.set(name, bytesOf(randomValue(random)), expiresAtMs);
    else fields.delete(name);
  }
  const before = fields.stored;
  assert.ok(!(before instanceof Uint8Array));
  const restored = new Fields(new TreeContext(), EMPTY_LARGE);
  for (const chunk of chunksOf(before.root)) assert.ok(restored.append(chunk.slice()));
  const after = restored.stored;
  assert.ok(!(after instanceof Uint8Array));
  restored.check();
  assert.deepEqual(summaryOf(after), summaryOf(before));
  assert.deepEqual(contentOf(restored), contentOf(fields));
  assert.equal(restored.nextToExpire?.name, fields.nextToExpire?.name);

  const [chunk] = chunksOf(before.root) as Generator<Uint8Array>;
  for (const bad of [chunk!.slice(0, -1), chunk!.slice(1), chunk!.map((byte) => byte ^ 1)]) {
    assert.equal(new Fields(new TreeContext(), EMPTY_LARGE).append(bad), false);
  }
});

test('a scan finds every field that is there all the time, however the others change', () => {
  const random = new Prng(10);
  const fields = new Fields(new TreeContext());
  for (let i = 0; i < 2000; i++) fields.set(bytesOf(`stays-${i}`));
  const found = new Set<string>();
  let cursor = 0;
  let calls = 0;
  do {
    let visited = 0;
    cursor = fields.scan(cursor, 10, ({ name }) => {
      visited++;
      found.add(name);
    });
    assert.ok(visited >= 10 || cursor === 0);
    assert.ok(visited < 20, `${visited} fields at once`);
    for (let i = 0; i < 10; i++) fields.set(bytesOf(`comes-${random.below(3000)}`));
    for (let i = 0; i < 5; i++) fields.delete(bytesOf(`comes-${random.below(3000)}`));
    calls++;
  } while (cursor !== 0);
  assert.ok(calls > 100, `${calls} calls`);
  for (let i = 0; i < 2000; i++) assert.ok(found.has(`stays-${i}`), `stays-${i}`);
});
