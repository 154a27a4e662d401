import assert from 'node:assert/strict';
import { it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { INDEX_ZERO } from '../../../src/base/log/ids.ts';
import { encodeCommand } from '../../../src/kv/commands/command.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import { OwnSession, PendingWrites } from '../../../src/service/forwarding/pending-writes.ts';
import type { Request } from '../../../src/service/requests/request.ts';

const sessionWith = (random: number) => new OwnSession(newSessionId(0, INDEX_ZERO, [1, random]), 0);

it('a pending write is found by its session and sequence number, until it ends', () => {
  const [a, b, foreign] = [sessionWith(1), sessionWith(2), sessionWith(3)];
  const pending = new PendingWrites();
  const find = ({ idBytes: id }: OwnSession, sequence: number) => {
    const command = { kind: 'incrby', key: bytesOf('n'), delta: 1 } as const;
    return pending.find(encodeCommand(command, undefined, 7, { id, sequence, acknowledged: 0 }));
  };
  const found = () => [find(a, 1), find(a, 2), find(b, 1), find(b, 2), find(foreign, 1)];
  const write = (name: string) => name as unknown as Request;
  pending.add(a, 1, write('a1'));
  pending.add(a, 2, write('a2'));
  pending.add(b, 1, write('b1'));
  assert.deepEqual(found(), ['a1', 'a2', 'b1', null, null]);
  pending.delete(a, 1);
  pending.delete(b, 1);
  assert.deepEqual(found(), [null, 'a2', null, null, null]);
});
