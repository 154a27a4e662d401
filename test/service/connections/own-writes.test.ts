import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { shown, started } from '../sentinel/cluster.ts';

const PIPELINES: readonly (readonly [lines: string, last: RegExp])[] = [
  ['ACL SETUSER a on nopass; AUTH a x', /^\+OK/],
  ['ACL SETUSER a resetpass >new; AUTH a x', /^-WRONGPASS/],
  ['ACL SETUSER a +get ~*; ACL DRYRUN a GET k', /^\+OK/],
  ['MULTI; ACL SETUSER a -get; EXEC; ACL DRYRUN a GET k', /no permissions/],
  ['MULTI; ACL SETUSER a +get; ACL DRYRUN a GET k; EXEC', /^\[\+OK \+OK\]/],
  ['AUTH a new; RESET; ACL DELUSER a; HELLO 2 AUTH a new', /^-WRONGPASS/],
  ['ACL SETUSER default -time; TIME', /^-NOPERM/],
  ['ACL SETUSER default +time; TIME', /^\[/],
  ['CONFIG SET maxmemory 123456789; CONFIG GET maxmemory', /123456789/],
  ['SET k 1; INFO keyspace', /keys=1,/],
  ['SET foo 1; CLUSTER COUNTKEYSINSLOT 12182', /^:1/],
];

describe("a command that a node answers itself sees the client's earlier writes", {
  skip: slow,
}, () => {
  for (const role of ['leader', 'follower']) {
    it(`at a ${role} with a slow disk`, () => {
      const { world, leader, followers } = started(1, (world) => {
        world.follower = 'proxy';
        world.secret = new Uint8Array(32);
      });
      const node = role === 'leader' ? leader : followers[0];
      node.diskDelayMs = 30;
      for (const [text, last] of PIPELINES) {
        const client = world.client(node);
        const lines = text.split('; ');
        client.type(lines.join('\r\n'));
        world.until(() => client.replies.length === lines.length);
        assert.match(shown(client).at(-1)!, last, text);
      }
    });
  }
});

it('a typed command that has waited for a change is still redirected as one', {
  skip: slow,
}, () => {
  const { world, followers } = started(1, (world) => (world.follower = 'redirect'));
  const client = world.client(followers[0]);
  assert.equal(client.ask('CONFIG', 'SET', 'maxmemory', '123456789'), '+OK');
  client.replies.length = 0;
  client.type('GET a');
  world.until(() => client.replies.length > 0);
  assert.match(shown(client)[0]!, /^-REDIRECT/);
});
