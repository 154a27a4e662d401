import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { addressHints } from '../../../src/cli/monitor/address-hint.ts';
import type { Client } from '../../../src/client/client.ts';
import { askAll, isMisplaced, reachedAt } from '../../../src/client/members/member-reports.ts';
import type { Address } from '../../../src/platform/network.ts';
import { slow } from '../../amount.ts';
import type { Node } from '../../replica/world.ts';
import { Scene } from './scene.ts';

const SILENT = { host: 'nowhere', port: 1 };
const REFUSING = { host: 'n1', port: 1 };
const prepare = (node: Node) => {
  node.announced = { client: { host: 'nat', port: node.member.id }, sentinel: null };
};
const outside = ({ host, port }: Address): Address =>
  host === 'nat' ? { host: `n${port}`, port: 7001 } : SILENT;
const inside = (wrong: Address) => (address: Address) => (address.host === 'nat' ? wrong : address);

/** The address that a program is given for a follower, and where its other connections lead. */
const SIDES: Readonly<Record<string, (follower: Node) => readonly [string, Scene['route']]>> = {
  outside: ({ member }) => [`nat:${member.id}`, outside],
  'outside, through a load balancer': () => ['door:1', outside],
  inside: ({ member }) => [`${member.host}:7001`, inside(SILENT)],
  'inside, where announced addresses are silent': () => ['door:1', inside(SILENT)],
  'inside, where announced addresses refuse': () => ['door:1', inside(REFUSING)],
  'inside, where announced addresses lead to the follower': ({ member }) => [
    `nat:${member.id}`,
    inside(member),
  ],
};

function sceneAt(side: string) {
  const scene = new Scene({ prepare });
  const follower = scene.world.followers[0]!;
  const [seed, route] = SIDES[side]!(follower);
  const dialled = new Set<string>();
  scene.route = (address) => {
    dialled.add(address.host);
    return address.host === 'door' ? follower.member : route(address);
  };
  return { scene, seed, dialled, options: { nodes: [seed], deadlineMs: 2000 } };
}

describe('members that announce an address', { skip: slow }, () => {
  for (const side of Object.keys(SIDES)) {
    for (const rule of ['+cluster', '-cluster']) {
      it(`serve a user with ${rule} through failovers: ${side}`, async () => {
        const { scene, options } = sceneAt(side);
        const { world } = scene;
        world.client(world.leader!).ask('ACL', 'SETUSER', 'default', rule);
        world.run(100);
        const db = scene.connect(options);
        let count = 0;
        for (let round = 0; round < 3; round++) {
          assert.equal(await scene.finish(db.increment('n')), ++count);
          const leader = world.leader!;
          world.kill(leader);
          assert.equal(await scene.finish(db.increment('n')), ++count);
          world.start(leader);
          await scene.pass(1500);
          assert.equal(await scene.finish(db.get('n')), `${count}`);
        }
      });
    }

    it(`are each reported once: ${side}`, async () => {
      const { scene, seed, options } = sceneAt(side);
      const client = scene.connect(options)['client'] as Client;
      const ask = () => scene.finish(askAll(client, [seed], 2000), 10_000);
      const reports = await ask();
      assert.deepEqual(
        reports.filter((one) => one.details === null || isMisplaced(one)),
        [],
      );
      if (side.startsWith('outside'))
        assert.deepEqual(
          reports.map(({ status }) => reachedAt(status)),
          ['nat:1', 'nat:2', 'nat:3'],
        );
      const dead = scene.world.followers[1]!;
      scene.world.kill(dead);
      assert.deepEqual(
        (await ask()).map(({ details, status }) => [status.address, details === null]),
        scene.world.nodes.map((node) => [`${node.member.host}:7001`, node === dead]),
      );
    });

    it(`keep a subscription when its node dies: ${side}`, async () => {
      const { scene, options } = sceneAt(side);
      const { world } = scene;
      const subscription = await scene.finish(scene.connect(options).subscribe('news'));
      const next = subscription[Symbol.asyncIterator]().next();
      await scene.pass(100);
      world.kill(world.followers[0]!);
      await scene.pass(4000);
      world.client(world.leader!).ask('PUBLISH', 'news', 'hello');
      assert.match(JSON.stringify(await scene.finish(next)), /hello/);
    });
  }

  for (const side of ['inside', 'outside']) {
    it(`are dialled only on the side of the given address, and counted once: ${side}`, async () => {
      const { scene, dialled, options } = sceneAt(side);
      const db = scene.connect(options);
      for (let i = 0; i < 3; i++) {
        await scene.finish(db.increment('n').then(() => db.get('n')));
        await scene.pass(1000);
      }
      assert.deepEqual([...dialled].sort(), side === 'inside' ? ['n1', 'n2', 'n3'] : ['nat']);
      for (const node of [scene.world.leader!, scene.world.followers[1]!]) scene.world.kill(node);
      await scene.pass(12_000);
      await assert.rejects(scene.finish(db.get('n')), /1 of 3 nodes reachable/);
    });
  }

  it('are suggested if only the leader can be reached', async () => {
    const scene = new Scene();
    const { world } = scene;
    const [dead, alive] = world.followers;
    scene.route = ({ host }) => (host === 'door' ? world.leader!.member : REFUSING);
    world.kill(dead!);
    await scene.pass(1500);
    const client = scene.connect({ nodes: ['door:1'] })['client'] as Client;
    const hints = addressHints(await scene.finish(askAll(client, ['door:1'], 2000), 10_000));
    assert.match(
      hints.join(),
      new RegExp(`^The leader hears ${alive!.member.name}, which .* --announce`),
    );
  });

  it('may all announce one load balancer', async () => {
    const client = { host: 'door', port: 1 };
    const scene = new Scene({
      follower: 'standalone',
      prepare: (node) => (node.announced = { client, sentinel: null }),
    });
    scene.route = ({ host }) => (host === 'door' ? scene.world.followers[0]!.member : SILENT);
    assert.equal(await scene.finish(scene.connect({ nodes: [client] }).increment('n'), 2000), 1);
  });
});
