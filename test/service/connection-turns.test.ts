import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateMachine } from '../../src/kv/state-machine.ts';
import type { Stream } from '../../src/platform/network.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { ClientConnection } from '../../src/service/clients/client-connection.ts';
import type { Clients } from '../../src/service/clients/clients.ts';
import { CommandStats } from '../../src/service/timing/command-stats.ts';
import { smallLimits } from '../replica/world.ts';

/** A connection of a node whose turns have no share left for it until `share` is raised. */
class Waiting {
  share = 0;
  /** How often the connection has asked for a later turn. */
  waits = 0;
  isPaused = false;
  readonly connection: ClientConnection;

  constructor() {
    const clients: Partial<Clients> = {
      limits: smallLimits,
      fullLimits: smallLimits,
      limitNotices: { note() {} } as unknown as Clients['limitNotices'],
      machine: new StateMachine(),
      firstAdministrator: { isAwaited: false } as Clients['firstAdministrator'],
      stats: { commands: new CommandStats() } as Clients['stats'],
      now: () => 0,
      received: () => 0,
      spend: (commands) => {
        if (this.share <= 0) return false;
        this.share -= commands;
        return true;
      },
      processLater: () => {
        this.waits++;
      },
      flushLater: () => {},
      spoke: () => {},
      charge: () => {},
    };
    const stream: Partial<Stream> = {
      bufferedBytes: 0,
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
      },
    };
    const address = { host: 'h', port: 1 };
    this.connection = new ClientConnection(
      stream as Stream,
      clients as Clients,
      1,
      address,
      'cluster',
    );
  }
}

test('a connection that gets no share of several turns in a row is not forgotten', () => {
  const waiting = new Waiting();
  const { connection } = waiting;
  connection.onBytes(encodeRequest(['PING']));
  assert.equal(waiting.waits, 1);
  // The next turns come, and other clients have taken their whole share again.
  for (let turn = 2; turn <= 4; turn++) {
    connection.resume();
    assert.equal(waiting.waits, turn);
    assert.equal(waiting.isPaused, true);
  }
  waiting.share = 10;
  connection.resume();
  assert.equal(connection.commands, 1);
  assert.equal(waiting.isPaused, false);
  assert.equal(waiting.waits, 4);
});
