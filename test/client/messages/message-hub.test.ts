import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseAddress } from '../../../src/client/address.ts';
import { type Listener, MessageHub } from '../../../src/client/messages/message-hub.ts';
import { Nodes } from '../../../src/client/nodes/nodes.ts';
import { FakeCluster, type Script } from '../fake-cluster.ts';

const listener: Listener = {
  name: 'news',
  isPattern: false,
  message: () => {},
  gap: () => {},
  ended: () => {},
};

const accepts: Script = ([name]) =>
  name === 'SUBSCRIBE' ? '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n' : ':0\r\n';

/** The answer of a node that isn't asked to subscribe before it has answered a read. */
const reads =
  (answer: string): Script =>
  (args, time) =>
    args[0] === 'READS' ? answer : accepts(args, time);

/** @returns the nodes that got the subscription */
async function subscribe(...answers: string[]): Promise<readonly number[]> {
  const cluster = new FakeCluster();
  const nodes = answers.map((answer, i) => cluster.node(i + 1, reads(answer)));
  const addresses = nodes.map((_, i) => parseAddress(`127.0.0.1:${i + 1}`)!);
  const hub = new MessageHub(cluster, new Nodes(cluster, 400, addresses, null));
  const added = hub.add(listener, 60_000);
  await cluster.run(20_000);
  hub.close();
  await added;
  return nodes.flatMap(({ received }, i) => (received.includes('SUBSCRIBE news') ? [i + 1] : []));
}

describe('a subscription', () => {
  it('begins at a node that has caught up, so that no message comes again', async () => {
    assert.deepEqual(await subscribe('*2\r\n$1\r\n0\r\n*0\r\n', ':0\r\n'), [1]);
    assert.deepEqual(await subscribe('-CLUSTERDOWN no leader\r\n', ':0\r\n'), [2]);
  });

  it('goes on waiting for a slow reader at the next node', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, accepts);
    const hub = new MessageHub(
      cluster,
      new Nodes(cluster, 400, [parseAddress('127.0.0.1:1')!], null),
    );
    const added = hub.add(listener, 60_000);
    await cluster.run(1000);
    await added;
    // The second connection asks whether the node has a leader.
    const arePaused = () => [...node.streams].map(({ isPaused }) => isPaused);
    hub.pause(listener);
    assert.deepEqual(arePaused(), [true, false]);
    for (const stream of node.streams) stream.close('closed');
    await cluster.run(3000);
    assert.deepEqual(arePaused(), [true, false]);
    hub.resume(listener);
    assert.deepEqual(arePaused(), [false, false]);
    hub.close();
  });

  it('needs no right to read', async () => {
    assert.deepEqual(await subscribe('-NOPERM no right to this key\r\n'), [1]);
  });
});
