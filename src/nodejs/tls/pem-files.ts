import { readFile } from 'node:fs/promises';
import type { TlsIdentity } from './settings.ts';

/** The names of PEM files. */
export interface PemFiles {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/**
 * Reads the files with the certificates and the key.
 * @throws Error that names the file
 */
export async function readPemFiles({ ca, cert, key }: PemFiles): Promise<TlsIdentity> {
  const [caPem, certPem, keyPem] = await Promise.all([ca, cert, key].map(readPem));
  return {
    ...(caPem === undefined ? {} : { ca: caPem }),
    ...(certPem === undefined ? {} : { cert: certPem }),
    ...(keyPem === undefined ? {} : { key: keyPem }),
  };
}

async function readPem(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  try {
    return await readFile(file, 'latin1');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') throw new Error(`${file} doesn't exist`);
    if (code === 'EACCES') throw new Error(`this user can't read ${file}`);
    throw new Error(`can't read ${file}: ${message}`);
  }
}

export const isSameIdentity = (a: TlsIdentity, b: TlsIdentity): boolean =>
  a.ca === b.ca && a.cert === b.cert && a.key === b.key;
