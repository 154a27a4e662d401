import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';

/** The memory that a process shares with others: that of a cgroup, or of the machine. */
export interface MemoryPool {
  readonly source: 'cgroup' | 'machine';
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
    source: 'machine',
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
      smallest = { source: 'cgroup', limitBytes, availableBytes };
    }
  }
  return smallest;
}

/**
 * How much swap the processes of this pool may use beyond its limit.
 * @param figure `SwapFree:` leaves out the swap that is in use
 */
export function swapBytesOf(
  { limitBytes }: MemoryPool,
  figure: 'SwapTotal:' | 'SwapFree:',
  root = '',
): number {
  let bytes = 1024 * (figureIn(textOf(`${root}/proc/meminfo`), figure) ?? 0);
  if (bytes === 0) return 0;
  const groups = textOf(`${root}/proc/self/cgroup`);
  for (const { line, mount } of VERSIONS) {
    for (const group of withAncestors(line.exec(groups)?.[1] ?? '/')) {
      const read = (name: string) => textOf(root + posix.join(mount, group, name));
      // Version 1 limits the sum of memory and swap.
      const sumBytes = Math.min(
        limitIn(read('memory.memsw.limit_in_bytes')),
        figureIn(read('memory.stat'), 'hierarchical_memsw_limit') ?? Number.POSITIVE_INFINITY,
      );
      bytes = Math.min(bytes, limitIn(read('memory.swap.max')), sumBytes - limitBytes);
    }
  }
  return Math.max(0, bytes);
}

/** Infinity for `max`, and for a missing file. */
const limitIn = (text: string): number =>
  /^\d/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;

export interface NodeLimit {
  readonly source: MemoryPool['source'] | 'setting';
  readonly limitBytes: number;
}

/**
 * The smaller of the setting and the pool. A higher setting counts if it is `off`, or swap can back it.
 * @param givenBytes `--memory-limit`: null for `auto`, Infinity for `off`
 */
export function nodeLimit(givenBytes: number | null, pool: MemoryPool, root = ''): NodeLimit {
  if (givenBytes === null) return pool;
  const excessBytes = Number.isFinite(givenBytes) ? givenBytes - pool.limitBytes : 0;
  const fits = excessBytes <= 0 || excessBytes <= swapBytesOf(pool, 'SwapTotal:', root);
  return fits ? { source: 'setting', limitBytes: givenBytes } : pool;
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

/** The figures that are read come within this many bytes, even after a long list of groups. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);

/** The text of a file of the kernel; empty if this system doesn't have it. Even an idle node reads these
 *  often, so this avoids the exceptions, buffers and further system calls of `readFileSync`. */
export function textOf(path: string): string {
  let descriptor: number | null = null;
  try {
    if (!existsSync(path)) return '';
    descriptor = openSync(path, 'r');
    return scratch.toString('latin1', 0, readSync(descriptor, scratch, 0, scratch.length, null));
  } catch {
    return '';
  } finally {
    if (descriptor !== null) closeSync(descriptor);
  }
}
