import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { decodeSlot } from '../../../src/storage/state/hard-state.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const WRITES = 500;
const FIRST_SEGMENT = 'wal-0000000001';

const isData = (name: string) => /^(wal-\d|snapshot-\d|rot-)/.test(name);
const dataIn = (directory: string) =>
  readdirSync(directory)
    .filter(isData)
    .map((name) => [name, readFileSync(join(directory, name))]);

/** Where the data of a log's first segment ends, in whole sectors. */
function endOfLog(directory: string): number {
  const last = readFileSync(join(directory, FIRST_SEGMENT)).findLastIndex((byte) => byte !== 0);
  return Math.ceil((last + 1) / 512) * 512;
}

/** Commits writes on the leader and on `witness` alone, and kills both once they are idle. */
async function writeWithoutThird(cluster: Cluster, before: (witness: string) => void) {
  const leader = await cluster.leader();
  const [absent, witness] = cluster.others(leader) as [string, string];
  await cluster.caughtUp();
  await cluster.kill(absent);
  before(witness);
  const keys = Array.from({ length: WRITES }, (_, i) => `key:${i}`);
  await Promise.all(keys.map((key) => cluster.client.command(['SET', key, 'x'])));
  for (const name of [leader, witness]) {
    const directory = join(cluster.directory, name);
    const isSaved = () => {
      const slot = decodeSlot(readFileSync(join(directory, 'state.1')));
      return typeof slot === 'object' && slot.mark.offset >= endOfLog(directory) - 512;
    };
    await until(isSaved, () => `the end of the log of ${name} in its hard state`);
  }
  await Promise.all([cluster.kill(leader), cluster.kill(witness)]);
  return { leader, absent, witness };
}

describe('a follower that has forgotten acknowledged writes', () => {
  it('is a suspect if its log has lost its end, so the writes survive', async () => {
    await withCluster({}, async (cluster) => {
      let from = 0;
      const { leader, absent, witness } = await writeWithoutThird(cluster, (name) => {
        from = endOfLog(join(cluster.directory, name));
      });
      const file = join(cluster.directory, witness, FIRST_SEGMENT);
      writeFileSync(file, readFileSync(file).fill(0, from));
      await Promise.all([cluster.start(absent), cluster.start(witness)]);
      await until(
        () => /the log ends here, but it had been synced/.test(cluster.log(witness)),
        () => 'the report of the lost end',
      );
      await cluster.start(leader);
      await cluster.caughtUp();
      assert.equal(await cluster.leader(), leader);
      assert.equal((await cluster.ask(leader, 'DBSIZE')).text, `${WRITES + 1}`);
    });
  });

  it('stops the node with the only copy after a rollback, and recover saves that', async () => {
    await withCluster({}, async (cluster) => {
      const at = (name: string) => join(cluster.directory, name);
      const { leader, absent, witness } = await writeWithoutThird(cluster, (name) => {
        cluster.freeze(name);
        cpSync(at(name), at('copy'), { recursive: true, filter: (path) => !/lock\./.test(path) });
        cluster.thaw(name);
      });
      rmSync(at(witness), { recursive: true });
      cpSync(at('copy'), at(witness), { recursive: true });
      await Promise.all([cluster.start(absent), cluster.start(witness)]);
      await cluster.client.command(['SET', 'later', 'x']);

      const data = dataIn(at(leader));
      for (const start of [1, 2]) {
        cluster.exits.delete(leader);
        cluster.logs.get(leader)!.length = 0;
        await cluster.start(leader).catch(() => {});
        const exit = await until(
          () => cluster.exits.get(leader) ?? null,
          () => `the end of start ${start}`,
        );
        assert.equal(exit.code, 1);
        assert.match(cluster.log(leader), /may have the only copy/);
        assert.ok(cluster.log(leader).includes(`dkvs recover ${at(leader)} --to`));
        assert.doesNotMatch(cluster.log(leader), /Assertion/);
        // The second start can't depend on a leader, which might send a snapshot.
        await cluster.stopAll();
      }
      assert.deepEqual(dataIn(at(leader)), data);

      const joined = await spawnDkvs([
        'recover',
        at(leader),
        at(absent),
        '--to',
        at('joined.backup'),
      ]);
      assert.equal(joined.code, 2);
      const alone = await spawnDkvs(['recover', at(leader), '--to', at('alone.backup')]);
      assert.match(alone.out, new RegExp(`saved ${WRITES + 1} keys`));
    });
  });
});
