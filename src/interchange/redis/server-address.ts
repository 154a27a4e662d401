import type { SecureContext } from 'node:tls';

/** A running server, from `redis://user:password@host:port/database`. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  /** The TLS settings; null for a connection without TLS. */
  readonly tls: SecureContext | null;
  /** The user name; empty for the default user. */
  readonly user: string;
  /** The password; empty if there is no login. */
  readonly password: Uint8Array | string;
  /** The password is from `redis://word@host`, and may be the name of a user on a server without logins. */
  readonly isLoginOptional?: boolean;
  /** The database number in the address; null if it has none. */
  readonly database: number | null;
}
