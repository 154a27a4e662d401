import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { CommandReply } from '../../src/page/live-cluster.ts';
import { Traffic } from '../../src/page/state/traffic.ts';
import { replyTo } from './clusters.ts';

interface Store {
  fields: string[];
  nowMs: number;
  isGone?: boolean;
  /** The outcomes of the next commands, which aren't applied. */
  failures: CommandReply['outcome'][];
}

/** Sends 20 writes. @param fault happens after the write with the number `at` */
async function runWith(at: number, fault: (store: Store) => unknown) {
  const store: Store = { fields: [], nowMs: 0, failures: [] };
  let writes = 0;
  const traffic = new Traffic({
    nowMs: () => store.nowMs,
    isConnected: () => !store.isGone,
    async sleep() {
      if (++writes === at) fault(store);
      if (writes === 20) traffic.stop();
    },
    async command(line) {
      const outcome = store.failures.shift();
      if (outcome !== undefined) return replyTo(line, { outcome, text: 'NOPERM' });
      if (line.startsWith('HSETEX')) store.fields.push(line.split(' ').at(-2)!);
      if (line.startsWith('DEL')) store.fields = [];
      return replyTo(line, { strings: store.fields });
    },
  });
  await traffic.run();
  assert.deepEqual(store.fields, [], 'it has cleaned up');
  return traffic;
}

describe('the traffic of the live page', () => {
  it('finds lost writes, also those that it has read back before', async () => {
    const { checked, lost } = await runWith(9, (store) => store.fields.splice(-2));
    assert.deepEqual([checked, [...lost]], [20, ['8', '9']]);
  });

  it('counts refused and unknown writes apart from lost ones', async () => {
    const run = await runWith(2, ({ failures }) => failures.push('unknown', 'unavailable'));
    assert.deepEqual([run.checked, run.lost.size, run.refused, run.unknown], [18, 0, 1, 1]);
  });

  it('writes nothing while the page is disconnected', async () => {
    const run = await runWith(3, (store) => Object.assign(store, { isGone: true }));
    assert.equal(run.acknowledged.length, 3);
  });

  it('waits for a majority to check the last writes', async () => {
    const run = await runWith(20, ({ failures }) => failures.push('unavailable', 'unavailable'));
    assert.equal(run.checked, 20);
  });

  it('stops with a reason after an error, and if its key is deleted', async () => {
    const refused = await runWith(2, ({ failures }) => failures.push('error'));
    assert.deepEqual([refused.checked, refused.problem], [2, 'NOPERM']);
    const deleted = await runWith(2, ({ fields }) => fields.splice(0));
    assert.match(deleted.problem, /Has a client deleted/);
    assert.equal(deleted.lost.size, 0);
  });

  it('ends by itself, and reports no loss of writes that expired while the computer slept', async () => {
    const run = await runWith(9, (store) => Object.assign(store, { fields: [], nowMs: 3_600_000 }));
    assert.deepEqual([run.acknowledged.length, run.lost.size, run.problem], [9, 0, '']);
  });
});
