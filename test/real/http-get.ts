import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { get as getSecurely } from 'node:https';
import { text } from 'node:stream/consumers';
import type { Profile } from './profile.ts';

/** Asks the port of a node's `--http`, as `admin`. `fetch` can't trust an authority of its own. */
export async function httpGet({ authority, logins }: Profile, port: number, path: string) {
  const auth = logins && `${logins.admin.username}:${logins.admin.password}`;
  const options = { host: '127.0.0.1', port, path, auth, agent: false };
  const request = authority ? getSecurely({ ...options, ca: authority.pem }) : get(options);
  const [reply] = (await once(request, 'response')) as [IncomingMessage];
  return { status: reply.statusCode!, text: await text(reply) };
}
