import type { TlsErrorCode } from '../platform/network.ts';

/** Why a node can't be reached, from the point of view of the host that has dialed it. */
export type DialErrorCode =
  | 'refused'
  | 'unreachable'
  | 'unresolved'
  /** The connection was lost. */
  | 'lost'
  /** The connection is open, but the node doesn't answer. */
  | 'silent'
  /** Only connections with a certificate are accepted. */
  | 'certificate-needed'
  | TlsErrorCode;

export const TLS_ERROR_TEXTS: Record<TlsErrorCode, string> = {
  'not-tls': "it doesn't use TLS",
  'unknown-authority': 'its certificate is from an unknown authority',
  'wrong-host': 'its certificate is for another host name',
  expired: "its certificate has expired or isn't valid yet",
  'tls-failed': 'the TLS handshake failed',
};

export const DIAL_ERROR_TEXTS: Record<DialErrorCode, string> = {
  ...TLS_ERROR_TEXTS,
  refused: 'connection refused',
  unreachable: 'no answer from the host',
  unresolved: 'host name not found',
  lost: 'connection lost',
  silent: 'connected, but no answer',
  'certificate-needed': 'it only accepts clients with a certificate from its authority',
};

/** The text for a connection problem that another node has reported. A newer build may send unknown
 *  ones. */
export const dialErrorText = (errorCode: string): string =>
  new Map<string, string>(Object.entries(DIAL_ERROR_TEXTS)).get(errorCode) ?? errorCode;
