import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from '../program.ts';

/** Gives each node a memory limit of its own. */
export interface MemoryCages {
  /** The command that runs a node within its limit. */
  around(name: string, command: Command): Command;
  /** Call it when all nodes have ended. */
  close(): void;
}

/** Real cgroups below that of this process, which the kernel enforces and which can't swap; null if none can be made. */
export function realCgroups(names: readonly string[], limitBytes: number): MemoryCages | null {
  const made: string[] = [];
  const close = () => {
    for (const folder of made.reverse()) rmdirSync(folder);
  };
  try {
    const groups = readFileSync('/proc/self/cgroup', 'latin1');
    const first = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
    const own = first === undefined ? /^0::(.*)$/m.exec(groups)![1]! : `memory${first}`;
    const cages = new Map<string, string>();
    for (const name of names) {
      const folder = mkdtempSync(join('/sys/fs/cgroup', own, `dkvs-${name}-`));
      made.push(folder);
      cages.set(name, folder);
      const file = first === undefined ? 'memory.max' : 'memory.limit_in_bytes';
      writeFileSync(join(folder, file), String(limitBytes), { flag: 'r+' });
      // Version 1 limits the sum of memory and swap.
      const swapFile = first === undefined ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes';
      writeFileSync(join(folder, swapFile), `${first === undefined ? 0 : limitBytes}`, {
        flag: 'r+',
      });
    }
    const script = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
    return { around: (name, command) => ['sh', '-c', script, cages.get(name)!, ...command], close };
  } catch {
    close();
    return null;
  }
}

/** Makes commands see a machine with 8 GiB of free swap, in a mount namespace. */
export function imitatedSwap(directory: string): (command: Command) => Command {
  const file = join(directory, 'meminfo');
  const real = readFileSync('/proc/meminfo', 'latin1');
  writeFileSync(file, real.replace(/^(Swap(?:Total|Free):).*/gm, `$1 ${8 * 2 ** 20} kB`));
  const script = 'mount --bind "$0" /proc/meminfo && exec "$@"';
  return (command) => ['unshare', '--mount', 'sh', '-c', script, file, ...command];
}

/** Only the files of a cgroup, in a mount namespace. Nothing enforces the limit. */
export function imitatedCgroups(directory: string, limitBytes: number): MemoryCages {
  const folder = join(directory, 'cgroup');
  mkdirSync(folder);
  writeFileSync(join(folder, 'memory.max'), String(limitBytes));
  const script = 'mount --bind "$0" /sys/fs/cgroup && exec "$@"';
  return {
    around: (_, command) => ['unshare', '--mount', 'sh', '-c', script, folder, ...command],
    close: () => {},
  };
}
