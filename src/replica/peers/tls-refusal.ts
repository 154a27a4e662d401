import type { Address, TlsErrorCode } from '../../platform/network.ts';
import { type DialErrorCode, TLS_ERROR_TEXTS } from '../../protocol/dial-error.ts';

const REMEDIES: Record<TlsErrorCode, string> = {
  'not-tls': 'start every node with the same --tls',
  'unknown-authority': 'give every node the same --tls-ca, and a certificate from that authority',
  'wrong-host':
    'get a certificate for that host from its authority (if DKVS issued it: "dkvs certificates --hosts")',
  expired:
    'check the clocks, or renew it with its authority (if DKVS issued it: "dkvs certificates --renew")',
  'tls-failed': 'compare the TLS settings of the two nodes',
};

/** Explains why a node has no connection to a member's address, if the reason is TLS; otherwise null. */
export function tlsRefusal(
  name: string,
  { host, port }: Address,
  errorCode: DialErrorCode,
): string | null {
  if (!Object.hasOwn(REMEDIES, errorCode)) return null;
  const cause = errorCode as TlsErrorCode;
  return `${name} can't connect to ${host}:${port}, because ${TLS_ERROR_TEXTS[cause]}: ${REMEDIES[cause]}`;
}
