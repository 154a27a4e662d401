import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { RespCounter } from '../../bench/load/resp-counter.ts';
import { warmUp } from '../../bench/load/warm-up.ts';
import type { Run } from '../../bench/replication/measure.ts';
import { reportOf } from '../../bench/replication/report.ts';
import { FLOOR, stepsOf, THREE_NODES } from '../../bench/replication/steps.ts';
import { nodes } from '../../bench/replication/systems.ts';
import { type BenchContext, flag } from '../../bench/runner/benchmark.ts';
import { connect } from '../../src/api/client.ts';
import { resolveSettings } from '../../src/nodejs/settings/settings.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { until } from '../until.ts';

describe('the benchmark of replication', () => {
  it('compares three nodes with the floor round by round', () => {
    const runsOf = (...rates: number[]): Run[] =>
      rates.map((perSecond) => ({
        perSecond,
        p50Ms: 100 / perSecond,
        p99Ms: 1,
        p999Ms: 1,
        cpuUs: 1,
        syncMs: null,
      }));
    const runs = new Map([
      [FLOOR, runsOf(100, 200, 400)],
      [THREE_NODES, runsOf(90, 50, 240)],
    ]);
    const { lines, results } = reportOf([{ clients: 1, pipeline: 1, runs }], {
      rounds: 3,
      seconds: 1,
      valueBytes: 1,
    });
    // The ratio of the medians would be 0.45.
    assert.match(lines.at(-1)!, /^1 client +0\.60 \(0\.25-0\.90\)$/);
    // The chart's ranges need the figures of each round.
    const saved = '"p50MsByRound":[1,0.5,0.25],"perSecondByRound":[100,200,400]';
    assert.ok(JSON.stringify(results).includes(saved));
  });

  it('rejects an unknown step', () => {
    assert.deepEqual(stepsOf('floor,3'), [FLOOR, THREE_NODES]);
    assert.throws(() => stepsOf('3,4'), /unknown server 4/);
  });

  it('measures the leader that was warmed up, also after an election', {
    skip: slow,
  }, async (t) => {
    const port = await freePorts(3);
    const directory = mkdtempSync(join(tmpdir(), 'replication-'));
    const onEnd: BenchContext['onEnd'] = (end) => t.after(() => end());
    const running = await nodes(3).start({ directory, port, onEnd } as BenchContext, 1);
    const warm = await running.run(async (leader) => leader);
    const other = warm === port ? 'n2' : 'n1';
    const client = connect([`127.0.0.1:${warm}`]);
    t.after(() => client.close());
    const transfer = () => client.command(['TRANSFER', other]).catch(() => null);
    await until(transfer, () => `a transfer to ${other}`);
    assert.equal(await running.run(async (leader) => leader), warm);
  });

  it('imitates a disk whose sync takes at least 1 ms, and passes on errors', {
    skip: slow,
  }, async () => {
    const script = `
      const fs = require('node:fs');
      const sync = (file) => new Promise((resolve) => fs.fdatasync(file, resolve));
      const file = fs.openSync(process.argv[1], 'w');
      const alive = setInterval(() => {}, 1000);
      process.once('SIGUSR2', async () => {
        let leastMs = Infinity;
        for (let i = 0; i < 20; i++) {
          const sinceMs = performance.now();
          await sync(file);
          leastMs = Math.min(leastMs, performance.now() - sinceMs);
        }
        fs.closeSync(file);
        console.log(JSON.stringify({ leastMs, code: (await sync(2 ** 30)).code }));
        clearInterval(alive);
      });
      process.kill(process.pid, 'SIGUSR2');`;
    const preload = new URL('../../bench/replication/slow-disk.js', import.meta.url).href;
    const file = join(mkdtempSync(join(tmpdir(), 'slow-disk-')), 'file');
    const { stdout } = await promisify(execFile)(process.execPath, [
      '--import',
      preload,
      '-e',
      script,
      file,
    ]);
    const { leastMs, code } = JSON.parse(stdout);
    assert.ok(leastMs >= 0.99, `${leastMs} ms`);
    assert.equal(code, 'EBADF');
  });
});

describe('the warm-up of a server', { skip: slow }, () => {
  it('sends 10,000 commands one by one, whatever the shape of the load', async (t) => {
    let [connections, commands, chunks] = [0, 0, 0];
    const server = createServer({ noDelay: true }, (socket) => {
      connections++;
      const counter = new RespCounter(() => {
        commands++;
        socket.write('+OK\r\n');
      });
      socket.on('error', () => socket.destroy());
      socket.on('data', (chunk: Buffer) => {
        chunks++;
        counter.feed(chunk);
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => new Promise((resolve) => server.close(resolve)));
    const specs = [flag('quick', '')];
    const context = { onEnd() {}, settings: resolveSettings(specs, specs, new Map(), {}) };
    const { port } = server.address() as AddressInfo;
    await warmUp(context, { port, connections: 64, pipeline: 16, keys: 10, seconds: 0.001 });
    assert.deepEqual([connections, commands, chunks], [1, 10_000, 10_000]);
  });
});
