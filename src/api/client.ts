/// <reference lib="esnext.disposable" preserve="true" />
// The line above stays in the declarations: without @types/node, programs need it for `await using`.

import { checkNoSurplus } from '../client/checks/argument-counts.ts';
import {
  checkedOptions,
  flag,
  type OptionRules,
  type Rule,
} from '../client/checks/option-check.ts';
import { Client, type ClientOptions } from '../client/client.ts';
import { UsageError } from '../client/errors.ts';
import { checkedDeadline, checkedLevel } from '../client/requests/checks.ts';
import { shown } from '../client/shown.ts';
import { loginOf, transportFor } from '../nodejs/network/client-transport.ts';
import type { ClientTls } from '../nodejs/tls/settings.ts';
import { ACCESS_OPTIONS, checkNodes } from './connect-options.ts';

export type { Address } from '../client/address.ts';
export {
  type Change,
  type ChangeEvent,
  type ChangesOptions,
  TooOldError,
} from '../client/changes.ts';
export type {
  Argument,
  Client,
  ClientOptions,
  CommandOptions,
  StaleReply,
} from '../client/client.ts';
export {
  DkvsError,
  type ErrorCode,
  ReplyError,
  UnavailableError,
  UnknownOutcomeError,
  UsageError,
  type WriteOutcome,
} from '../client/errors.ts';
export type {
  Guard,
  TransactionOptions,
  ValueAndRevision,
} from '../client/requests/transaction.ts';
export type { ClientTls } from '../nodejs/tls/settings.ts';
export type { ReadLevel } from '../protocol/read-level.ts';
export type { RespValue } from '../protocol/resp/reply-reader.ts';

/** The options of `connect`. */
export interface ConnectOptions extends Omit<ClientOptions, 'nodes'> {
  /** Connects with TLS; `true` trusts the authorities that Node trusts. */
  readonly tls?: boolean | ClientTls;
  /** Logs in as this user on every connection. It needs the password. */
  readonly user?: string;
  /** The password of `user`, or of the user `default` if no user is given. */
  readonly password?: string | Uint8Array;
  /** The database of all commands, from 0 to 15. Default: 0. */
  readonly database?: number;
}

const amount: Rule = (value, name) => {
  if (typeof value === 'number' && value > 0) return value;
  throw new UsageError(`${name} must be a positive number, not ${shown(value)}`);
};

const OPTIONS: OptionRules<ConnectOptions> = {
  ...ACCESS_OPTIONS,
  deadlineMs: checkedDeadline,
  attemptMs: amount,
  exactlyOnce: flag,
  reads: checkedLevel,
  pendingMax: amount,
  pendingBytesMax: amount,
  hasPatience: flag,
  detailedErrors: flag,
};

/**
 * A client of one cluster, over Node's sockets. It connects when the first command needs it.
 *
 *     await using dkvs = connect(['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003']);
 *     await dkvs.command(['SET', 'greeting', 'hello']);
 *
 * With TLS:
 *
 *     connect(['db1.example.org:7001'], { tls: { ca: readFileSync('ca.pem') } });
 *
 * As a user:
 *
 *     connect(['db1.example.org:7001'], { tls, user: 'app', password });
 *
 * @throws UsageError when `nodes` is empty, one of them is not `host:port`, a certificate can't be used,
 *   or a user has no password.
 */
export function connect(nodes: ClientOptions['nodes'], options?: ConnectOptions): Client;
export function connect(
  nodes: ClientOptions['nodes'],
  given?: ConnectOptions,
  ...surplus: []
): Client {
  checkNoSurplus('connect', 2, surplus);
  checkNodes(nodes);
  const checked = checkedOptions('connect', given, OPTIONS);
  const { tls = false, user, password, database, ...options } = checked;
  const transport = { ...transportFor(tls, loginOf(user, password)), database };
  return new Client(transport, { ...options, nodes });
}
