import { byteString } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { formatAddress } from '../../platform/network.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  badClientId,
  type ErrorReply,
  noSuchUser,
  notAMaxAge,
  syntaxError,
  tooSmallClientId,
  tooSmallMaxAge,
  unknownClientType,
} from '../../protocol/errors.ts';
import type { ListedClient, Services } from '../caller/client.ts';
import { shownId } from '../gateway/gateway-link.ts';
import { hasAddress } from './gateway/program-address.ts';

/** Selects clients for CLIENT LIST and CLIENT KILL. All conditions must hold. */
export interface ClientFilter {
  /** The ids of the selected clients; null selects any. */
  ids: ReadonlySet<number> | null;
  /** The type of the selected clients. A client with subscriptions has the type `pubsub`. No client has
   *  the type `other`, because peers use another port. A client of either type can also have the type
   *  `old-password`. That is no field of its line, because clients' parsers may reject unknown fields. */
  type: 'any' | 'normal' | 'pubsub' | 'old-password' | 'other';
  user: string | null;
  address: string | null;
  localAddress: string | null;
  /** The least number of seconds since the client connected. */
  ageMin: number;
  /** Whether CLIENT KILL spares the connection that sends it. */
  skipMe: boolean;
}

const anyClient = (): ClientFilter => ({
  ids: null,
  type: 'any',
  user: null,
  address: null,
  localAddress: null,
  ageMin: 0,
  skipMe: true,
});

export function fits(
  filter: ClientFilter,
  caller: ListedClient,
  client: ListedClient,
  services: Services<'address'>,
): boolean {
  const type = client.subscribed.isEmpty ? 'normal' : 'pubsub';
  const isOfType =
    filter.type === 'old-password' ? client.identity.hasOldPassword : filter.type === type;
  if (filter.type !== 'any' && !isOfType) return false;
  if (filter.ids !== null && !filter.ids.has(shownId(client))) return false;
  if (filter.address !== null && !hasAddress(caller, client, filter.address)) return false;
  if (filter.user !== null && filter.user !== client.identity.name) return false;
  const { localAddress } = filter;
  if (localAddress !== null && localAddress !== formatAddress(services.address)) return false;
  return services.now() - client.activity.connectedMs >= filter.ageMin * 1000;
}

/** Parses the arguments of CLIENT LIST [TYPE type] | [ID id …]. */
export function listFilter(args: readonly Uint8Array[]): ClientFilter | ErrorReply {
  const filter = anyClient();
  if (args.length === 2) return filter;
  if (isWord(args[2]!, 'type') && args.length === 4) {
    return setType(filter, args[3]!) ?? filter;
  }
  if (!isWord(args[2]!, 'id') || args.length === 3) return syntaxError;
  const ids = new Set<number>();
  for (const arg of args.slice(3)) {
    const id = parseInt64(byteString(arg));
    if (id === null) return badClientId;
    ids.add(Number(id));
  }
  filter.ids = ids;
  return filter;
}

/** Parses the arguments of CLIENT KILL ip:port | option value …. The old form, `ip:port`, may close the
 *  caller's own connection. */
export function killFilter(
  args: readonly Uint8Array[],
  services: Services,
): ClientFilter | ErrorReply {
  const filter = anyClient();
  if (args.length === 3) {
    filter.address = byteString(args[2]!);
    filter.skipMe = false;
    return filter;
  }
  for (let i = 2; i < args.length; i += 2) {
    const value = args[i + 1];
    const wrong = value === undefined ? syntaxError : setOption(filter, args[i]!, value, services);
    if (wrong !== null) return wrong;
  }
  return filter;
}

function setOption(
  filter: ClientFilter,
  option: Uint8Array,
  value: Uint8Array,
  services: Services,
): ErrorReply | null {
  if (isWord(option, 'id')) {
    const id = parseInt64(byteString(value));
    if (id === null || id < 1) return tooSmallClientId;
    filter.ids = new Set([Number(id)]);
  } else if (isWord(option, 'maxage')) {
    const age = parseInt64(byteString(value));
    if (age === null) return notAMaxAge;
    if (age < 1) return tooSmallMaxAge;
    filter.ageMin = Number(age);
  } else if (isWord(option, 'type')) {
    return setType(filter, value);
  } else if (isWord(option, 'user')) {
    filter.user = byteString(value);
    if (!services.machine.users.find(filter.user)) return noSuchUser(value);
  } else if (isWord(option, 'addr')) {
    filter.address = byteString(value);
  } else if (isWord(option, 'laddr')) {
    filter.localAddress = byteString(value);
  } else if (isWord(option, 'skipme') && (isWord(value, 'yes') || isWord(value, 'no'))) {
    filter.skipMe = isWord(value, 'yes');
  } else {
    return syntaxError;
  }
  return null;
}

function setType(filter: ClientFilter, type: Uint8Array): ErrorReply | null {
  if (isWord(type, 'normal')) filter.type = 'normal';
  else if (isWord(type, 'pubsub')) filter.type = 'pubsub';
  else if (isWord(type, 'old-password')) filter.type = 'old-password';
  else if (['master', 'replica', 'slave'].some((word) => isWord(type, word))) filter.type = 'other';
  else return unknownClientType(type);
  return null;
}
