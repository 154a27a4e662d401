import { Prng } from '../base/prng.ts';
import type { SimServer } from '../sim/server.ts';
import type { World } from '../sim/world.ts';
import type { Callers } from './callers.ts';
import { addressOf, isNewName, serverNamed } from './machines.ts';
import type { Recording } from './recording.ts';

/** The parts of a simulation that an action can change. */
export interface ActionTarget {
  readonly world: World;
  readonly recording: Recording;
  readonly callers: Callers;
  readonly isSimRun: boolean;
}

/** How long a delayed message takes. */
export const DELAY_MS = 300;
/** The delay to a distant node: about that across a continent. */
export const FAR_MS = 60;

/** The name of the client that changes the members of the cluster. */
const OPERATOR = 'operator';

/**
 * Everything that a scene or the visitor can do to a cluster, by its name in a link. Each function
 * returns whether the action was possible.
 */
const ACTIONS = {
  /** Kills a node, like kill -9. The page cache survives, so nothing that was written is lost. */
  kill: on((_, server) => {
    if (!server.isUp) return false;
    server.kill();
    return true;
  }),
  /** Cuts a node's power. Everything that wasn't synced is lost. */
  power: on((_, server) => {
    if (!server.isUp) return false;
    cutPower(server, new NothingSurvives(0));
    return true;
  }),
  /** Cuts a node's power during its next write, so that only half of the sectors reach the disk. */
  tear: on(({ world }, server) => {
    if (!server.isUp) return false;
    tearNextWrite(world, server, server.run);
    return true;
  }),
  start: on((_, server) => {
    if (server.isUp || server.hasLeft) return false;
    server.abandoned = false;
    server.start();
    return true;
  }),
  freeze: on(({ recording }, { id, process }) => {
    if (process?.state !== 'running') return false;
    recording.pauses.set(id, true);
    process.pause();
    return true;
  }),
  continue: on(({ recording }, { id, process }) => {
    if (process?.state !== 'paused') return false;
    recording.pauses.set(id, false);
    process.resume();
    return true;
  }),
  /** Cuts a node off from the other nodes. Clients still reach it. */
  'cut-off': on(({ world }, server) => {
    for (const other of othersOf(world, server)) world.network.cut(server.host, other.host);
    return true;
  }),
  connect: on(({ world }, server) => {
    for (const other of othersOf(world, server)) world.network.heal(server.host, other.host);
    return true;
  }),
  /** Cuts the link between two nodes. */
  cut: (target: ActionTarget, a: string, b: string) =>
    ofBoth(target, a, b, (from, to) => target.world.network.cut(from, to)),
  join: (target: ActionTarget, a: string, b: string) =>
    ofBoth(target, a, b, (from, to) => target.world.network.heal(from, to)),
  /** Fills a node's disk, so that it has no space left. */
  fill: on((_, { disk }) => {
    disk.capacityBytes = disk.usedBytes;
    return true;
  }),
  free: on((_, { disk }) => {
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    return true;
  }),
  /** Moves a node far away from the others. */
  far: on(({ recording }, { host }) => {
    recording.distances.set(host, FAR_MS);
    return true;
  }),
  near: on(({ recording }, { host }) => recording.distances.delete(host)),
  /** Makes a node's disk ten times slower. */
  slow: on((_, server) => {
    const { maxMs, minMs } = server.usualDiskDelay;
    server.diskDelay = { ...server.usualDiskDelay, minMs: 10 * minMs, maxMs: 10 * maxMs };
    return true;
  }),
  fast: on((_, server) => {
    server.diskDelay = server.usualDiskDelay;
    return true;
  }),
  drop: ({ recording }: ActionTarget, id: string) => recording.decide(Number(id), 'dropped'),
  delay: ({ recording }: ActionTarget, id: string) => recording.decide(Number(id), DELAY_MS),
  overtake: ({ recording }: ActionTarget, id: string) => recording.decide(Number(id), 'overtaken'),
  /** A client sends a command. */
  ask: ({ callers }: ActionTarget, client: string, line: string) =>
    callers.call(client, line) !== null,
  add: ({ callers, world }: ActionTarget, name: string) => {
    if (!isNewName(world, name)) return false;
    return callers.call(OPERATOR, `MEMBER ADD ${name} ${addressOf(name)}`) !== null;
  },
  remove: ({ callers, world }: ActionTarget, name: string) => {
    if (serverNamed(world, name) === null) return false;
    return callers.call(OPERATOR, `MEMBER REMOVE ${name}`) !== null;
  },
} satisfies Record<string, (target: ActionTarget, ...words: string[]) => boolean>;

/** The interval at which `tear` looks for a write in progress. */
const WRITE_CHECK_MS = 1;

function tearNextWrite(world: World, server: SimServer, run: number): void {
  if (!server.isUp || server.run !== run) return;
  if (server.disk.hasUnsynced) cutPower(server, new HalfSurvives(0));
  else world.scheduler.after(WRITE_CHECK_MS, () => tearNextWrite(world, server, run));
}

/** Cuts the power of a node. @param survivors decides which unsynced sectors reach the disk */
function cutPower(server: SimServer, survivors: Prng): void {
  server.abandoned = true;
  server.disk.crash(survivors);
  server.powerOff();
}

class NothingSurvives extends Prng {
  override chance(): boolean {
    return false;
  }
}

/** A stand-in for randomness that lets every second sector survive. */
class HalfSurvives extends Prng {
  private survives = false;

  override chance(): boolean {
    this.survives = !this.survives;
    return this.survives;
  }
}

export type ActionName = keyof typeof ACTIONS;
/** An action: its name, followed by its arguments, such as `['kill', 'n1']`. */
export type Action = readonly [name: ActionName, ...words: string[]];

export const ACTION_NAMES = Object.keys(ACTIONS) as readonly ActionName[];
export const isActionName = (name: string): name is ActionName => Object.hasOwn(ACTIONS, name);

/** The actions that send a command. They aren't allowed in a run of `dkvs sim`, whose clients rely on
 *  being the only ones. */
const COMMANDS: ReadonlySet<ActionName> = new Set(['ask', 'add', 'remove']);

/**
 * Performs an action.
 * @returns false if it wasn't possible, for example because the node is down already
 */
export function perform(target: ActionTarget, [name, ...words]: Action): boolean {
  const act: (target: ActionTarget, ...words: string[]) => boolean = ACTIONS[name];
  if (target.isSimRun && COMMANDS.has(name)) return false;
  return words.length >= act.length - 1 && act(target, ...words);
}

function on(act: (target: ActionTarget, server: SimServer) => boolean) {
  return (target: ActionTarget, node: string): boolean => {
    const server = serverNamed(target.world, node);
    return server !== null && act(target, server);
  };
}

const othersOf = ({ servers }: World, server: SimServer): readonly SimServer[] =>
  servers.filter((other) => other !== server);

function ofBoth(
  { world }: ActionTarget,
  a: string,
  b: string,
  change: (from: string, to: string) => void,
): boolean {
  const [one, other] = [serverNamed(world, a), serverNamed(world, b)];
  if (one === null || other === null || one === other) return false;
  change(one.host, other.host);
  return true;
}
