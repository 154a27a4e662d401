import type { LogLine } from '../../platform/log.ts';
import type { NodeLimit } from './memory-limit.ts';

const SOURCES: Record<NodeLimit['source'], string> = {
  setting: 'set by --memory-limit',
  cgroup: 'the limit of its cgroup',
  machine: 'the memory of its machine',
};

const mebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

/** Names the limit that counts. It warns if that isn't the given one. */
export function memoryLimitLine(
  { limitBytes, source }: NodeLimit,
  givenBytes: number | null,
): LogLine {
  const isLowered = givenBytes !== null && source !== 'setting';
  const remark = isLowered ? `, although --memory-limit is ${mebibytes(givenBytes)}` : '';
  return {
    level: isLowered ? 'warn' : 'info',
    event: 'memory-limit',
    message: `The node may use ${mebibytes(limitBytes)}, ${SOURCES[source]}${remark}`,
    fields: { limitBytes, source },
    change: { about: 'memory-limit', state: `${limitBytes}` },
  };
}
