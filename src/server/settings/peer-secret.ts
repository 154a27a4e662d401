import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { usageError } from '../../nodejs/exit.ts';
import { shellQuoted } from '../../nodejs/quoting.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { createSecret } from '../../nodejs/tls/local-certificates.ts';
import type { Log } from '../../platform/log.ts';

/** The minimum length of the peer secret. A shorter one could be guessed offline from one recorded
 *  handshake. */
const SECRET_BYTES_MIN = 16;
const SECRET_BYTES_MAX = 4096;

export const peerSecretOptions: readonly OptionSpec[] = [
  option(
    'peer-secret-file FILE',
    'file with the secret that authenticates nodes to each other; the same on every node',
  ),
  option(
    'old-peer-secret-file FILE',
    'the secret before a change: accept it too, until all nodes have the new one',
  ),
];

export interface PeerSecrets {
  /** The secret that all members share; null if peers are not authenticated. */
  readonly peerSecret: Uint8Array | null;
  /** The previous secret while the secret is being rotated; null if only `peerSecret` is valid. */
  readonly oldPeerSecret: Uint8Array | null;
}

export function peerSecretsOf(settings: Settings, log: Log): PeerSecrets {
  const [current, old] = ['peer-secret-file', 'old-peer-secret-file'] as const;
  const peerSecret = settings.has(current) ? readPeerSecret(settings.text(current), log) : null;
  const oldFile = settings.has(old) ? settings.text(old) : '';
  const oldPeerSecret = oldFile === '' ? null : readPeerSecret(oldFile, log, old);
  if (oldPeerSecret !== null && peerSecret === null) {
    throw usageError('--old-peer-secret-file needs --peer-secret-file, with the new secret');
  }
  return { peerSecret, oldPeerSecret };
}

/**
 * Reads the secret that all peers share. White space around it is ignored, because editors and
 * `echo` add a line end. Every other byte counts. This must never change, because nodes of
 * different versions share the file.
 * @param log receives a warning if another editor would save the same text as another secret.
 * @throws CliError
 */
export function readPeerSecret(
  file: string,
  log: Log = () => {},
  option = 'peer-secret-file',
): Uint8Array {
  let contents: Buffer;
  try {
    contents = readFileSync(file);
  } catch (error) {
    throw unreadable(file, option, error as NodeJS.ErrnoException);
  }
  return peerSecretIn(contents, file, log);
}

/** The secret in the contents of a file, as `readPeerSecret` describes it. @throws CliError */
export function peerSecretIn(contents: Buffer, file: string, log: Log = () => {}): Uint8Array {
  // The file is read as Latin-1, because a secret can have any bytes.
  const text = contents.toString('latin1').trim();
  if (text.length < SECRET_BYTES_MIN || text.length > SECRET_BYTES_MAX) {
    throw usageError(
      `the peer secret in ${file} has ${text.length} bytes: it must have ${SECRET_BYTES_MIN} to ${SECRET_BYTES_MAX}`,
      'check that this is the right file; all nodes need the same secret',
    );
  }
  const oddity = oddityOf(text);
  if (oddity !== null) {
    log({
      level: 'warn',
      event: 'peer-secret',
      message: `${file} ${oddity}. Every byte counts: copy the file unchanged to every node`,
      fields: { file },
    });
  }
  return new Uint8Array(Buffer.from(text, 'latin1'));
}

function unreadable(file: string, option: string, { code, message }: NodeJS.ErrnoException) {
  switch (code) {
    case 'ENOENT':
      return usageError(
        `can't read --${option}: ENOENT: ${file} doesn't exist`,
        'copy it from another node; or, for a new cluster, create it here and copy it to the others: ' +
          `(umask 077; head -c 32 /dev/urandom | base64 > ${shellQuoted(file)})`,
      );
    case 'EACCES':
    case 'EPERM':
      return usageError(
        `this user can't read the peer secret file ${file}`,
        'fix its owner or mode, and the mode of its directory',
      );
    case 'EISDIR':
      return usageError(`the peer secret file ${file} is a directory`, 'name a file in it');
    default:
      return usageError(`can't read the peer secret file ${file}: ${message}`);
  }
}

/** Describes bytes that an editor may have added invisibly. @param text as Latin-1. */
function oddityOf(text: string): string | null {
  if (/^(\xff\xfe|\xfe\xff|([^\0]\0){8}|(\0[^\0]){8})/.test(text)) return 'is UTF-16';
  if (text.startsWith('\xef\xbb\xbf')) return 'begins with a byte-order mark';
  if (text.includes('\r')) return 'has Windows line ends inside';
  return null;
}

/** Clears the old secret for a local cluster, because the environment may have that of another one. */
export const NO_OLD_SECRET = '--old-peer-secret-file=';

/**
 * Returns the secret file of a local cluster. Creates it on the first start, readable only by its
 * owner.
 */
export function localPeerSecret(directory: string): string {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, 'peer-secret');
  createSecret(file);
  return file;
}
