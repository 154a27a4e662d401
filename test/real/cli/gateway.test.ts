import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { ask } from '../../server/gateway/gateway-rig.ts';
import { missingFile } from '../../tools.ts';
import { until } from '../../until.ts';
import { Operator } from '../operator.ts';
import type { Program } from '../program.ts';

const [NODE, GATEWAY] = [0, 1];
/** Well above Node's default backlog of 511. */
const BURST = 2000;

describe('the process of dkvs gateway', { skip: missingFile('/proc/self') }, () => {
  let operator: Operator;
  let node: Program;
  const sockets: Socket[] = [];

  beforeEach(async () => {
    operator = await Operator.create();
    node = await operator.serve(
      `dkvs serve --name n1 --cluster n1=${operator.address(NODE)} --data n1`,
    );
  });
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await operator.close();
  });

  const start = (before = '') =>
    operator.serve(
      `${before} dkvs gateway --connect ${operator.address(NODE)} --listen ${operator.address(GATEWAY)}`,
    );

  function dial(number = GATEWAY): Socket {
    sockets.push(connect(Number(operator.address(number).split(':')[1]), '127.0.0.1'));
    return sockets.at(-1)!.on('error', () => {});
  }

  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    it(`survives SIGHUP, and stops cleanly on ${signal} with waiting clients`, async () => {
      const gateway = await start();
      gateway.process.kill('SIGHUP');
      dial().resume().write('BLPOP jobs 0\r\n');
      assert.match(await ask(dial(), 'SUBSCRIBE news'), /subscribe/);
      assert.equal(await ask(dial(), 'INCR n'), ':1');
      assert.equal(await gateway.end(signal), 0);
      const events = gateway.stderr
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).event);
      assert.deepEqual(events.slice(-2), ['stopping', 'stopped']);
    });
  }

  for (const line of ['INCR n', 'SUBSCRIBE news']) {
    it(`takes only as many clients with ${line} as its open files allow`, async () => {
      const gateway = await start('ulimit -n 1400;');
      await gateway.prints(/Accepts at most \d+ clients/);
      const clientsMax = Number(/at most (\d+)/.exec(gateway.stderr)![1]);
      assert.equal(clientsMax, 1080);
      for (let count = 0; count < clientsMax; count++) {
        const client = dial();
        assert.equal(await ask(client, 'EXISTS none'), ':0');
        assert.match(await ask(client, line), /^[:*]/);
      }
      assert.match(await text(dial()), /^-ERR max number of clients/);
    });
  }

  it('and that of a node queue a burst of connections while they are paused', async (t) => {
    if (Number(readFileSync('/proc/sys/net/core/somaxconn', 'latin1')) < BURST)
      return t.skip('the system allows no such backlog');
    for (const [number, server] of [node, await start()].entries()) {
      server.process.kill('SIGSTOP');
      const burst = Array.from({ length: BURST }, () => dial(number));
      const count = () => burst.filter(({ readyState }) => readyState === 'open').length;
      await until(
        () => count() === BURST,
        () => `more than ${count()} connections`,
      );
      server.process.kill('SIGCONT');
      assert.equal(await ask(burst.at(-1)!, 'PING'), '+PONG');
    }
  });
});
