import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { slow } from '../../amount.ts';
import type { Node, SimClient } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from './cluster.ts';

const ADDRESS = ['SENTINEL', 'get-master-addr-by-name', 'any'];
const addressOf = ({ member }: Node): string => `[$${member.host} $7001]`;

/** The fields of each server in the reply to a client with RESP3. Every value must be a text. */
function servers(client: SimClient, ...args: readonly string[]): Record<string, string>[] {
  const text = (value: RespValue) =>
    byteString(value.kind === 'bulk' ? value.bytes : assert.fail());
  client.ask('SENTINEL', ...args);
  const reply = client.replies.at(-1)!;
  return (reply.kind === 'array' ? reply.items : [reply]).map((server) => {
    assert.ok(server.kind === 'map');
    return Object.fromEntries(server.entries.map((entry) => entry.map(text)));
  });
}

const brief = (all: readonly Record<string, string>[]): readonly string[] =>
  all.map(({ flags, ip, port }) => `${ip}:${port} ${flags}`);

describe('a node as a Sentinel', () => {
  test('has several databases', () => {
    const { world, leader } = started(1);
    assert.match(clientAfter(world, leader).ask('SELECT', '1'), /^\+OK$/);
  });

  test('names the leader for any master name, without a log entry', () => {
    const { world, leader, followers } = started(1);
    const { lastIndex } = leader.replica!.view;
    for (const node of world.nodes) {
      const client = clientAfter(world, node);
      assert.equal(client.ask(...ADDRESS), addressOf(leader));
      const head = `[[$name $mymaster $ip $${leader.member.host} $port $7001 `;
      assert.ok(client.ask('SENTINEL', 'MASTERS').startsWith(head));
      assert.match(client.ask('SENTINEL', 'CKQUORUM', 'any'), /^\+OK 3 usable Sentinels/);
      assert.equal(client.ask('SENTINEL', 'MYID'), client.ask('CLUSTER', 'MYID'));
      client.ask('HELLO', '3');
      const [master] = servers(client, 'MASTER', 'other');
      assert.deepEqual(brief([master!]), [`${leader.member.host}:7001 master`]);
      const counts = ['name', 'num-slaves', 'num-other-sentinels', 'quorum'].map((f) => master![f]);
      assert.deepEqual(counts, ['other', '2', '2', '2']);
      const replicas = followers.map(({ member }) => `${member.host}:7001 slave`);
      assert.deepEqual(brief(servers(client, 'REPLICAS', 'any')), replicas);
      assert.deepEqual(brief(servers(client, 'SLAVES', 'any')), replicas);
      const others = world.nodes.filter((other) => other !== node);
      assert.deepEqual(
        brief(servers(client, 'SENTINELS', 'any')),
        others.map(({ member }) => `${member.host}:7001 sentinel`),
      );
    }
    assert.equal(leader.replica!.view.lastIndex, lastIndex);
  });

  test('waits for the election instead of naming a leader that was killed', () => {
    const { world, leader, followers } = started(2);
    const client = clientAfter(world, followers[0], 'HELLO 3');
    world.kill(leader);
    world.until(() => !followers[0].replica!.view.isConnectedTo(leader.member.id));
    const named = client.ask(...ADDRESS);
    assert.equal(named, addressOf(world.leader!));
    assert.match(world.client(world.leader!).ask('ROLE'), /^\[\$master /);
    const down = `${leader.member.host}:7001 slave,s_down,disconnected`;
    assert.ok(brief(servers(client, 'REPLICAS', 'any')).includes(down));
  });

  test('sends clients to the next node while it is cut off', { skip: slow }, () => {
    for (const role of ['leader', 'follower']) {
      const { world, leader, followers } = started(3);
      const node = role === 'leader' ? leader : followers[0];
      cutOff(world, node);
      world.run(2000);
      for (const words of ['GET-MASTER-ADDR-BY-NAME any', 'MASTER any', 'MASTERS', 'SLAVES any']) {
        assert.equal(world.client(node).ask('SENTINEL', ...words.split(' ')), '(closed)', words);
      }
    }
  });

  test('announces a new leader once for each name that its clients use', { skip: slow }, () => {
    const { world, leader, followers } = started(4);
    const asking = ['SENTINEL MASTER jobs', 'SENTINEL MASTER jobs', 'SENTINEL MASTER mymaster'];
    const plain = clientAfter(world, followers[0], ...asking, 'SUBSCRIBE +switch-master');
    const patterns = clientAfter(world, followers[1], 'HELLO 3', 'PSUBSCRIBE [-+]sdown +slave');
    world.kill(leader);
    const [from, to] = [leader, world.elect()].map(({ member }) => `${member.host} 7001`);
    world.run(2000);
    assert.deepEqual(
      shown(plain),
      ['mymaster', 'jobs'].map((name) => `[$message $+switch-master $${name} ${from} ${to}]`),
    );
    const isAboutLeader = (text: string) =>
      /\$(?:master \S+|slave \S+) (\S+ \d+)/.exec(text)?.[1] === from;
    assert.deepEqual(shown(patterns).filter(isAboutLeader), [
      `>[$pmessage $[-+]sdown $+sdown $master mymaster ${from}]`,
      `>[$pmessage $+slave $+slave $slave ${leader.member.host}:7001 ${from} @ mymaster ${to}]`,
      `>[$pmessage $[-+]sdown $+sdown $slave ${leader.member.host}:7001 ${from} @ mymaster ${to}]`,
    ]);
  });

  test('sends +switch-master well after its answer to a client that was waiting for a master', () => {
    const { world, leader, followers } = started(9);
    const subscriber = clientAfter(world, followers[0], 'SUBSCRIBE +switch-master');
    world.kill(leader);
    world.run(2);
    assert.equal(world.client(followers[0]).ask(...ADDRESS), addressOf(world.leader!));
    world.run(400);
    assert.deepEqual(shown(subscriber), []);
    assert.ok(world.reaches(() => subscriber.replies.length > 0, 1100));
  });

  test('announces only the last of two leaders in quick succession', { skip: slow }, () => {
    const { world, leader, followers } = started(10);
    const subscriber = clientAfter(world, leader, 'SUBSCRIBE +switch-master');
    for (const { member } of followers) world.client(world.elect()).ask('TRANSFER', member.name);
    world.run(3000);
    const [from, to] = followers.map(({ member }) => `${member.host} 7001`);
    assert.deepEqual(shown(subscriber), [`[$message $+switch-master $mymaster ${from} ${to}]`]);
  });

  test('announces that the same leader is back', () => {
    const { world, leader, followers } = started(5);
    const client = clientAfter(world, followers[0], 'SUBSCRIBE +sdown -sdown');
    const aboutMaster = () => shown(client).filter((text) => text.includes('$master '));
    cutOff(world, followers[0]);
    world.until(() => aboutMaster().length === 1);
    world.network.healAll();
    world.until(() => aboutMaster().length === 2);
    const text = `$master mymaster ${leader.member.host} 7001`;
    assert.deepEqual(aboutMaster(), [`[$message $+sdown ${text}]`, `[$message $-sdown ${text}]`]);
  });

  test('lets no client forge an announcement', () => {
    const { world, leader } = started(6);
    const subscriber = clientAfter(world, leader, 'SUBSCRIBE +switch-master news');
    const client = world.client(leader);
    assert.equal(client.ask('PUBLISH', '+switch-master', 'mymaster n1 7001 other 7001'), ':0');
    assert.equal(client.ask('PUBLISH', 'news', 'real'), ':1');
    world.run(50);
    assert.deepEqual(shown(subscriber), ['[$message $news $real]']);
  });

  test('needs a login, unless the user default may ask', () => {
    const { world, leader } = started(7);
    const users = ['ACL SETUSER admin on >pw ~* &* +@all', 'AUTH admin pw'];
    const admin = clientAfter(world, leader, ...users, 'ACL SETUSER default off');
    assert.match(world.client(leader).ask(...ADDRESS), /^-NOAUTH/);
    assert.equal(admin.ask(...ADDRESS), addressOf(leader));
    assert.equal(admin.ask(...'ACL SETUSER default reset on nopass +sentinel'.split(' ')), '+OK');
    assert.equal(world.client(leader).ask(...ADDRESS), addressOf(leader));
    assert.match(world.client(leader).ask('GET', 'k'), /^-NOPERM/);
  });

  test('names the setting in the other modes', () => {
    const { world, leader } = started(8, (world) => (world.follower = 'proxy'));
    assert.match(world.client(leader).ask(...ADDRESS), /^-ERR .* --follower sentinel$/);
  });
});
