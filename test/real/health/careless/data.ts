import type { Client } from '../../../../src/client/client.ts';
import { element, requestsFor, SHAPES, TYPES } from '../../../kv/generated/data.ts';
import { inTransaction } from '../../../kv/generated/requests.ts';
import type { Words } from '../limited-node.ts';

/* The data that careless programs find. */

export const LONG_VALUE = 'long-value';
export const LONG_LIST = 'list:fat';
export const BACKLOG = 'backlog';
export const BACKLOG_ENTRIES = 50_000;
export const GROUPS = 30;
export const JOBS = 15_000;

const FAT_ELEMENTS = 200;
const BALLAST = 'v'.repeat(100_000);

export const times = <T>(length: number, item: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => item(at));

/** The keys of the generated commands, of which the fat ones have megabytes, and those of other acts. */
export function* setupRequests(): Iterable<Words> {
  for (const type of TYPES) for (const shape of SHAPES) yield* requestsFor(type, shape);
  for (let i = 10; i < FAT_ELEMENTS; i++) {
    const fat = element(i, true);
    yield inTransaction([
      ['HSET', 'hash:fat', `${i}`, fat],
      ['SADD', 'set:fat', fat],
      ['ZADD', 'zset:fat', `${i}`, fat],
      ['RPUSH', LONG_LIST, fat],
      ['XADD', 'stream:fat', '*', 'field', fat],
      ['APPEND', 'string:fat', fat],
    ]);
  }
  yield ['RPUSH', 'jobs', ...times(JOBS, () => 'job')];
  yield ['SET', LONG_VALUE, 'v'.repeat(4_000_000)];
  for (let added = 0; added < BACKLOG_ENTRIES; added += 500)
    yield inTransaction(times(500, () => ['XADD', BACKLOG, '*', 'job', '1']));
  yield* times(GROUPS, (group) => ['XGROUP', 'CREATE', BACKLOG, `group${group}`, '0']);
}

/** The values that fill the rest of the data's budget. */
export class Ballast {
  private readonly client: Client;
  private readonly keys: string[] = [];
  private next = 0;

  constructor(client: Client) {
    this.client = client;
  }

  /** Adds values until the cluster refuses them. */
  async fill(): Promise<void> {
    const add = async () => {
      for (;;) {
        const key = `ballast:${this.next++}`;
        await this.client.command(['SET', key, BALLAST]);
        this.keys.push(key);
      }
    };
    const untilFull = (error: Error) => {
      if (!error.message.startsWith('OOM ')) throw error;
    };
    await Promise.all(times(8, () => add().catch(untilFull)));
  }

  async remove(bytes: number): Promise<void> {
    await this.client.command(['DEL', ...this.keys.splice(-Math.ceil(bytes / BALLAST.length))]);
  }
}
