import type { IncomingMessage } from 'node:http';
import { Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import { DEFAULT_USER, givenLogin } from '../../client/nodes/login.ts';
import type { Login, Transport } from '../../client/transport.ts';
import type { Address } from '../../platform/network.ts';
import { GatewayConnection } from './gateway-connection.ts';
import { httpLimits } from './limits.ts';
import { HttpError } from './reply.ts';
import type { Site } from './site.ts';

interface Access {
  readonly client: Client;
  /** The user of the client; null if it has only the access that needs no login. */
  readonly user: string | null;
  /** The login of the client; null if it has none. */
  readonly login: Login | null;
}

/** A client with the login of a visitor. Requests share it. */
export interface Visit extends Omit<Access, 'login'> {
  /** A client with the same login in this database. */
  clientIn(database: number): Client;
  /** The transport with the same login. */
  readonly transport: Transport;
  /** The connection with the same login to the site's gateway. A new one replaces a closed one. */
  connectionTo(gateway: Address): GatewayConnection;
  /** Must be called once, when the visitor no longer needs the client. */
  release(): void;
}

interface Entry {
  /** Resolves once a node has checked the password, or didn't answer in time. */
  readonly access: Promise<Access>;
  /** The clients in other databases than 0, which are opened on demand. */
  readonly others: Map<number, Client>;
  /** Opened on demand. */
  gateway: GatewayConnection | null;
  users: number;
  isForgotten: boolean;
  readonly timer: NodeJS.Timeout;
}

/**
 * Caches one client for each login of HTTP visitors. Requests go to the nodes with the visitor's
 * login, so the nodes check the permissions. Entries expire, and the next request then logs in
 * again.
 */
export class Visitors {
  private readonly site: Site;
  /** Keyed by the Authorization header, which is empty without a login. */
  private readonly entries = new Map<string, Entry>();

  constructor(site: Site) {
    this.site = site;
  }

  /**
   * Returns a client with the login in this Authorization header.
   * @throws HttpError, also if the nodes refuse the login
   */
  async visit(authorization: string): Promise<Visit> {
    const entry = this.entries.get(authorization) ?? this.open(authorization);
    const release = () => {
      entry.users--;
      closeIfUnused(entry);
    };
    entry.users++;
    try {
      const { client, login, user } = await entry.access;
      const clientIn = (database: number) => {
        if (database === 0) return client;
        if (!entry.others.has(database))
          entry.others.set(database, this.clientWith(login, database));
        return entry.others.get(database)!;
      };
      const transport = { ...this.site.transport, login };
      const connectionTo = (gateway: Address) => {
        if (entry.gateway === null || entry.gateway.isClosed)
          entry.gateway = new GatewayConnection(transport, gateway);
        return entry.gateway;
      };
      return { client, clientIn, transport, connectionTo, user, release };
    } catch (error) {
      this.forget(authorization);
      release();
      throw error;
    }
  }

  /** Drops a login from the cache, because the nodes have refused it. */
  forget(authorization: string): void {
    const entry = this.entries.get(authorization);
    if (entry === undefined) return;
    clearTimeout(entry.timer);
    this.entries.delete(authorization);
    entry.isForgotten = true;
    closeIfUnused(entry);
  }

  close(): void {
    for (const [authorization, entry] of this.entries) {
      this.forget(authorization);
      void close(entry);
    }
  }

  private open(authorization: string): Entry {
    const login = authorization === '' ? null : loginIn(authorization);
    if (this.entries.size >= httpLimits.loginsMax) {
      throw new HttpError(503, 'Too many users at the same time. Try again in a minute.');
    }
    const access =
      login === null
        ? Promise.resolve({ client: this.clientWith(null), login, user: null })
        : this.logIn(login);
    const timer = setTimeout(() => this.forget(authorization), httpLimits.loginMs).unref();
    const entry = { access, others: new Map(), gateway: null, users: 0, isForgotten: false, timer };
    this.entries.set(authorization, entry);
    return entry;
  }

  private clientWith(login: Login | null, database = 0): Client {
    const nodes = this.site.nodes.map(({ address }) => address);
    return new Client({ ...this.site.transport, login, database }, { nodes });
  }

  /**
   * Logs in with a visitor's credentials. If the nodes don't know them, the visitor gets anonymous
   * access, because a proxy in front of this server may have passed on a login of its own.
   * @throws HttpError if the nodes allow no anonymous access
   */
  private async logIn(login: Login): Promise<Access> {
    const client = this.clientWith(login);
    const refusal = await this.greet(client).then(() => null, refusalAmong);
    if (refusal === null) {
      return { client, login, user: (await this.provesNothing(login)) ? null : login.user };
    }
    client.close();
    const anonymous = this.clientWith(null);
    const isOpen = await this.greet(anonymous).then(
      () => true,
      () => false,
    );
    if (isOpen) return { client: anonymous, login: null, user: null };
    anonymous.close();
    throw refusal;
  }

  /** Whether a successful login proves nothing about the visitor. That is so for the user `default` if
   *  the nodes also accept clients without a login, because it then accepts every password. */
  private async provesNothing({ user }: Login): Promise<boolean> {
    if (user !== DEFAULT_USER) return false;
    const anonymous = this.clientWith(null);
    const refusal = await this.greet(anonymous).then(() => null, refusalAmong);
    anonymous.close();
    return refusal === null;
  }

  /** Resolves once a node has accepted the login of the client. @throws AggregateError */
  private async greet(client: Client): Promise<void> {
    const options = { deadlineMs: httpLimits.passwordMs };
    const questions = this.site.nodes.map(async ({ address }) => {
      await client.commandTo(address, ['PING'], options).catch((error: Error) => {
        if (!isMissingRight(error)) throw error;
      });
    });
    await Promise.any(questions);
  }
}

/** The error with which a node has refused the login; null if no node has answered. */
const refusalAmong = ({ errors }: AggregateError): HttpError | null =>
  errors.map(accessErrorOf).find((error) => error !== null) ?? null;

function closeIfUnused(entry: Entry): void {
  if (entry.isForgotten && entry.users === 0) void close(entry);
}

/** Closes a visitor's clients. If its login was refused, the client is closed already. */
const close = ({ access, gateway, others }: Entry): Promise<void> => {
  gateway?.close();
  for (const client of others.values()) client.close();
  return access.then(
    ({ client }) => client.close(),
    () => {},
  );
};

/** The name and password of HTTP Basic. @throws HttpError if there are none */
function loginIn(authorization: string): Login {
  const [, encoded] = /^basic +([a-z0-9+/=]+)$/i.exec(authorization) ?? [];
  const bytes = Buffer.from(encoded ?? '', 'base64');
  const colon = bytes.indexOf(':');
  if (colon <= 0) throw needsLogin('The login is not in the form of HTTP Basic.');
  const password = new Uint8Array(bytes.subarray(colon + 1));
  return givenLogin(bytes.toString('utf8', 0, colon), password);
}

export const loginOf = ({ headers }: IncomingMessage): string => headers.authorization ?? '';

export const needsLogin = (message: string): HttpError =>
  new HttpError(401, message, { 'WWW-Authenticate': 'Basic realm="DKVS", charset="UTF-8"' });

/** Whether an error says that the user is logged in, but lacks a permission. */
const isMissingRight = (error: unknown): boolean =>
  error instanceof ReplyError && error.replyCode === 'NOPERM';

const ACCESS_CODES: ReadonlySet<string> = new Set(['NOAUTH', 'WRONGPASS', 'NOPERM']);

/** Makes the browser ask for another login after an error reply about the visitor's login or
 *  permissions. Returns null for any other error. */
export function accessErrorOf(error: unknown): HttpError | null {
  const isAccess = error instanceof ReplyError && ACCESS_CODES.has(error.replyCode);
  return isAccess ? needsLogin(error.message) : null;
}
