import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { LogLine } from '../../src/platform/log.ts';
import { announceAddress } from '../../src/server/joining/announce-address.ts';
import { slow } from '../amount.ts';
import { type Answer, FakeServer } from '../cli/fake-server.ts';

/** Announces that n2 has moved, to a cluster that answers like this. */
async function announced(answer: Answer) {
  const server = await FakeServer.listen(answer);
  const lines: LogLine[] = [];
  const self = { name: 'n2', host: '::1', port: 7002, peerPort: 9 };
  try {
    await announceAddress(self, [server.address], (line) => lines.push(line));
    const commands = server.received.map((args) => args.join(' '));
    return { lines, commands: commands.filter((command) => command.startsWith('MEMBER')) };
  } finally {
    await server.close();
  }
}

const MOVE = 'MEMBER MOVE n2 [::1]:7002@9';

describe('a node at another address', () => {
  it('tells the cluster, and logs that it knows', async () => {
    const { commands, lines } = await announced(() => '+OK\r\n');
    assert.deepEqual(commands, [MOVE]);
    assert.equal(lines.length, 1);
    const { event, fields, level, message } = lines[0]!;
    assert.deepEqual([level, event, fields], ['info', 'moved', { address: '[::1]:7002@9' }]);
    assert.equal(message, 'The cluster knows that n2 is at [::1]:7002@9 now');
  });

  it('repeats it while the members are changing', async () => {
    let asked = 0;
    const busy = '-TRYAGAIN the members are changing already; nothing was applied\r\n';
    const { commands, lines } = await announced(() => (asked++ < 2 ? busy : '+OK\r\n'));
    assert.deepEqual(commands, [MOVE, MOVE, MOVE]);
    assert.deepEqual(
      lines.map(({ level }) => level),
      ['info'],
    );
  });

  it('logs once why the cluster refuses, and tries again until it agrees', {
    skip: slow,
  }, async () => {
    let asked = 0;
    const old = '-ERR MEMBER MOVE needs feature level 4: upgrade n3\r\n';
    const { commands, lines } = await announced(() => (asked++ < 2 ? old : '+OK\r\n'));
    assert.deepEqual(commands, [MOVE, MOVE, MOVE]);
    assert.deepEqual(
      lines.map(({ level }) => level),
      ['error', 'info'],
    );
    assert.match(lines[0]!.message, /told that n2 is at \S+ now: MEMBER MOVE .*: upgrade n3$/);
  });
});
