import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';
import { STEADY_MS } from '../timing.ts';

for (const [way, reason] of [
  ['the printed commands', 'on request'],
  ['signals', 'by SIGKILL'],
] as const) {
  test(`${way} kill the leader of dkvs cluster and restart it, with its data`, async (t) => {
    const operator = await Operator.create();
    t.after(() => operator.close());
    const dkvs = (line: string, node: number) =>
      operator.run(`dkvs ${line} --connect ${operator.address(node)}`);
    const cluster = operator.type(
      `export DKVS_ELECTION_TIMEOUT=${STEADY_MS}ms
    dkvs cluster --port ${operator.address(0).split(':')[1]} --gateway-port off`,
    );
    async function runPrinted(command: RegExp): Promise<void> {
      await cluster.prints(command);
      await operator.run(command.exec(cluster.stdout)![1]!);
    }
    async function kill(): Promise<void> {
      if (way !== 'signals') return await runPrinted(/kill the leader: (.*)\n/);
      const [, pid] = /process_id:(\d+)/.exec(await dkvs('info server', 0))!;
      process.kill(Number(pid), 'SIGKILL');
    }
    async function restart(): Promise<void> {
      if (way === 'signals') cluster.process.kill('SIGUSR2');
      else await runPrinted(/To restart it, run: (.*)\n/);
    }
    await cluster.prints(/Ctrl-C/);
    await dkvs('set greeting hello', 0);
    await kill();
    await cluster.prints(new RegExp(`n1 has ended: killed ${reason}.*n[23] +\\S+ +leader`, 's'));
    assert.match(await dkvs('getset greeting again', 1), /hello/);
    await restart();
    await cluster.prints(/n1 has ended.*n1 +\S+ +follower/s);
    // A repetition must not end the cluster.
    await restart();
    await until(
      async () => /again/.test(await dkvs('mget greeting --reads stale', 0)),
      () => 'n1 to catch up',
    );
    assert.ok(!cluster.hasEnded);
    assert.doesNotMatch(cluster.stdout, /signal|kill -/);
  });
}
