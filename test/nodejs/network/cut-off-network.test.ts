import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { CutOffNetwork } from '../../../src/nodejs/network/cut-off-network.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import type { Network } from '../../../src/platform/network.ts';
import { networkConformance, Recorder } from '../../conformance/network.ts';
import { pass, until } from '../host.ts';
import { tap } from './tap.ts';

const fail = (error: Error) => assert.fail(error);
const cuttable = () => new CutOffNetwork(0, fail);

networkConformance('node that can be cut off', {
  server: cuttable(),
  client: cuttable(),
  serverHost: '127.0.0.1',
  // TCP has no broadcasts, so the kernel reports ENETUNREACH.
  unreachable: { host: '255.255.255.255', port: 9 },
  until,
  pass,
  tap,
});

/** Two ends of one connection. */
async function connected(server: Network, client: Network) {
  const [there, here] = [new Recorder(), new Recorder()];
  let isListening = false;
  const accept = (stream: Recorder['stream']) => {
    there.stream = stream;
    return there;
  };
  const listener = server.listen({ host: '127.0.0.1', port: 0 }, accept, () => {
    isListening = true;
  });
  await until(() => isListening, 'listening');
  here.stream = client.connect(listener.address, here);
  await until(() => here.opened === 1 && there.stream !== undefined, 'a connection');
  return { there, here, listener };
}

const received = ({ chunks }: Recorder) => Buffer.concat(chunks).toString();

describe('a node that is cut off', () => {
  it('exchanges no byte with other members, and then connects again', async () => {
    const network = cuttable();
    const { there, here, listener } = await connected(new NodeNetwork(fail), network);
    here.stream.write(Buffer.from('before'));
    await until(() => received(there) === 'before', 'the first bytes');
    network.setCutOff(true);
    here.stream.write(Buffer.from('lost'));
    there.stream.write(Buffer.from('lost'));
    await pass(50);
    assert.deepEqual(
      [received(there), received(here), there.closed, here.closed],
      ['before', '', [], []],
    );
    network.setCutOff(false);
    await until(() => there.closed.length === 1 && here.closed.length === 1, 'the end');
    listener.close();
  });

  it('still answers clients', async () => {
    const network = new CutOffNetwork(1, fail);
    const { there, here, listener } = await connected(network, new NodeNetwork(fail));
    network.setCutOff(true);
    here.stream.write(Buffer.from('PING'));
    await until(() => received(there) === 'PING', 'the command');
    here.stream.destroy();
    await until(() => there.closed.length === 1, 'the end');
    listener.close();
  });
});
