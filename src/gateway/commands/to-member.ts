import { byteString } from '../../base/bytes/bytes.ts';
import { formatAddress } from '../../platform/network.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { MEMBER_UNREACHED, TO_MEMBER } from '../../protocol/gateway.ts';
import { lineReply, OK } from '../cluster/replies.ts';
import type { Connection } from '../connections/connection.ts';
import { nap, openLink } from '../connections/links.ts';
import { SILENT_MS } from '../constants.ts';
import type { Task } from '../tasks.ts';
import type { Command } from './command.ts';
import { copy } from './relay.ts';

/** Whether the command is GATEWAY MEMBER (protocol/gateway.ts). */
export const namesMember = ({ args, name }: Command): boolean =>
  name === 'gateway' && args.length === 3 && isWord(args[1]!, TO_MEMBER.toLowerCase());

/** Relays a new connection to the member that its first command names. The gateway dials no other
 *  address than those that it probes anyway. */
export function* relayToMember(connection: Connection): Task {
  const { clock, tracker } = connection.context;
  const address = byteString(connection.input.take().args[2]!);
  const find = () => tracker.nodes.find((node) => formatAddress(node.address) === address);
  // The client may have learned of the member a moment before the gateway.
  const isUndecided = (node = find()) =>
    node === undefined ? tracker.isLearning : node.report === null && node.problem === null;
  const untilMs = clock.now() + SILENT_MS;
  while (isUndecided() && clock.now() < untilMs && !connection.mustEnd) yield* nap(connection);
  connection.activity = 'relayed';
  const choose = (node = find()) => (node?.answers === true ? node : null);
  const link = tracker.id === null ? null : yield* openLink(connection, choose, 'relayed');
  if (link === null) connection.send(lineReply(`-${MEMBER_UNREACHED}`));
  else {
    connection.send(OK);
    yield* copy(connection, link);
  }
  connection.finish();
}
