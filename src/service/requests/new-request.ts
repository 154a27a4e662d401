import {
  type Command,
  type CommandSession,
  encodeCommand,
  newestOperation,
  USUAL_SCOPE,
} from '../../kv/commands/command.ts';
import { definitionOf, type ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { formAt } from '../../kv/earlier/forms.ts';
import { isSkippable } from '../../kv/skipped-reads.ts';
import { hasKey } from '../../protocol/commands/command-table.ts';
import type { ErrorReply } from '../../protocol/errors.ts';
import type {
  Client,
  OuterCommand,
  RequestingClient,
  RequestParts,
  Services,
} from '../caller/client.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { readLevelOf, usualLevelOf } from './read-level.ts';
import { redirectFormOf } from './redirects.ts';
import { needsUpgrade } from './refusals.ts';
import { ORDINARY, Request, type Requester, type RequestTraits } from './request.ts';
import { routeOf, routingOf } from './route.ts';

/**
 * Parses a replicated command, and makes its request: the log record, the route and the read level.
 * @param inline the command was typed, so the client may be a person, who can read REDIRECT
 * @param outer the command that contains this one; null: none does
 * @param requester gets the reply
 * @returns an error if the command is invalid, or too new for the cluster
 */
export function newRequest(
  connection: RequestingClient,
  services: Services<RequestParts>,
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  inline = false,
  outer: OuterCommand | null = null,
  requester: Requester = connection.requester,
): Request | ErrorReply {
  const { settings } = connection;
  const { isSelectRefused } = connection.rejectedModes;
  let command = spec.parse(args, services.limits, settings.database, isSelectRefused);
  if (command.kind === 'error') return command;
  const level = services.view.clusterLevel;
  const { needsEntry, opcode } = definitionOf(command);
  command = formAt(level, command);
  // Commands above the cluster's feature level are refused, also inside a transaction, because an older
  // build stops at a command that it doesn't know.
  const { featureLevel, name } = newestOperation(command);
  if (featureLevel > level) {
    const what = command.kind === 'transaction' ? name : spec.name;
    return needsUpgrade(what, featureLevel, services.view);
  }
  const session = outer === null ? null : outer.session;
  const route = routeOf(connection, services, () => outer === null && !hasKey(spec, args));
  const record = recordOf(connection, services, command, session, isSelectRefused);
  const request = new Request(
    requester,
    record,
    // Later commands of a session may depend on a read, so a client must learn if it may have been
    // applied. A gateway resends all of them under their numbers.
    spec.isRead && (session === null || isGatewayCommandLink(connection)),
    redirectFormOf(connection, inline),
    services.now(),
    routingOf(route, connection, record, () => outer?.args ?? args),
    needsEntry
      ? ORDINARY
      : traitsOfRead(connection, services, outer, spec.isRead && isSkippable(opcode)),
  );
  if (outer !== null) request.leaveSession();
  return request;
}

function traitsOfRead(
  connection: RequestingClient,
  services: Services<RequestParts>,
  outer: OuterCommand | null,
  runsAnywhere: boolean,
): RequestTraits {
  const asked = outer?.level ?? null;
  const level = readLevelOf(connection, services, asked);
  const isStale = usualLevelOf(connection, services, asked) === 'stale';
  const isPlainRead = runsAnywhere && outer === null && !isStale;
  return { level, isStale, isPlainRead, hashSlot: 0, heapBytes: 0 };
}

/** Encodes a client's command for the log, with its user and database. */
export function recordOf(
  { identity, settings: { database } }: Client,
  { limits, records, view: { clusterLevel } }: Services<'records'>,
  command: Command,
  session: CommandSession | null,
  followsRefusedSelect: boolean,
): Uint8Array {
  const isCarried =
    (limits.flushableDatabases !== 0 || followsRefusedSelect) && MAY_RUN_SCRIPTS.has(command.kind);
  const flushable = isCarried ? limits.flushableDatabases : 0;
  const isSelectRefused = isCarried && followsRefusedSelect;
  const scope =
    database === 0 && !isCarried ? USUAL_SCOPE : { database, flushable, isSelectRefused };
  return encodeCommand(command, records, clusterLevel, session, identity.forEntry, scope);
}

export const MAY_RUN_SCRIPTS: ReadonlySet<Command['kind']> = new Set([
  'eval',
  'evalsha',
  'transaction',
]);
