import type { RespValue } from '../protocol/resp/reply-reader.ts';
import { idOf } from '../sim/members/fleet.ts';
import type { SimServer } from '../sim/server.ts';
import type { World } from '../sim/world.ts';

/** Whether a machine was set up for this member. Until then, it is only a name in some log. */
export const exists = (server: SimServer): boolean => server.run > 0 || !server.abandoned;

export const serverNamed = ({ servers }: World, name: string): SimServer | null =>
  servers.findLast((server) => server.name === name && exists(server)) ?? null;

/** Whether a new machine may have this name. Names are never reused, because actions refer to them. */
export const isNewName = (world: World, name: string): boolean =>
  /^n\d+$/.test(name) && serverNamed(world, name) === null;

export function nextName(world: World): string {
  let number = 1;
  while (!isNewName(world, `n${number}`)) number++;
  return `n${number}`;
}

export const addressOf = (name: string): string => `${name}:7001@17001`;

export const isCut = ({ network }: World, a: SimServer, b: SimServer): boolean =>
  !network.passes(a.host, b.host) || !network.passes(b.host, a.host);

const membersOf = ({ servers }: World): readonly SimServer[] =>
  servers.filter((server) => exists(server) && !server.hasLeft);

/** Whether all links between a node and the other members are cut. */
export function isCutOff(world: World, server: SimServer): boolean {
  const others = membersOf(world).filter((other) => other !== server);
  return others.length > 0 && others.every((other) => isCut(world, server, other));
}

/** Sets up and starts the machine of a new member, as an operator would. @param reply to MEMBER ADD */
export function startMachine(world: World, name: string, reply: RespValue): void {
  const [id, configuration] = reply.kind === 'array' ? reply.items : [];
  if (id?.kind !== 'integer' || configuration?.kind !== 'bulk') return;
  // The machine may exist already, if the visitor has asked twice before the first reply.
  if (serverNamed(world, name) !== null) return;
  const cutOff = membersOf(world).filter((server) => isCutOff(world, server));
  world.fleet.join(idOf(id.value), configuration.bytes);
  const added = world.servers[Number(id.value) - 1]!;
  // A node that is cut off doesn't reach the new machine either.
  for (const { host } of cutOff) world.network.cut(host, added.host);
  added.startLater(1);
}
