import { assert } from '../../base/assert.ts';
import { bytesOf, concatBytes, EMPTY_BYTES, writeU32 } from '../../base/bytes/bytes.ts';
import { equalInConstantTime, hmacSha256, SHA256_BYTES } from '../../base/bytes/sha256.ts';

export const NONCE_BYTES = 32;
export const PROOF_BYTES: number = SHA256_BYTES;

/** How a node proves to its peers that it is a member, and checks their proofs. */
export interface PeerAuth {
  /** The secret that all members share. It is never sent. */
  readonly secret: Uint8Array;
  /** The previous secret while the secret is being rotated, which some nodes may still have; null or
   *  absent if there is none. */
  readonly oldSecret?: Uint8Array | null;
  /** Returns 32 unpredictable bytes. On a server they must come from the operating system. */
  readonly nonce: () => Uint8Array;
}

const DIALER = 1;
const ACCEPTOR = 2;
const PURPOSE = bytesOf('dkvs peer handshake, version 1');

/**
 * The proofs of one node on one connection. Each node sends a random nonce. Then every Hello, Welcome
 * and Refuse ends in an HMAC, under the shared secret, over
 *
 *     the purpose, the sender (dialer or acceptor), the dialer's nonce, the acceptor's nonce,
 *     the number of the frame in its direction, the frame but for its checksum, length and proof
 *
 * So a proof is valid for one frame only. On another connection, the nonces differ. Sent back to its
 * author, it comes from the wrong side. Repeated or reordered, it has the wrong number. Forwarded to a
 * third node, its frame names another receiver.
 *
 * While the secret changes, the dialer chooses the old or the new one, and the acceptor uses the same.
 */
export class PeerProof {
  /** This side's nonce. */
  readonly nonce: Uint8Array;
  private secret: Uint8Array;
  /**
   * The secret that the dialer may have used instead; null if there is only one, or the choice is
   * known.
   */
  private otherSecret: Uint8Array | null = null;
  private readonly self: number;
  private readonly other: number;
  /** Both nonces, the dialer's first; empty until the other node's has arrived. */
  private nonces: Uint8Array = EMPTY_BYTES;
  private sealed = 0;
  private opened = 0;

  /** @param provesOld whether the dialer proves itself with the old secret, if there is one */
  constructor(
    { secret, oldSecret = null, nonce }: PeerAuth,
    side: 'dialer' | 'acceptor',
    provesOld = false,
  ) {
    this.secret = (provesOld ? oldSecret : null) ?? secret;
    if (side === 'acceptor') this.otherSecret = oldSecret;
    this.nonce = nonce();
    assert(this.nonce.length === NONCE_BYTES, () => `a nonce of ${this.nonce.length} bytes`);
    this.self = side === 'dialer' ? DIALER : ACCEPTOR;
    this.other = side === 'dialer' ? ACCEPTOR : DIALER;
  }

  /** Whether the other node's challenge has arrived, which proofs depend on. */
  get isReady(): boolean {
    return this.nonces.length > 0;
  }

  hear(nonce: Uint8Array): void {
    assert(!this.isReady, () => 'one challenge a stream');
    const pair = this.self === DIALER ? [this.nonce, nonce] : [nonce, this.nonce];
    this.nonces = concatBytes(pair);
  }

  /** The proof for this node's next frame. */
  seal(frame: Uint8Array): Uint8Array {
    assert(this.isReady, () => 'a proof before the challenge');
    return this.proofOf(this.self, this.sealed++, frame);
  }

  /** Whether this is the right proof for the other node's next frame. */
  holds(frame: Uint8Array, proof: Uint8Array): boolean {
    if (!this.isReady) return false;
    const number = this.opened++;
    const isRight = (secret: Uint8Array) =>
      equalInConstantTime(this.proofOf(this.other, number, frame, secret), proof);
    const { otherSecret } = this;
    this.otherSecret = null;
    if (isRight(this.secret)) return true;
    if (otherSecret === null || !isRight(otherSecret)) return false;
    this.secret = otherSecret;
    return true;
  }

  private proofOf(
    side: number,
    number: number,
    frame: Uint8Array,
    secret: Uint8Array = this.secret,
  ): Uint8Array {
    const place = new Uint8Array(5);
    place[0] = side;
    writeU32(place, 1, number);
    return hmacSha256(secret, concatBytes([PURPOSE, place, this.nonces, frame]));
  }
}
