import type { Prng } from '../../base/prng.ts';
import { DATA_SHARE_MIN } from '../../ledger/accounts.ts';
import { Violation } from '../observer.ts';
import { pick } from '../pick.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { restart } from './scenario-steps.ts';

// Scenarios in which a node would seem healthy until its next start, unless it notices the fault.

export const HEALTH_SCENARIO_MAX_MS = 10_000;
const REPLY_MS = 1000;

/** The memory that is left when the limit is set, before the node counts as full. */
const ROOM_BYTES = 8 * 1024;
/** By how much a node's memory may pass that point: writes are in flight, and reports take time. */
const OVERSHOOT_BYTES = 48 * 1024;
const FILL_EVERY_MS = 20;
const FILL_MS = 4000;
const FILL_VALUE_BYTES = 200;

/** Sends a command to the leader. `done` gets '' for success, the text of an error, or null. */
function send(world: FaultWorld, words: string[], done: (error: string | null) => void): void {
  const { leader } = world;
  if (leader === null) return;
  world.workload.sendTo(leader.member, words, REPLY_MS, (outcome) => {
    if (outcome.kind === 'reply') done('');
    else
      done(
        outcome.kind === 'refused'
          ? outcome.text
          : outcome.kind === 'unavailable'
            ? outcome.reason
            : null,
      );
  });
}

/** L19: all nodes get little memory, and a client fills it. They restart, and it deletes its keys. */
function fullMemory(world: FaultWorld): void {
  const { servers } = world;
  const fullBytes = Math.max(...servers.map(({ memory }) => memory.residentBytes())) + ROOM_BYTES;
  const usedBytes = Math.max(...servers.map(({ machine }) => machine?.memoryBytes ?? 0));
  // The reserve is a few kilobytes then, so entries wait for snapshots.
  for (const { memory } of servers) memory.limit = (usedBytes + ROOM_BYTES / 2) / DATA_SHARE_MIN;
  const keys: string[] = [];
  let isRefused = false;
  const fill = () => {
    const key = `fill:${world.scheduler.nowMs}`;
    send(world, ['SET', key, key.padEnd(FILL_VALUE_BYTES, '.')], (error) => {
      if (error?.startsWith('OOM ')) isRefused = true;
      else keys.push(key);
    });
    const large = servers.find(
      ({ memory }) => memory.residentBytes() > fullBytes + OVERSHOOT_BYTES,
    );
    if (large !== undefined) throw new Violation('L19', `${large.name} outgrows its memory`);
  };
  for (let atMs = 0; atMs < FILL_MS; atMs += FILL_EVERY_MS) world.later(atMs, fill);
  world.later(FILL_MS - 200, () => {
    send(
      world,
      ['SET', 'fill:lease', `${world.scheduler.nowMs}`, 'PX', '1000', 'LEASE'],
      (error) => {
        if (error?.startsWith('OOM ')) world.later(0, () => refused('a lease'));
      },
    );
  });
  world.later(FILL_MS, () => {
    if (isRefused) world.coverage.count('write refused on full memory');
    for (const server of servers) restart(server);
  });
  world.later(FILL_MS + 2000, () => {
    for (const key of keys)
      send(world, ['DEL', key], (error) => {
        if (error?.startsWith('OOM ')) world.later(0, () => refused('a delete'));
      });
  });
  world.later(FILL_MS + 2300, () => {
    send(world, ['SET', 'probe', `${world.scheduler.nowMs}`], (error) => {
      if (error === '' && isRefused) world.coverage.count('write taken after deletes freed memory');
    });
  });
  world.later(FILL_MS + 3500, () => {
    for (const { memory } of servers) memory.limit = Number.POSITIVE_INFINITY;
  });
  world.coverage.count('memory nearly full');
}

function refused(what: string): never {
  throw new Violation('L19', `${what} is refused for lack of memory`);
}

/** A node may store entries for this long after its files have gone. */
const NOTICE_MS = 2500;
const WATCH_MS = 3000;

/** D9: the directory of a running node is moved away. Later the operator stops it, and moves it back. */
function vanishedFiles(world: FaultWorld, random: Prng): void {
  const server = random.chance(0.5) ? world.leader : pick(random, world.servers);
  if (server === null || !server.isServing) return;
  const { run } = server;
  const violated = (what: string) =>
    new Violation('D9', `${server.name} ${what} after its files have gone`);
  server.disk.isMoved = true;
  world.coverage.count('files vanished');
  world.later(NOTICE_MS, () => {
    const lastIndex = server.replica?.view.lastIndex;
    world.workload.sendTo(
      server.member,
      ['SET', 'probe', `${world.scheduler.nowMs}`],
      WATCH_MS,
      () => {},
    );
    world.later(WATCH_MS, () => {
      if (server.run !== run || server.replica === null) throw violated('has ended');
      const { view } = server.replica;
      if (view.lastIndex !== lastIndex || view.role === 'leader') throw violated('takes entries');
      if (view.missingFile === null) throw violated('reports no problem');
      restart(server);
    });
  });
}

export const HEALTH_SCENARIOS = {
  'full-memory': fullMemory,
  'vanished-files': vanishedFiles,
} satisfies Record<string, Fault>;
