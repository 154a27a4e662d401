import type { IncomingMessage } from 'node:http';
import { DATABASES } from '../../../base/limits.ts';
import type { Client } from '../../../client/client.ts';
import { databaseNumber } from '../../../client/cluster-url.ts';
import { HttpError } from '../reply.ts';
import { hasCode, plainOf } from './node-reader.ts';

/** The database that a request names with `?database=N`; 0 if it names none. @throws HttpError */
export function databaseOf({ url = '' }: IncomingMessage): number {
  try {
    return databaseNumber(new URLSearchParams(url.split('?')[1]).get('database') ?? 0);
  } catch {
    throw new HttpError(422, `The databases have the numbers 0 to ${DATABASES - 1}.`);
  }
}

/** For each database, whether the visitor can see that it has keys. */
export async function databasesWithKeys(client: Client): Promise<readonly boolean[]> {
  const info = await client.command(['INFO', 'keyspace']).then(plainOf, (error) => {
    if (!hasCode(error, 'NOPERM')) throw error;
  });
  return Array.from({ length: DATABASES }, (_, database) => `${info}`.includes(`db${database}:`));
}
