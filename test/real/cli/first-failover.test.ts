import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';
import { STEADY_MS } from '../timing.ts';

for (const [way, kill, reason, restart] of [
  ['commands', /kill the leader: (.*)\n/, 'on request', /To restart it, run: (.*)\n/],
  ['signals', /(kill -9 .*)\n/, 'by SIGKILL', /(kill -USR2 .*)\n/],
] as const) {
  test(`the ${way} that dkvs cluster prints kill the leader and restart it, with its data`, async (t) => {
    const operator = await Operator.create();
    t.after(() => operator.close());
    const dkvs = (line: string, node: number) =>
      operator.run(`dkvs ${line} --connect ${operator.address(node)}`);
    const cluster = operator.type(
      `export DKVS_ELECTION_TIMEOUT=${STEADY_MS}ms
    dkvs cluster --port ${operator.address(0).split(':')[1]} --standalone-port off`,
    );
    async function runPrinted(command: RegExp): Promise<void> {
      await cluster.prints(command);
      await operator.run(command.exec(cluster.stdout)![1]!);
    }
    await cluster.prints(/Ctrl-C/);
    await dkvs('set greeting hello', 0);
    await runPrinted(kill);
    await cluster.prints(new RegExp(`n1 has ended: killed ${reason}.*n[23] +\\S+ +leader`, 's'));
    assert.match(await dkvs('getset greeting again', 1), /hello/);
    await runPrinted(restart);
    await cluster.prints(/n1 has ended.*n1 +\S+ +follower/s);
    // A repetition must not end the cluster.
    await runPrinted(restart);
    await until(
      async () => /again/.test(await dkvs('mget greeting --reads stale', 0)),
      () => 'n1 to catch up',
    );
    assert.ok(!cluster.hasEnded);
  });
}
