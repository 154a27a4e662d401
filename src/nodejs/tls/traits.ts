import { certificatesIn } from './credentials.ts';
import type { TlsIdentity } from './settings.ts';

/** How the name of every authority from `dkvs certificates` begins. */
export const LOCAL_AUTHORITY = 'DKVS local authority';
/** The extended key usage `clientAuth` (RFC 5280, §4.2.1.12). */
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/** The facts about a node's certificate that decide which advice fits it. */
export interface Traits {
  readonly issuedByDkvs: boolean;
  readonly permitsClientAuth: boolean;
}

export function traitsOf({ cert = '' }: TlsIdentity): Traits {
  const chain = certificatesIn(cert);
  return {
    issuedByDkvs: chain[0]?.issuer?.startsWith(`CN=${LOCAL_AUTHORITY}`) ?? false,
    // A certificate without the extension permits every usage.
    permitsClientAuth: chain.every(({ keyUsage }) => keyUsage?.includes(CLIENT_AUTH) ?? true),
  };
}
