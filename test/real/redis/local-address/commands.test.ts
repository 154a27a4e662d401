import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../../src/api/index.ts';
import { ask, typeAt } from '../../../server/gateway/gateway-rig.ts';
import { Stopwatch } from '../../../stopwatch.ts';
import { missingTool } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { Operator } from '../../operator.ts';
import type { Program } from '../../program.ts';
import { nodeBehind } from '../haproxy.ts';
import { press, startLocalCluster } from './local-cluster.ts';

const NAMES = ['n1', 'n2', 'n3'];
const withRedisCli = { skip: missingTool('redis-cli') };

describe('the address of dkvs cluster serves', () => {
  let operator: Operator;
  let cluster: Program;
  let page: URL;
  let url: URL;

  before(async () => {
    operator = await Operator.create();
    ({ cluster, page, url } = await startLocalCluster(operator));
  });
  after(() => operator.close());

  const dial = () => createConnection(Number(url.port), url.hostname).on('error', () => {});
  const type = (...lines: readonly string[]) => typeAt(dial(), ...lines);

  it('typed lines of a client that ends its side, as nc -N does', async () => {
    const replies = await text(dial().end('SET a "b c"\n\nget a\nHELP\n'));
    assert.match(replies, /^\+OK\r\n\$3\r\nb c\r\n[^-]/);
  });

  it('ONCE, across connections', async () => {
    const session = (await type('ONCE OPEN')).split(/[ +:]/).at(-1);
    for (const number of [1, 1, 2])
      assert.equal(await type(`ONCE ${session} ${number} INCR once`), `:${number}`);
  });

  it('WAIT', async () => assert.equal(await type('INCR waited', 'WAIT 2 0'), ':1 :2'));

  it('CLIENT UNBLOCK with the result of CLIENT ID', async () => {
    const worker = dial();
    const id = (await ask(worker, 'CLIENT ID')).slice(1);
    const popped = ask(worker, 'BLPOP jobs 0');
    await until(
      async () => (await type(`CLIENT UNBLOCK ${id} ERROR`)) === ':1',
      () => 'the pop',
    );
    assert.match(await popped, /^-UNBLOCKED/);
  });

  for (const line of ['PING', 'SUBSCRIBE news', 'ONCE OPEN']) {
    it(`CLIENT LIST and KILL for a client that has sent ${line}`, async () => {
      const client = dial();
      const id = (await ask(client, 'CLIENT ID')).slice(1);
      await ask(client, line);
      assert.equal((await type('CLIENT LIST')).split(`id=${id} `).length, 2);
      assert.equal(await type(`CLIENT KILL ID ${id}`), ':1');
      await until(
        () => client.closed,
        () => 'the close',
      );
    });
  }

  it('users, and closes the connection of a deleted user', async () => {
    assert.equal(await type('ACL SETUSER app on >secret ~app:* +incr'), '+OK');
    const client = dial();
    assert.equal(await ask(client, 'AUTH app secret'), '+OK');
    assert.equal(await ask(client, 'INCR app:n'), ':1');
    assert.match(await ask(client, 'INCR other'), /^-NOPERM/);
    assert.equal(await type('ACL DELUSER app'), ':1');
    await until(
      () => client.closed,
      () => 'the close',
    );
  });

  it('redis-cli --pipe', withRedisCli, async () => {
    writeFileSync(join(operator.directory, 'lines'), 'INCR piped\r\n'.repeat(5000));
    const output = await operator.run(`redis-cli -p ${url.port} --pipe < lines`);
    assert.match(output, /errors: 0, replies: 5000/);
    assert.equal(await type('INCR piped'), ':5001');
  });

  it('the library and the command line', async (t) => {
    const db = connect(url.href, { timeout: '2m' });
    t.after(() => db.close());
    const messages = await db.subscribe('greetings');
    await db.publish('greetings', 'hello');
    const { value } = await messages[Symbol.asyncIterator]().next();
    assert.match(JSON.stringify(value), /hello/);
    await db.set('greeting', 'hello');
    for (const [line, output] of [
      ['get greeting', /hello/],
      ['status', /n1 .* leader.*n2 .* follower/s],
      ['export', /greeting/],
    ] as const)
      assert.match(await operator.run(`dkvs ${line} --connect ${url}`), output);
  });

  it("the README's counter, while each node in turn is cut off", withRedisCli, async () => {
    const counter = operator.type(`exec redis-cli -p ${url.port} -r -1 -i 0.02 incr visits`);
    const lines = () => counter.output.split('\n').slice(0, -1);
    const counts = () => counter.prints(new RegExp(`^${lines().length + 20}$`, 'm'));
    const isWhole = async () =>
      (await operator.run(`dkvs status --connect ${url}`)).match(/ ok$/gm)?.length === 3;
    await counts();
    for (const left = new Set(NAMES); left.size > 0;) {
      const name = [await nodeBehind(url.host), ...left].find((one) => left.has(one))!;
      left.delete(name);
      await press(page, 'cut-off', name);
      await counts();
      await press(page, 'connect', name);
      await until(isWhole, () => `${name} to return`);
    }
    await counts();
    await counter.end('SIGKILL');
    assert.equal(
      lines().find((line, at) => line !== `${at + 1}`),
      undefined,
    );
  });

  it("until Ctrl-C, which waiting clients and an open transaction don't hold up", async () => {
    dial().resume().write('BLPOP jobs 0\r\n');
    await once(dial(), 'connect');
    await ask(dial(), 'SUBSCRIBE news');
    assert.equal(await ask(dial(), 'WATCH a'), '+OK');
    const stopwatch = new Stopwatch();
    assert.equal(await cluster.end('SIGINT'), 0);
    stopwatch.stopWithin(3000);
  });
});
