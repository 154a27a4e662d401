import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { TOO_MANY_CLIENTS } from '../../../src/protocol/errors.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { PROBE } from '../../gateway/probe.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { dkvsStatus } from '../health/reports.ts';
import { reservePorts } from '../ports.ts';
import { production } from '../profile.ts';
import { DKVS } from '../program.ts';

const LIMIT = 60;
const GREETING = 'GATEWAY TRUNK 1 name 1';
const flags = [`--max-clients=${LIMIT}`];
/** Besides the 320 reserved files, it may open one for each client. */
const LIMITED = ['sh', '-c', `ulimit -n ${320 + LIMIT}; exec "$0" "$@"`, ...DKVS] as const;

async function ask(socket: Socket, line: string): Promise<string> {
  socket.write(encodeRequest(line.split(' ')));
  return `${(await once(socket, 'data'))[0]}`.trimEnd();
}

test('a leak and connections without a login lock nobody out, and timeout ends the leak', async (t) => {
  const ports = await reservePorts();
  const sockets: Socket[] = [];
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    ports.release();
  });
  const open = (endpoint: Endpoint): Socket => {
    sockets.push(endpoint.open().on('error', () => {}));
    return sockets.at(-1)!;
  };
  /** @returns null if the connection is refused */
  const logIn = async (endpoint: Endpoint): Promise<Socket | null> => {
    const socket = open(endpoint);
    const reply = await ask(socket, `AUTH ${endpoint.login!.username} ${endpoint.login!.password}`);
    if (reply === `-${TOO_MANY_CLIENTS}`) return null;
    assert.equal(reply, '+OK');
    return socket;
  };
  const place = (endpoint: Endpoint) =>
    until(
      () => logIn(endpoint),
      () => `a place at port ${endpoint.port}`,
    );

  await withCluster({ profile: production(), flags: () => flags }, async (cluster) => {
    await cluster.levelRaised();
    await cluster.startGateway({ flags, dkvs: LIMITED });
    await cluster.startGateway({ flags, port: ports.first });
    const [careless, polite] = [cluster.atGateway(), cluster.atGateway('app', ports.first)];
    const leader = cluster.atNode(await cluster.leader());

    const leaked: Socket[] = [];
    for (let i = 0; i < LIMIT; i++) leaked.push((await logIn(careless))!);
    assert.ok(!leaked.includes(null!));
    assert.equal(await logIn(careless), null);
    const [subscriber, worker] = [(await logIn(polite))!, (await logIn(polite))!];
    await ask(subscriber, 'SUBSCRIBE news');
    const job = ask(worker, 'BLPOP jobs 0');
    assert.equal((await dkvsStatus(cluster, ...cluster.cliFlags)).code, 0);

    for (const [endpoint, line] of [
      [leader, PROBE.join(' ')],
      [leader, GREETING],
      [polite, PROBE.join(' ')],
    ] as const) {
      for (let i = 0; i < 2 * LIMIT; i++) await ask(open(endpoint), line);
      leaked.push(await place(endpoint));
    }
    for (const socket of leaked) assert.match(await ask(socket, 'INCR n'), /^:/);

    assert.equal(
      await ask(await place(cluster.atGateway('admin', ports.first)), 'CONFIG SET timeout 2'),
      '+OK',
    );
    await until(
      () => leaked.every(({ destroyed }) => destroyed),
      () => 'the end of the idle connections',
    );
    const message = once(subscriber, 'data');
    assert.equal(await ask(await place(careless), 'RPUSH jobs a'), ':1');
    assert.equal(await ask(await place(careless), 'PUBLISH news b'), ':1');
    assert.match(`${await job} ${await message}`, /jobs.*a .*news.*b/s);
  });
});
