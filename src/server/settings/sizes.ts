import { defaultLimits } from '../../base/limits.ts';
import { parseMemory } from '../../kv/commands/cluster/settings.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** The highest values of `--key-bytes-max` and `--value-bytes-max`, in MiB. */
export const KEY_MIB_MAX = 1;
export const VALUE_MIB_MAX = 64;

const keyOption = option(
  'key-bytes-max SIZE',
  `maximum size of a key, up to ${KEY_MIB_MAX}mb`,
  `${defaultLimits.keyBytesMax / KIB}kb`,
);
const valueOption = option(
  'value-bytes-max SIZE',
  `maximum size of a value, up to ${VALUE_MIB_MAX}mb`,
  `${defaultLimits.valueBytesMax / MIB}mb`,
);

/** The sizes of keys and values, for `dkvs serve` and for all nodes of `dkvs cluster`. */
export const sizeOptions: readonly OptionSpec[] = [keyOption, valueOption];

/** @throws CliError */
export const keyBytesMaxOf = (settings: Settings): number =>
  bytesOf(settings, keyOption, KEY_MIB_MAX);

/**
 * Null if no size was chosen, because the default depends on the feature level.
 * @throws CliError
 */
export const valueBytesMaxOf = (settings: Settings): number | null =>
  settings.isDefault(valueOption.name) ? null : bytesOf(settings, valueOption, VALUE_MIB_MAX);

/** The flags that give these sizes to a node. @throws CliError */
export function sizeFlagsOf(settings: Settings): readonly string[] {
  const valueBytesMax = valueBytesMaxOf(settings);
  return [
    `--${keyOption.name}=${keyBytesMaxOf(settings)}`,
    ...(valueBytesMax === null ? [] : [`--${valueOption.name}=${valueBytesMax}`]),
  ];
}

function bytesOf(settings: Settings, { name }: OptionSpec, mibMax: number): number {
  const bytes = sizeIn(settings.text(name));
  if (bytes !== null && bytes >= 1 && bytes <= mibMax * MIB) return bytes;
  const wanted = `a size from 1 byte to ${mibMax}mb`;
  throw settings.bad(name, wanted, 'write it like 65536, 512kb or 1mb');
}

/** Reads a size with the units of Redis or Kubernetes, perhaps with a fraction. */
export function sizeIn(text: string): number | null {
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]*)$/i.exec(text.trim()) ?? [];
  const factor = parseMemory(`1${unit.replace(/ib?$/i, 'b')}`);
  return number === undefined || factor === null ? null : Math.floor(Number(number) * factor);
}
