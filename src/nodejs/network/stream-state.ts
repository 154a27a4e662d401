/** The state of the connection of a `NodeStream`. */
export type StreamState =
  /** The stream has no socket yet. The network gives it one before it returns the stream. */
  | 'new'
  /** It isn't known yet which socket, plain or TLS, will carry the bytes. Writes wait. */
  | 'held'
  /** This side has begun a TLS handshake. Writes wait, because it may fail. */
  | 'securing'
  /** This side dials without TLS. The socket buffers the writes. */
  | 'connecting'
  | 'open'
  /** The other side has finished sending. */
  | 'half-open'
  /** The socket has failed or was destroyed. No bytes pass, and `onClose` is still to come. */
  | 'broken'
  | 'closed';

/** The states that may follow each state. A failed handshake can lead to a second dial. */
export const NEXT_STATES: Readonly<Record<StreamState, readonly StreamState[]>> = {
  new: ['held', 'connecting', 'open'],
  held: ['securing', 'open', 'broken', 'closed'],
  securing: ['held', 'connecting', 'open', 'broken', 'closed'],
  connecting: ['open', 'broken', 'closed'],
  open: ['half-open', 'broken', 'closed'],
  'half-open': ['broken', 'closed'],
  broken: ['closed'],
  closed: [],
};
