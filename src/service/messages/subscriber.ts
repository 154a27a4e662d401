import type { Permissions } from '../../kv/access/permissions.ts';
import type { ProtocolVersion } from '../../protocol/resp/reply-writer.ts';
import type { GatewayLink } from '../gateway/gateway-link.ts';
import type { Subscribed } from './subscribed.ts';

/** The part of a client connection that pub/sub uses. */
export interface Subscriber {
  readonly subscribed: Subscribed;
  /** Null unless a gateway can move the subscriptions. Only `Cursors` changes it. */
  cursor: Cursor | null;
  readonly gateway: GatewayLink | null;
  readonly protocol: ProtocolVersion;
  /** A client of the Sentinel port gets only announcements. */
  readonly profile: { readonly isOnlySentinel: boolean };
  /** The permissions of the client's user; null if the client has to log in. */
  readonly permissions: Permissions | null;
  readonly output: { readonly unsentBytes: number };
  /** Sends encoded messages. May disconnect the client. */
  deliver(messages: Uint8Array): void;
  /** Closes the connection. A gateway then resumes the subscriptions on a new link. */
  shed(): void;
  /** Ends all subscriptions, and disconnects the client even from its gateway. */
  expel(): void;
}

type CursorState =
  /** The subscriber gets the messages of each entry when that is applied. */
  | 'live'
  /** It has come from a different node, and gets nothing until it has named its subscriptions. */
  | 'returning'
  /** It gets recent messages, as fast as it reads them. */
  | 'behind';

/** How far a gateway's subscriber has got in the log (protocol/deliveries.ts). */
export interface Cursor {
  state: CursorState;
  /** The subscriber has got the messages of all entries up to this one, perhaps from a different node. */
  index: number;
  /** The encoded messages of its next delivery, and their length. */
  readonly messages: Uint8Array[];
  bytes: number;
  /** Set while the position rests only on this leader's own word (gateway/resubscribing.ts). */
  confirmation: Confirmation | null;
}

/** Tells whether a majority has confirmed that this node was the leader at some earlier moment. */
export type Confirmation = () => 'pending' | 'confirmed' | 'failed';
