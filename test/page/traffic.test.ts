import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { CommandReply } from '../../src/page/live-cluster.ts';
import { Traffic } from '../../src/page/state/traffic.ts';
import { replyTo } from './clusters.ts';

interface Store {
  list: string[];
  nowMs: number;
  isGone?: boolean;
  /** How long the next command takes. */
  delayMs?: number;
  /** The outcomes of the next commands, which aren't applied. */
  failures: CommandReply['outcome'][];
}

/** Sends 20 writes. @param fault happens after the write with the number `at` */
async function runWith(at: number, fault: (store: Store) => unknown) {
  const store: Store = { list: [], nowMs: 0, failures: [] };
  let writes = 0;
  const traffic = new Traffic(
    {
      nowMs: () => store.nowMs,
      isConnected: () => !store.isGone,
      async sleep() {
        if (++writes === at) fault(store);
        if (writes === 20) traffic.stop();
      },
      async command(line) {
        store.nowMs += store.delayMs ?? 0;
        store.delayMs = 0;
        const outcome = store.failures.shift();
        if (outcome !== undefined) return replyTo(line, { outcome, text: 'NOPERM' });
        const [name, , value = ''] = line.split(' ');
        if (name === 'RPUSH' || (name === 'RPUSHX' && store.list.length > 0))
          store.list.push(value);
        if (name === 'DEL') store.list = [];
        return replyTo(line, { strings: store.list });
      },
    },
    null,
  );
  await traffic.run();
  assert.deepEqual(store.list, [], 'it has cleaned up');
  return traffic;
}

describe('the traffic of the live page', () => {
  it('finds lost writes, also those that it has read back before', async () => {
    const { checked, lost } = await runWith(9, (store) => store.list.splice(-2));
    assert.deepEqual([checked, [...lost]], [20, ['8', '9']]);
  });

  it('finds a write that was applied twice', async () => {
    const { doubled, lost } = await runWith(9, ({ list }) => list.push('7'));
    assert.deepEqual([[...doubled], lost.size], [['7'], 0]);
  });

  it('keeps the longest wait for a reply', async () => {
    const run = await runWith(3, (store) => Object.assign(store, { delayMs: 750 }));
    assert.equal(run.longestWaitMs, 750);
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
    const deleted = await runWith(2, ({ list }) => list.splice(0));
    assert.match(deleted.problem, /Has a client deleted/);
    assert.equal(deleted.lost.size, 0);
  });

  it('ends by itself, and reports no loss of writes that expired while the computer slept', async () => {
    const run = await runWith(9, (store) => Object.assign(store, { list: [], nowMs: 3_600_000 }));
    assert.deepEqual([run.acknowledged.length, run.lost.size, run.problem], [9, 0, '']);
  });
});
