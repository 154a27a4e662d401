import type { TlsTrouble } from '../platform/network.ts';

/** Why a node can't be reached, from the point of view of the host that has dialed it. */
export type DialTrouble =
  | 'refused'
  | 'unreachable'
  | 'unresolved'
  /** The connection was lost. */
  | 'lost'
  /** The connection is open, but the node doesn't answer. */
  | 'silent'
  /** Only connections with a certificate are accepted. */
  | 'certificate-needed'
  | TlsTrouble;

export const TLS_TROUBLES: Record<TlsTrouble, string> = {
  'not-tls': "it doesn't use TLS",
  'unknown-authority': 'its certificate is from an unknown authority',
  'wrong-host': 'its certificate is for another host name',
  expired: "its certificate has expired or isn't valid yet",
  'tls-failed': 'the TLS handshake failed',
};

export const DIAL_TROUBLES: Record<DialTrouble, string> = {
  ...TLS_TROUBLES,
  refused: 'connection refused',
  unreachable: 'no answer from the host',
  unresolved: 'host name not found',
  lost: 'connection lost',
  silent: 'connected, but no answer',
  'certificate-needed': 'it only accepts clients with a certificate from its authority',
};

/** The text for a connection problem that another node has reported. A newer build may send unknown
 *  ones. */
export const dialTroubleText = (trouble: string): string =>
  new Map<string, string>(Object.entries(DIAL_TROUBLES)).get(trouble) ?? trouble;
