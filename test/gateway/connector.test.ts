import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { Prng } from '../../src/base/prng.ts';
import { Connector } from '../../src/gateway/cluster/connector.ts';
import type { StreamHandlers } from '../../src/platform/network.ts';
import { ACCEPTED } from '../../src/protocol/trunk/greeting.ts';

/** How many signs of life a connector reports when its first trunk gets only this answer. */
function signsOfLife(answer: string): number {
  let signs = 0;
  let trunk: StreamHandlers | undefined;
  const network = {
    connect(_address: unknown, handlers: StreamHandlers) {
      trunk = handlers;
      return { write: () => true, destroy() {} };
    },
  };
  const dialer = { network, clock: { now: () => 0, soon() {} }, limits: { clientsBytesMax: 1e8 } };
  const owner = { address: { host: 'n1', port: 7001 }, heard: () => signs++ };
  new Connector(dialer as never, new Prng(1), owner as never).connect({ onClose() {} } as never);
  trunk!.onBytes(bytesOf(answer));
  return signs;
}

describe("a node's answer to a trunk's greeting", () => {
  test('is a sign of life if it accepts the trunk', () => {
    assert.equal(signsOfLife(ACCEPTED), 1);
  });

  test('is none while it is incomplete', () => {
    assert.equal(signsOfLife(ACCEPTED.slice(0, -1)), 0);
  });
});
