import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { LoneConnection } from '../lone-connection.ts';

test('a connection that gets no share of several turns in a row is not forgotten', () => {
  const waiting = new LoneConnection();
  const { connection } = waiting;
  // The first input of a connection is read ahead, even while its commands wait.
  connection.activity.received(defaultLimits.clientPipelineBytesMax, 0);
  connection.socket.onBytes(encodeRequest(['PING']));
  assert.equal(waiting.waits, 1);
  // The next turns come, and other clients have taken their whole share again.
  for (let turn = 2; turn <= 4; turn++) {
    connection.socket.resume();
    assert.equal(waiting.waits, turn);
    assert.equal(waiting.isPaused, true);
  }
  waiting.share = 10;
  connection.socket.resume();
  assert.equal(connection.activity.commands, 1);
  assert.equal(waiting.isPaused, false);
  assert.equal(waiting.waits, 4);
});
