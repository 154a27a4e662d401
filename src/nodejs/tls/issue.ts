import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import {
  bitString,
  boolean,
  field,
  integer,
  objectIdentifier,
  octetString,
  sequence,
  set,
  tagged,
  time,
  utf8String,
} from './der.ts';

// Issues X.509 certificates (RFC 5280) with ECDSA keys on the curve P-256. Node can sign, but not issue.

/** A certificate and its private key, in PEM form. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** The certificate's common name (CN), which is only shown to people. */
  readonly name: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface LeafOptions extends CertificateOptions {
  /** The names and IP addresses of a server; empty: the certificate is for a client. */
  readonly hosts: readonly string[];
}

const DIGITAL_SIGNATURE = bitString(Buffer.from([0x80]), 7);
const CERTIFICATE_SIGNATURES = bitString(Buffer.from([0x06]), 1);
const SERVER_AUTHENTICATION = objectIdentifier('1.3.6.1.5.5.7.3.1');
const CLIENT_AUTHENTICATION = objectIdentifier('1.3.6.1.5.5.7.3.2');
const ECDSA_WITH_SHA256 = sequence(objectIdentifier('1.2.840.10045.4.3.2'));
const COMMON_NAME = objectIdentifier('2.5.4.3');

/** Creates an authority, which signs its own certificate. */
export function createAuthority(options: CertificateOptions): Issued {
  const pair = newKeyPair();
  const id = keyId(pair.publicKey);
  const name = nameOf(options.name);
  const extensions = [
    extension('2.5.29.19', sequence(boolean(true)), true),
    extension('2.5.29.15', CERTIFICATE_SIGNATURES, true),
    extension('2.5.29.14', octetString(id)),
  ];
  const cert = certificate(name, name, pair.publicKey, pair.privateKey, options, extensions);
  return issued(cert, pair.privateKey);
}

/** Creates a certificate that the authority signs. @throws Error if the authority can't be read */
export function issueCertificate(authority: Issued, options: LeafOptions): Issued {
  const pair = newKeyPair();
  const signer = createPrivateKey(authority.key);
  const issuer = new X509Certificate(authority.cert);
  if (!issuer.checkPrivateKey(signer)) {
    throw new Error("the authority's key doesn't belong to its certificate");
  }
  const { hosts } = options;
  // A server's certificate is also valid for a client, because the members dial each other.
  const purposes = [...(hosts.length > 0 ? [SERVER_AUTHENTICATION] : []), CLIENT_AUTHENTICATION];
  const extensions = [
    extension('2.5.29.19', sequence(), true),
    extension('2.5.29.15', DIGITAL_SIGNATURE, true),
    extension('2.5.29.37', sequence(...purposes)),
    extension('2.5.29.14', octetString(keyId(pair.publicKey))),
    extension('2.5.29.35', sequence(tagged(0x80, keyId(createPublicKey(signer))))),
    ...(hosts.length > 0 ? [extension('2.5.29.17', sequence(...hosts.map(hostName)))] : []),
  ];
  const subject = nameOf(options.name);
  const issuerName = nameOf(/^CN=(.*)$/m.exec(issuer.subject)?.[1] ?? '');
  const cert = certificate(issuerName, subject, pair.publicKey, signer, options, extensions);
  return issued(cert, pair.privateKey);
}

function newKeyPair(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

function certificate(
  issuer: Uint8Array,
  subject: Uint8Array,
  publicKey: KeyObject,
  signer: KeyObject,
  { fromMs, untilMs }: CertificateOptions,
  extensions: readonly Uint8Array[],
): Uint8Array {
  const content = sequence(
    field(0, integer(Buffer.from([2]))),
    integer(randomBytes(16)),
    ECDSA_WITH_SHA256,
    issuer,
    sequence(time(fromMs), time(untilMs)),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    field(3, sequence(...extensions)),
  );
  return sequence(content, ECDSA_WITH_SHA256, bitString(sign('sha256', content, signer)));
}

const nameOf = (text: string): Uint8Array => sequence(set(sequence(COMMON_NAME, utf8String(text))));

/**
 * Encodes a certificate extension.
 * @param isCritical software that doesn't know this extension must refuse the certificate
 */
function extension(id: string, value: Uint8Array, isCritical = false): Uint8Array {
  const critical = isCritical ? [boolean(true)] : [];
  return sequence(objectIdentifier(id), ...critical, octetString(value));
}

/** The key identifier, which links a certificate to that of its authority (RFC 5280, §4.2.1.2). */
function keyId(key: KeyObject): Uint8Array {
  const encoded = key.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(encoded).digest().subarray(0, 20);
}

function hostName(host: string): Uint8Array {
  return isIP(host) === 0 ? tagged(0x82, Buffer.from(host)) : tagged(0x87, addressBytes(host));
}

function addressBytes(address: string): Uint8Array {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  // The URL parser normalizes an IPv6 address to its shortest form, with hexadecimal groups only.
  const groups = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const [head = [], tail = []] = groups.map((half) => half.split(':').filter((g) => g !== ''));
  const zeros = Array<string>(8 - head.length - tail.length).fill('0');
  const hex = [...head, ...zeros, ...tail].map((group) => group.padStart(4, '0')).join('');
  return Buffer.from(hex, 'hex');
}

function issued(cert: Uint8Array, key: KeyObject): Issued {
  const lines = Buffer.from(cert)
    .toString('base64')
    .match(/.{1,64}/g)!;
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`,
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}
