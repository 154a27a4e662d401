import { readFileSync } from 'node:fs';
import { usageError } from '../exit.ts';
import { systemText } from '../system-error.ts';
import { unknownSettingHint } from './suggest.ts';
import { decodeText } from './text-input.ts';

/** The values of a setting, as a user would type them. */
export type Texts = readonly string[];

/** @param names the names of all settings */
export function readConfig(file: string, names: readonly string[]): ReadonlyMap<string, Texts> {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    const why = systemText(error as NodeJS.ErrnoException);
    throw usageError(`can't read the configuration ${file}: ${why}`);
  }
  const text = decodeText(bytes, file);
  let parsed: unknown;
  try {
    parsed = JSON.parse(withoutLastCommas(text));
  } catch (error) {
    // The parser's message can quote several lines of the file, so it is joined into one line.
    const cause = (error as Error).message.replaceAll(/\s+/g, ' ');
    throw usageError(
      `can't read the configuration ${file}: ${cause}`,
      'it must be one JSON object without comments, like {"connect": "127.0.0.1:7001"}',
    );
  }
  if (parsed === null || typeof parsed !== 'object' || Array.isArray(parsed)) {
    throw usageError(`${file} must contain one JSON object`);
  }
  const repeated = repeatedKey(text);
  if (repeated !== null)
    throw usageError(`${JSON.stringify(repeated)} is in ${file} twice`, 'remove one of them');
  const config = new Map<string, Texts>();
  for (const [name, value] of Object.entries(parsed)) {
    if (!names.includes(name)) {
      throw usageError(
        `unknown setting ${JSON.stringify(name)} in ${file}`,
        unknownSettingHint(name, names),
      );
    }
    config.set(name, configTexts(file, name, value));
  }
  return config;
}

/**
 * Removes commas before closing brackets, a common mistake in JSON. Each becomes a space, so that
 * errors still name the right position.
 */
function withoutLastCommas(json: string): string {
  return json.replaceAll(/"(?:\\.|[^"\\])*"|,(?=\s*[\]}])/g, (part) => (part === ',' ? ' ' : part));
}

/** The first key that occurs twice in valid JSON; null if none does. `JSON.parse` keeps only the last. */
function repeatedKey(json: string): string | null {
  const seen = new Set<string>();
  for (const [, text, colon] of json.matchAll(/("(?:\\.|[^"\\])*")\s*(:?)/g)) {
    if (colon === '') continue;
    const key: string = JSON.parse(text!);
    if (seen.has(key)) return key;
    seen.add(key);
  }
  return null;
}

/** Converts a setting's value in the configuration file, or the items of an array, to the text that its
 *  flag takes. */
function configTexts(file: string, name: string, value: unknown): Texts {
  const items = Array.isArray(value) ? value : [value];
  if (items.some((item) => typeof item === 'string' && item.includes('\0')))
    throw usageError(`"${name}" in ${file} contains a NUL character`);
  if (items.every((item) => ['string', 'number', 'boolean'].includes(typeof item))) {
    return items.map(String);
  }
  throw usageError(`"${name}" in ${file} must be text, a number, true or false, or a list of them`);
}
