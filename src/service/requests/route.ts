import { bytesOf } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { scopeOf } from '../../kv/commands/command.ts';
import type { RequestWords } from '../../protocol/resp/request-writer.ts';
import type { Client, Services } from '../caller/client.ts';
import { REDIRECTED, type Route, type Routing } from './request.ts';

/**
 * Decides whether a follower forwards a command or redirects its client. All rules for that are here.
 * @param isKeyless whether the command may take the route `keyless`. It is only called on a follower.
 */
export function routeOf(
  { capabilities, identity, profile }: Client,
  { peerAuth, view }: Services<'peerAuth'>,
  isKeyless: () => boolean = () => false,
): Route {
  const { forwards } = profile;
  if (capabilities.redirect && !(capabilities.forward && forwards)) return 'redirect';
  // To act for a user, a follower must prove that it is a member, which takes the peer secret.
  if (identity.forEntry !== null && peerAuth === null) return 'redirect';
  if (forwards) return 'proxy';
  return view.role !== 'leader' && isKeyless() ? 'keyless' : 'redirect';
}

/** Follows the index of INDB for `CommandScope.isSelectRefused`. */
export const SELECT_REFUSED_MARK = '?';

/**
 * Adds the command to a route that forwards it.
 * @param record has the scope that the leader must give the command
 * @param words returns the command for the leader. It is only called if the command may be forwarded.
 */
export function routingOf(
  route: Route,
  { identity }: Client,
  record: Uint8Array,
  words: () => RequestWords,
): Routing {
  if (route === 'redirect') return REDIRECTED;
  const user = identity.forEntry;
  let sent = user === null ? words() : ['AS', bytesOf(user.name), ...words()];
  const { database, isSelectRefused } = scopeOf(record, ENTRY_HEADER_BYTES);
  if (database !== 0 || isSelectRefused)
    sent = ['INDB', `${database}${isSelectRefused ? SELECT_REFUSED_MARK : ''}`, ...sent];
  return { route, forwarded: sent };
}
