import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes.ts';
import { LEVEL_WITH } from '../../../src/base/feature-level.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { isFollowerId, parseSessionId } from '../../../src/kv/sessions/session-id.ts';
import { NEW_ID_MS } from '../../../src/protocol/session.ts';
import type { NodeOptions } from '../../../src/service/options.ts';
import { GREETED, limited, Stage, wordsOf } from './stage.ts';

/** A follower that has completed the first write of session S1. */
function inSession(settings: Partial<NodeOptions> = {}): Stage {
  const stage = new Stage(settings);
  stage.forward('INCR a');
  stage.replies(':1');
  return stage;
}

describe("a follower's session", () => {
  test('numbers the writes of all clients, but not reads, PUBLISH or wrapped commands', () => {
    const stage = inSession();
    for (const command of ['INCR b', 'GET b', 'PUBLISH c x', 'INCR c']) {
      stage.submit(command, stage.newClient());
    }
    const args = wordsOf('EXPLAIN INCR d');
    stage.submit('INCR d', stage.client, { session: null, level: null, args });
    stage.expectSent(
      'ONCE S1 2 ACK 1 INCR b',
      'GET b',
      'PUBLISH c x',
      'ONCE S1 3 ACK 1 INCR c',
      'EXPLAIN INCR d',
    );
  });

  test('belongs to one user, and is named after the database and the user', () => {
    const stage = inSession();
    Object.assign(stage.services, { peerAuth: {} });
    const client = stage.newClient({ identity: { forEntry: { name: 'ann', version: 1 } } });
    client.profile.database = 12;
    stage.submit('INCR b', client);
    stage.expectSent('INDB 12 AS ann ONCE S2 1 ACK 0 INCR b');
    stage.replies('-NOSESSION why');
    stage.submit('INCR c');
    stage.expectSent('INDB 12 AS ann INCR b', 'ONCE S1 2 ACK 1 INCR c');
  });

  test('is replaced if the cluster does not know it', () => {
    const stage = inSession();
    stage.forward('INCR b');
    stage.replies('-NOSESSION why');
    stage.submit('INCR c');
    stage.expectSent('INCR b', 'ONCE S2 1 ACK 0 INCR c');
  });

  test('is replaced after five idle minutes', () => {
    const stage = inSession();
    for (const [ms, slot] of [
      [299_999, 'S1 2 ACK 1'],
      [299_999, 'S1 3 ACK 2'],
      [300_000, 'S2 1 ACK 0'],
    ] as const) {
      stage.pass(ms);
      stage.submit('INCR a');
      stage.expectSent(`ONCE ${slot} INCR a`);
      stage.replies(':1');
    }
  });

  test('is marked as that of a follower once the feature level allows it', () => {
    const stage = new Stage();
    const marks = [LEVEL_WITH.followerSessions, LEVEL_WITH.followerSessionIds].map((level) => {
      stage.view.clusterLevel = level;
      return isFollowerId(parseSessionId(stage.forward('INCR a')[0]!.sessionSlot!.session.id)!);
    });
    assert.deepEqual(marks, [false, true]);
  });

  test('is not opened by a node whose state is too old for a valid id', () => {
    const stage = new Stage();
    stage.forward('GET a');
    for (const ageMs of [null, NEW_ID_MS + 1, NEW_ID_MS]) {
      stage.view.stateAgeMs = ageMs;
      stage.submit('INCR a');
    }
    stage.expectSent('INCR a', 'INCR a', 'ONCE S1 1 ACK 0 INCR a');
  });

  test('rests for a second if other sessions have used up the memory', () => {
    const stage = inSession();
    stage.forward('INCR b');
    stage.replies('-ONCEFULL why');
    stage.expectSent('INCR b');
    stage.pass(999);
    stage.submit('INCR c');
    stage.pass(1);
    stage.submit('INCR d');
    stage.expectSent('INCR c', 'ONCE S1 3 ACK 2 INCR d');
  });

  test('goes on at once if its own replies have used up the memory', () => {
    const stage = inSession();
    stage.forward('INCR b', 'INCR c');
    stage.replies(':1', '-ONCEFULL why');
    stage.submit('INCR d');
    stage.expectSent('INCR c', 'ONCE S1 4 ACK 3 INCR d');
  });

  test('holds writes back while the cluster could not store their replies', () => {
    const stage = inSession(
      limited({ sessions: { ...defaultLimits.sessions, sessionBytesMax: 1 } }),
    );
    stage.submit('INCR b');
    stage.submit('INCR c');
    stage.expectSent('ONCE S1 2 ACK 1 INCR b');
    stage.replies(':1');
    stage.expectSent('ONCE S1 3 ACK 2 INCR c');
  });
});

describe("a follower's handshake", () => {
  const peerAuth = { secret: bytesOf('secret'), nonce: () => bytesOf('nonce') };
  const SETTINGS = [
    'HELLO 3',
    'CLIENT SETINFO LIB-NAME dkvs-follower-n2',
    'CLUSTER MYID',
    'CLIENT CAPA redirect pairs nowait results',
  ];

  function dialing(clusterLevel: number, view: object = {}): Stage {
    const stage = new Stage({ peerAuth });
    Object.assign(stage.view, { clusterLevel }, view);
    stage.submit('GET a');
    stage.handlers!.onOpen();
    return stage;
  }

  test('begins with a proof of membership once the cluster can have users', () => {
    dialing(LEVEL_WITH.users - 1).expectSent(...SETTINGS);
    const stage = dialing(LEVEL_WITH.users);
    stage.expectSent('FORWARD nonce');
    stage.replies('$5\r\nother');
    const [proof, ...rest] = stage.takeSent();
    assert.match(proof!, /^FORWARD nonce ./s);
    assert.deepEqual(rest, SETTINGS);
    stage.replies('+OK', ...GREETED);
    stage.expectSent('GET a');
  });

  test('ends if the leader sends no nonce', () => {
    const stage = dialing(LEVEL_WITH.users);
    stage.replies('-ERR no secret');
    stage.expectSent('FORWARD nonce');
  });

  test('succeeds while one side does not know the id of the cluster yet', () => {
    const unknown = '0'.repeat(32);
    for (const [own, other] of [
      [unknown, 'b'.repeat(32)],
      ['b'.repeat(32), unknown],
    ]) {
      const stage = dialing(1, { clusterId: own });
      stage.replies(...GREETED.with(2, `$40\r\n${other}00000001`));
      stage.expectSent(...SETTINGS, 'GET a');
    }
  });
});
