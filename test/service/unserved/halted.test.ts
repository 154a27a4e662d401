import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { clientAfter, started } from '../sentinel/cluster.ts';

for (const role of ['leader', 'follower'] as const) {
  describe(`a ${role} whose directory is gone`, () => {
    function halted() {
      const { world, leader, followers } = started(1, (world) => (world.follower = 'proxy'));
      const node = role === 'leader' ? leader : followers[0];
      clientAfter(world, node, 'SET a 1');
      node.disk.isMoved = true;
      world.until(() => node.replica!.view.missingFile !== null);
      return { world, node };
    }

    it('answers stale reads, and refuses a backup', () => {
      const { world, node } = halted();
      const client = world.client(node);
      assert.match(client.ask('READS', 'STALE', 'GET', 'a'), /^\[\$1 /);
      assert.match(client.ask('BACKUP', 'BEGIN'), /has lost files/);
    });
  });
}
