import assert from 'node:assert/strict';
import { Redis } from 'ioredis';
import { connect } from '../../../../src/api/client.ts';
import { askAll } from '../../../../src/client/members/member-reports.ts';
import type { NodeAction } from '../../../../src/page/live-cluster.ts';
import { sleep, until } from '../../../until.ts';
import { Operator } from '../../operator.ts';
import { nodeBehind } from '../haproxy.ts';
import { press, startLocalCluster } from './local-cluster.ts';

const CLIENTS = 50;
const NAMES = ['n1', 'n2', 'n3'];

/**
 * Lets ioredis clients with default settings write rising values at the address of a new `dkvs cluster`,
 * and fails if a key goes backwards. Each write returns the value that it replaces, so none is missed.
 * @param nodes how many nodes suffer the fault in turn, beginning with the one that has the clients
 */
export async function writeRisingValues(fault: NodeAction, repair: NodeAction, nodes: number) {
  const operator = await Operator.create();
  const addresses = NAMES.map((_, at) => operator.address(at));
  const admin = connect(addresses);
  const clients: Redis[] = [];
  const successes: number[] = Array(CLIENTS).fill(0);
  const reversals: string[] = [];
  let isOver = false;

  async function write(client: Redis, at: number): Promise<void> {
    for (let value = 1, acknowledged = 0; !isOver; value++, await sleep(10)) {
      const found = await client.set(`k${at}`, value, 'GET').then(Number, () => null);
      if (found === null) continue;
      if (found < acknowledged) reversals.push(`k${at} went from ${acknowledged} to ${found}`);
      acknowledged = value;
      successes[at]!++;
    }
  }

  function allGoOn(): Promise<unknown> {
    const wanted = successes.map((count) => count + 10);
    const haveGoneOn = () => successes.every((count, at) => count >= wanted[at]!);
    return until(haveGoneOn, () => 'all clients to go on');
  }

  async function isWhole(): Promise<boolean> {
    const leaders = (await askAll(admin, addresses, 1000)).map(({ status }) => status?.leader);
    return leaders.every((leader) => typeof leader === 'string' && leader === leaders[0]);
  }

  try {
    const { page, url } = await startLocalCluster(operator);
    while (clients.length < CLIENTS) clients.push(new Redis(url.href).on('error', () => {}));
    for (const [at, client] of clients.entries()) void write(client, at);
    await allGoOn();
    for (const left = new Set(NAMES); left.size > NAMES.length - nodes;) {
      const name = [await nodeBehind(url.host), ...left].find((one) => left.has(one))!;
      left.delete(name);
      await press(page, fault, name);
      await allGoOn();
      await press(page, repair, name);
      await until(isWhole, () => `${name} to return`);
      // The node passes on its old commands, if at all, once it has connected to the leader.
      await sleep(1000);
      await allGoOn();
      assert.deepEqual(reversals, [], `after ${fault} of ${name}`);
    }
  } finally {
    isOver = true;
    for (const client of clients) client.disconnect();
    admin.close();
    await operator.close();
  }
}
