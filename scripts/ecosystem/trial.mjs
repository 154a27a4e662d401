// Uses packages with a real cluster, kills the leader, and measures how long each package fails.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../build/tests/real/cluster.js';
import { DKVS } from '../../build/tests/real/program.js';

const START_MS = 30_000;
const RECOVERY_MAX_MS = 20_000;
/** A package must go on for so long after its recovery. */
const STEADY_MS = 3000;
const STDERR_MAX = 2000;
/** More processes than this overload a machine with two cores. */
const CONCURRENT_MAX = 10;

/**
 * Tries each package in its own process. A plain client connects to a gateway, which must hide the
 * failovers: none of its uses may fail or stay unanswered.
 * @param {string} folder where the packages and their quick starts are
 * @param {{ name: string, file: string }[]} packages
 * @param {{ name: string, isPlain: boolean }} client
 * @param {number} kills
 * @returns {Promise<{ recoveriesMs: number[], problem: string | null }[]>} one for each package
 */
export async function tryPackages(folder, packages, client, kills) {
  const outcomes = [];
  for (let i = 0; i < packages.length; i += CONCURRENT_MAX)
    outcomes.push(
      ...(await tryTogether(folder, packages.slice(i, i + CONCURRENT_MAX), client, kills)),
    );
  return outcomes;
}

async function tryTogether(folder, packages, client, kills) {
  const cluster = await Cluster.start({ program: () => DKVS });
  const ports = client.isPlain ? [cluster.gatewayPort] : cluster.members.map(({ port }) => port);
  const urls = ports.map((port) => `redis://127.0.0.1:${port}`);
  const users = [];
  try {
    if (client.isPlain) await cluster.startGateway({ dkvs: DKVS });
    for (const { file, name } of packages)
      users.push(new User(folder, [file, name, client.name, ...urls]));
    await Promise.all(users.map((user) => user.loaded));
    for (const user of users) user.begin();
    for (let i = 0; i < kills; i++) {
      const startedMs = Date.now();
      await Promise.all(users.map((user) => user.works(startedMs, START_MS)));
      const leader = await cluster.leader();
      const killedMs = Date.now();
      const killed = cluster.kill(leader);
      await Promise.all(users.map((user) => user.recover(killedMs)));
      await killed;
      await cluster.start(leader);
      await cluster.caughtUp();
    }
    if (client.isPlain) await Promise.all(users.map((user) => user.checkEveryUse()));
    return users.map(({ recoveriesMs, problem }) => ({ recoveriesMs, problem }));
  } finally {
    await Promise.all(users.map((user) => user.stop()));
    await cluster.close();
  }
}

/** A process that uses one package. */
class User {
  recoveriesMs = [];
  /** What didn't work. */
  problem = null;
  /** Resolves when the process has imported its package, or has ended. */
  loaded;
  #child;
  #outcomes = [];
  #stderr = '';

  constructor(folder, args) {
    this.#child = fork('user.mjs', args, { cwd: folder, silent: true });
    this.loaded = Promise.race([once(this.#child, 'message'), once(this.#child, 'exit')]);
    this.#child.stderr.on('data', (text) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_MAX);
    });
  }

  begin() {
    this.#child.on('message', (outcome) => this.#outcomes.push(outcome));
    if (!this.#hasEnded()) this.#child.send('begin');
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

  /** Sets `problem` unless all uses since the first success succeed. It waits for those in flight. */
  async checkEveryUse() {
    const end = Math.max(0, ...this.#outcomes.map(({ number }) => number + 1));
    // Before that, a client may not have connected or subscribed yet.
    const first = this.#outcomes.find(({ error }) => error === null)?.number ?? 0;
    const count = end - first;
    const deadline = Date.now() + RECOVERY_MAX_MS;
    while (this.problem === null) {
      const ended = this.#outcomes.filter(({ number }) => number >= first && number < end);
      const failed = ended.filter(({ error }) => error !== null);
      if (failed.length > 0)
        this.problem = `${failed.length} of ${count} uses failed: ${failed[0].error}`;
      else if (ended.length === count) return;
      else if (Date.now() > deadline)
        this.problem = `${count - ended.length} of ${count} uses never ended`;
      await sleep(10);
    }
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
