import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { statusTable } from '../../../src/cli/monitor/status-table.ts';
import type { Client } from '../../../src/client/client.ts';
import { askStatus } from '../../../src/client/members/member-reports.ts';
import { statusJson } from '../../../src/replica/view/status-json.ts';
import { slow } from '../../amount.ts';
import { cutOff, started } from '../../service/sentinel/cluster.ts';
import { FakeIo } from '../fake-io.ts';

async function healthIn(json: string): Promise<string> {
  const client = { statusOf: async () => bytesOf(json) } as unknown as Client;
  const [, row] = statusTable(new FakeIo(), [(await askStatus(client, 'n1:7001'))!]);
  return row!.split(/ {2,}/).at(-1)!;
}

test('dkvs status says ok only for a node that passes /health/voter', { skip: slow }, async () => {
  const { world, leader, followers } = started(1);
  const seen = new Set<string>();
  const restart = () => [world.kill(followers[0]), world.start(followers[0])];
  for (const step of [() => cutOff(world, leader), restart, () => world.network.healAll()]) {
    step();
    for (let ms = 0; ms < 1000; ms += 5, world.run(5)) {
      for (const { replica } of world.nodes) {
        const health = await healthIn(statusJson(replica!.view));
        if (health === 'ok') assert.equal(replica!.service.whyCantServe('votes'), null);
        seen.add(health);
      }
    }
  }
  assert.ok(seen.has('ok') && seen.has('no leader'));
});

test('dkvs status goes by the fields that a node sends', async () => {
  const health = (fields: object) =>
    healthIn(JSON.stringify({ name: 'n1', role: 'follower', phase: 'running', ...fields }));
  assert.equal(await health({ leader: null }), 'no leader');
  assert.equal(await health({ leader: 'n2' }), 'ok');
  assert.equal(await health({ leader: 'n2', notVoting: 'catching up' }), 'catching up');
});
