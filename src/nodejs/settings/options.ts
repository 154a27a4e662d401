/**
 * A setting of a command. Its value comes from the first of these sources that has one: the flag
 * `--name`, the environment variable `DKVS_NAME`, "name" in the JSON file of `--config`, the
 * default.
 */
export interface OptionSpec {
  readonly name: string;
  /**
   * `text` has a value, and `flag` has none; `every` is a flag with an optional interval in seconds, as
   * in `--watch` or `--watch=5`; `mode` is one with an optional word, as in `--tls` or `--tls=optional`.
   */
  readonly kind: 'text' | 'flag' | 'every' | 'mode';
  /** The name of the value in the help. Empty for flags. */
  readonly placeholder: string;
  readonly summary: string;
  /** The default value, as a user would type it. */
  readonly fallback?: string;
  /**
   * The flag can be repeated, and `Settings.texts` returns all values. For any other setting the
   * last value counts. In the environment, commas separate the values.
   */
  readonly repeats?: boolean;
  /** Whether the setting can only be given as a flag, because in the environment and the configuration
   *  file its name belongs to another command's setting. */
  readonly flagOnly?: boolean;
}

/**
 * Defines a setting that has a value.
 * @param usage its name and the name of the value, as in `node NAME`
 */
export function option(usage: string, summary: string, fallback?: string | number): OptionSpec {
  const [name = '', ...placeholder] = usage.split(' ');
  const more = fallback === undefined ? {} : { fallback: String(fallback) };
  return { name, kind: 'text', placeholder: placeholder.join(' '), summary, ...more };
}

export const flag = (name: string, summary: string): OptionSpec => ({
  name,
  kind: 'flag',
  placeholder: '',
  summary,
});

/** Whether the value of a setting names a file or a directory. */
export const isPath = ({ placeholder }: OptionSpec): boolean =>
  placeholder === 'FILE' || placeholder === 'DIR';

/** The paths whose empty value means "none", so that it can override the environment or a configuration
 *  file. Any other empty path is an error: it usually comes from a shell variable that isn't set. */
export const NONE_IF_EMPTY: ReadonlySet<string> = new Set([
  'admin-password-file',
  'history-file',
  'old-peer-secret-file',
  'password-file',
  'tls-ca',
  'tls-cert',
  'tls-key',
]);

/** Whether the flag can have a value, but only after an equals sign. */
export const hasOptionalValue = ({ kind }: OptionSpec): boolean => {
  return kind === 'every' || kind === 'mode';
};
