import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { slow } from '../../amount.ts';

/** Keeps many objects in a new process with this limit, drops a third, and returns the heap's spaces. */
function spacesWith(limitMib: number): { youngMib: number; oldUsedShare: number } {
  const source = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { NodeMemory } from ${JSON.stringify(new URL('../../../src/nodejs/memory/memory.js', import.meta.url))};
    const space = (name) => getHeapSpaceStatistics().find(({ space_name }) => space_name === name);
    const memory = new NodeMemory(${limitMib} * 2 ** 20);
    globalThis.kept = [];
    for (let i = 0; i < 500_000; i++) {
      kept.push({ i, a: 1, b: 2, c: 3 });
      if (i % 1000 === 0) memory.limitHeap();
    }
    const youngMib = space('new_space').space_size / 2 ** 20;
    memory.collectGarbage();
    kept = kept.filter(({ i }) => i % 3 > 0);
    for (let i = 0; i < 8; i++) memory.collectGarbage();
    const { space_size, space_used_size } = space('old_space');
    console.log(JSON.stringify({ youngMib, oldUsedShare: space_used_size / space_size }));`;
  return JSON.parse(`${execFileSync(process.execPath, ['--input-type=module', '-e', source])}`);
}

test('a thorough collection frees old objects on every Node.js', { skip: slow }, () => {
  const source = `
    import { NodeMemory } from ${JSON.stringify(new URL('../../../src/nodejs/memory/memory.js', import.meta.url))};
    const memory = new NodeMemory(null);
    globalThis.kept = new Uint8Array(50e6);
    for (let i = 0; i < 3; i++) memory.collectGarbage();
    kept = null;
    for (let i = 0; i < 2; i++) memory.collectGarbage('thorough');
    console.log(String(memory.allocatedBytes()));`;
  assert.ok(Number(execFileSync(process.execPath, ['--input-type=module', '-e', source])) < 50e6);
});

test('the holes between buffers go back to the system, without a warning', {
  skip: slow || (process.platform !== 'linux' && 'needs /proc'),
}, () => {
  const source = `
    import { NodeMemory } from ${JSON.stringify(new URL('../../../src/nodejs/memory/memory.js', import.meta.url))};
    const memory = new NodeMemory(null);
    const emptyBytes = memory.residentBytes();
    globalThis.kept = Array.from({ length: 2000 }, () => new Uint8Array(50_000).fill(1));
    for (let i = 0; i < kept.length; i++) if (i % 10 < 9) kept[i] = null;
    memory.collectGarbage();
    memory.returnHoles();
    console.log(String(memory.residentBytes() - emptyBytes));`;
  const run = (...flags: string[]) =>
    spawnSync(process.execPath, [...flags, '--input-type=module', '-e', source], {
      encoding: 'utf8',
    });
  const { stderr, stdout } = run();
  assert.equal(stderr, '');
  assert.ok(Number(stdout) < 30e6, `${stdout} bytes are resident`);
  assert.equal(run('--no-experimental-ffi').status, 0);
});

test('a node with little memory keeps its heap small and dense', { skip: slow }, () => {
  const { youngMib, oldUsedShare } = spacesWith(128);
  assert.ok(youngMib <= 8, `the young generation has ${youngMib} MiB`);
  assert.ok(oldUsedShare > 0.8, `only ${oldUsedShare} of the old generation is used`);
  assert.ok(spacesWith(4096).youngMib > 8);
});

const LINUX = { skip: slow || (process.platform !== 'linux' && 'needs /proc') };

/** Runs code in a new process that has `NodeMemory`. @returns what it prints, as JSON */
function printedBy(code: string) {
  const module = new URL('../../../src/nodejs/memory/memory.js', import.meta.url);
  const source = `import { NodeMemory } from ${JSON.stringify(module)}; ${code}`;
  return JSON.parse(`${execFileSync(process.execPath, ['--input-type=module', '-e', source])}`);
}

test('a collection returns the pages that it has emptied', LINUX, () => {
  const grownBytes = printedBy(`
    const memory = new NodeMemory(2 ** 28);
    memory.fitHeap();
    const emptyBytes = memory.residentBytes();
    const fill = () => { for (let i = 0; i < 1e6; i++) globalThis.kept = { i, a: 1, b: 2, kept }; };
    globalThis.kept = null;
    fill();
    kept = null;
    await new Promise(setImmediate);
    memory.collectGarbage();
    console.log(String(memory.residentBytes() - emptyBytes));`);
  assert.ok(grownBytes < 25e6, `${grownBytes} bytes have stayed`);
});
