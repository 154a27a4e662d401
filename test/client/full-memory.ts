import assert from 'node:assert/strict';
import type { Database } from '../../src/client/database/database.ts';

/** Sets `maxmemory`, and uses up the leases' margin and overdraft, so that even a lock gets OOM. */
export async function leaveNoMemoryForLeases(db: Pick<Database, 'call'>): Promise<void> {
  for (const key of ['x', 'y', 'z']) await db.call('SETRANGE', key, 3_000_000, 'x');
  await db.call('CONFIG', 'SET', 'maxmemory', 1);
  for (let key = 0, bytes = 2 ** 16; bytes >= 1; key++) {
    await db
      .call('SET', key, 'x'.repeat(bytes), 'EX', 3600, 'LEASE')
      .catch(({ message }: Error) => {
        assert.match(message, /OOM/);
        bytes /= 2;
      });
  }
  // The growth of an existing key takes what is too little for a new one.
  await assert.rejects(async () => {
    for (let bytes = 2 ** 16; ; bytes += 8)
      await db.call('SET', 0, 'x'.repeat(bytes), 'EX', 3600, 'LEASE');
  }, /OOM/);
}
