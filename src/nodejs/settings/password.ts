import { readFileSync } from 'node:fs';
import { passwordIn } from '../../client/nodes/login.ts';
import { usageError } from '../exit.ts';
import { systemText } from '../system-error.ts';
import type { Environment } from './environment.ts';
import { invalidBytesOf } from './process-text.ts';
import type { Settings } from './settings.ts';

/**
 * Reads a password from the file or the environment variable that the settings name
 * (client/nodes/login.ts); null if there is none. As for other settings, a flag overrides the
 * environment, which overrides the --config file.
 * @param option the setting that names the password file
 */
export function passwordOf(
  settings: Settings,
  option: string,
  env: Environment,
  variable: string,
): Uint8Array | null {
  const file = passwordFileOf(settings, option, env, variable);
  if (file !== null) return inFile(file);
  return settings.isTyped(option) ? null : inVariable(variable, env);
}

/** The file that `passwordOf` reads; null if it reads none. */
export function passwordFileOf(
  settings: Settings,
  option: string,
  env: Environment,
  variable: string,
): string | null {
  if (!settings.isTyped(option) && inVariable(variable, env) !== null) return null;
  return (settings.has(option) && settings.text(option)) || null;
}

export function inVariable(name: string, env: Environment): Uint8Array | null {
  const text = env[name] ?? '';
  const given = invalidBytesOf(name, text) ?? new Uint8Array(Buffer.from(text));
  return passwordIn(given).length === 0 ? null : given;
}

function inFile(file: string): Uint8Array {
  let given: Buffer;
  try {
    given = readFileSync(file);
  } catch (error) {
    const why = systemText(error as NodeJS.ErrnoException);
    throw usageError(`can't read the password file ${file}: ${why}`);
  }
  checkPasswordFile(given, file);
  return new Uint8Array(given);
}

/** @throws CliError if these contents of a file are not a password */
export function checkPasswordFile(given: Buffer, file: string): void {
  if (/^(\xff\xfe|\xfe\xff)/.test(given.toString('latin1', 0, 2))) {
    throw usageError(`the password file ${file} is UTF-16`, 'save it as UTF-8');
  }
  if (passwordIn(given).length === 0) throw usageError(`the password file ${file} is empty`);
}
