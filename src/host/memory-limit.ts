import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';

/** The memory that a process shares with others: that of a cgroup, or of the machine. */
export interface MemoryPool {
  readonly limitBytes: number;
  /** What its processes have left of it, if the page cache is given up; Infinity: unknown. */
  availableBytes(): number;
}

/** Where each version of cgroups has a group's hard limit, and which stats can't be reclaimed. */
const VERSIONS = [
  { line: /^0::(.*)$/m, mount: '/sys/fs/cgroup', limit: 'memory.max', held: ['anon', 'shmem'] },
  {
    line: /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m,
    mount: '/sys/fs/cgroup/memory',
    limit: 'memory.limit_in_bytes',
    held: ['total_rss', 'total_shmem'],
  },
] as const;

/**
 * The smallest pool of this process: the lowest hard limit of its cgroup and that group's ancestors, or
 * else the machine's memory. `process.constrainedMemory()` won't do: it also reports soft limits, and
 * ignores the ancestors.
 * @param root is put before every path, for tests
 */
export function memoryPool(root = ''): MemoryPool {
  const read = (path: string) => textOf(root + path);
  let smallest: MemoryPool = {
    limitBytes: totalmem(),
    availableBytes: () =>
      1024 * (figureIn(read('/proc/meminfo'), 'MemAvailable:') ?? Number.POSITIVE_INFINITY),
  };
  const groups = read('/proc/self/cgroup');
  for (const { line, mount, limit, held } of VERSIONS) {
    // In a container, the mount may begin at the group itself. Then only the last folder exists.
    for (const group of withAncestors(line.exec(groups)?.[1] ?? '/')) {
      const stat = () => read(posix.join(mount, group, 'memory.stat'));
      const own =
        Number.parseInt(read(posix.join(mount, group, limit)), 10) || Number.POSITIVE_INFINITY;
      // Version 1 also tells the limit of the ancestors that a container can't see.
      const limitBytes = Math.min(own, figureIn(stat(), 'hierarchical_memory_limit') ?? own);
      if (limitBytes > smallest.limitBytes) continue;
      const availableBytes = () => {
        const text = stat();
        return held.reduce((left, name) => left - (figureIn(text, name) ?? 0), limitBytes);
      };
      smallest = { limitBytes, availableBytes };
    }
  }
  return smallest;
}

function withAncestors(group: string): readonly string[] {
  const path = posix.resolve('/', group);
  return path === '/' ? [path] : [path, ...withAncestors(posix.dirname(path))];
}

/** The number after this name at the start of a line; null if there is none. */
export function figureIn(text: string, name: string): number | null {
  const found = new RegExp(`^${name}\\s+(\\d+)`, 'm').exec(text);
  return found === null ? null : Number(found[1]);
}

/** The text of a file of the kernel; empty if this system doesn't have it. */
export function textOf(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
