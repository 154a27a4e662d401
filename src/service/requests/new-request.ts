import { bytesOf } from '../../base/bytes.ts';
import { encodeCommand, newestOperation } from '../../kv/commands/command.ts';
import { definitionOf, type ReplicatedCommand } from '../../kv/commands/definitions.ts';
import { hasKey } from '../../protocol/commands/command-table.ts';
import type { ErrorReply } from '../../protocol/errors.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { Client, OuterCommand, Services } from '../clients/client.ts';
import { readLevelOf, usualLevelOf } from './read-level.ts';
import { needsUpgrade } from './refusals.ts';
import { Request, type Requester } from './request.ts';

/** What a client has sent, in the forms of the log and of the leader's client port.
 *  @param inline the client may be a person, who can read REDIRECT
 *  @param outer the command that contains this one; null: none does
 *  @param requester who gets the reply
 *  @returns an error if the cluster can't run the command */
export function newRequest(
  connection: Client,
  services: Services,
  spec: ReplicatedCommand,
  args: readonly Uint8Array[],
  inline = false,
  outer: OuterCommand | null = null,
  requester: Requester = connection,
): Request | ErrorReply {
  const { identity, understandsRedirect } = connection;
  let command = spec.parse(args, services.limits);
  if (command.kind === 'error') return command;
  const level = services.view.clusterLevel;
  const { earlierForm, needsEntry } = definitionOf(command);
  // An older build stops at a command that it doesn't know, also at one in a transaction.
  const { featureLevel, name } = newestOperation(command);
  if (featureLevel > level) {
    const what = command.kind === 'transaction' ? name : spec.name;
    if (earlierForm === undefined) return needsUpgrade(what, featureLevel, services.view);
    command = earlierForm(command);
  }
  const session = outer === null ? null : outer.session;
  const request = new Request(
    requester,
    encodeCommand(command, services.records, level, session, identity.forEntry),
    spec.isRead,
    inline || understandsRedirect ? 'redirect' : 'moved',
    services.now(),
    outer === null && passesOn(connection, services) && !hasKey(spec, args)
      ? forwarded(connection, args)
      : forwardedForm(connection, services, () => outer?.args ?? args),
  );
  if (outer !== null) request.takesPlace = false;
  if (needsEntry) return request;
  const asked = outer?.level ?? null;
  request.level = readLevelOf(connection, services, asked);
  request.isStale = usualLevelOf(connection, services, asked) === 'stale';
  return request;
}

/** Whether a follower forwards all commands of the client. */
export const isForwarded = (connection: Client, services: Services): boolean =>
  services.router.forwards && canForward(connection, services);

/** Whether this node redirects the client, but forwards its commands without a key. Redis runs
 *  those at every node, so cluster clients send them to any node, or to all. */
export const passesOn = (connection: Client, services: Services): boolean =>
  services.view.role !== 'leader' && !services.router.forwards && canForward(connection, services);

/** For users, a follower must prove that it is a member. Without a secret it can't. */
const canForward = ({ identity, understandsRedirect }: Client, { peerAuth }: Services): boolean =>
  !understandsRedirect && (identity.forEntry === null || peerAuth !== null);

/** The command as a follower sends it to the leader; null: the client is redirected. */
export const forwardedForm = (
  connection: Client,
  services: Services,
  words: () => readonly (string | Uint8Array)[],
): Uint8Array | null => (isForwarded(connection, services) ? forwarded(connection, words()) : null);

export function forwarded(
  { identity }: Client,
  words: readonly (string | Uint8Array)[],
): Uint8Array {
  const user = identity.forEntry;
  return encodeRequest(user === null ? words : ['AS', bytesOf(user.name), ...words]);
}
