import { bytesOf, concatBytes } from '../base/bytes/bytes.ts';
import { equalInConstantTime, hmacSha256 } from '../base/bytes/sha256.ts';
import type { PeerAuth } from './peer/peer-proof.ts';

/*
 * A follower forwards the commands of all its clients over one connection to the leader's client port:
 *
 *     FORWARD nonce          the leader returns a nonce of its own
 *     FORWARD nonce proof    the follower is a member, because it knows the secret of the peers
 *     AS user command …      from then on
 *
 * While the secret changes, a second proof shows that the follower knows the old one.
 */
const PURPOSE = bytesOf('dkvs forwarded commands, version 1');

/** An error that answers no command: the connection is fenced (service/forwarding/fences.ts). */
export const FENCE_NOTICE = 'FENCED connect again once all replies have arrived';

/** One proof for each secret that the node knows.
 *  @param leader the name of the node that gets the proofs, so that no other node can use them */
export function forwardProofs(
  { secret, oldSecret = null }: PeerAuth,
  followerNonce: Uint8Array,
  leaderNonce: Uint8Array,
  leader: string,
): readonly Uint8Array[] {
  const secrets = oldSecret === null ? [secret] : [secret, oldSecret];
  const text = concatBytes([PURPOSE, followerNonce, leaderNonce, bytesOf(leader)]);
  return secrets.map((its) => hmacSha256(its, text));
}

/** Whether one of the sender's proofs matches an expected one, which shows that both nodes know the same
 *  secret. */
export const provesMember = (
  expected: readonly Uint8Array[],
  proofs: readonly Uint8Array[],
): boolean => expected.some((one) => proofs.some((other) => equalInConstantTime(one, other)));
