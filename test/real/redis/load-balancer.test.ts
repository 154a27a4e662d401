import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss, missingTool, pythonWithRedis } from '../../tools.ts';
import { until } from '../../until.ts';
import { startGateway } from '../gateway/gateway-program.ts';
import { Operator } from '../operator.ts';
import { Program } from '../program.ts';
import { STEADY_MS } from '../timing.ts';
import { haproxyConfig, nodeBehind } from './haproxy.ts';

const PACKAGES = join(ROOT, 'build', 'packages');
const python = pythonWithRedis();
const skip =
  missingTool('haproxy') ||
  (python === null && mayMiss('python3-redis', 'redis-py is not installed')) ||
  (!existsSync(join(PACKAGES, 'node_modules', '@valkey')) &&
    mayMiss('bullmq', 'npm run packages -- --install was not run'));

/** Does what test/packages/plain-url.mjs does. */
const REDIS_PY = `
import sys, redis
client = redis.from_url(sys.argv[1], decode_responses=True)
for line in sys.stdin:
    value = line.strip()
    try:
        client.mset({"a": value, "s": value})
        assert client.mget("a", "s") == [value, value] and client.wait(1, 0) >= 1
    except redis.RedisError as error:
        value = f"failed: {error}"
    print(value, flush=True)
`;

/** Has a client write and read a value. @returns the value, or why that has failed */
async function use(client: Program, value: string): Promise<string> {
  client.stdout = '';
  client.process.stdin!.write(`${value}\n`);
  const answer = () => {
    assert.ok(!client.hasEnded, client.output);
    return new RegExp(`^(${value}|failed: .*)$`, 'm').exec(client.stdout)?.[0] ?? null;
  };
  return await until(answer, () => `${value} from ${client.process.spawnargs.at(-2)}`);
}

async function killEachLeader(t: TestContext, front: 'HAProxy' | 'the gateway'): Promise<void> {
  const operator = await Operator.create();
  const clients: Program[] = [];
  const numbers = [1, 2, 3];
  const admin = connect(
    numbers.map((n) => operator.address(n)),
    { timeout: '2m' },
  );
  t.after(async () => {
    admin.close();
    await Promise.all(clients.map((client) => client.end('SIGKILL')));
    await operator.close();
  });
  const members = numbers.map((n) => `n${n}=${operator.address(n)}`).join(',');
  const start = async (n: number) => {
    const http = operator.address(10 + n);
    const flags = `--cluster ${members} --follower standalone --election-timeout ${STEADY_MS}`;
    const node = await operator.serve(
      `dkvs serve --name n${n} --data n${n} --http ${http} ${flags}`,
    );
    const options = { headers: { connection: 'close' } };
    await until(
      async () => (await fetchWhole(`http://${http}/health/voter`, options)).ok,
      () => `n${n} to vote`,
    );
    return node;
  };
  const nodes = await Promise.all(numbers.map(start));
  const port = (n: number) => Number(operator.address(n).split(':')[1]);
  if (front === 'HAProxy') {
    const config = haproxyConfig(port(0), (n) => [port(n), port(10 + n)]);
    writeFileSync(join(operator.directory, 'haproxy.cfg'), config);
    await operator.type('exec haproxy -n 200 -f haproxy.cfg').listens(port(0));
  } else {
    const gateway = await startGateway(
      numbers.map((n) => operator.address(n)),
      port(0),
    );
    t.after(() => gateway.end('SIGKILL'));
  }
  const url = `redis://${operator.address(0)}`;
  assert.equal(await operator.run(`dkvs set greeting hello --connect ${url}`), 'OK\n');
  const reached = await Promise.all(numbers.map(() => nodeBehind(operator.address(0))));
  assert.equal(new Set(reached).size, 1, 'all connections of a machine reach the same node');

  const script = join(ROOT, 'test', 'packages', 'plain-url.mjs');
  for (const name of ['glide', 'ioredis', 'node-redis', 'bullmq'])
    clients.push(new Program([process.execPath, script, name, url], { cwd: PACKAGES }));
  clients.push(new Program([python!, '-c', REDIS_PY, url]));
  for (const client of clients) assert.equal(await use(client, 'first'), 'first');

  for (const n of numbers) {
    await admin.call('TRANSFER', `n${n}`);
    await nodes[n - 1]!.end('SIGKILL');
    // Behind HAProxy, a client may report its lost connection, but must then recover by itself.
    const goesOn = async (client: Program) => {
      const answer = await use(client, `after-${n}`);
      assert.doesNotMatch(answer, /MOVED|REDIRECT|READONLY|Assertion/i);
      if (front === 'the gateway') assert.equal(answer, `after-${n}`);
      return answer === `after-${n}`;
    };
    await Promise.all(
      clients.map((client) =>
        until(
          () => goesOn(client),
          () => client.output,
        ),
      ),
    );
    if (n < numbers.length) await start(n);
  }
}

for (const front of ['HAProxy', 'the gateway'] as const) {
  const name = `plain clients work behind ${front}, and go on after each node is killed as the leader`;
  test(name, { skip }, (t) => killEachLeader(t, front));
}
