import { existsSync } from 'node:fs';
import { usageError } from '../exit.ts';
import { quote } from '../quoting.ts';
import { invalidBytesOf } from './process-text.ts';
import { editDistance, FORMER_NAMES } from './suggest.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

const PREFIX = 'DKVS_';

/** Variables that DKVS reads or sets but that are not settings. */
const RESERVED = ['REQUIRE_TOOLS', 'LOCK_NAME', 'LOCK_TOKEN', 'PASSWORD', 'ADMIN_PASSWORD'];

export const environmentName = (option: string): string => PREFIX + variableSuffix(option);

const variableSuffix = (option: string): string => option.toUpperCase().replaceAll('-', '_');

/** The environment without any DKVS variables, for a program that must not depend on the user's
 *  settings. */
export function withoutSettings(env: Environment): Environment {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith(PREFIX)));
}

/**
 * Removes quotes around a value and line ends after it. `docker --env-file` keeps quotes, and so
 * does YAML in `args: [--data="/srv"]`. A file with Windows line ends leaves a carriage return.
 */
export function unquoted(text: string): string {
  const line = text.replace(/[\r\n]+$/, '');
  const meant = /^(["'])(.*)\1$/s.exec(line)?.[2] ?? line;
  // Earlier versions kept the quotes, so a file or directory may have them in its name. If such a file
  // exists, the text stays as it is.
  return meant !== text && existsSync(text) ? text : meant;
}

/**
 * The value of a setting in the environment.
 * @returns undefined if the variable is missing, or if an orchestrator has set it.
 * @throws CliError if it isn't valid UTF-8.
 */
export function settingInEnvironment(env: Environment, option: string): string | undefined {
  const name = environmentName(option);
  const text = env[name];
  if (text === undefined || isServiceVariable(name, text)) return undefined;
  const invalid = invalidBytesOf(name, text);
  if (invalid !== null) throw usageError(`${name} isn't valid UTF-8: ${quote(invalid)}`);
  return unquoted(text);
}

/** The DKVS variables in the environment that belong to none of these settings, and that no orchestrator
 *  has set. */
function othersThan(env: Environment, options: readonly string[]): readonly string[] {
  const known = new Set([...options.map(variableSuffix), ...RESERVED].map((name) => PREFIX + name));
  return Object.entries(env).flatMap(([name, text = '']) => {
    return name.startsWith(PREFIX) && !known.has(name) && !isServiceVariable(name, text)
      ? [name]
      : [];
  });
}

/**
 * Whether the environment has other variables that could be settings.
 * @param options the names of the known settings.
 */
export const hasOtherSettings = (env: Environment, options: readonly string[]): boolean =>
  othersThan(env, options).length > 0;

/**
 * Reports a misspelled setting. Variables that resemble no setting are ignored.
 * @param options the names of all settings of all commands.
 * @throws CliError
 */
export function checkEnvironment(env: Environment, options: readonly string[]): void {
  const known = [...options.map(variableSuffix), ...RESERVED];
  for (const name of othersThan(env, options)) {
    const suffix = name.slice(PREFIX.length);
    // Programs have their own variables for their gateway, such as DKVS_GATEWAY_HOST.
    if (suffix.startsWith('GATEWAY_')) continue;
    const advice = FORMER_NAMES.get(suffix.toLowerCase().replaceAll('_', '-'));
    if (advice !== undefined)
      throw usageError(`unknown setting ${name} in the environment`, advice);
    const slipsMax = suffix.length < 6 ? 1 : 2;
    const meant = known.find((candidate) => editDistance(suffix, candidate) <= slipsMax);
    if (meant === undefined) continue;
    throw usageError(
      `unknown setting ${name} in the environment`,
      `did you mean \`${PREFIX}${meant}\`?`,
    );
  }
}

/**
 * Kubernetes sets variables for each service, and Docker for each linked container. A service named
 * `dkvs` has `DKVS_PORT=tcp://10.0.0.1:7001`, for example, and `dkvs-0` has `DKVS_0_PORT`.
 */
function isServiceVariable(name: string, text: string): boolean {
  return (
    /_SERVICE_(HOST|PORT)(_\w+)?$/.test(name) ||
    /_PORT_\d+_(TCP|UDP|SCTP)(_(START|END|PROTO|PORT|ADDR))?$/.test(name) ||
    (/_PORT$/.test(name) && /^(tcp|udp|sctp):\/\//.test(text)) ||
    (/_NAME$/.test(name) && /^\/[^/]+\/[^/]+$/.test(text))
  );
}
