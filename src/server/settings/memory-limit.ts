import { usageError } from '../../nodejs/exit.ts';
import { memoryPool } from '../../nodejs/memory/memory-limit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { sizeIn } from './sizes.ts';

/** No node runs with less, so a smaller number lacks its unit. */
const BYTES_MIN = 32 * 2 ** 20;

export const memoryLimitOption: OptionSpec = option(
  'memory-limit SIZE|auto|off',
  "the memory that a node may use, such as 2gb; auto: the limit of its container or cgroup, else the machine's memory",
  'auto',
);

/**
 * The value of `--memory-limit` in bytes: Infinity for `off`, null for `auto`.
 * @throws CliError
 */
export function memoryLimitOf(settings: Settings): number | null {
  const { name } = memoryLimitOption;
  if (settings.isOff(name)) return Number.POSITIVE_INFINITY;
  const text = settings.text(name);
  if (text === 'auto') return null;
  const bytes = sizeIn(text);
  if (bytes !== null && bytes >= BYTES_MIN) return bytes;
  throw usageError(
    `--${name} must be auto, off, or a size of at least 32mb, not ${JSON.stringify(text)}`,
    'write it like 512mb, 1.5gb or 2Gi',
  );
}

/** The flag for each of several nodes on this machine, which divide its memory unless a size is given. */
export function sharedMemoryFlag(settings: Settings, nodes: number): string {
  const bytes = memoryLimitOf(settings) ?? Math.max(BYTES_MIN, memoryPool().limitBytes / nodes);
  return `--${memoryLimitOption.name}=${Number.isFinite(bytes) ? Math.floor(bytes) : 'off'}`;
}
