import { byteString } from '../../src/base/bytes/bytes.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { Pipe } from '../load/pipe.ts';
import { cpuMs, peakResidentBytes, processStats } from '../measure/processes.ts';
import { type Benchmark, count } from '../runner/benchmark.ts';
import { perSecond, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { dataBytesOf, guideBytes, mib, sendAll } from './one-node.ts';

const PATIENCE_MS = 30 * 60_000;
/** How many values are read at once. */
const READS = 100;

export const large: Benchmark = {
  name: 'memory large',
  summary: 'Does a node hold gigabytes through a snapshot and a restart?',
  options: [
    count('megabytes', 'MB', 'size of all values; the disk needs four times as much', 8000),
    count('value', 'BYTES', 'size of a value', 40_000),
  ],
  quick: { megabytes: '20' },
  examples: ['--megabytes 2000 --value 300000'],
  async run(context) {
    installNodeNative();
    const valueBytes = context.settings.count('value', 16, 500_000);
    const keys = Math.ceil((context.settings.count('megabytes', 1, 1e6) * 1e6) / valueBytes);
    const contentOf = (i: number) => ''.padEnd(valueBytes, `${i}.`);
    const cluster = await BenchCluster.start(context, { nodes: 1, startMs: PATIENCE_MS });
    const { name } = await cluster.steady();
    const steps: { title: string; seconds: number; cpuSeconds: number; peakBytes: number }[] = [];
    const step = async (title: string, task: () => Promise<unknown>) => {
      const [startMs, pidBefore] = [performance.now(), cluster.pidOf(name)];
      const beforeMs = cpuMs(processStats(pidBefore));
      await task();
      const pid = cluster.pidOf(name);
      const cpuSeconds = (cpuMs(processStats(pid)) - (pid === pidBefore ? beforeMs : 0)) / 1000;
      const seconds = (performance.now() - startMs) / 1000;
      steps.push({ title, seconds, cpuSeconds, peakBytes: peakResidentBytes(pid) });
      context.progress(`${title}: done`);
    };

    const pipe = await Pipe.open(cluster.portOf(name));
    await step('write', () =>
      sendAll(pipe, keys, (i) => `SET ${i} ${contentOf(i)}`).finally(() => pipe.close()),
    );
    await step('snapshot', () => cluster.takeSnapshot(name, PATIENCE_MS));
    await step('kill and restart', async () => {
      await cluster.supervisor.kill(name);
      await cluster.supervisor.start(name);
      await cluster.steady();
    });
    let wrong = 0;
    const check = async (i: number) => {
      const reply = await cluster.client.command(['GET', `${i}`], { deadlineMs: PATIENCE_MS });
      if (reply.kind !== 'bulk' || byteString(reply.bytes) !== contentOf(i)) wrong++;
    };
    await step('read all', async () => {
      for (let from = 0; from < keys; from += READS) {
        await Promise.all(
          Array.from({ length: Math.min(READS, keys - from) }, (_, i) => check(from + i)),
        );
      }
    });

    const dataBytes = await dataBytesOf(cluster);
    const isWithinGuide = steps.every(({ peakBytes }) => peakBytes <= guideBytes(dataBytes));
    const rows = steps.map((one) => [
      one.title,
      one.seconds.toFixed(1),
      one.cpuSeconds.toFixed(1),
      mib(one.peakBytes),
    ]);
    return {
      lines: [
        `one node, ${perSecond(keys)} values of ${perSecond(valueBytes)} bytes: ${mib(dataBytes)} MiB of data`,
        '',
        ...table(['', 'seconds', "node's CPU seconds", 'most resident, MiB'], rows),
        '',
        `${wrong} values are missing or differ`,
      ],
      results: { keys, dataBytes, steps, wrong },
      failures: [
        ...(wrong > 0 ? [`${wrong} values are missing or differ`] : []),
        ...(isWithinGuide ? [] : ['the node took more memory than the guide asks for']),
      ],
    };
  },
};
