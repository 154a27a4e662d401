import { DAY_MS, parseDuration } from '../../base/duration.ts';
import { usageError } from '../exit.ts';
import { readConfig, type Texts } from './config-file.ts';
import {
  checkEnvironment,
  type Environment,
  environmentName,
  settingInEnvironment,
  unquoted,
} from './environment.ts';
import { flag, isPath, NONE_IF_EMPTY, type OptionSpec, option } from './options.ts';
import { didYouMean } from './suggest.ts';

export const commonOptions: readonly OptionSpec[] = [
  option('config FILE', 'read settings from a JSON file; its keys are flag names'),
  flag('help', 'print this help'),
];

const defaultSource = (name: string): string => `the default of --${name}`;

export interface ConfigSource {
  readonly file: string;
  /** The settings that a new start would have. @throws CliError */
  readAgain(): Settings;
}

export class Settings {
  private readonly values: ReadonlyMap<string, Value>;
  private readonly specs: readonly OptionSpec[];
  /** The configuration file; null if there is none. */
  readonly source: ConfigSource | null;
  /** The keys of the file and the variables that belong to other commands. */
  readonly unused: readonly UnusedSetting[];

  /** @param specs the definitions of the settings, which only `offers`, `paths`, `flagsWithout` and
   *  `differencesTo` need */
  constructor(
    values: ReadonlyMap<string, Value>,
    specs: readonly OptionSpec[] = [],
    source: ConfigSource | null = null,
    unused: readonly UnusedSetting[] = [],
  ) {
    this.unused = unused;
    this.values = values;
    this.specs = specs;
    this.source = source;
  }

  /** The names of the settings that have a different value there. */
  differencesTo(other: Settings): readonly string[] {
    return this.specs
      .map(({ name }) => name)
      .filter((name) => JSON.stringify(this.texts(name)) !== JSON.stringify(other.texts(name)));
  }

  has(name: string): boolean {
    return this.values.has(name);
  }

  /** Whether the command has this option. */
  offers(spec: OptionSpec): boolean {
    return this.specs.includes(spec);
  }

  /** Whether no flag, variable or file has set the value. */
  isDefault(name: string): boolean {
    return this.values.get(name)?.source === defaultSource(name);
  }

  /** Whether the value comes from the command line. */
  isTyped(name: string): boolean {
    return this.values.get(name)?.source === `--${name}`;
  }

  /** Whether the value comes from a variable. */
  isInEnvironment(name: string): boolean {
    return this.values.get(name)?.source === environmentName(name);
  }

  /**
   * The value of a setting.
   * @throws CliError if it has none.
   */
  text(name: string): string {
    const value = this.values.get(name);
    if (value !== undefined) return value.text;
    const variable = environmentName(name);
    throw usageError(
      `--${name} is missing`,
      `set it with --${name}, ${variable}, or "${name}" in the --config file`,
    );
  }

  /** All values of a setting with `repeats`, in order. Empty if there are none. */
  texts(name: string): readonly string[] {
    const value = this.values.get(name);
    return value === undefined ? [] : (value.texts ?? [value.text]);
  }

  /** The files and directories that the settings name, except for the settings in `omitted`. */
  paths(omitted: readonly string[] = []): readonly string[] {
    return [...this.specs, ...commonOptions]
      .filter((spec) => isPath(spec) && !omitted.includes(spec.name))
      .flatMap(({ name }) => this.texts(name))
      .filter((path) => path !== '');
  }

  flag(name: string): boolean {
    const text = this.values.get(name)?.text ?? 'false';
    if (text === 'true' || text === '1') return true;
    if (text === 'false' || text === '0' || text === '') return false;
    throw this.bad(name, 'true or false');
  }

  /** Whether a setting of kind `mode` is missing, or switched off. */
  isOff(name: string): boolean {
    return !this.has(name) || ['off', 'false', '0', ''].includes(this.text(name));
  }

  /**
   * The value of a setting that is a choice of words.
   * @throws CliError unless it is one of these words.
   */
  word<Word extends string>(name: string, words: readonly Word[]): Word {
    const text = this.text(name);
    const word = words.find((known) => known === text);
    if (word !== undefined) return word;
    throw this.bad(name, `one of ${words.join(', ')}`, didYouMean(text, words));
  }

  /**
   * The value of a setting as a number.
   * @throws CliError unless it is a whole number from `min` to `max`.
   */
  count(name: string, min: number, max: number): number {
    const text = this.text(name);
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw this.bad(name, `a whole number from ${min} to ${max}`);
  }

  /**
   * The value of a setting as a duration in ms.
   * @throws CliError unless it is valid and between `minMs` and a day.
   */
  duration(name: string, minMs: number): number {
    const ms = parseDuration(this.text(name), 1);
    if (ms !== null && ms >= minMs && ms <= DAY_MS) return ms;
    throw this.bad(
      name,
      `a time of at least ${minMs} ms and at most a day, like 2s, 5m or 1h`,
      'a number without a unit means milliseconds',
    );
  }

