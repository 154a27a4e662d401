import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { Cluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { LimitedNode, MIB, type Words } from './limited-node.ts';
import { peakBytesOf } from './peak-memory.ts';
import { RUNTIMES } from './runtimes.ts';

const { node: runtime, skip } = RUNTIMES[0]!;

const script = (source: string): Words => ['EVAL', `#!lua flags=allow-oom\n${source}`, '0'];
const repeated = (count: number, word: string): string[] => Array(count).fill(word);
const fillerOf = (i: number): Words => ['SETRANGE', `filler:${i}`, '500000', 'x'];
/** Lua that fills the table `t` with 1,000 references to a string of 100 kB. */
const SHARED = "local s, t = string.rep('x', 1e5), {} for i = 1, 1000 do t[i] = s end";

/** Each would take at least 100 MB. */
const ENDLESS: Readonly<Record<string, Words>> = {
  tables: script('local t = {} for i = 1, 1e9 do t[i] = { i } end'),
  strings: script("local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1000) .. i end"),
  doubling: script("local s = 'x' while true do s = s .. s end"),
  cjson: script(`${SHARED} return #cjson.encode(t)`),
  cmsgpack: script(`${SHARED} return #cmsgpack.pack(t)`),
  concat: script(`${SHARED} return #table.concat(t)`),
  writes: script("for i = 1, 1e9 do redis.call('SETRANGE', i, 1e6, 'x') end"),
  rewrites: script(`for i = 0, 199 do
    redis.call('DEL', 'filler:' .. i) redis.call('SETRANGE', 'filler:' .. i, 5e5, 'y') end`),
  MGET: ['MGET', ...repeated(120, 'filler:0')],
  SRANDMEMBER: ['SRANDMEMBER', 'set', '-55000'],
  SORT: ['SORT', 'set', 'ALPHA', ...repeated(30, '').flatMap(() => ['GET', '#'])],
};

/** Each creates over 200 MB of garbage, and holds little at one time. */
const WASTEFUL: Readonly<Record<string, Words>> = {
  'long strings': script(
    "local s = ('x'):rep(1e6) for i = 1, 240 do local u = s .. i end return 1",
  ),
  'long-lived tables': script(
    'for round = 1, 80 do local t = {} for i = 1, 2e4 do t[i] = { i } end end return 1',
  ),
};

async function limitedCluster(t: TestContext, limitBytes: number): Promise<Cluster> {
  const flags = () => [`--memory-limit=${limitBytes}`];
  const cluster = await Cluster.start({ flags, program: () => [...runtime, DKVS[1]] });
  t.after(() => cluster.close());
  await cluster.levelRaised();
  return cluster;
}

describe('the work of one command stays within the memory limit', { skip }, () => {
  for (const mib of [256, 512]) {
    it(`of three full nodes with ${mib} MiB, also in a replay`, async (t) => {
      const cluster = await limitedCluster(t, mib * MIB);
      const errorOf = (words: Words) =>
        cluster.client.command(words, { deadlineMs: 120_000 }).then(
          () => '',
          (error: Error) => error.message,
        );
      const assertWithinLimit = async (name: string) => {
        await cluster.caughtUp();
        const peaks = cluster.names.map((one) => Math.ceil(peakBytesOf(cluster.pid(one)!) / MIB));
        t.diagnostic(`peaks after ${name}: ${peaks.join(', ')} MiB`);
        assert.ok(Math.max(...peaks) <= mib, `after ${name}, the nodes have used ${peaks} MiB`);
      };
      // With much headroom, a script would run out of steps before it runs out of memory.
      assert.equal(await errorOf(['CONFIG', 'SET', 'script-steps-max', '200000000']), '');
      const members = "for i = 1, 2000 do redis.call('SADD', 'set', ('m'):rep(1000) .. i) end";
      assert.equal(await errorOf(script(members)), '');
      let fillers = 0;
      let refusal = '';
      while ((refusal = await errorOf(fillerOf(fillers))) === '') fillers++;
      assert.match(refusal, /^OOM /);
      assert.ok(fillers > mib, `only ${fillers} values fit`);
      const keys = await cluster.client.command(['DBSIZE']);
      await assertWithinLimit('the data');
      for (const [name, words] of Object.entries(ENDLESS)) {
        const text = await errorOf(words);
        await assertWithinLimit(name);
        assert.match(
          text,
          /memory that the nodes have free|free memory allows/,
          `${name}: ${text}`,
        );
      }
      for (const [name, words] of Object.entries(WASTEFUL)) {
        assert.equal(await errorOf(words), '', name);
        await assertWithinLimit(name);
      }
      await cluster.killAll();
      await cluster.startAll();
      const size = await cluster.client.command(['DBSIZE'], { deadlineMs: 120_000 });
      assert.deepEqual(size, keys);
      await assertWithinLimit('a restart');
    });
  }

  it('of a node with spare memory, whose scripts get their whole heap again and again', async (t) => {
    const node = await LimitedNode.start(t, undefined, 512 * MIB);
    await node.sendAll(2, 200, fillerOf);
    const source = "local t = {} for i = 1, 1200 do t[i] = ('x'):rep(1e5) .. i end return #t";
    await node.sendAll(1, 4, () => script(source));
    node.report('at the end');
  });
});

it('consumer groups that never acknowledge stay within the limit, and a worker drains the node', {
  skip,
}, async (t) => {
  const node = await LimitedNode.start(t, undefined, 256 * MIB);
  const [entries, groups] = [50_000, 100];
  const add = "for i = 1, 1000 do redis.call('XADD', 's', '*', 'f', ('v'):rep(100)) end";
  await node.sendAll(1, entries / 1000, () => script(add));
  await node.sendAll(1, groups + 1, (i) => ['XGROUP', 'CREATE', 's', `g${i}`, '0']);
  await node.send(2, fillerOf);
  for (let group = 1; group <= groups; group++) {
    const read = ['XREADGROUP', 'GROUP', `g${group}`, 'c', 'COUNT', '1000', 'STREAMS', 's', '>'];
    const reads = await node.send(1, (i) => (i < entries / 1000 ? read : null));
    assert.ok(reads < entries / 1000, `group ${group} was never refused`);
  }
  node.report('after the careless groups');
  const work = `local found = redis.call('XREADGROUP', 'GROUP', 'g0', 'w', 'COUNT', 500, 'STREAMS', 's', '>')
    for _, entry in ipairs(found[1][2]) do redis.call('XACKDEL', 's', 'g0', 'IDS', 1, entry[1]) end`;
  await node.sendAll(1, entries / 500, () => ['EVAL', work, '0']);
  assert.equal(await node.ask('XLEN', 's'), '0');
  node.report('at the end');
});
