// Uses packages with a real cluster, kills the leader, and measures how long each package fails.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../build/tests/real/cluster.js';
import { DKVS } from '../../build/tests/real/program.js';

/** A plain client is connected to this node, which isn't killed. */
const ENTRY = 'n1';
const START_MS = 30_000;
const RECOVERY_MAX_MS = 20_000;
/** A package must go on for so long after its recovery. */
const STEADY_MS = 3000;
const STDERR_MAX = 2000;

/**
 * Tries all packages at the same time, each in its own process.
 * @param {string} folder where the packages and their quick starts are
 * @param {{ name: string, file: string }[]} packages
 * @param {{ name: string, isPlain: boolean }} client
 * @param {number} kills
 * @returns {Promise<{ recoveriesMs: number[], problem: string | null }[]>} one for each package
 */
export async function tryPackages(folder, packages, client, kills) {
  const cluster = await Cluster.start({
    program: () => DKVS,
    flags: () => (client.isPlain ? ['--follower=proxy'] : []),
  });
  const urls = cluster.members.map(({ port }) => `redis://127.0.0.1:${port}`);
  const users = packages.map(
    ({ file, name }) => new User(folder, [file, name, client.name, ...urls]),
  );
  try {
    for (let i = 0; i < kills; i++) {
      const leader = await otherLeader(cluster);
      const startedMs = Date.now();
      await Promise.all(users.map((user) => user.works(startedMs, START_MS)));
      const killedMs = Date.now();
      const killed = cluster.kill(leader);
      await Promise.all(users.map((user) => user.recover(killedMs)));
      await killed;
      await cluster.start(leader);
      await cluster.caughtUp();
    }
    return users.map(({ recoveriesMs, problem }) => ({ recoveriesMs, problem }));
  } finally {
    await Promise.all(users.map((user) => user.stop()));
    await cluster.close();
  }
}

/** Makes another node than ENTRY lead. @param {Cluster} cluster */
async function otherLeader(cluster) {
  if ((await cluster.leader()) === ENTRY) await cluster.makeLeader('n2');
  return await cluster.leader();
}

/** A process that uses one package. */
class User {
  recoveriesMs = [];
  /** What didn't work. */
  problem = null;
  #child;
  #outcomes = [];
  #stderr = '';

  constructor(folder, args) {
    this.#child = fork('user.mjs', args, { cwd: folder, silent: true });
    this.#child.on('message', (outcome) => this.#outcomes.push(outcome));
    this.#child.stderr.on('data', (text) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_MAX);
    });
  }

  /** Waits for the first successful use that began at `sinceMs` or later. Null if there is none. */
  async works(sinceMs, limitMs) {
    const deadline = Date.now() + limitMs;
    while (this.problem === null) {
      const later = this.#outcomes.filter(({ startedMs }) => startedMs >= sinceMs);
      const success = later.find(({ error }) => error === null);
      if (success !== undefined) return success;
      if (this.#hasEnded()) this.problem = `its process ended: ${this.#stderr}`;
      else if (Date.now() > deadline)
        this.problem = later.at(-1)?.error ?? `no reply ${this.#stderr}`;
      await sleep(10);
    }
    return null;
  }

  async recover(killedMs) {
    const success = await this.works(killedMs, RECOVERY_MAX_MS);
    if (success === null) return;
    this.recoveriesMs.push(success.endedMs - killedMs);
    await sleep(STEADY_MS);
    const failure = this.#outcomes.find(
      ({ startedMs, error }) => startedMs > success.endedMs && error !== null,
    );
    if (failure !== undefined) this.problem = `after its recovery: ${failure.error}`;
    else await this.works(success.endedMs + STEADY_MS / 2, RECOVERY_MAX_MS);
  }

  async stop() {
    if (this.#hasEnded()) return;
    this.#child.kill();
    await once(this.#child, 'exit');
  }

  #hasEnded() {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }
}
