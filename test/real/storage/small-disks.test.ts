import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import type { Client } from '../../../src/client/client.ts';
import { ReplyError } from '../../../src/client/errors.ts';
import { withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { missingMount, SmallDisk } from '../small-disk.ts';

const VALUE = Buffer.alloc(64 * 1024, 'x');

describe('three nodes on disks of 60 MB', { skip: missingMount() }, () => {
  it('accept deletes when their disks are full, and then writes again, without a restart', async () => {
    const disks = new Map(['n1', 'n2', 'n3'].map((name) => [name, new SmallDisk(60)]));
    const prepare = (directory: string) => {
      for (const [name, disk] of disks) symlinkSync(disk.path, join(directory, name));
    };
    try {
      await withCluster({ prepare, program: () => DKVS }, async (cluster) => {
        // A busy machine may change its leader meanwhile. A session knows what became of a command.
        const options = { ...cluster.libraryOptions(), deadlineMs: 30_000, exactlyOnce: true };
        const client = connect(cluster.addresses, options);
        let keys: string[] = [];
        for (let round = 0; round < 3; round++) {
          keys.push(...(await fill(client, `${round}`)));
          // Messages and reads need no space for data, but go through the log, which must stay short.
          await together(500, (i) => ask(client, 'PUBLISH', `${i}`, VALUE), 0);
          const gone = keys.slice(keys.length / 2);
          keys = keys.slice(0, keys.length / 2);
          await together(gone.length, (i) => ask(client, 'DEL', gone[i]!), 1);
          assert.equal(await ask(client, 'SET', 'again', VALUE), 'OK', `round ${round}`);
        }
        for (const key of keys) assert.equal(await ask(client, 'STRLEN', key), VALUE.length);
        client.close();
        assert.deepEqual([...cluster.exits.keys()], [], 'no node was restarted');
      });
    } finally {
      for (const disk of disks.values()) disk.remove();
    }
  });
});

const CLIENTS = 16;

/** Many clients write new keys until each is refused. @returns the keys that were written */
async function fill(client: Client, name: string): Promise<readonly string[]> {
  const keys: string[] = [];
  const write = async (writer: number) => {
    for (let i = 0; ; i++) {
      const key = `${name}-${writer}-${i}`;
      const reply = await ask(client, 'SET', key, VALUE);
      if (reply !== 'OK') {
        assert.match(`${reply}`, /^MISCONF /);
        return;
      }
      keys.push(key);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, (_, writer) => write(writer)));
  assert.ok(keys.length > 0);
  return keys;
}

/** Asks so often, at most `CLIENTS` at a time, and expects this reply. */
async function together(
  times: number,
  one: (i: number) => Promise<number | string>,
  expected: number,
): Promise<void> {
  let next = 0;
  const run = async () => {
    while (next < times) assert.equal(await one(next++), expected);
  };
  await Promise.all(Array.from({ length: CLIENTS }, run));
}

/** @returns an integer, or the text of the reply or error */
async function ask(client: Client, ...words: (string | Buffer)[]): Promise<number | string> {
  try {
    const reply = await client.command(words);
    if (reply.kind === 'integer') return Number(reply.value);
    return 'text' in reply ? reply.text : reply.kind;
  } catch (error) {
    assert.ok(error instanceof ReplyError, `${error}`);
    return error.message;
  }
}
