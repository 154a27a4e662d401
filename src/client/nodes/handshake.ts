import { loadingIn } from '../../base/loading.ts';
import { errorCode, withoutArguments } from '../../protocol/errors.ts';
import { GATEWAY_CLIENT_ID_MIN, TO_MEMBER } from '../../protocol/gateway.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, formatAddress, isLoopback } from '../address.ts';
import { OPEN_SESSION, type Sessions } from '../requests/write.ts';
import type { Login, Transport } from '../transport.ts';
import { explainedRefusal, isPassingRefusal, loginRequest } from './login.ts';
import { ASK_ID, clusterIdIn, nodeIdIn } from './node-state.ts';

/**
 * Tells the node that this client understands REDIRECT, the details of errors, and the mark of
 * results (protocol/cluster-error.ts), and that it retries in order (calls/key-order.ts).
 */
const CAPABILITIES = encodeRequest(['CLIENT', 'CAPA', 'redirect', 'details', 'results', 'ordered']);
/** Asks for signs of life during slow commands (protocol/busy-notice.ts). It is a command of its own,
 *  because a full node recognizes `CAPABILITIES` by its bytes. */
const ASK_NOTICES = encodeRequest(['CLIENT', 'CAPA', 'busy']);
/** Comes before the login, which takes long. Any reply, even an error, shows that the node is alive. */
const PING = encodeRequest(['PING']);
/** Every user may send it. The id in its reply shows whether the connection leads through a gateway. */
const HELLO = encodeRequest(['HELLO']);

/** What a reply of the handshake is needed for. */
type Step = 'nothing' | 'route' | 'plain' | 'login' | 'identity' | 'kind' | 'database' | 'session';
type Request = readonly [Step, Uint8Array];

/** What the connection has to do after a reply to its handshake. */
export type HandshakeMove =
  | { readonly kind: 'continue' }
  | { readonly kind: 'send'; readonly requests: readonly Uint8Array[] }
  /** The node has refused the login or the database with this error. */
  | { readonly kind: 'refused'; readonly text: string }
  | { readonly kind: 'other-cluster' }
  /** The gateway hasn't connected the client with the member. */
  | { readonly kind: 'not-relayed'; readonly text: string };

const CONTINUE: HandshakeMove = { kind: 'continue' };

/** Checks that a node belongs to the client's cluster. */
export interface ClusterCheck {
  /** Whether the node has to show a cluster id that the client knows. */
  readonly needsProof: boolean;
  /** Takes the node's cluster id. @returns false if it is that of another cluster */
  identified(clusterId: string): boolean;
}

/** Where a connection leads. */
export interface Route {
  readonly address: Address;
  /** The gateway to dial in place of that address; null to dial the address itself. */
  readonly gateway: Address | null;
  /** Called if the address turns out to be a gateway's. Null if it can't be. */
  readonly onGateway: (() => void) | null;
}

/** The commands that set up every connection of the client. They take one round trip, and no other
 *  command is sent before they have succeeded. */
export class Handshake {
  /** The id of the node that has answered; null if it hasn't said. */
  nodeId: string | null = null;
  private readonly database: number;
  private readonly sessions: Sessions | null;
  private readonly check: ClusterCheck;
  private readonly route: Route;
  private login: Login | null;
  /** Whether the other side must first show that it accepts a connection without TLS. A node that demands
   *  TLS would refuse the password only after it had crossed the network. */
  private readonly asksFirst: boolean;
  /** The replies that are still to come, in order. */
  private readonly steps: Step[] = [];

  /** @param sessions null: the connection sends no writes with a session */
  constructor(transport: Transport, sessions: Sessions | null, check: ClusterCheck, route: Route) {
    this.database = transport.database ?? 0;
    this.login = transport.login ?? null;
    this.sessions = sessions;
    this.check = check;
    this.route = route;
    this.asksFirst =
      this.login !== null && transport.mayLackTls === true && !isLoopback(route.address.host);
  }

  /** Whether the node has shown that it is alive, and is now checking the password. */
  get isCheckingLogin(): boolean {
    return this.steps[0] === 'login';
  }

  /** The commands to send. They may contain a password, so they aren't kept. */
  requests(): readonly Uint8Array[] {
    const { address, gateway } = this.route;
    if (gateway !== null)
      return this.expect([
        ['route', encodeRequest(['GATEWAY', TO_MEMBER, formatAddress(address)])],
      ]);
    // A full node knows this first command, and keeps a place for it.
    return this.expect(this.asksFirst ? [['plain', CAPABILITIES]] : this.setup());
  }

  private expect(requests: readonly Request[]): readonly Uint8Array[] {
    this.steps.push(...requests.map(([step]) => step));
    return requests.map(([, bytes]) => bytes);
  }

  private setup(): readonly Request[] {
    const { database, login, sessions } = this;
    const requests: Request[] = [];
    if (login !== null) requests.push(['nothing', PING], ['login', loginRequest(login)]);
    requests.push(['nothing', CAPABILITIES], ['nothing', ASK_NOTICES], ['identity', ASK_ID]);
    if (this.route.onGateway !== null) requests.push(['kind', HELLO]);
    if (database !== 0) requests.push(['database', encodeRequest(['SELECT', `${database}`])]);
    if (sessions !== null) requests.push(['session', OPEN_SESSION]);
    return requests;
  }

  take(reply: RespValue): HandshakeMove {
    const step = this.steps.shift();
    // A loading node would close the connection soon, and can't show which cluster it belongs to.
    if (reply.kind === 'error' && loadingIn(reply.text) !== null)
      return { kind: 'refused', text: reply.text };
    if (step === 'route' && reply.kind === 'error')
      return { kind: 'not-relayed', text: reply.text };
    if (step === 'route' || step === 'plain')
      return { kind: 'send', requests: this.expect(this.setup()) };
    if (step === 'kind' && isFromGateway(reply)) this.route.onGateway!();
    if (step === 'identity') return this.identify(reply);
    if (step === 'session') this.sessions!.opened(reply);
    if (reply.kind !== 'error' || (step !== 'login' && step !== 'database')) return CONTINUE;
    const otherwise = step === 'login' && !isPassingRefusal(reply.text) && this.login!.otherwise;
    if (!otherwise)
      return { kind: 'refused', text: explainedRefusal(withoutArguments(reply.text), this.login) };
    // Everything is sent again, because the node may have refused it after the failed login.
    this.login = otherwise;
    this.steps.fill('nothing');
    return { kind: 'send', requests: this.expect(this.setup()) };
  }

  private identify(reply: RespValue): HandshakeMove {
    const { check } = this;
    if (reply.kind === 'error' && errorCode(reply.text) === 'NOAUTH' && check.needsProof) {
      return { kind: 'refused', text: reply.text };
    }
    this.nodeId = nodeIdIn(reply);
    const clusterId = clusterIdIn(reply);
    return clusterId === null || check.identified(clusterId) ? CONTINUE : { kind: 'other-cluster' };
  }
}

/** Whether a reply to HELLO has an id that a gateway has given. Its other numbers are small. */
const isFromGateway = (reply: RespValue): boolean =>
  reply.kind === 'array' &&
  reply.items.some((item) => item.kind === 'integer' && item.value >= GATEWAY_CLIENT_ID_MIN);
