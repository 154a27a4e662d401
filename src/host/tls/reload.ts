import type { X509Certificate } from 'node:crypto';
import { checkServerIdentity } from 'node:tls';
import type { Log, LogLevel, LogLine } from '../../platform/log.ts';
import { type Credentials, certificatesIn } from './credentials.ts';
import { isSameIdentity, type PemFiles, readPemFiles } from './pem-files.ts';
import type { TlsIdentity } from './settings.ts';
import { tlsDetail } from './trouble.ts';

/** How often the certificate files are read, to see whether they have changed. */
const LOOK_MS = 5000;
const DAY_MS = 86_400_000;
/** Warn this many days before the certificate expires. */
const EXPIRY_DAYS = 14;

/**
 * Loads certificates again when their files have changed, and at once on SIGHUP. Files that can't be used
 * change nothing. Neither does a certificate that would cut the node off, because it doesn't name the
 * node's address, as long as the old one works.
 */
export class CertificateReloader {
  private readonly files: PemFiles;
  private readonly credentials: Credentials;
  /** The host name or address at which the other members reach this node. */
  private readonly host: string;
  private readonly log: Log;
  private used: TlsIdentity;
  /** The contents of the files at the last attempt to load them. */
  private tried: TlsIdentity;
  /** The contents of the files when they were last read. */
  private seen: TlsIdentity;
  private readonly timer: NodeJS.Timeout;
  private readonly onSignal = (): void => void this.look(true);

  constructor(
    files: PemFiles,
    loaded: TlsIdentity,
    credentials: Credentials,
    host: string,
    log: Log,
    lookMs: number = LOOK_MS,
  ) {
    this.files = files;
    this.credentials = credentials;
    this.host = host;
    this.log = log;
    this.used = loaded;
    this.tried = loaded;
    this.seen = loaded;
    this.timer = setInterval(() => void this.look(false), lookMs).unref();
    process.on('SIGHUP', this.onSignal);
    this.warnOfExpiry();
    if (!this.isNamedIn(loaded)) this.warnOfName('The TLS certificate', 'They refuse to connect');
  }

  stop(): void {
    clearInterval(this.timer);
    process.off('SIGHUP', this.onSignal);
  }

  /**
   * Reads the files, and loads them if they have changed.
   * @param isAsked whether a reload was requested. If not, changed files are used only after two reads in
   *   a row have found the same, because the certificate and its key are replaced one after the other.
   */
  async look(isAsked: boolean): Promise<void> {
    this.warnOfExpiry();
    let found: TlsIdentity;
    try {
      found = await readPemFiles(this.files);
    } catch (error) {
      this.failed(error as Error);
      return;
    }
    const isStable = isSameIdentity(found, this.seen);
    this.seen = found;
    if (isSameIdentity(found, this.tried) || !(isAsked || isStable)) return;
    this.tried = found;
    try {
      if (!this.isNamedIn(found) && this.isNamedIn(this.used) && isValid(ownIn(this.used))) {
        this.warnOfName('The new TLS certificate', 'The old one stays in use until it expires');
        // The rejected files are tried again later, because even a certificate without this node's
        // address is better than the old one once that has expired.
        this.tried = this.used;
        return;
      }
      this.credentials.replace(found);
      this.used = found;
      this.log(news('info', 'loaded', `Loaded new TLS certificates: ${describe(found)}`));
    } catch (error) {
      this.failed(error as Error);
    }
  }

  private failed(error: Error): void {
    const reason = tlsDetail(error);
    const message = `Can't use the new TLS certificates: ${reason}. The old ones stay in use`;
    this.log(news('error', reason, message));
  }

  private isNamedIn(identity: TlsIdentity): boolean {
    const own = ownIn(identity);
    return own === null || checkServerIdentity(this.host, own.toLegacyObject()) === undefined;
  }

  private warnOfName(what: string, consequence: string): void {
    const message =
      `${what} in ${this.files.cert} doesn't name ${this.host}, where clients and members reach this ` +
      `node. ${consequence}. Replace it by one for that address (dkvs certificates --hosts)`;
    this.log(news('warn', 'wrong-host', message));
  }

  private warnOfExpiry(): void {
    const own = ownIn(this.used);
    if (own === null) return;
    const days = Math.floor((Date.parse(own.validTo) - Date.now()) / DAY_MS);
    if (days >= EXPIRY_DAYS) return;
    const when = days < 0 ? 'has expired' : `expires in ${days} days`;
    const message = `The TLS certificate of this node ${when} (${own.validTo}): replace ${this.files.cert}`;
    const state = String(days);
    const about = 'tls-expiry';
    this.log({ level: 'warn', event: about, message, fields: { days }, news: { about, state } });
  }
}

/** The node's own certificate, which is the first in its chain; null if the node has none. */
function ownIn({ cert }: TlsIdentity): X509Certificate | null {
  return cert === undefined ? null : (certificatesIn(cert)[0] ?? null);
}

function isValid(own: X509Certificate | null): boolean {
  const nowMs = Date.now();
  return own !== null && Date.parse(own.validFrom) <= nowMs && nowMs < Date.parse(own.validTo);
}

function describe(identity: TlsIdentity): string {
  const own = ownIn(identity);
  return own === null ? 'authorities only' : `valid until ${own.validTo}`;
}

const news = (level: LogLevel, state: string, message: string): LogLine => {
  const about = 'tls-certificates';
  return { level, event: about, message, fields: {}, news: { about, state } };
};
