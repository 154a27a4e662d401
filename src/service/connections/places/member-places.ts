import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import type { Limits } from '../../../base/limits.ts';
import type { Clock, Timer } from '../../../platform/clock.ts';
import type { StreamHandlers } from '../../../platform/network.ts';
import type { Member } from '../../../raft/configuration.ts';
import { isMemberHandshake, mayBecomeMemberHandshake } from '../../forwarding/member-connection.ts';
import type { ClientConnection } from '../client-connection.ts';
import { extraFor, mayBecomeOwn } from './own-handshakes.ts';
import type { Extra } from './places.ts';

/** Two connections for each other member of the largest cluster, and some that are being replaced. */
const PLACES = 16;
const HANDSHAKE_BYTES = 128;

/**
 * Lets other members connect when clients have taken all places, because a follower needs a connection to
 * forward. Only its first bytes tell it from a client, so a connection beyond the limit is refused when
 * it has sent others, or nothing for a while. Those bytes also show whether it may take an extra place.
 */
export class MemberPlaces {
  /** The members that were admitted beyond the limit, oldest first. */
  readonly taken = new Set<ClientConnection>();
  /** The connections that have sent too little to tell, oldest first. */
  readonly undecided = new Map<ClientConnection, Timer>();
  private readonly limits: Limits;
  private readonly clock: Clock;

  constructor(limits: Limits, clock: Clock) {
    this.limits = limits;
    this.clock = clock;
  }

  /** @param decided called before the connection's first command runs */
  examine(
    connection: ClientConnection,
    members: readonly Member[],
    decided: (kind: 'member' | Extra | null) => void,
  ): StreamHandlers {
    const { clock, limits, undecided } = this;
    const { socket } = connection;
    const decide = (firstBytes: string) => {
      if (!this.forget(connection)) return;
      const isMember = isMemberHandshake(firstBytes);
      if (isMember) this.admit(connection);
      decided(isMember ? 'member' : extraFor(firstBytes));
    };
    /** The network may split the handshake. */
    let begun = '';
    const lateMs = clock.now() + limits.clientStrangerGraceMs;
    undecided.set(
      connection,
      clock.timer(lateMs, () => decide('')),
    );
    return {
      onOpen: () => {},
      onBytes: (chunk) => {
        if (undecided.has(connection)) {
          const earlier = begun;
          begun += byteString(chunk.subarray(0, HANDSHAKE_BYTES));
          const mayBeMember = mayBecomeMemberHandshake(begun, members);
          if (!isMemberHandshake(begun) && (mayBeMember || mayBecomeOwn(begun))) return;
          decide(begun);
          if (earlier !== '') socket.onBytes(bytesOf(earlier));
        }
        socket.onBytes(chunk);
      },
      onEnd: () => {
        decide('');
        socket.onEnd();
      },
      onDrain: () => socket.onDrain(),
      onHeld: () => socket.onHeld(),
      onClose: () => socket.onClose(),
    };
  }

  /** Any client can send a member's handshake, so one that hasn't proved it gives way first. */
  private admit(connection: ClientConnection): void {
    const taken = [...this.taken];
    if (taken.length >= PLACES) (taken.find((one) => !one.identity.isMember) ?? taken[0]!).shed();
    this.taken.add(connection);
  }

  left(connection: ClientConnection): void {
    this.forget(connection);
    this.taken.delete(connection);
  }

  private forget(connection: ClientConnection): boolean {
    this.undecided.get(connection)?.cancel();
    return this.undecided.delete(connection);
  }
}
