import { at, errorOf, tokenHeader } from '../server.ts';
import type { DataAccess, DataCalls, QueryOf, ReplyOf } from './messages.ts';

const TIMEOUT_MS = 30_000;

/** The database of this page, from its address. Every request, the menu and every dialog use it. */
export const database: string = new URLSearchParams(location.search).get('database') ?? '0';

/** A request that has failed. The message is for the visitor. */
export class DataError extends Error {
  /** The HTTP status; 0 if the server didn't answer. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** Whether the nodes have refused just this request, so that others may still work. */
  get isRefusal(): boolean {
    return this.status === 403 || this.status === 422;
  }
}

async function request<Reply>(
  name: string,
  body: string | null,
  signal?: AbortSignal,
): Promise<Reply> {
  const response = await fetch(at(`data/${name}?${new URLSearchParams({ database })}`), {
    method: body === null ? 'GET' : 'POST',
    // Even without a token, the header shows the server that the request comes from its own page.
    headers: { [tokenHeader]: location.hash.slice(1) },
    body,
    cache: 'no-store',
    // A login waits for as long as the visitor types the password.
    signal: signal ?? (name === 'login' ? null : AbortSignal.timeout(TIMEOUT_MS)),
  }).catch(() => {
    throw new DataError(0, 'The server of this page doesn’t answer.');
  });
  if (!response.ok) throw new DataError(response.status, await errorOf(response));
  return response.json();
}

/**
 * Asks the server what the visitor may do.
 * @param how with `login`, the browser prompts for a user and a password if they are missing
 */
export const askAccess = (how: 'access' | 'login'): Promise<DataAccess> => request(how, null);

/** For each database, whether it is known to have keys. */
export const askDatabases = (): Promise<readonly boolean[]> => request('databases', null);

/** Sends one request for data to the server, and returns its reply.
 *  @param signal replaces the usual time limit
 *  @throws DataError */
export const ask = <Name extends keyof DataCalls>(
  name: Name,
  query: QueryOf<Name>,
  signal?: AbortSignal,
): Promise<ReplyOf<Name>> => request(name, JSON.stringify(query), signal);
