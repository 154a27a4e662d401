import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { error, type Reply } from '../../../src/base/replies/reply.ts';
import { scopeOf } from '../../../src/kv/commands/command.ts';
import { newSettings, type OuterCommand } from '../../../src/service/caller/client.ts';
import { reads } from '../../../src/service/commands/reads-command.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import type { Request, Route } from '../../../src/service/requests/request.ts';
import type { Router } from '../../../src/service/requests/router.ts';
import { limited, member, RequestHarness, textOf, wordsOf } from './harness.ts';

const ann = { identity: { forEntry: { name: 'ann', version: 1 }, refusalTo: () => null } };

describe('the route of a command', () => {
  const rows: readonly [what: string, FollowerMode, client: object, command: string, Route][] = [
    ['with a key', 'redirect', {}, 'GET a', 'redirect'],
    ['without a key', 'redirect', {}, 'DBSIZE', 'keyless'],
    ['at a proxy', 'proxy', {}, 'GET a', 'proxy'],
    [
      'of a client that asks for redirects',
      'proxy',
      { capabilities: { redirect: true } },
      'GET a',
      'redirect',
    ],
    [
      'of a client that cannot reach the leader',
      'proxy',
      { capabilities: { redirect: true, forward: true } },
      'GET a',
      'proxy',
    ],
    [
      'of that client at other followers',
      'redirect',
      { capabilities: { redirect: true, forward: true } },
      'DBSIZE',
      'redirect',
    ],
    ['of a user, without a peer secret', 'proxy', ann, 'GET a', 'redirect'],
  ];
  for (const [what, follower, client, command, route] of rows) {
    test(`${what} is ${route}`, () => {
      const harness = new RequestHarness({ follower });
      assert.equal(harness.submit(command, harness.newClient(client)).route, route);
    });
  }

  test('is not keyless inside another command, or on the leader', () => {
    const harness = new RequestHarness({ follower: 'redirect' });
    const outer = { session: null, level: null, args: [] };
    assert.equal(harness.submit('DBSIZE', harness.client, outer).route, 'redirect');
    harness.elect(2);
    assert.equal(harness.submit('DBSIZE').route, 'redirect');
  });
});

describe('with --reads stale, the level of a read', () => {
  const asks = { settings: { ...newSettings(), reads: 'stale' } };
  const rows: readonly [what: string, view: object, client: object, level: string][] = [
    ['on the leader', { role: 'leader' }, {}, 'stale'],
    ['on a leader that stops', { role: 'leader', phase: 'stopping' }, {}, 'stale'],
    ['on a follower that redirects', {}, {}, 'log'],
    ['after READS STALE', {}, asks, 'stale'],
    ['after READONLY', {}, { settings: { ...newSettings(), readonly: true } }, 'index'],
    ['on a follower that stops', { phase: 'stopping' }, asks, 'log'],
    ['after a pending write', {}, { ...asks, counts: { entries: 1 } }, 'log'],
    ['after WATCH', {}, { ...asks, transaction: { isGuarded: true } }, 'index'],
    ['after WATCH on a follower that redirects', {}, { transaction: { isGuarded: true } }, 'log'],
  ];
  for (const [what, view, client, level] of rows) {
    test(`${what} is ${level}`, () => {
      const harness = new RequestHarness({ follower: 'redirect', reads: 'stale' });
      Object.assign(harness.view, view);
      assert.equal((harness.parse('GET a', harness.newClient(client)) as Request).level, level);
    });
  }
});

test('a follower answers no read beside a write if it is wrapped, or of a client that reads stale', () => {
  const harness = new RequestHarness();
  const isPlain = (outer: OuterCommand | null) =>
    (harness.parse('GET a', harness.client, outer) as Request).traits.isPlainRead;
  assert.deepEqual(
    [isPlain(null), isPlain({ session: null, level: null, args: [] })],
    [true, false],
  );
  harness.client.settings.reads = 'stale';
  assert.equal(isPlain(null), false);
});