  /**
   * The interval in ms of a setting of kind `every`; null if it is off.
   * @param fallbackMs the interval of a flag without a value.
   * @throws CliError unless it is a time from 0.1 s to an hour.
   */
  every(name: string, fallbackMs: number): number | null {
    const text = this.values.get(name)?.text ?? 'false';
    if (text === 'true') return fallbackMs;
    if (text === 'false') return null;
    const ms = parseDuration(text, 1000);
    if (ms !== null && ms >= 100 && ms <= 3_600_000) return ms;
    throw this.bad(name, 'a time from 0.1 to 3600 seconds, like 2, 500ms or 1m');
  }

  /** The flags that give these settings to another command. Defaults and `omitted` are left out. */
  flagsWithout(omitted: readonly string[]): readonly string[] {
    return this.specs.flatMap(({ fallback, kind, name }) => {
      if (omitted.includes(name) || !this.has(name)) return [];
      if (kind === 'flag') return this.flag(name) ? [`--${name}`] : [];
      const text = this.text(name);
      if (kind === 'mode') return [`--${name}=${text}`];
      return text === fallback ? [] : [`--${name}`, text];
    });
  }

  /** The error for a wrong value, which names the flag, variable or file that it came from. */
  bad(name: string, wanted: string, hint = '') {
    const { text, source } = this.values.get(name)!;
    return usageError(`${source} must be ${wanted}, not ${JSON.stringify(text)}`, hint);
  }
}

export interface Value {
  /** The setting's value, or the last one if it was given several times. */
  readonly text: string;
  /** All values, if the setting can be repeated. */
  readonly texts?: readonly string[];
  /** The source as errors name it: `--timeout`, `DKVS_TIMEOUT`, `"timeout" in dkvs.json`. */
  readonly source: string;
}

export interface UnusedSetting extends Value {
  readonly name: string;
  readonly isInFile: boolean;
}

/**
 * Collects the settings of a command from flags, environment, configuration file and defaults.
 * @param known the settings of all commands, which can share one file and environment.
 * @throws CliError for an unknown key in the file, a variable that looks like a misspelled
 *   setting, or an empty path.
 */
export function resolveSettings(
  specs: readonly OptionSpec[],
  known: readonly OptionSpec[],
  flags: ReadonlyMap<string, readonly string[]>,
  env: Environment,
): Settings {
  const names = known.map((spec) => spec.name);
  checkEnvironment(env, names);
  const file = flags.get('config')?.map(unquoted).at(-1) ?? settingInEnvironment(env, 'config');
  const config =
    file === undefined || file === '' ? new Map<string, Texts>() : readConfig(file, names);
  const values = new Map<string, Value>();
  for (const spec of specs) {
    const { name, fallback, repeats = false, flagOnly = false } = spec;
    const isGiven = flags.has(name);
    const inEnvironment = flagOnly || isGiven ? undefined : settingInEnvironment(env, name);
    const inConfig = flagOnly ? undefined : config.get(name);
    const sources: [Texts | undefined, string][] = [
      [flags.get(name)?.map(unquoted), `--${name}`],
      [repeats ? listItems(inEnvironment ?? '') : listOf(inEnvironment), environmentName(name)],
      // In the configuration file, a comma-separated list can also be given as an array.
      [repeats ? inConfig : listOf(inConfig?.join(',')), `${JSON.stringify(name)} in ${file}`],
      [listOf(fallback), defaultSource(name)],
    ];
    const found = sources.find(([texts]) => texts !== undefined && texts.length > 0);
    if (found === undefined) continue;
    const [texts, source] = found;
    const text = texts!.at(-1)!;
    if (isPath(spec) && !repeats && inConfig !== undefined && inConfig.length > 1)
      throw usageError(`"${name}" in ${file} must be one path, not a list`);
    if (isPath(spec) && !NONE_IF_EMPTY.has(name)) {
      checkPaths(
        repeats ? texts! : [text],
        source,
        spec.placeholder === 'DIR' ? 'a directory' : 'a file',
      );
    }
    values.set(name, repeats ? { text, texts: texts!, source } : { text, source });
  }
  const own = specs.filter((spec) => !commonOptions.includes(spec));
  const readAgain = () => resolveSettings(specs, known, flags, env);
  const unused = [...new Set(names)]
    .filter((name) => !specs.some((spec) => spec.name === name && spec.flagOnly !== true))
    .flatMap((name) => {
      const [inFile, variable] = [config.get(name)?.join(','), environmentName(name)];
      const inEnvironment = env[variable];
      if (flags.has(name)) return [];
      if (inFile !== undefined)
        return { name, isInFile: true, text: inFile, source: `"${name}" in ${file}` };
      if (inEnvironment === undefined) return [];
      return { name, isInFile: false, text: unquoted(inEnvironment), source: variable };
    });
  return new Settings(values, own, file ? { file, readAgain } : null, unused);
}

/** Checks that no path is empty, which Node.js would often take for the working directory.
 *  @throws CliError */
export function checkPaths(paths: readonly string[], source: string, wanted: string): void {
  if (paths.includes('')) throw usageError(`${source} must name ${wanted}, but is empty`);
}

/** Splits a list at commas and line ends. Ignores spaces around items, and empty items. */
export function listItems(text: string): readonly string[] {
  return text
    .split(/[,\r\n]/)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

const listOf = (text: string | undefined): Texts | undefined => {
  return text === undefined ? undefined : [text];
};
