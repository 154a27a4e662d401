import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PeerAddresses } from '../../../src/replica/peers/peer-addresses.ts';

describe('where a peer may be', () => {
  const known = { host: 'a', port: 1 };

  it('is where the log and the command line say, in turn', () => {
    const places = new PeerAddresses(known, { host: 'b', port: 1 });
    const tried = [0, 1, 2].map(() => {
      const { host } = places.current;
      places.tryNext();
      return host;
    });
    assert.deepEqual(tried, ['a', 'b', 'a']);
  });

  it('is where the peer itself says, before anything else', () => {
    const places = new PeerAddresses(known, { host: 'b', port: 1 });
    places.heard({ host: 'c', port: 1 });
    const tried = [0, 1, 2].map(() => {
      const { host } = places.current;
      places.tryNext();
      return host;
    });
    assert.deepEqual(tried, ['c', 'a', 'b']);
    places.heard({ host: 'b', port: 1 });
    assert.equal(places.current.host, 'b');
    places.heard({ host: 'd', port: 1 });
    assert.equal(places.current.host, 'd');
  });

  it('is one place if both agree, or the command line says nothing', () => {
    for (const given of [null, { ...known }]) {
      const places = new PeerAddresses(known, given);
      places.tryNext();
      assert.equal(places.current, known);
    }
  });
});
