import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { isFollowerId } from '../../../src/kv/sessions/session-id.ts';
import { NEW_ID_MS } from '../../../src/protocol/session.ts';
import type { NodeOptions } from '../../../src/service/options.ts';
import { GREETED, limited, RequestHarness, wordsOf } from '../requests/harness.ts';

/** A follower that has completed the first write of session S1. */
function inSession(settings: Partial<NodeOptions> = {}): RequestHarness {
  const harness = new RequestHarness(settings);
  harness.forward('INCR a');
  harness.replies(':1');
  return harness;
}

describe("a follower's session", () => {
  test('numbers the writes of all clients, but not reads or wrapped commands', () => {
    const harness = inSession();
    for (const command of ['INCR b', 'GET b', 'PUBLISH c x', 'INCR c']) {
      harness.submit(command, harness.newClient());
    }
    const args = wordsOf('EXPLAIN INCR d');
    harness.submit('INCR d', harness.client, { session: null, level: null, args });
    harness.expectSent(
      'ONCE S1 2 ACK 1 INCR b',
      'GET b',
      'ONCE S1 3 ACK 1 PUBLISH c x',
      'ONCE S1 4 ACK 1 INCR c',
      'EXPLAIN INCR d',
    );
  });

  test('belongs to one user, and is named after the database and the user', () => {
    const harness = inSession();
    Object.assign(harness.services, { peerAuth: {} });
    const client = harness.newClient({ identity: { forEntry: { name: 'ann', version: 1 } } });
    client.settings.database = 12;
    harness.submit('INCR b', client);
    harness.expectSent('INDB 12 AS ann ONCE S2 1 ACK 0 INCR b');
    harness.replies('-NOSESSION why');
    harness.submit('INCR c');
    harness.expectSent('INDB 12 AS ann INCR b', 'ONCE S1 2 ACK 1 INCR c');
  });

  test('is replaced if the cluster does not know it', () => {
    const harness = inSession();
    harness.forward('INCR b');
    harness.replies('-NOSESSION why');
    harness.submit('INCR c');
    harness.expectSent('INCR b', 'ONCE S2 1 ACK 0 INCR c');
  });

  test('is replaced after five idle minutes', () => {
    const harness = inSession();
    for (const [ms, slot] of [
      [299_999, 'S1 2 ACK 1'],
      [299_999, 'S1 3 ACK 2'],
      [300_000, 'S2 1 ACK 0'],
    ] as const) {
      harness.pass(ms);
      harness.submit('INCR a');
      harness.expectSent(`ONCE ${slot} INCR a`);
      harness.replies(':1');
    }
  });

  test('is marked as that of a follower', () => {
    const [request] = new RequestHarness().forward('INCR a');
    assert.ok(isFollowerId(request!.sessionSlot!.session.idBytes));
  });

  for (const ageMs of [null, NEW_ID_MS + 1]) {
    test(`comes from the leader if the age of the node's state is ${ageMs}`, () => {
      const harness = behind(ageMs);
      harness.replies(`$32\r\n${'1'.repeat(32)}`);
      harness.expectSent('ONCE S1 1 ACK 0 INCR a', 'ONCE S1 2 ACK 0 INCR b');
    });
  }

  test('is asked for again on the next connection', () => {
    const harness = behind(null);
    harness.reconnect();
    harness.expectSent('ONCE OPEN');
  });

  test('is left out of one write if the leader refuses it', () => {
    const harness = behind(null);
    harness.replies('-NOAUTH why');
    harness.expectSent('INCR a', 'ONCE OPEN');
  });

  /** A node with a state of this age, at which two writes wait for a session. */
  function behind(ageMs: number | null): RequestHarness {
    const harness = new RequestHarness();
    harness.forward('GET a');
    harness.replies(':0');
    harness.view.stateAgeMs = ageMs;
    harness.submit('INCR a');
    harness.submit('INCR b');
    harness.expectSent('ONCE OPEN');
    return harness;
  }

  test('rests for a second if other sessions have used up the memory', () => {
    const harness = inSession();
    harness.forward('INCR b');
    harness.replies('-ONCEFULL why');
    harness.expectSent('INCR b');
    harness.pass(999);
    harness.submit('INCR c');
    harness.pass(1);
    harness.submit('INCR d');
    harness.expectSent('INCR c', 'ONCE S1 3 ACK 2 INCR d');
  });

  test('goes on at once if its own replies have used up the memory', () => {
    const harness = inSession();
    harness.forward('INCR b', 'INCR c');
    harness.replies(':1', '-ONCEFULL why');
    harness.submit('INCR d');
    harness.expectSent('INCR c', 'ONCE S1 4 ACK 3 INCR d');
  });

  test('holds writes back while the cluster could not store their replies', () => {
    const harness = inSession(
      limited({ sessions: { ...defaultLimits.sessions, sessionBytesMax: 1 } }),
    );
    harness.submit('INCR b');
    harness.submit('INCR c');
    harness.expectSent('ONCE S1 2 ACK 1 INCR b');
    harness.replies(':1');
    harness.expectSent('ONCE S1 3 ACK 2 INCR c');
  });
});

describe("a follower's handshake", () => {
  const peerAuth = { secret: bytesOf('secret'), nonce: () => bytesOf('nonce') };
  const SETTINGS = [
    'HELLO 3',
    'CLIENT SETINFO LIB-NAME dkvs-follower-n2',
    'CLUSTER MYID',
    'CLIENT CAPA redirect pairs nowait results fence',
  ];

  function dialing(settings: object = { peerAuth }, view: object = {}): RequestHarness {
    const harness = new RequestHarness(settings);
    Object.assign(harness.view, view);
    harness.submit('GET a');
    harness.handlers!.onOpen();
    return harness;
  }

  test('begins with a proof of membership if there is a peer secret', () => {
    dialing({}).expectSent(...SETTINGS);
    const harness = dialing();
    harness.expectSent('FORWARD nonce');
    harness.replies('$5\r\nother');
    const [proof, ...rest] = harness.takeSent();
    assert.match(proof!, /^FORWARD nonce ./s);
    assert.deepEqual(rest, SETTINGS);
    harness.replies('+OK', ...GREETED);
    harness.expectSent('GET a');
  });

  test('ends if the leader sends no nonce', () => {
    const harness = dialing();
    harness.replies('-ERR no secret');
    harness.expectSent('FORWARD nonce');
  });

  test('succeeds while one side does not know the id of the cluster yet', () => {
    const unknown = '0'.repeat(32);
    for (const [own, other] of [
      [unknown, 'b'.repeat(32)],
      ['b'.repeat(32), unknown],
    ]) {
      const harness = dialing({}, { clusterId: own });
      harness.replies(...GREETED.with(2, `$40\r\n${other}00000001`));
      harness.expectSent(...SETTINGS, 'GET a');
    }
  });
});
