import { concatBytes } from '../../../src/base/bytes/bytes.ts';
import type { Limits } from '../../../src/base/limits.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

export interface Started {
  readonly world: World;
  readonly leader: Node;
  readonly followers: readonly [Node, Node];
}

/** Three nodes with `--follower sentinel`. @param prepare changes the world before the nodes start */
export function started(
  seed: number,
  prepare: (world: World) => void = () => {},
  limits: Limits = smallLimits,
): Started {
  const world = new World(seed, 3, limits);
  world.follower = 'sentinel';
  prepare(world);
  world.startAll();
  world.elect();
  world.upgraded();
  const leader = world.elect();
  world.run(100);
  return { world, leader, followers: world.followers as [Node, Node] };
}

/** A client that has sent these commands, and forgotten their replies. */
export function clientAfter(world: World, node: Node, ...lines: readonly string[]): SimClient {
  const client = world.client(node);
  for (const line of ['PING', ...lines]) client.ask(...line.split(' '));
  world.run(5);
  client.replies.length = 0;
  return client;
}

export const shown = ({ replies }: SimClient): readonly string[] => replies.map(show);

export function cutOff(world: World, node: Node): void {
  for (const other of world.nodes) {
    if (other !== node) world.network.cut(node.member.host, other.member.host);
  }
}

export const pipeline = (client: SimClient, ...lines: readonly string[]) =>
  client.raw(concatBytes(lines.map((line) => encodeRequest(line.split(' ')))));

export const codes = (client: SimClient) => shown(client).map((reply) => reply.split(' ')[0]);
