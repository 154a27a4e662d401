import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as dial } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect } from '../../src/api/client.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import type { Loading } from '../../src/base/loading.ts';
import { askAll, whyNoLeader } from '../../src/client/members/member-reports.ts';
import { NodeNetwork } from '../../src/nodejs/network/network.ts';
import { NodeClock } from '../../src/nodejs/time/clock.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { showLoading } from '../../src/server/show-loading.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { until } from '../until.ts';

const host = '127.0.0.1';

test('a loading node opens its port late, and shows its progress to all but Redis clients', {
  skip: slow,
}, async (t) => {
  const port = await freePorts(1);
  const loaded = new AbortController();
  t.after(() => loaded.abort());
  function* loading(): Loading<string> {
    while (!loaded.signal.aborted) yield { part: 'snapshot', readBytes: 4e8, bytes: 1e9 };
    return 'the node';
  }
  let skippedMs = 0;
  const clock = new NodeClock();
  const now = clock.now.bind(clock);
  const startMs = now();
  // Until the test skips ahead, less than a second passes.
  clock.now = () => skippedMs + (skippedMs === 0 ? Math.min(now(), startMs + 1000) : now());
  const lines: string[] = [];
  const result = showLoading(loading(), {
    name: 'n1',
    clock,
    network: new NodeNetwork(assert.ifError),
    limits: defaultLimits,
    listenClients: { host, port },
    log: ({ message }) => lines.push(message),
  });
  assert.equal(
    await until(
      () => lines[0] ?? null,
      () => 'a line',
    ),
    'n1 is loading its snapshot: 40%',
  );

  await assert.rejects(once(dial(port, host), 'connect'), /ECONNREFUSED/);
  skippedMs = 6000;
  const ask = async (bytes: string) => text(dial(port, host).end(bytes)).catch(() => null);
  await until(
    () => ask('PING\r\n'),
    () => 'the port',
  );
  // A Redis client is disconnected without an answer, unless it shows that it knows DKVS.
  const encoded = (...words: string[]) => Buffer.from(encodeRequest(words)).toString();
  const plain = dial(port, host);
  plain.write(encoded('SENTINEL', 'MASTERS'));
  assert.equal(await text(plain), '');
  assert.match((await ask(encoded('CLIENT', 'CAPA', 'results')))!, /^-TRYAGAIN n1 is loading/);

  const address = `${host}:${port}`;
  for (const login of [{}, { user: 'app', password: 'secret' }]) {
    const client = connect([address], login);
    const reports = await askAll(client, [address], 5000).finally(() => client.close());
    assert.equal(reports[0]!.error, 'loading its snapshot: 40%');
    assert.equal(reports[0]!.status.phase, 'loading');
    assert.equal(whyNoLeader(reports), 'No node serves yet.');
  }

  const socket = dial(port, host);
  socket.write('PING\r\nAUTH a b\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n');
  const [replies] = await once(socket, 'data');
  assert.match(String(replies), /^(-TRYAGAIN n1 is loading its snapshot: 40%.*\r\n){3}$/);
  loaded.abort();
  await once(socket, 'close');
  assert.equal(await result, 'the node');
  await assert.rejects(once(dial(port, host), 'connect'), /ECONNREFUSED/);
});
