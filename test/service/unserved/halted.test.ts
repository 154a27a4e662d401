import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { commands } from '../../../src/protocol/commands/command-table.ts';
import { slow } from '../../amount.ts';
import { clientAfter, shown, started } from '../sentinel/cluster.ts';

/** Commands of a connection whose valid forms wait for something. */
const WAITING = [
  'BACKUP BEGIN AFTER 1',
  'BACKUP ENTRIES 2 AFTER 0',
  'READS STALE GET a',
  'READS INDEX GET a',
  'WAIT 1 100',
  'MEMBER LIST CURRENT',
  'MEMBER REMOVE n1',
  'TRANSFER n1',
  'EXPLAIN GET a',
  'BLPOP none 0',
];

const LINES = commands.flatMap((spec) => {
  if (spec.where !== 'connection') return spec.examples.slice(0, 1);
  const words = spec.name.split('|');
  return words.concat(Array(Math.max(0, Math.abs(spec.arity) - words.length)).fill('1')).join(' ');
});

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

    for (const level of ['LOG', 'INDEX', 'STALE']) {
      it(`answers every command after READS ${level}`, { skip: slow }, () => {
        const { world, node } = halted();
        const lines = [...LINES, ...WAITING];
        const clients = lines.map(() => clientAfter(world, node, `READS ${level}`));
        for (const [at, line] of lines.entries()) clients[at]!.type(line);
        world.run(15_000);
        const silent = lines.filter(
          (_, at) => shown(clients[at]!).length === 0 && !clients[at]!.closed,
        );
        assert.deepEqual([silent, node.failure], [[], null]);
      });
    }
  });
}
