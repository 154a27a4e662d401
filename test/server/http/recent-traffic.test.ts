import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NodeStatus } from '../../../src/client/nodes/node-status.ts';
import { RecentTraffic } from '../../../src/server/http/recent-traffic.ts';

const latency = { p50Ms: 1, p99Ms: 3 };
const status = (commands: number, fsyncs: number, fsyncMs: number) =>
  new NodeStatus({ commands, errors: commands / 10, fsyncs, fsyncMs, latency });

describe('the traffic of the last second', () => {
  it('is the difference of the counters', () => {
    const traffic = new RecentTraffic();
    assert.equal(traffic.add(status(1000, 10, 5), 0), null, 'unknown');
    for (let i = 1; i < 50; i++) traffic.add(status(1000 + 40 * i, 10 + i, 5 + 2 * i), 40 * i);
    assert.deepEqual(traffic.add(status(3000, 60, 105), 2000), {
      commandsPerSecond: 1000,
      errorsPerSecond: 100,
      ...latency,
      fsyncsPerSecond: 25,
      fsyncMs: 2,
    });
  });

  it('is nothing for an idle node, and begins again after a restart', () => {
    const traffic = new RecentTraffic();
    traffic.add(status(1000, 10, 5), 0);
    const idle = traffic.add(status(1000, 10, 5), 1000);
    assert.deepEqual([idle?.commandsPerSecond, idle?.fsyncsPerSecond, idle?.fsyncMs], [0, 0, null]);
    assert.equal(traffic.add(status(0, 1, 1), 1040), null);
  });
});
