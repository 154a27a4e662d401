import { encodeCommand, newestOperation } from '../../kv/commands/command.ts';
import { definitionOf, type ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { isSkippable } from '../../kv/skipped-reads.ts';
import { hasKey } from '../../protocol/commands/command-table.ts';
import type { ErrorReply } from '../../protocol/errors.ts';
import type { OuterCommand, RequestingClient, RequestParts, Services } from '../clients/client.ts';
import { readLevelOf, usualLevelOf } from './read-level.ts';
import { needsLargerLimits, needsUpgrade } from './refusals.ts';
import { Request, type Requester } from './request.ts';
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
  requester: Requester = connection,
): Request | ErrorReply {
  const { capabilities, identity } = connection;
  let command = spec.parse(args, services.limits);
  if (command.kind === 'error') {
    const { fullLimits, limits, view } = services;
    const fitsLater = limits !== fullLimits && spec.parse(args, fullLimits).kind !== 'error';
    return fitsLater ? needsLargerLimits(command, view) : command;
  }
  const level = services.view.clusterLevel;
  const { earlierForm, needsEntry, opcode } = definitionOf(command);
  // Commands above the cluster's feature level are refused, also inside a transaction, because an older
  // build stops at a command that it doesn't know.
  const { featureLevel, name } = newestOperation(command);
  if (featureLevel > level) {
    const what = command.kind === 'transaction' ? name : spec.name;
    if (earlierForm === undefined) return needsUpgrade(what, featureLevel, services.view);
    command = earlierForm(command);
  }
  const session = outer === null ? null : outer.session;
  const route = routeOf(connection, services, () => outer === null && !hasKey(spec, args));
  const request = new Request(
    requester,
    encodeCommand(command, services.records, level, session, identity.forEntry),
    spec.isRead,
    inline || capabilities.redirect ? 'redirect' : 'moved',
    services.now(),
    routingOf(route, connection, () => outer?.args ?? args),
  );
  if (outer !== null) request.mayUseSession = false;
  if (needsEntry) return request;
  const asked = outer?.level ?? null;
  request.level = readLevelOf(connection, services, asked);
  request.isStale = usualLevelOf(connection, services, asked) === 'stale';
  request.isPlainRead = spec.isRead && outer === null && !request.isStale && isSkippable(opcode);
  return request;
}
