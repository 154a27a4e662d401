import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep, until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { production } from '../profile.ts';
import { RawLink } from '../raw-link.ts';
import { STEADY_MS, USUAL_MS } from '../timing.ts';

// What the page "Migrating" says about a program that waits only a second for each reply.

const TIMEOUT_MS = 1000;
const FREEZES = 7;
const WORKERS = 4;
const PAUSE_MS = 10;

/** A request to a web application. It appends its id to a list. */
interface Visit {
  readonly id: string;
  readonly beganMs: number;
  readonly longestWaitMs: number;
  /** `answered`, `timeout`, or an error. */
  readonly outcome: string;
}

/**
 * Serves visits one after the other, as a PHP process does. After a timeout, it closes its connection and
 * doesn't retry. Unless it is persistent, it connects and logs in for each visit.
 */
async function* visitsOf(
  gateway: Endpoint,
  name: string,
  isPersistent: boolean,
): AsyncGenerator<Visit> {
  const { username, password } = gateway.login!;
  let link: RawLink | null = null;
  try {
    for (let count = 0; ; count++) {
      const id = `${name}-${count}`;
      const beganMs = performance.now();
      const login = link === null ? [['AUTH', username, password]] : [];
      link ??= new RawLink(gateway.open());
      let [outcome, longestWaitMs] = ['answered', 0];
      for (const request of [...login, ['GET', 'page'], ['RPUSH', 'visits', id]]) {
        const sentMs = performance.now();
        const reply = await Promise.race([link.askText(request), sleep(TIMEOUT_MS)]);
        longestWaitMs = Math.max(longestWaitMs, performance.now() - sentMs);
        if (typeof reply === 'string' && !reply.startsWith('-')) continue;
        outcome = reply ?? 'timeout';
        break;
      }
      if (outcome !== 'answered' || !isPersistent) {
        link.close();
        link = null;
      }
      yield { id, beganMs, longestWaitMs, outcome };
      await sleep(PAUSE_MS);
    }
  } finally {
    link?.close();
  }
}

/** Freezes the leader until each worker is served again, and then lets it continue. */
async function visitsThroughFreeze(cluster: Cluster, round: number): Promise<Visit[][]> {
  const workers = Array.from({ length: WORKERS }, (): Visit[] => []);
  let isOver = false;
  const running = workers.map(async (visits, at) => {
    for await (const visit of visitsOf(cluster.atGateway(), `${round}-${at}`, at % 2 === 0)) {
      visits.push(visit);
      if (isOver) break;
    }
  });
  const allServed = (when: string) => {
    const nowMs = performance.now();
    const isServed = ({ beganMs, outcome }: Visit) => beganMs > nowMs && outcome === 'answered';
    return until(
      () => workers.every((visits) => visits.filter(isServed).length >= 10),
      () => `ten visits of each worker ${when}`,
    );
  };
  try {
    await allServed('before the freeze');
    const leader = await cluster.leader();
    cluster.freeze(leader);
    await allServed('while the leader is frozen');
    cluster.thaw(leader);
    await cluster.caughtUp([leader]);
    await allServed('after the freeze');
  } finally {
    isOver = true;
    await Promise.all(running);
  }
  return workers;
}

/** Each answered write was applied once, and no write twice or after a later one of its worker. */
async function checkWrites(cluster: Cluster, workers: readonly Visit[][]): Promise<void> {
  const reader = new RawLink(await cluster.atGateway().dial());
  const stored = (await reader.askText(['LRANGE', 'visits', '0', '-1'])).split('\r\n');
  reader.close();
  for (const visits of workers) {
    const ids = visits.map(({ id }) => id);
    const applied = visits.filter(
      ({ id, outcome }) => outcome === 'answered' || stored.includes(id),
    );
    assert.deepEqual(
      stored.filter((id) => ids.includes(id)),
      applied.map(({ id }) => id),
    );
  }
}

const failuresOf = (visits: readonly Visit[]) =>
  visits.map(({ outcome }) => outcome).filter((outcome) => outcome !== 'answered');

const withGateway = (electionTimeoutMs: number, run: (cluster: Cluster) => Promise<void>) =>
  withCluster(
    { profile: production(), electionTimeoutMs: () => electionTimeoutMs },
    async (cluster) => {
      await cluster.levelRaised();
      await cluster.startGateway();
      await run(cluster);
    },
  );

test('a frozen leader usually delays a program with a timeout of 1 s, but fails no command', (t) =>
  withGateway(USUAL_MS, async (cluster) => {
    let harmless = 0;
    for (let round = 0; round < FREEZES; round++) {
      const workers = await visitsThroughFreeze(cluster, round);
      await checkWrites(cluster, workers);
      const visits = workers.flat();
      const longestMs = Math.max(...visits.map(({ longestWaitMs }) => longestWaitMs));
      t.diagnostic(`the longest wait was ${Math.round(longestMs)} ms`);
      assert.ok(longestMs > USUAL_MS / 2, 'no command has waited for the election');
      const failures = failuresOf(visits);
      for (const failure of failures) assert.equal(failure, 'timeout');
      if (failures.length === 0) harmless++;
    }
    // An election with a split vote can take longer than the timeout.
    assert.ok(harmless > FREEZES / 2, `only ${harmless} of ${FREEZES} freezes failed no command`);
  }));

test('in a longer failover, such a program gets only timeouts, and continues afterwards', () =>
  withGateway(STEADY_MS, async (cluster) => {
    const workers = await visitsThroughFreeze(cluster, 0);
    await checkWrites(cluster, workers);
    for (const visits of workers) assert.deepEqual([...new Set(failuresOf(visits))], ['timeout']);
  }));
