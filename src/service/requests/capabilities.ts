import { byteString } from '../../base/bytes/bytes.ts';

/** What a client has declared with CLIENT CAPA. The capabilities that change how replies are written are
 *  in `ClientOutput`. */
export interface Capabilities {
  /** The client has sent CLIENT CAPA at all, so it knows DKVS's error codes. */
  codes: boolean;
  /** The client understands REDIRECT, so its commands aren't forwarded. */
  redirect: boolean;
  /** The client can't reach the leader. In spite of `redirect`, a node that forwards all commands of
   *  other clients forwards its commands too. */
  forward: boolean;
  /** The client keeps its commands in order, so it can retry one only if no later one was applied. */
  ordered: boolean;
  /** The client understands `BUSY_NOTICE`. */
  busy: boolean;
  /**
   * Many clients share the connection, as those of a follower do: no blocking command waits on it,
   * and no long reply closes it.
   */
  nowait: boolean;
  /** The client asks all nodes and adds up their PUBSUB replies itself, so this node counts only its own
   *  subscribers (commands/pubsub-counts.ts). */
  local: boolean;
  /** PUBSUB NUMSUB also counts the subscribers of matching patterns, as PUBLISH does. */
  receivers: boolean;
  /** The client is DKVS's library, which is told both addresses of a member. It shows that by asking for
   *  `details`; Valkey's clients send `redirect` too. */
  memberAddresses: boolean;
}

export const noCapabilities = (): Capabilities => ({
  codes: false,
  redirect: false,
  forward: false,
  ordered: false,
  busy: false,
  nowait: false,
  local: false,
  receivers: false,
  memberAddresses: false,
});

/** A client, for code that only depends on what it understands. */
export interface CapableClient {
  readonly capabilities: Capabilities;
}

const BEFORE_LOGIN = '*1\r\n$4\r\nPING\r\n*3\r\n$4\r\nAUTH\r\n';
const HANDSHAKE_BYTES_MAX = 4096;

/** Whether a connection begins as the client library's does if it logs in. Its CLIENT CAPA runs after the
 *  login, but it needs the code of a login that this node can't check yet. */
export const isLibraryLogin = (firstBytes: Uint8Array): boolean =>
  byteString(firstBytes.subarray(0, BEFORE_LOGIN.length)) === BEFORE_LOGIN &&
  byteString(firstBytes.subarray(0, HANDSHAKE_BYTES_MAX)).includes('\nCLIENT\r\n$4\r\nCAPA\r\n');
