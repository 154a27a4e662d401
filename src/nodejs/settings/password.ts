import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { givenLogin, passwordIn, type SecretLogin } from '../../client/nodes/login.ts';
import { usageError } from '../exit.ts';
import { systemText } from '../system-error.ts';
import type { Environment } from './environment.ts';
import { invalidBytesOf } from './process-text.ts';
import type { Settings } from './settings.ts';

const UTF16_MARKS = ['fffe', 'feff'];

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

/** The login of a user with the password that `passwordOf` reads; null if there is no password. */
export function loginWithPassword(
  user: string,
  settings: Settings,
  option: string,
  env: Environment,
  variable: string,
): SecretLogin<Uint8Array> | null {
  const given = passwordOf(settings, option, env, variable);
  if (given === null) return null;
  const source = passwordFileOf(settings, option, env, variable) ?? variable;
  const slip = slipIn(Buffer.from(passwordIn(given)));
  return givenLogin(user, given, slip === null ? '' : `The password in ${source} ${slip}.`);
}

/** Describes bytes of a password that an editor doesn't show; null if there are none. */
function slipIn(password: Buffer): string | null {
  if (!isUtf8(password) || password.includes(0)) return 'is not UTF-8 text';
  const text = password.toString();
  if (text === text.trim()) return null;
  const isAtEnd = text !== text.trimEnd();
  const space = isAtEnd ? text.slice(text.trimEnd().length) : text[0]!;
  const what = /[\r\n]/.test(space) ? 'a blank line' : 'a space';
  return `${isAtEnd ? 'ends' : 'begins'} with ${what}, which counts as part of it`;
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
  // A password may have any bytes, so only this mark shows that the file holds another encoding of it.
  if (UTF16_MARKS.includes(given.toString('hex', 0, 2))) {
    throw usageError(`the password file ${file} is not UTF-8 text`, 'save it as UTF-8');
  }
  if (passwordIn(given).length === 0) throw usageError(`the password file ${file} is empty`);
}
