import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../../src/api/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { askAll } from '../../../../src/client/members/member-reports.ts';
import type { NodeAction } from '../../../../src/page/live-cluster.ts';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss, missingTool } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { Operator } from '../../operator.ts';
import type { Program } from '../../program.ts';
import { nodeBehind } from '../haproxy.ts';
import { killGroup, missingPackage, PYTHON, startInGroup } from '../sentinel/programs.ts';
import { press, startLocalCluster } from './local-cluster.ts';

// Five clients with their default settings use the URL that `dkvs cluster` prints. Each counts without
// end, and prints a line for each number or error.

const PACKAGES = join(ROOT, 'build', 'packages');
const COUNT = join(ROOT, 'test', 'real', 'redis', 'local-address', 'count.mjs');
const NAMES = ['n1', 'n2', 'n3'];
const skip =
  missingTool('perl', 'redis-cli', 'sleep') ||
  missingPackage('python3-redis') ||
  (!existsSync(join(PACKAGES, 'node_modules', 'bullmq')) &&
    mayMiss('bullmq', 'npm run packages -- --install was not run'));

const REDIS_PY = `
import sys, time, redis
client = redis.from_url(sys.argv[1])
while True:
    try:
        print(client.incr(sys.argv[2]))
    except redis.ConnectionError as error:
        print("failed:", error)
    time.sleep(0.005)
`;
/** redis-cli exits when it loses its connection. */
const REDIS_CLI = 'while :; do redis-cli -u "$0" -r -1 -i 0.005 INCR "$1" 2>&1; sleep 0.1; done';

const linesOf = ({ stdout }: Program) => stdout.split('\n').slice(0, -1);
const numbersOf = (client: Program) => linesOf(client).map(Number).filter(Boolean);

describe('ordinary Redis programs at the address of dkvs cluster', { skip }, () => {
  let operator: Operator;
  let cluster: Program;
  let admin: Client;
  let addresses: readonly string[];
  let page: URL;
  let url: URL;
  let clients: readonly (readonly [name: string, client: Program])[] = [];

  before(async () => {
    operator = await Operator.create();
    addresses = NAMES.map((_, i) => operator.address(i));
    admin = connect(addresses);
    ({ cluster, page, url } = await startLocalCluster(operator));
    const commands = {
      ioredis: [process.execPath, COUNT],
      'node-redis': [process.execPath, COUNT],
      bullmq: [process.execPath, COUNT],
      'redis-py': [PYTHON, '-c', REDIS_PY],
      'redis-cli': ['sh', '-c', REDIS_CLI],
    } as const;
    clients = Object.entries(commands).map(([name, command]) => [
      name,
      startInGroup([...command, url.href, name], name === 'bullmq' ? PACKAGES : ROOT),
    ]);
    await allGoOn();
  });
  after(async () => {
    admin.close();
    await Promise.all(clients.map(([, client]) => killGroup(client)));
    await operator.close();
  });

  const act = (action: NodeAction, name: string) => press(page, action, name);

  /** Unlike the page's button, this looks like a crash to `dkvs cluster`. */
  async function killFromOutside(name: string): Promise<void> {
    const info = await operator.run(
      `redis-cli -u redis://${addresses[NAMES.indexOf(name)]} INFO server`,
    );
    process.kill(Number(/process_id:(\d+)/.exec(info)![1]), 'SIGKILL');
    await cluster.prints(new RegExp(`${name} has ended: killed by SIGKILL`));
  }

  /** Waits for more numbers from each client than can have been on their way. */
  async function allGoOn(): Promise<void> {
    const waits = clients.map(([name, client]) => {
      const wanted = numbersOf(client).length + 20;
      const goesOn = () => {
        assert.ok(!client.hasEnded, `${name} has exited`);
        return numbersOf(client).length >= wanted;
      };
      return until(goesOn, () => `${name} to go on`);
    });
    await Promise.all(waits);
  }

  /** Waits until all nodes name the same leader. */
  function leader(): Promise<string> {
    const agreed = async () => {
      const named = (await askAll(admin, addresses, 1000)).map(({ status }) => status?.leader);
      return new Set(named).size === 1 ? (named[0] ?? null) : null;
    };
    return until(agreed, () => 'a leader of all nodes');
  }

  function assertExact(): void {
    for (const [name, client] of clients) {
      const wrong = linesOf(client).find((line, i) => line !== `${i + 1}`);
      assert.equal(wrong, undefined, `${name} printed ${wrong}`);
    }
  }

  it('see no error at the first kill of the leader, and count exactly', async () => {
    const name = await leader();
    assert.equal(await nodeBehind(url.host), name);
    await act('kill', name);
    await allGoOn();
    await act('start', name);
    await allGoOn();
    assertExact();
  });

  for (const [situation, fault, repair] of [
    ['killed', 'kill', 'start'],
    ['frozen', 'freeze', 'continue'],
    ['cut off', 'cut-off', 'connect'],
  ] as const) {
    it(`go on while each node in turn is ${situation}`, async (t) => {
      for (const left = new Set(NAMES); left.size > 0;) {
        const [leading, serving] = [await leader(), await nodeBehind(url.host)];
        const name = [serving, leading, ...left].find((one) => left.has(one))!;
        left.delete(name);
        const startMs = performance.now();
        await (fault === 'kill' ? killFromOutside(name) : act(fault, name));
        await allGoOn();
        const tookMs = Math.round(performance.now() - startMs);
        t.diagnostic(`${name} ${situation}; ${leading} led, ${serving} served: ${tookMs} ms`);
        await act(repair, name);
      }
    });
  }

  it('have counted exactly through all faults, without an error', assertExact);
});
