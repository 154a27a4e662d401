import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../amount.ts';
import { liftCeiling } from '../replica/space/lift-ceiling.ts';
import { GatewayWorld } from './gateway-world.ts';

const KIB = 1024;
const ELEMENT = 'x'.repeat(8 * KIB);

test('when the disks have room only for deletes, the write of a closed client delays no DEL', {
  skip: slow,
}, () => {
  const world = new GatewayWorld({
    limits: { historyBytesMax: 64 * KIB, snapshotLogBytesMin: 512 * KIB },
    prepare({ nodes }) {
      for (const node of nodes) node.disk.capacityBytes = 800 * KIB;
    },
  });
  liftCeiling(world);
  for (let i = 0; i < 24; i++) world.direct(`RPUSH list ${ELEMENT}`);
  world.direct('COPY list copy');
  let reply = ':0';
  for (let i = 0; i < 120 && reply === ':0'; i++) reply = world.direct(`PUBLISH news ${ELEMENT}`);
  assert.match(reply, /kept for deletes/);
  // A refused write still takes none of that space.
  const session = world.direct('ONCE OPEN').slice(1);
  assert.match(world.direct(`ONCE ${session} 1 SET a 1`), /kept for deletes/);

  const leaver = world.program('PING');
  leaver.pipeline('SET a 1');
  world.holdBack('SET');
  leaver.abandon();
  world.run(20);
  world.resetLinks(world.leader!);
  assert.equal(world.program().call('DEL copy'), ':1');
});
