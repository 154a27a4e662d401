import assert from 'node:assert/strict';
import { after, describe } from 'node:test';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { NodeClock } from '../../../src/nodejs/time/clock.ts';
import { networkConformance } from '../../conformance/network.ts';
import { pass, until } from '../../nodejs/host.ts';
import { TrunkNetwork } from './trunk-network.ts';
import { TrunkWorld } from './trunk-world.ts';

{
  const { links, pass, until } = new TrunkWorld();
  networkConformance('links in a simulated trunk', {
    server: links,
    client: links,
    serverHost: 'node',
    unreachable: { host: 'missing', port: 9 },
    until,
    pass,
    // A link's bytes leave with those of its trunk, which has the signs of life.
    tap: null,
  });
}

describe('with real sockets', () => {
  const side = () => ({ network: new NodeNetwork(assert.fail), clock: new NodeClock() });
  const dialing = side();
  const connect = dialing.network.connect.bind(dialing.network);
  // A dial that is given up stands in for a host that doesn't answer.
  dialing.network.connect = (address, handlers) => {
    const stream = connect(address, handlers);
    if (address.port === 0) stream.destroy();
    return stream;
  };
  const links = new TrunkNetwork(dialing, side());
  after(async () => {
    links.close();
    await pass(5);
  });
  networkConformance('links in a trunk', {
    server: links,
    client: links,
    serverHost: '127.0.0.1',
    unreachable: { host: '127.0.0.1', port: 0 },
    until,
    pass,
    tap: null,
  });
});
