import { parseDigits } from '../../../base/numbers/digits.ts';
import { bulk, error, type Reply } from '../../../base/replies/reply.ts';
import type { CommandSession } from '../../../kv/commands/command.ts';
import type { ReplicatedCommand } from '../../../kv/commands/definitions.ts';
import { isWord } from '../../../kv/commands/keywords.ts';
import { outcome } from '../../../kv/commands/once.ts';
import {
  asOrderedId,
  formatSessionId,
  newSessionId,
  parseSessionId,
} from '../../../kv/sessions/session-id.ts';
import { resolveCommand } from '../../../protocol/commands/command-table.ts';
import { type ErrorReply, notAnInteger, wrongArity } from '../../../protocol/errors.ts';
import type {
  OuterCommand,
  RequestingClient,
  RequestParts,
  Services,
} from '../../caller/client.ts';
import { isGatewayCommandLink } from '../../gateway/gateway-link.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';
import { needsUpgrade } from '../../requests/refusals.ts';
import { attemptInSession } from '../../waiting/session-attempt.ts';
import { MAY_FIND } from '../../waiting/waiting-command.ts';
import { execute } from './transaction-commands.ts';

/** From this level on, an ordered session stores every reply. */
const ORDERED_LEVEL = 16;

const badSession = error(
  'ERR the id of a session has 32 hexadecimal digits: get one with ONCE OPEN',
);
const onlyPops = error('ERR ONCE WAIT needs a blocking pop, or XREADGROUP with BLOCK');
const badAcknowledgement = error('ERR ACK must be below the sequence of the command');

/**
 * `ONCE OPEN [ORDERED]`, `ONCE WAIT …` and `ONCE session sequence [ACK sequence] [command [arg ...]]`.
 * OPEN needs no log entry, because the first command of a session creates it.
 * @returns null if the command was submitted to the log
 */
export function once(
  connection: RequestingClient,
  services: Services<RequestParts | 'random' | 'waiting'>,
  args: readonly Uint8Array[],
): Reply | Deferred | null {
  if (
    isWord(args[1]!, 'open') &&
    (args.length === 2 || (args.length === 3 && isWord(args[2]!, 'ordered')))
  )
    return open(services, args.length === 3);
  if (args.length < 3) return wrongArity('once');
  if (isWord(args[1]!, 'wait')) return waitWithoutTaking(connection, services, args);
  const hasAcknowledgement = args.length > 4 && isWord(args[3]!, 'ack');
  const session = parseSession(args, hasAcknowledgement);
  if ('kind' in session) return session;
  const command = args.slice(hasAcknowledgement ? 5 : 3);
  if (command.length === 0) {
    connection.dispatcher.replicate(outcome, command, false, { session, level: 'log', args });
    return null;
  }
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  const forbidden = connection.identity.refusalTo(spec, command);
  if (forbidden !== null)
    return isGatewayCommandLink(connection)
      ? connection.transaction.reject(command[0]!, forbidden)
      : forbidden;
  if (isGatewayCommandLink(connection)) connection.activity.accepted(spec);
  if (spec.name === 'exec') return execute(connection, services, args, session);
  if (spec.where === 'connection') {
    return error(
      `ERR ONCE can't run ${spec.name.replace('|', ' ').toUpperCase()}: it isn't replicated`,
    );
  }
  const outer: OuterCommand = { session, level: 'log', args };
  if (isGatewayCommandLink(connection) && isBlockingPop(spec, command))
    return attemptInSession(connection, services, spec, command, outer);
  connection.dispatcher.replicate(spec, command, false, outer);
  return null;
}

function open({ machine, random, view }: Services<'random'>, isOrdered: boolean): Reply {
  if (isOrdered && machine.featureLevel < ORDERED_LEVEL)
    return needsUpgrade('once open ordered', ORDERED_LEVEL, view);
  const id = newSessionId(machine.clockMs, machine.lastApplied, [random.u32(), random.u32()]);
  return bulk(formatSessionId(isOrdered ? asOrderedId(id) : id));
}

const isBlockingPop = (spec: ReplicatedCommand, args: readonly Uint8Array[]): boolean =>
  !spec.isRead && Boolean(spec.waiting?.timeoutMs(args));

/** `ONCE WAIT command [arg ...]`: waits until a blocking pop, which doesn't wait in a session, may find
 *  something. */
function waitWithoutTaking(
  connection: RequestingClient,
  services: Services<RequestParts | 'waiting'>,
  args: readonly Uint8Array[],
): Reply | Deferred | null {
  const command = args.slice(2);
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  const forbidden = connection.identity.refusalTo(spec, command);
  if (forbidden !== null) return forbidden;
  if (spec.where === 'connection' || !isBlockingPop(spec, command)) return onlyPops;
  if (connection.capabilities.nowait) return MAY_FIND;
  if (connection.dispatcher.hold(args)) return null;
  if (isGatewayCommandLink(connection)) {
    connection.activity.accepted(spec);
    connection.activity.continued();
  }
  return services.waiting.begin(connection, services, spec, command, false, false);
}

function parseSession(
  args: readonly Uint8Array[],
  hasAcknowledgement: boolean,
): CommandSession | ErrorReply {
  const id = parseSessionId(args[1]!);
  if (id === null) return badSession;
  const sequence = parseDigits(args[2]!);
  const acknowledged = hasAcknowledgement ? parseDigits(args[4]!) : 0;
  if (sequence === null || acknowledged === null || sequence === 0) return notAnInteger;
  return acknowledged < sequence ? { id, sequence, acknowledged } : badAcknowledgement;
}
