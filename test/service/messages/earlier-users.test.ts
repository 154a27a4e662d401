import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NEW_USER } from '../../../src/kv/access/user.ts';
import { FORGOTTEN } from '../../../src/protocol/deliveries.ts';
import { GATEWAY_CLIENT_ID_MIN } from '../../../src/protocol/gateway.ts';
import { EarlierUsers } from '../../../src/service/messages/earlier-users.ts';
import { PROBE } from '../../gateway/probe.ts';
import { show, World } from '../../replica/world.ts';

/** What `eve` gets when she asks for all messages since before `secret`, whose user has changed since. */
function replayed(before: string | null, after: string, subscription: string): string {
  const world = new World(1, 1);
  world.startAll();
  const node = world.elect();
  const admin = world.client(node);
  const run = (line: string) => assert.doesNotMatch(admin.ask(...line.split(' ')), /^-/, line);
  run('CONFIG SET notify-keyspace-events KEA');
  if (before !== null) run(`ACL SETUSER eve on nopass +@all ${before}`);
  const position = node.machine.lastApplied;
  for (const line of ['PUBLISH news secret', 'SET secret 1', `ACL SETUSER eve ${after}`]) run(line);
  const link = world.client(node);
  const { cluster } = JSON.parse(link.ask(...PROBE).slice(1));
  link.ask('GATEWAY', 'ATTACH', cluster, `${GATEWAY_CLIENT_ID_MIN}`, 'commands');
  assert.equal(link.ask('AUTH', 'eve', 'pw'), '+OK');
  assert.equal(link.ask('GATEWAY', 'RESUBSCRIBE', ...subscription.split(' ')), '+OK');
  link.replies.length = 0;
  link.send('GATEWAY', 'REPLAY', `${position}`);
  world.run(100);
  return link.replies.map(show).join();
}

const EVENTS = 'PSUBSCRIBE __keyevent@0__:*';

describe('a replay of messages', () => {
  for (const [who, before, after, subscription] of [
    ['is new', null, 'on nopass +@all &news', 'SUBSCRIBE news'],
    ['has gained the channel', '&other', '&news', 'SUBSCRIBE news'],
    ['has gained the pattern', '&news', '&n*', 'PSUBSCRIBE n*'],
    ['has gained the command', '&news -subscribe', '+subscribe', 'SUBSCRIBE news'],
    ['was off', '&news off', 'on', 'SUBSCRIBE news'],
    ['has gained the keys of its events', 'allchannels ~a:*', '~s*', EVENTS],
  ] as const) {
    it(`is refused to a user that ${who}`, () => {
      assert.equal(replayed(before, after, subscription), `-${FORGOTTEN}`);
    });
  }

  for (const [what, before, after, subscription] of [
    ['a different channel', '&news', '&other', 'SUBSCRIBE news'],
    ['keys', '&news', 'allkeys', 'SUBSCRIBE news'],
    ['a command', 'allchannels ~s* -get', '+get', EVENTS],
  ] as const) {
    it(`continues for a user that has only gained ${what}`, () => {
      assert.match(replayed(before, after, subscription), /^\+OK,.*secret/s);
    });
  }
});

describe('the former permissions of users', () => {
  /** Whether the first of so many changes of one user is still known. */
  function remembers(changes: number, patterns: number): boolean {
    const keys = Array.from({ length: patterns }, (_, i) => ({ pattern: `tenant:${i}:*` }));
    const accountsAt = (version: number) =>
      new Map([
        [
          'ann',
          {
            version,
            permissions: { user: { ...NEW_USER, isOn: true, needsNoPassword: true, keys } },
          },
        ],
      ]) as never;
    const earlier = new EarlierUsers();
    earlier.restartAt(0, accountsAt(0));
    for (let index = 1; index <= changes; index++) earlier.applied(index, accountsAt(index));
    return earlier.everySince(0, 'ann', () => true);
  }

  it('are limited by their size, not by their number', () => {
    assert.deepEqual([remembers(1000, 5), remembers(100, 500)], [true, false]);
  });
});