describe('the entry of a script', () => {
  const refused = { rejectedModes: { isSelectRefused: true } };
  const scopeIn = (harness: RequestHarness, command: string, client = harness.client) => {
    const { flushable, isSelectRefused } = scopeOf(
      harness.submit(command, client).record,
      ENTRY_HEADER_BYTES,
    );
    return [flushable, isSelectRefused];
  };

  test('names the databases that may be flushed', () => {
    const harness = new RequestHarness(limited({ flushableDatabases: 6 }));
    assert.deepEqual(scopeIn(harness, 'EVAL return 0'), [6, false]);
    assert.deepEqual(scopeIn(harness, `EVALSHA ${'a'.repeat(40)} 0`), [6, false]);
    assert.deepEqual(scopeIn(harness, 'INCR a'), [0, false]);
  });

  test('says that a SELECT was refused, also to the leader', () => {
    const harness = new RequestHarness();
    assert.deepEqual(scopeIn(harness, 'EVAL return 0', harness.newClient(refused)), [0, true]);
    assert.deepEqual(scopeIn(harness, 'GET a', harness.newClient(refused)), [0, false]);
    harness.open();
    harness.expectSent('INDB 0? ONCE S1 1 ACK 0 EVAL return 0', 'GET a');
  });
});

describe('the refusal of a command that is too new for the cluster', () => {
  const blockers = () =>
    [5, 5, null].map((featureLevel, i) => ({ member: member(i + 1), featureLevel }));

  test('says which members to upgrade or start, or else to try again', () => {
    const harness = new RequestHarness();
    harness.view.clusterLevel = 6; // stands for any level below the command's
    assert.match(textOf(harness.parse('LPOP a')), /^TRYAGAIN LPOP needs feature level 7, which/);
    harness.view.levelBlockers = blockers;
    assert.equal(
      textOf(harness.parse('LPOP a')),
      'ERR LPOP needs feature level 7: upgrade n1, n2, start n3',
    );
  });
});

describe('READS', () => {
  function run(harness: RequestHarness, command: string, fields: object = {}): Request | Reply {
    let submitted: Request | undefined;
    const submit: Router['submit'] = (request, spec, args) => {
      submitted = request;
      harness.router.submit(request, spec, args);
    };
    const client = harness.newClient({ dispatcher: { submit }, ...fields });
    const reply = reads(client, harness.services, wordsOf(command));
    harness.router.reads.run(harness.nowMs);
    return submitted ?? (reply as Reply);
  }

  test('rounds the age of the state up, and gives none if it is unknown', () => {
    const harness = new RequestHarness();
    harness.view.stateAgeMs = 1.2;
    harness.apply('SET a x');
    assert.equal(textOf(run(harness, 'READS STALE GET a')), 'x,2');
    assert.match(textOf(run(harness, 'READS STALE LLEN a')), /^WRONGTYPE[^,]*$/);
    harness.view.stateAgeMs = null;
    assert.equal(textOf(run(harness, 'READS')), 'log,null');
  });

  test('runs only known reads of keys that the user may run', () => {
    const harness = new RequestHarness();
    assert.match(textOf(run(harness, 'READS LOG NOTHING')), /^ERR unknown command/);
    assert.match(textOf(run(harness, 'READS LOG GETRANGE a x y')), /^ERR value is not an integer/);
    for (const command of ['READS LOG PING', 'READS LOG INCR a']) {
      assert.match(textOf(run(harness, command)), /^ERR READS can only run/);
    }
    const identity = { refusalTo: () => error('NOPERM') };
    assert.equal(textOf(run(harness, 'READS LOG GET a', { identity })), 'NOPERM');
  });

  test('is forwarded, except for a user', () => {
    const harness = new RequestHarness();
    Object.assign(harness.services, { peerAuth: {} });
    run(harness, 'READS LOG GET a');
    run(harness, 'READS LOG GET b', ann);
    harness.open();
    harness.expectSent('READS LOG GET a', 'AS ann GET b');
  });
});
