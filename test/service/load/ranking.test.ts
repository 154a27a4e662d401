import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { type Load, leadingRows } from '../../../src/protocol/top.ts';
import { Ranking, Tally } from '../../../src/service/load/ranking.ts';
import { slow } from '../../amount.ts';

const ONE: Load = { connections: 0, commands: 1, ms: 0.005, inBytes: 50, outBytes: 5 };
const newRanking = () => new Ranking((name) => Object.assign(new Tally(), { name }));
const leaderIn = (ranking: ReturnType<typeof newRanking>, column: keyof Load) =>
  [...ranking.rows].sort((a, b) => b[column] - a[column])[0]!;

describe('a ranking', () => {
  it('finds the hottest among a million names, in bounded memory', { skip: slow }, () => {
    const [ranking, random] = [newRanking(), new Prng(1)];
    const counts = [0, 0, 0, 0, 0];
    for (let i = 0; i < 1_000_000; i++) {
      ranking.rowOf(`cold:${i}`).add(ONE);
      for (const hot of counts.keys()) {
        if (!random.chance(0.02 / 2 ** hot)) continue;
        ranking.rowOf(`hot:${hot}`).add(ONE);
        counts[hot]!++;
      }
      if (i % 997 === 0) assert.ok(ranking.rows.length <= 2048);
    }
    const best = [...ranking.rows].sort((a, b) => b.commands - a.commands).slice(0, 5);
    for (const [hot, { commands, name }] of best.entries()) {
      assert.equal(name, `hot:${hot}`);
      assert.ok(
        commands <= counts[hot]! && commands >= counts[hot]! - 1000,
        `${name}: ${commands}`,
      );
    }
  });

  it('lets a name that becomes hot late displace those that were warm before', {
    skip: slow,
  }, () => {
    const ranking = newRanking();
    for (let i = 0; i < 1500; i++)
      ranking.rowOf(`warm:${i}`).add({ ...ONE, commands: 100 + i / 100 });
    for (let i = 0; i < 200_000; i++) ranking.rowOf(i % 50 === 0 ? 'late' : `cold:${i}`).add(ONE);
    const { commands, name } = leaderIn(ranking, 'commands');
    assert.equal(name, 'late');
    assert.ok(commands > 3600, `${commands} of 4000`);
  });

  it('keeps a rare name with slow commands or large values', () => {
    const ranking = newRanking();
    ranking.rowOf('slow').add({ ...ONE, ms: 300 });
    ranking.rowOf('large').add({ ...ONE, inBytes: 1e6 });
    for (let i = 0; i < 10_000; i++) ranking.rowOf(`cold:${i}`).add(ONE);
    assert.deepEqual(
      [leaderIn(ranking, 'ms').name, leaderIn(ranking, 'inBytes').name],
      ['slow', 'large'],
    );
  });

  it('keeps fewer names if they are long', () => {
    const ranking = newRanking();
    for (let i = 0; i < 1000; i++) ranking.rowOf(`${i}`.padEnd(8192)).add(ONE);
    assert.ok(ranking.rows.length <= 257, `${ranking.rows.length} rows`);
  });
});

it('a short table has the leader of each column, sorted by time', () => {
  const usual = Array.from({ length: 20 }, (_, i) => ({ ...ONE, ms: 10 + i, name: `usual:${i}` }));
  const rows = [
    ...usual,
    { ...ONE, ms: 0, commands: 0, connections: 900, name: 'leak' },
    { ...ONE, ms: 1, inBytes: 1e6, name: 'filler' },
    { ...ONE, ms: 2, commands: 1e4, name: 'hot' },
    { ...ONE, ms: 3, outBytes: 1e6, name: 'reader' },
  ];
  assert.deepEqual(
    leadingRows(rows, 5).map(({ name }) => name),
    ['usual:19', 'reader', 'hot', 'filler', 'leak'],
  );
});
