import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { SAVE_END_AFTER_MS } from '../../../src/replica/running/disk-maintenance.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { missingStrace, readTrace, type Syscall, traced } from './strace.ts';

const READS = 1000;
/** Longer than a node waits before it saves the log's end, which is the last work that a write causes. */
const QUIET_US = 1000 * (SAVE_END_AFTER_MS + 1000);
const traceOf = (name: string, directory: string) => join(directory, `${name}.strace`);

const isOnDisk = ({ name, target }: Syscall) =>
  /sync/.test(name) || /\/(wal-|state\.)[^/]*$/.test(target);

describe('under strace', { skip: missingStrace() }, () => {
  it('index reads write nothing to the log or the disk of any node', async () => {
    const program = (name: string, directory: string) => traced(traceOf(name, directory));
    await withCluster({ program }, async (cluster) => {
      await cluster.client.command(['SET', 'k', 'v']);
      await cluster.caughtUp();
      const isQuiet = (name: string) => {
        const last = readTrace(traceOf(name, cluster.directory)).findLast(isOnDisk);
        return last !== undefined && last.returnedUs < Date.now() * 1000 - QUIET_US;
      };
      await until(
        async () => cluster.names.every(isQuiet) || null,
        () => 'quiet disks',
      );
      const lastIndexes = () =>
        Promise.all(
          cluster.names.map(async (name) => (await cluster.runningStatus(name)).lastIndex),
        );
      const before = await lastIndexes();
      const fromUs = Date.now() * 1000;
      const readAll = async (name: string) => {
        const address = cluster.address(name);
        for (let i = 0; i < READS / cluster.names.length; i++) {
          const reply = await cluster.client.commandTo(address, ['GET', 'k'], { reads: 'index' });
          assert.equal(reply.kind, 'bulk');
        }
      };
      await Promise.all(cluster.names.map(readAll));
      const untilUs = Date.now() * 1000;
      assert.deepEqual(await lastIndexes(), before);
      // Tracers exit with their processes, which completes the traces.
      await cluster.killAll();
      for (const name of cluster.names) {
        const calls = readTrace(traceOf(name, cluster.directory));
        const during = calls.filter(({ startedUs }) => startedUs >= fromUs && startedUs <= untilUs);
        assert.ok(
          during.length >= READS / cluster.names.length,
          `${name}: the trace has no replies`,
        );
        const onDisk = during.filter(isOnDisk);
        assert.deepEqual(
          onDisk.map((call) => `${call.name} ${call.target}`),
          [],
          name,
        );
        assert.ok(
          calls.some(({ target }) => /\/wal-/.test(target)),
          'writes to the log are seen',
        );
      }
    });
  });
});
