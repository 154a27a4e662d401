import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { OneNode } from './one-node.ts';

/** Fakes that never call back, with the originals where Jest and Vitest keep them. */
const LIKE_JEST = `
  const { default: timers } = await import('node:timers');
  const clock = {};
  for (const name of ['setTimeout', 'clearTimeout', 'setImmediate', 'setInterval', 'clearInterval']) {
    clock['_' + name] = timers[name];
    globalThis[name] = timers[name] = Object.assign(() => ({ unref() {} }), { clock });
  }
  globalThis.performance = { now: () => 0 };
  // Jest gives a test its own process object, so Node itself keeps the real function.
  clock._nextTick = process.nextTick;
  globalThis.process = Object.create(process, { nextTick: { value: Object.assign(() => {}, { clock }) } });`;
const MOCK = `const { mock } = await import('node:test'); process.removeAllListeners('warning'); mock.timers.enable();`;

/** It needs the pauses and the timeout of a wait. */
const WAIT = `
  await db.withLock('lock', () => db.lock('lock', { wait: 400 }).catch((error) => console.log(error.name)));
  await db.end();`;

describe('a client of a real node keeps real time', { skip: slow }, () => {
  const node = new OneNode();
  for (const [name, beforeImport, afterImport] of [
    ['under fake timers', '', LIKE_JEST],
    ['under fake timers that came before the import', LIKE_JEST, ''],
    ['under the mocks of node:test', '', MOCK],
    [
      'after such mocks that came before the import',
      MOCK,
      `void db.get('a'); mock.timers.reset();`,
    ],
  ]) {
    it(name!, async () => {
      const run = node.program(afterImport + WAIT, beforeImport);
      assert.deepEqual([await run.exited, run.text], [[0, null], 'LockedError\n']);
    });
  }
});
