import type { TlsErrorCode } from '../../platform/network.ts';

/** Maps the error codes of OpenSSL's verification and of Node's host name check to the causes that DKVS
 *  reports. */
const ERROR_TEXTS: ReadonlyMap<string, TlsErrorCode> = new Map([
  ['ERR_TLS_CERT_ALTNAME_INVALID', 'wrong-host'],
  ['CERT_HAS_EXPIRED', 'expired'],
  ['CERT_NOT_YET_VALID', 'expired'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', 'unknown-authority'],
  ['SELF_SIGNED_CERT_IN_CHAIN', 'unknown-authority'],
  ['UNABLE_TO_GET_ISSUER_CERT', 'unknown-authority'],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'unknown-authority'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unknown-authority'],
  ['CERT_SIGNATURE_FAILURE', 'unknown-authority'],
  // The other side has answered with something other than TLS, or hung up.
  ['ECONNRESET', 'not-tls'],
  ['EPIPE', 'not-tls'],
  ['EPROTO', 'not-tls'],
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'not-tls'],
  ['ERR_SSL_PACKET_LENGTH_TOO_LONG', 'not-tls'],
  ['ERR_SSL_RECORD_LAYER_FAILURE', 'not-tls'],
  ['ERR_SSL_HTTP_REQUEST', 'not-tls'],
]);

/** Why a handshake failed on the side that dials. */
export function tlsErrorCodeOf({
  code = '',
  message,
}: Pick<NodeJS.ErrnoException, 'code' | 'message'>): TlsErrorCode {
  // Some versions of Node report every error of OpenSSL as EPROTO.
  if (code === 'EPROTO' && message.includes('alert')) return 'tls-failed';
  return ERROR_TEXTS.get(code) ?? 'tls-failed';
}

/** Whether the other side may have refused the offered application protocol (RFC 7301). Before OpenSSL
 *  3.0.14, that looks like a reset. */
export const mayRefuseProtocol = ({ code, message }: NodeJS.ErrnoException): boolean =>
  code === 'ECONNRESET' || message.includes('no application protocol');

/** The readable part of a TLS error message, without the source file and the numbers that OpenSSL
 *  adds. */
export function tlsDetail({ message }: Error): string {
  const [, reason] = /:SSL routines:[^:]*:([^:]+):/.exec(message) ?? [];
  return reason ?? message.replace(/\s+/g, ' ').trim();
}
