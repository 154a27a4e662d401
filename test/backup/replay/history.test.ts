import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { ArchivedLog, timeAt } from './archived-log.ts';

/** Index, user, event and the name of the command of each change. */
async function changesOf(
  expectedCode: number,
  archive: string,
  ...args: string[]
): Promise<readonly string[]> {
  const { code, out, err } = await runDkvs(['history', ...args, '--from', archive, '--json']);
  assert.equal(code, expectedCode, err);
  return out
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const { index, user, event, command } = JSON.parse(line);
      return [index, user, event, command?.split(' ')[0]].filter(Boolean).join(' ');
    });
}

const history = (archive: string, ...args: string[]) => changesOf(0, archive, ...args);

describe('dkvs history', () => {
  it('prints index, time, user and command', async () => {
    const log = new ArchivedLog('ACL SETUSER ann on nopass ~* +@all', 'SET k 1', 'SET kk 1');
    log.send('DEL k kk', { user: log.machine.users.find('ann')! });
    const { out, err } = await runDkvs(['history', 'k', '--from', log.archive()]);
    assert.equal(
      out,
      `4  ${timeAt(4)}  default  set  "k"  SET "k" "1"\n6  ${timeAt(6)}  ann  del  "k"  DEL "k" "kk"\n`,
    );
    assert.match(err, /^2 changes in the archive .*: searched entries 1 to 6, 2020/);
  });

  it('shows what scripts and transactions did, but not what was undone or refused', async () => {
    const log = new ArchivedLog(
      `EVAL "redis.call('incr','k');redis.call('incr','k');redis.call('del','k')" 0`,
      `EVAL "redis.call('set','k',1);error('no')" 0`,
      'TRANSACTION 3 SADD k a 2 INCR k ATOMIC',
      'TRANSACTION 3 SADD k a 3 EXPIRE k 99',
      'SET k 1 NX',
    );
    assert.deepEqual(await history(log.archive(), 'k'), [
      '3 default set EVAL',
      '3 default del EVAL',
      '6 default update TRANSACTION',
      '6 default expire TRANSACTION',
    ]);
  });

  it('tells apart the commands that share an operation in the log', async () => {
    const lines = [
      'RPUSH k a b c',
      'LPUSH k d',
      'RPOP k',
      'BRPOP k 0',
      'ZADD z 1 a 2 b 3 c 4 d 5 e',
      'ZDIFFSTORE k 1 z',
      'ZINTERSTORE k 1 z',
      'ZPOPMAX k',
      'BZPOPMAX k 0',
      'ZREMRANGEBYRANK k 0 0',
      'ZREMRANGEBYLEX k - +',
      'HSET k a 1',
    ];
    const archive = new ArchivedLog(...lines).archive();
    assert.deepEqual(
      (await history(archive, '--prefix=')).map((change) => change.split(' ').at(-1)),
      lines.map((line) => line.split(' ')[0]),
    );
    assert.match(
      (await runDkvs(['history', 'k', '--from', archive])).out,
      /RPUSH "k" "a" "b" "c"$/m,
    );
  });

  it('blames no user for an expiry', async () => {
    const log = new ArchivedLog(
      'SET k 1 PX 5',
      'HSET k a 1 b 2',
      'HPEXPIRE k 5 FIELDS 1 a',
      'SET x 1',
      'HPEXPIRE k 5 FIELDS 1 b',
      'GET x',
      'SET k 2',
    );
    const changes = await history(log.archive(), 'k');
    assert.deepEqual(
      changes.filter((change) => !change.includes('default')),
      ['4 expired', '6 hexpired', '8 expired'],
    );
    assert.equal(changes.length, 8);
  });

  it('shows a flush if it deleted the key', async () => {
    const archive = new ArchivedLog('SET k 1', 'FLUSHALL', 'SET x 1', 'FLUSHALL').archive([3, 6]);
    assert.deepEqual(await history(archive, 'k'), ['4 default flushall FLUSHALL']);
    assert.equal((await history(archive, '--prefix=')).length, 3);
  });

  it('shows one database', async () => {
    const log = new ArchivedLog('SET k 0', 'COPY k k DB 1').send('FLUSHDB', { database: 1 });
    const archive = log.send('MOVE k 1').send('FLUSHALL').archive();
    assert.deepEqual(await history(archive, 'k'), ['3 default set SET', '6 default del MOVE']);
    assert.deepEqual(await history(archive, 'k', '--database=1'), [
      '4 default set COPYTO',
      '5 default flushall FLUSHDB',
      '6 default set MOVE',
      '7 default flushall FLUSHALL',
    ]);
  });

  it('searches from --since to --until, and fails after a search across a gap', async () => {
    const archive = new ArchivedLog(...Array<string>(10).fill('INCR k')).archive(
      [0, 4],
      [4, 6],
      [9, 12],
    );
    const indexesWith = async (code: number, ...flags: string[]) =>
      (await changesOf(code, archive, 'k', ...flags))
        .map((change) => change.split(' ')[0])
        .join(' ');
    const indexes = (...flags: string[]) => indexesWith(0, ...flags);
    assert.equal(await indexesWith(1), '3 4 5 6 10 11 12');
    assert.equal(await indexesWith(1, '--since=4', '--until=10'), '4 5 6 10');
    assert.equal(await indexes('--since=10'), '10 11 12');
    assert.equal(await indexes('--since', timeAt(4), '--until', timeAt(5)), '4 5');
    assert.equal(await indexes('--since=12'), '12');
    assert.equal(await indexes('--since=12', '--until', timeAt(4)), '');
    await assert.rejects(indexes('--since=12', '--until=4'), /--since is later than --until/);
    await assert.rejects(indexes('--since=5m', '--until=10m'), /--since is later than --until/);
    for (const command of ['history', 'export'])
      assert.match(
        (await runDkvs([command, '--prefix=k*', '--from', archive])).err,
        /not a pattern/,
      );
    assert.match(
      (await runDkvs(['history', 'k', '--from', archive])).err,
      /has a gap after entry 6/,
    );
    assert.match(
      (await runDkvs(['history', 'k', '--from', archive, '--until=7'])).err,
      /doesn't cover entry 7/,
    );
  });
});
