import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { LiveNode } from '../../src/page/live-cluster.ts';
import { Tour } from '../../src/page/state/tour.ts';
import { calm, down, elected, election, node, replyTo } from './clusters.ts';

const FIRST = 'SET greeting hello';
const clusterOf = (...nodes: LiveNode[]) => ({ canAct: true, nodes });
const leader = (name: string) => node(name, { role: 'leader' });

function afterWrite(): Tour {
  const tour = new Tour();
  tour.replied(replyTo('set a 1'));
  assert.deepEqual(tour.follow(calm).offer, { node: 'n2', action: 'kill' });
  return tour;
}

describe('the tour', () => {
  it('leads through a failover, and waits for a read of the written key', () => {
    const tour = afterWrite();
    assert.equal(tour.follow(election).offer, null);
    tour.replied(replyTo('GET a', { outcome: 'unavailable' }));
    tour.replied(replyTo('GET b', { strings: ['1'] }));
    assert.equal(tour.follow(elected).offer, 'GET a');
    tour.replied(replyTo('GET a', { strings: ['1'] }));
    assert.deepEqual(tour.follow(elected).offer, { node: 'n2', action: 'start' });
    assert.equal(tour.follow(calm).offer, 'EXPLAIN SET greeting again');
  });

  it('promises nothing about a write that may not last', () => {
    for (const [line, outcome, offer] of [
      ['SET a', 'error', FIRST],
      ['SET a 1', 'unavailable', 'SET a 1'],
      ['SET a 1', 'unknown', 'SET a 1'],
      ['SET a 1 XX', 'ok', FIRST],
      ['SET a 1 PX 5', 'ok', FIRST],
    ] as const) {
      const tour = new Tour();
      tour.replied(replyTo(line, { outcome }));
      assert.equal(tour.follow(calm).offer, offer, line);
      tour.replied(replyTo('GET a'));
      assert.equal(tour.follow(calm).offer, FIRST, line);
    }
  });

  it('announces a kill only if another node can take over', () => {
    assert.match(new Tour().follow(calm).text, /then kill the leader/);
    const alone = { ...calm, nodes: calm.nodes.filter(({ role }) => role === 'leader') };
    assert.equal(new Tour().follow(alone).text, 'Write something:');
  });

  it('starts again if the value has changed', () => {
    for (const line of ['DEL b a', 'FLUSHALL', 'EXPLAIN SET a 2', 'GET a']) {
      const tour = afterWrite();
      tour.replied(replyTo(line));
      assert.equal(tour.follow(elected).offer, FIRST, line);
    }
  });

  it('takes neither a dead follower nor a transfer for a failover', () => {
    const tour = afterWrite();
    const reduced = clusterOf(down('n1', 'frozen'), leader('n2'), node('n3'));
    assert.deepEqual(tour.follow(reduced).offer, { node: 'n1', action: 'continue' });
    const moved = clusterOf(leader('n1'), node('n2'), node('n3'));
    assert.deepEqual(tour.follow(moved).offer, { node: 'n1', action: 'kill' });
  });

  it('restarts a single node', () => {
    const tour = afterWrite();
    assert.deepEqual(tour.follow(clusterOf(down('n2', 'stopped'))).offer, {
      node: 'n2',
      action: 'start',
    });
    assert.equal(tour.follow(clusterOf(leader('n2'))).offer, 'GET a');
  });
});
