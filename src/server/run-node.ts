import { AssertionError } from '../base/assert.ts';
import { LOGIN_ADVICE } from '../base/redis-logins.ts';
import { type Environment, environmentName } from '../nodejs/settings/environment.ts';
import type { Settings } from '../nodejs/settings/settings.ts';
import type { Log, LogLine } from '../platform/log.ts';
import { joining } from '../replica/reports/operator-log.ts';
import {
  evenSize,
  ignoredVariable,
  JOINED,
  readyEarly,
  starting,
  stopped,
  stopping,
} from './log-lines.ts';
import type { RunningServer, ServeSettings, StartServer } from './serve-contract.ts';
import { serveSettings } from './settings/serve-settings.ts';

// The life of a node, from its settings to its stop. `dkvs serve` and `startNode` share it.

/** At a first start, the node logs the missing members at this interval. After FIRST_START_LOOKS
 *  intervals, it prints `ready` even if some are still missing. */
const FIRST_START_LOOK_MS = 1000;
const FIRST_START_LOOKS = 10;

/** The command or the program that runs a node. */
export interface NodeOwner<Server> {
  /** `first` resolves on a request to stop cleanly, `second` on one to stop at once, each with the
   *  reason. */
  readonly stops: { readonly first: Promise<string>; readonly second: Promise<string> };
  /** Called when the node has begun to listen. */
  started(server: Server): void;
  /** Called when the node can take part in its cluster, or has waited long enough for the other members
   *  at a first start. */
  ready(server: Server): void;
}

/** Checks the settings, and logs those that are risky. @throws CliError */
export function prepareNode(
  settings: Settings,
  print: Log,
  env: Environment,
  collect: typeof serveSettings = serveSettings,
): ServeSettings {
  let first: LogLine | null = null;
  const log: Log = (line) => {
    // The "starting" line is held back until the node logs something else, so that a rejected start
    // prints only the reason.
    if (first !== null) print(first);
    first = null;
    print(line);
  };
  const serve = collect(settings, log, env);
  first = starting(serve);
  const size = serve.members.length;
  if (size > 0 && size % 2 === 0) log(evenSize(size));
  for (const [name, advice] of LOGIN_ADVICE)
    if (env[environmentName(name)]) log(ignoredVariable(environmentName(name), advice));
  return serve;
}

/**
 * Runs a node until its owner stops it.
 * @returns false if a second request has cut the stop short
 * @throws the reason why it can't start or continue. The process must end then.
 */
export async function runNode<Server extends RunningServer>(
  serve: ServeSettings,
  startServer: StartServer<Server>,
  owner: NodeOwner<Server>,
): Promise<boolean> {
  const { log } = serve;
  const { stops } = owner;
  // A request to stop must be able to interrupt the start, which can take long, for example if another
  // process holds the directory's lock.
  const server = await Promise.race([startServer(serve), stops.first]);
  if (typeof server === 'string') {
    log(stopped('Stopped before the start was complete'));
    return true;
  }
  owner.started(server);
  const end = Promise.race([stops.first, server.failed]);
  if (await joined(server, log, end)) owner.ready(server);
  const ending = await end;
  if (ending instanceof Error) throw ending;
  log(stopping(ending));
  const ended = await Promise.race([server.stop(), stops.second, server.failed]);
  if (ended instanceof Error) throw ended;
  const isClean = ended === undefined;
  log(stopped(isClean ? 'Stopped' : 'Stopped at once'));
  return isClean;
}

/** Whether an error is a bug, and not a failure of the environment. A bug is reported with its stack. */
export const isBug = (error: Error): boolean =>
  error instanceof AssertionError || error instanceof TypeError;

/**
 * Waits until the node can take part in its cluster, and logs which members are missing. A first
 * start needs the other members, but a script may start them only after this node is ready. So
 * after ten seconds the node counts as ready, with a warning.
 * @param end resolves when the node stops or fails.
 * @returns false if the node stopped or failed first.
 */
async function joined(server: RunningServer, log: Log, end: Promise<unknown>): Promise<boolean> {
  const outcome = Promise.race([server.joined.then(() => true), end.then(() => false)]);
  if (server.waitingFor().length === 0) return await outcome;
  void server.joined.then(() => log(JOINED));
  for (let look = 0; look < FIRST_START_LOOKS; look++) {
    // None is missing while the node writes to its disk that all have answered.
    if (server.waitingFor().length > 0) log(joining(server.waitingFor()));
    const isJoined = await Promise.race([outcome, pause(FIRST_START_LOOK_MS)]);
    if (isJoined !== undefined) return isJoined;
  }
  log(readyEarly(server.waitingFor()));
  return true;
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
