import { setTimeout as pause } from 'node:timers/promises';
import { type NodeOwner, runNode } from '../run-node.ts';
import type { ServeSettings } from '../serve-contract.ts';
import { type StartedServer, startServer } from '../start-server.ts';

const LOOK_MS = 100;

/**
 * Runs a joining node until it has the data and a vote. From then on its directory says who the members
 * are, so the settings of its service never need `join` or `replace`.
 * @returns false if it was stopped before
 * @throws as `runNode` does
 */
export async function joinOnce(
  serve: ServeSettings,
  stops: NodeOwner<unknown>['stops'],
): Promise<boolean> {
  const joined = Promise.withResolvers<string>();
  let hasVote = false;
  const awaitVote = async (server: StartedServer) => {
    while (server.whyNotVoting() !== null) await pause(LOOK_MS, undefined, { ref: false });
    hasVote = true;
    joined.resolve('it has joined');
  };
  await runNode(serve, startServer, {
    stops: { first: Promise.race([stops.first, joined.promise]), second: stops.second },
    started: () => {},
    ready: (server) => void awaitVote(server),
  });
  return hasVote;
}
