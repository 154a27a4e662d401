import { after, describe, it } from 'node:test';
import { sleep, until } from '../../until.ts';
import { Machines } from '../machines.ts';
import { closeDrivers, type Driver, ioredisCluster, nodeRedisCluster } from './client-drivers.ts';

/** How often ioredis does that. The default is five seconds. */
const REFRESH_MS = 500;

describe('a client of Redis Cluster', () => {
  after(closeDrivers);

  it('goes on while every member is replaced by a new one', async () => {
    const machines = await Machines.create();
    try {
      await machines.found('n1');
      await machines.join('n2');
      await machines.join('n3');
      await areVoters(machines, 'n1,n2,n3');
      const { endpoints } = machines;
      const drivers = [
        ioredisCluster(endpoints, { slotsRefreshInterval: REFRESH_MS }),
        // docs/from-redis/other-modes.md recommends it.
        await nodeRedisCluster(endpoints, { topologyRefreshOnReconnectionAttemptStrategy: 50 }),
      ];
      const work = (round: string) => Promise.all(drivers.map((driver) => writes(driver, round)));
      await work('the first members');
      for (const number of [1, 2, 3]) {
        const [old, next] = [`n${number}`, `n${number + 3}`];
        await machines.lose(old);
        await machines.join(next, `--replace=${old}`);
        const names = [1, 2, 3].map((n) => `n${n <= number ? n + 3 : n}`).sort();
        await areVoters(machines, names.join());
        // node-redis only remembers the leader and the nodes that it was given. One of these must stay.
        if (number === 3) drivers.pop()!.close();
        await work(`${next} in the place of ${old}`);
        // Clients whose nodes are all replaced before they ask again can't find the cluster.
        await sleep(3 * REFRESH_MS);
      }
    } finally {
      closeDrivers();
      await machines.close();
    }
  });
});

/** Writes a value until that succeeds, and reads it back. */
async function writes({ name, get, set }: Driver, round: string): Promise<void> {
  let problem = '';
  const key = `${name} ${round}`;
  const attempt = async (): Promise<true | null> => {
    try {
      await inTime(set(key, round));
      return (await get(key)) === round || null;
    } catch (error) {
      problem = String(error);
      return null;
    }
  };
  await until(attempt, () => `${name} with ${round}: ${problem}`);
}

/** A client may wait for ever for a node that has gone. */
function inTime(reply: Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('no reply')), 10_000);
    reply.then(() => resolve(), reject).finally(() => clearTimeout(timer));
  });
}

async function areVoters(machines: Machines, names: string): Promise<void> {
  let list = '';
  const isWanted = async () => {
    list = await machines.dkvs('member list --json').catch(String);
    const members = list.split('\n').filter((line) => line.startsWith('{'));
    const voters = members.map((line) => JSON.parse(line)).filter(({ role }) => role === 'voter');
    const isSame =
      voters
        .map(({ name }) => name)
        .sort()
        .join() === names;
    return (isSame && voters.length === members.length) || null;
  };
  await until(isWanted, () => `the voters ${names}, but there are:\n${list}`);
}
