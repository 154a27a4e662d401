import type { Address, TlsErrorCode } from '../../platform/network.ts';

/**
 * - `required`: every connection uses TLS.
 * - `optional`: for the time of a change. Accepts connections with and without TLS, and dials with TLS
 *   first, then without. It doesn't protect from an attacker who can change traffic.
 * @inline
 */
export type TlsMode = 'optional' | 'required';

/** Certificates and keys in PEM form. */
export interface TlsIdentity {
  /** The certificates of the trusted authorities; absent: those that Node trusts. */
  readonly ca?: string | Uint8Array;
  /** This side's own certificate, followed by those of intermediate authorities. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array;
}

/** How a client uses TLS. The certificates are in PEM form. */
export interface ClientTls extends TlsIdentity {
  /** `optional` also connects to nodes that don't use TLS yet. Default: `required`. */
  readonly mode?: TlsMode;
}

/** A TLS problem that is reported in the operator's log. */
export type TlsNotice =
  /** The TLS handshake of an outgoing connection failed. If `isPlain` is set, the connection is retried
   *  without TLS. */
  | {
      readonly kind: 'dialed';
      readonly address: Address;
      readonly errorCode: TlsErrorCode;
      readonly detail: string;
      readonly isPlain: boolean;
    }
  /** A connection from another host was refused. */
  | { readonly kind: 'accepted'; readonly host: string; readonly detail: string }
  /** TLS has failed after the handshake, which closes the connection. */
  | { readonly kind: 'broken'; readonly host: string; readonly detail: string };
