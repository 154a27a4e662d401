import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { after, describe, it } from 'node:test';
import { connect, UnavailableError } from '../../../src/api/client.ts';
import { PauseAwareClock } from '../../../src/nodejs/time/pause-aware-clock.ts';
import { slow } from '../../amount.ts';
import { clockConformance } from '../../conformance/clock.ts';
import { pass, until } from '../host.ts';

clockConformance('pause-aware', { clock: new PauseAwareClock(), until });

/** Holds up this process, as a long computation or a busy machine does. */
function holdUp(ms: number): void {
  const endMs = performance.now() + ms;
  while (performance.now() < endMs);
}

describe('the clock for deadlines', () => {
  it('stands still while the process is held up', { skip: slow }, async () => {
    const clock = new PauseAwareClock();
    const startMs = clock.now();
    let firedMs = 0;
    clock.timer(startMs + 400, () => {
      firedMs = clock.now();
    });
    const realMs = performance.now();
    await pass(1);
    for (let i = 0; i < 3; i++) {
      holdUp(500);
      await pass(1);
    }
    assert.equal(firedMs, 0, 'held up for longer than the timer');
    await until(() => firedMs > 0, 'the timer');
    assert.ok(firedMs - startMs >= 400);
    assert.ok(performance.now() - realMs > 1500);
  });

  it('goes on without timers, whatever the process does', async () => {
    const clock = new PauseAwareClock();
    const startMs = clock.now();
    holdUp(300);
    assert.ok(clock.now() - startMs >= 300);
  });
});

describe('a command of a client in a process that is held up', () => {
  const sockets: Socket[] = [];
  /** Accepts the greeting, and then answers PING alone. */
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('data', (chunk) => {
      const text = chunk.toString('latin1');
      for (const _ of text.matchAll(/CAPA/g)) socket.write('+OK\r\n');
      if (text.includes('MYID')) socket.write(`$40\r\n${'1'.repeat(40)}\r\n`);
      if (text.includes('HELLO')) socket.write('*0\r\n');
      if (text.includes('PING')) socket.write('+PONG\r\n');
    });
  });
  after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  it('gets the reply that has arrived meanwhile, and still has a deadline', {
    skip: slow,
  }, async () => {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as { port: number };
    const client = connect([`127.0.0.1:${port}`], { deadlineMs: 300 });
    const node = `127.0.0.1:${port}`;
    const answer = client.commandTo(node, ['PING']);
    holdUp(1000);
    assert.deepEqual(await answer, { kind: 'simple', text: 'PONG' });
    await assert.rejects(client.commandTo(node, ['GET', 'k']), UnavailableError);
    client.close();
  });
});
