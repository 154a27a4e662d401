import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ClientInput } from '../../../src/service/connections/client-input.ts';
import { RefusalWindow } from '../../../src/service/requests/refusal-window.ts';
import { slow } from '../../amount.ts';
import { show, smallLimits, World } from '../../replica/world.ts';

const REFUSED_AFTER_MS = 1000;
/** Longer than a reply can cross a command. */
const BACKOFF_MS = 25;

/** A leader whose log stays full for a little longer than a command waits for room. */
function withFullLog(
  isOwnWrite: boolean,
  capability = 'ordered',
  clientPipelineBytesMax = smallLimits.clientPipelineBytesMax,
) {
  const limits = { ...smallLimits, uncommittedBytesMax: 1000, clientPipelineBytesMax };
  const world = new World(7, 3, limits);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const client = world.client(leader);
  client.ask('CLIENT', 'CAPA', 'redirect', capability);
  client.replies.length = 0;
  for (const node of world.followers) node.diskDelayMs = REFUSED_AFTER_MS + 200;
  (isOwnWrite ? client : world.client(leader)).send('SET', 'large', 'x'.repeat(1000));
  world.run(10);
  for (const node of world.followers) node.diskDelayMs = 0;
  /** The first word of each reply. */
  const replies = (count: number) => {
    world.until(() => client.replies.length === count);
    return client.replies.map((reply) => show(reply).split(' ')[0]);
  };
  return { world, client, replies };
}

describe('after a write of an ordered client was refused', () => {
  test('one that crosses the refusal on the network is refused too', () => {
    const { world, client, replies } = withFullLog(false);
    client.send('INCR', 'n');
    world.until(() => client.replies.length === 1);
    client.send('INCR', 'n');
    assert.deepEqual(replies(2), ['-TRYAGAIN', '-TRYAGAIN']);
  });

  test('later ones are refused while the refusal waits behind an earlier reply', () => {
    const { world, client, replies } = withFullLog(true);
    client.send('INCR', 'n');
    world.run(REFUSED_AFTER_MS + 100);
    assert.equal(client.replies.length, 0);
    client.send('INCR', 'n');
    assert.deepEqual(replies(3), ['+OK', '-TRYAGAIN', '-TRYAGAIN']);
  });

  test('those that were waiting in the input of the connection are refused', { skip: slow }, () => {
    const { client, replies } = withFullLog(true);
    const count = 4 * smallLimits.clientPipelineMax;
    for (let i = 0; i < count; i++) client.send('INCR', 'n');
    assert.deepEqual(replies(1 + count), ['+OK', ...Array(count).fill('-TRYAGAIN')]);
  });

  test('its retry succeeds', { skip: slow }, () => {
    const { world, client, replies } = withFullLog(false);
    client.send('INCR', 'n');
    world.until(() => client.replies.length === 1);
    world.run(25);
    client.send('INCR', 'n');
    assert.deepEqual(replies(2), ['-TRYAGAIN', ':1']);
  });

  test('its second retry succeeds even if each copy is long enough to pause the socket', () => {
    const { world, client, replies } = withFullLog(false, 'ordered', 500);
    const write = ['SET', 'long', 'x'.repeat(600)];
    for (const count of [1, 2]) {
      client.send(...write);
      world.until(() => client.replies.length === count);
      world.run(BACKOFF_MS);
    }
    client.send(...write);
    assert.deepEqual(replies(3), ['-TRYAGAIN', '-TRYAGAIN', '+OK']);
  });

  test('the retry also succeeds after a transaction whose reply the node puts together itself', () => {
    const { world, client, replies } = withFullLog(false);
    for (const words of ['MULTI', 'INCR n', 'CLIENT ID', 'EXEC']) client.send(...words.split(' '));
    assert.equal(replies(4)[3], '-TRYAGAIN');
    world.run(25);
    client.send('INCR', 'n');
    assert.equal(replies(5)[4], ':1');
  });
});

test('a refusal does not affect the later writes of other kinds of clients', () => {
  const { world, client, replies } = withFullLog(false, 'details');
  client.send('INCR', 'n');
  world.until(() => client.replies.length === 1);
  client.send('INCR', 'n');
  assert.deepEqual(replies(2), ['-TRYAGAIN', ':1']);
});

test('input that follows a pause counts as old, however late it is read', () => {
  const window = new RefusalWindow();
  const node = { limits: smallLimits, clients: { ledger: { takesRequest: () => true } } };
  const input = new ClientInput({ pause() {}, resume() {} } as never, node, window);
  window.received(10, false);
  input.enter('stopped');
  input.enter('parsing');
  input.push(Buffer.from('PING\r\n'), 1001, false);
  assert.equal(window.inputSinceMs, 10);
});
