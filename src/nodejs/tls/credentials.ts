import { constants, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type Server,
} from 'node:tls';
import type { TlsIdentity } from './settings.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const JOINED_BLOCKS = /(-----END [A-Z0-9 ]+-----)[^\r\n-]*(?=-----BEGIN )/g;

/**
 * The certificate that a process presents, and the authorities that it trusts. The files can change
 * while it runs: open connections stay, and later ones use the new certificates.
 */
export class Credentials {
  private current: SecureContextOptions;
  private context: SecureContext;
  private readonly listeners: ((options: SecureContextOptions) => void)[] = [];

  /** @throws Error if the certificates can't be used */
  constructor(identity: TlsIdentity) {
    this.current = checked(identity);
    this.context = createSecureContext(this.current);
  }

  /** The TLS context for outgoing connections. */
  get secureContext(): SecureContext {
    return this.context;
  }

  /** Calls `listener` now, and whenever the certificates have changed. */
  follow(listener: (options: SecureContextOptions) => void): void {
    this.listeners.push(listener);
    listener(this.current);
  }

  /**
   * Gives the certificates to a server now, and whenever they have changed.
   * @param needsClientCertificate turns session resumption off, so that each client shows its certificate
   *   again: Node treats a client without one as authorized if it resumes a session of TLS 1.3.
   */
  serve(server: Server, needsClientCertificate: boolean): void {
    const more = needsClientCertificate ? { secureOptions: constants.SSL_OP_NO_TICKET } : {};
    this.follow((options) => server.setSecureContext({ ...options, ...more }));
  }

  /** @throws Error if the new certificates can't be used; then the old ones stay */
  replace(identity: TlsIdentity): void {
    const options = checked(identity);
    this.context = createSecureContext(options);
    this.current = options;
    for (const listener of this.listeners) listener(options);
  }
}

/** The certificates in a PEM text. @throws Error if one of them is corrupt */
export function certificatesIn(pem: string | Uint8Array): readonly X509Certificate[] {
  return (textOf(pem).match(CERTIFICATE) ?? []).map(
    (certificate) => new X509Certificate(certificate),
  );
}

/** Validates the certificates, because Node silently ignores an authority that it can't read. */
function checked({ ca, cert, key }: TlsIdentity): SecureContextOptions {
  if (ca !== undefined && certificatesIn(ca).length === 0) {
    throw new Error('the file of the authority has no certificate in PEM form');
  }
  if ((cert === undefined) !== (key === undefined)) {
    throw new Error('a certificate needs its private key, and the key its certificate');
  }
  if (cert !== undefined && key !== undefined) {
    const [own] = certificatesIn(cert);
    if (own === undefined) throw new Error('the certificate file has no certificate in PEM form');
    if (!own.checkPrivateKey(privateKeyIn(key))) {
      throw new Error("the private key doesn't belong to the certificate");
    }
  }
  const options: SecureContextOptions = { minVersion: 'TLSv1.2' };
  if (ca !== undefined) options.ca = asPem(ca);
  if (cert !== undefined) options.cert = asPem(cert);
  if (key !== undefined) options.key = asPem(key);
  return options;
}

function privateKeyIn(pem: string | Uint8Array): KeyObject {
  try {
    return createPrivateKey(asPem(pem));
  } catch {
    throw new Error('the key file has no private key in PEM form, or one with a password');
  }
}

const textOf = (pem: string | Uint8Array): string =>
  typeof pem === 'string' ? pem : Buffer.from(pem).toString('latin1');

/** Separates PEM blocks that share a line, which OpenSSL would both ignore. `cat` produces them if the
 *  first file lacks its last line end. */
function asPem(pem: string | Uint8Array): string | Buffer {
  const text = textOf(pem).replaceAll(JOINED_BLOCKS, '$1\n');
  return typeof pem === 'string' ? text : Buffer.from(text, 'latin1');
}
