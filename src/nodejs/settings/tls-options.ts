import { usageError } from '../exit.ts';
import { type PemFiles, readPemFiles } from '../tls/pem-files.ts';
import type { ClientTls, TlsMode } from '../tls/settings.ts';
import { type OptionSpec, option } from './options.ts';
import type { Settings } from './settings.ts';

/** Options of `dkvs serve` and of every command that connects to a cluster. */
export const tlsOptions: readonly OptionSpec[] = [
  {
    ...option(
      'tls required|optional|off',
      'use TLS; optional also allows connections without it, while a cluster changes (default: on if ' +
        'another --tls-… is given)',
    ),
    kind: 'mode',
  },
  option(
    'tls-ca FILE',
    'certificates of the trusted authorities (default: those that Node.js trusts)',
  ),
  option('tls-cert FILE', 'own certificate'),
  option('tls-key FILE', 'private key of --tls-cert'),
];

const WORDS = ['required', 'optional', 'off'] as const;

export interface TlsFiles {
  readonly mode: TlsMode;
  readonly files: PemFiles;
}

/** The TLS files that the settings name; null if TLS is off. @throws CliError */
export function tlsFilesOf(settings: Settings): TlsFiles | null {
  const file = (name: string) => {
    const path = settings.has(name) ? settings.text(name) : '';
    return path === '' ? {} : { [name.slice('tls-'.length)]: path };
  };
  const files: PemFiles = { ...file('tls-ca'), ...file('tls-cert'), ...file('tls-key') };
  const isGiven = settings.has('tls');
  if (isGiven ? settings.isOff('tls') : Object.keys(files).length === 0) return null;
  const isPlain = !isGiven || ['true', '1'].includes(settings.text('tls'));
  const mode = isPlain ? 'required' : settings.word('tls', WORDS);
  return mode === 'off' ? null : { mode, files };
}

/** The TLS options for `connect`. @throws CliError */
export async function clientTls(settings: Settings): Promise<ClientTls | false> {
  const tls = tlsFilesOf(settings);
  if (tls === null) return false;
  const identity = await readPemFiles(tls.files).catch((error: Error) => {
    throw usageError(`can't use TLS: ${error.message}`);
  });
  return { mode: tls.mode, ...identity };
}
