import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { blob, error, OK } from '../../../base/replies/reply.ts';
import { findCommand, resolveCommand } from '../../../protocol/commands/command-table.ts';
import { forwardProofs, provesMember } from '../../../protocol/forwarding.ts';
import type { ConnectionHandler, RequestHandler } from '../../caller/client.ts';
import { explain } from '../diagnosis/explain.ts';
import { once } from '../transactions/once.ts';

const notAMember = error('NOPERM only members of the cluster can forward commands');
const notForwarded = error('ERR only replicated commands can be forwarded');
const userGone = error('NOPERM the user was deleted or turned off');
const WATCH = bytesOf('watch');

/** FORWARD nonce [proof [proof]]: what a follower sends first (protocol/forwarding.ts). */
export const forward: ConnectionHandler<'peerAuth'> = ({ identity }, { peerAuth, view }, args) => {
  if (peerAuth === null) return notAMember;
  const [, nonce, ...proofs] = args as [Uint8Array, Uint8Array];
  if (proofs.length === 0) {
    const challenge = peerAuth.nonce();
    identity.challenge = challenge;
    return blob(challenge);
  }
  const { challenge } = identity;
  identity.challenge = null; // each is valid once
  if (challenge === null) return notAMember;
  const expected = forwardProofs(peerAuth, nonce, challenge, view.self.name);
  if (!provesMember(expected, proofs)) return notAMember;
  identity.isMember = true;
  return OK;
};

/** AS user command …: runs a forwarded command as that user, whose permissions are checked again. */
export const as: RequestHandler<'random' | 'traces' | 'waiting'> = (connection, services, args) => {
  const { identity } = connection;
  if (!identity.isMember) return notAMember;
  const account = services.machine.users.find(byteString(args[1]!));
  if (account?.permissions.user.isOn !== true) return userGone;
  const command = args.slice(2);
  const spec = resolveCommand(command);
  if ('kind' in spec) return spec;
  identity.logIn(account);
  try {
    const refusal = identity.refusalTo(spec, command);
    // A follower sends KEYREV in place of WATCH, so the permission for either is enough.
    const isWatch =
      spec.name === 'keyrev' && identity.refusalTo(findCommand(WATCH)!, command) === null;
    if (refusal !== null && !isWatch) return refusal;
    if (spec.name === 'once') return once(connection, services, command);
    if (spec.name === 'explain') return explain(connection, services, command);
    if (spec.where === 'connection') return notForwarded;
    connection.dispatcher.replicate(spec, command, false, { session: null, level: 'log', args });
    return null;
  } finally {
    identity.logIn(null);
  }
};
