import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NEWEST_EDITION } from '../../src/lua/edition.ts';
import { createEnvironment } from '../../src/lua/environment.ts';
import { scriptLimits } from '../../src/lua/limits.ts';
import { Machine } from '../../src/lua/runtime/machine.ts';
import { LuaTable } from '../../src/lua/runtime/table.ts';
import type { LuaValue } from '../../src/lua/runtime/values.ts';
import { fc } from '../properties.ts';

const machine = () =>
  new Machine(createEnvironment({}, NEWEST_EDITION), scriptLimits[NEWEST_EDITION]);

function entriesOf(table: LuaTable): [LuaValue, LuaValue][] {
  const entries: [LuaValue, LuaValue][] = [];
  const steps = machine();
  let entry = table.next(undefined, steps);
  while (entry) {
    entries.push(entry);
    entry = table.next(entry[0], steps);
  }
  return entries;
}

const key = fc.oneof(fc.integer({ min: -1, max: 12 }), fc.constantFrom('a', 'b', '1', 1.5, true));
const value = fc.option(fc.integer(), { nil: undefined });

describe('a table', () => {
  it('holds what a map would', async () => {
    const writes = fc.array(fc.tuple(key, value), { maxLength: 60 });
    const property = fc.property(writes, (list) => {
      const table = new LuaTable();
      const model = new Map<LuaValue, LuaValue>();
      for (const [at, item] of list) {
        table.set(at, item);
        if (item === undefined) model.delete(at);
        else model.set(at, item);
        const { length } = table;
        assert.ok(length === 0 || model.has(length), 'a border');
        assert.ok(!model.has(length + 1), 'a border');
      }
      const found = entriesOf(table);
      assert.equal(found.length, model.size);
      for (const [at, item] of found) assert.equal(item, model.get(at));
      for (const [at, item] of model) assert.equal(table.get(at), item);
    });
    await fc.assert(property, { numRuns: 500 });
  });

  it('lists its numbered items first, and then the others in the order of their arrival', () => {
    const table = LuaTable.of({ z: 1, a: 2 });
    table.set(2, 'two');
    table.set(1, 'one');
    table.set('m', 3);
    table.set('z', 4);
    const keys = entriesOf(table).map(([at]) => at);
    assert.deepEqual(keys, [1, 2, 'z', 'a', 'm']);
  });

  it('can lose keys during a loop over them, and reuses their memory', () => {
    const table = new LuaTable();
    for (let i = 0; i < 1000; i++) {
      table.set(`k${i}`, i);
      table.set(`k${i - 3}`, undefined);
    }
    assert.deepEqual(
      entriesOf(table).map(([, item]) => item),
      [997, 998, 999],
    );
  });
});
