import type { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { certificatesIn } from './credentials.ts';
import type { PemFiles } from './pem-files.ts';
import type { TlsIdentity } from './settings.ts';

export const DAY_MS = 86_400_000;
/** Automatic renewal usually comes when a third of the lifetime is left, so the warning comes later. */
const WARNING_SHARE = 1 / 4;
const WARNING_MS_MAX = 14 * DAY_MS;

export interface Expiry {
  readonly atMs: number;
  readonly warnAtMs: number;
  /** The file of the certificate that ends first. */
  readonly file: string;
}

const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);
const lifetimeOf = (link: X509Certificate): number => endOf(link) - Date.parse(link.validFrom);

/** The earliest end on the path from the node's certificate to its authority; null if it has none. */
export function expiryOf({ ca, cert }: TlsIdentity, files: PemFiles): Expiry | null {
  const [own, ...chain] = certificatesIn(cert ?? '');
  if (own === undefined) return null;
  const authorities = certificatesIn(ca ?? (chain.length > 0 ? rootCertificates.join('\n') : ''));
  const path = [own];
  for (let link = own; ; path.push(link)) {
    // As in OpenSSL, a trusted issuer comes first. So an expired cross-signature is harmless.
    const issuer = issuerOf(link, authorities) ?? issuerOf(link, chain);
    if (issuer === undefined || path.includes(issuer) || link.verify(link.publicKey)) break;
    link = issuer;
  }
  const first = path.reduce((a, b) => (endOf(b) < endOf(a) ? b : a));
  const shareMs = WARNING_SHARE * Math.max(lifetimeOf(own), lifetimeOf(first));
  const atMs = endOf(first);
  const file = (authorities.includes(first) ? files.ca : null) ?? files.cert!;
  return { atMs, warnAtMs: atMs - Math.min(shareMs, WARNING_MS_MAX), file };
}

/** Of an issuer that was renewed with its key, the certificate that lasts longest. */
const issuerOf = (
  link: X509Certificate,
  among: readonly X509Certificate[],
): X509Certificate | undefined =>
  among
    .filter((one) => link.checkIssued(one) && link.verify(one.publicKey))
    .sort((a, b) => endOf(b) - endOf(a))[0];
