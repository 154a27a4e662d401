import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';
import { memoryPool, nodeLimit, swapBytesOf } from '../../../src/nodejs/memory/memory-limit.ts';
import { resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import {
  memoryLimitOf,
  memoryLimitOption,
  sharedMemoryFlag,
} from '../../../src/server/settings/memory-limit.ts';

const MIB = 2 ** 20;

type Files = Record<string, string | number>;

/** Looks at a machine with this much swap. @param files those below /sys/fs/cgroup */
function onMachine<Result>(
  groups: string,
  files: Files,
  swapMib: number,
  look: (root: string) => Result,
): Result {
  const root = mkdtempSync(join(tmpdir(), 'dkvs-cgroup-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  write('proc/self/cgroup', groups);
  const swap = `SwapTotal: ${swapMib * 1024} kB\nSwapFree: ${swapMib * 1024} kB`;
  write('proc/meminfo', `MemFree: 1 kB\nMemAvailable:    7168 kB\n${swap}`);
  for (const [path, text] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, String(text));
  const result = look(root);
  rmSync(root, { recursive: true });
  return result;
}

/** @returns the limit and what is available, in MiB */
const poolWith = (groups: string, files: Files) =>
  onMachine(groups, files, 0, (root) => {
    const pool = memoryPool(root);
    return [pool.limitBytes / MIB, pool.availableBytes() / MIB];
  });

describe('the swap of a process', () => {
  const v1 = { 'memory/a/b/memory.limit_in_bytes': 100 * MIB };
  const cases: Record<string, [Files, number]> = {
    "is the machine's without a limit": [{ 'a/b/memory.swap.max': 'max' }, 500],
    'is none if an ancestor forbids it': [{ 'a/memory.swap.max': 0 }, 0],
    'is limited by its cgroup': [{ 'a/b/memory.swap.max': 20 * MIB }, 20],
    'is the rest of the sum in version 1': [
      { ...v1, 'memory/a/b/memory.memsw.limit_in_bytes': 130 * MIB },
      30,
    ],
    'is limited by a hidden ancestor in version 1': [
      { ...v1, 'memory/a/b/memory.stat': `hierarchical_memsw_limit ${100 * MIB}` },
      0,
    ],
  };
  for (const [name, [files, mib]] of Object.entries(cases)) {
    it(name, () => {
      const look = (root: string) => swapBytesOf(memoryPool(root), 'SwapFree:', root);
      assert.equal(onMachine('4:memory:/a/b\n0::/a/b', files, 500, look), mib * MIB);
    });
  }
});

describe('the memory limit of a node', () => {
  const limitWith = (givenMib: number, swapMib: number, files: Files = {}) =>
    onMachine('0::/', { 'memory.max': 256 * MIB, ...files }, swapMib, (root) => {
      const { limitBytes, source } = nodeLimit(givenMib * MIB, memoryPool(root), root);
      return `${source} ${limitBytes / MIB}`;
    });

  it('is the smaller of the setting and the cgroup', () => {
    assert.equal(limitWith(200, 0), 'setting 200');
    assert.equal(limitWith(2560, 0), 'cgroup 256');
  });

  it('is higher only if it is off, or swap can back it', () => {
    assert.equal(limitWith(Number.POSITIVE_INFINITY, 0), 'setting Infinity');
    assert.equal(limitWith(2560, 2304), 'setting 2560');
    assert.equal(limitWith(2560, 2303), 'cgroup 256');
    assert.equal(limitWith(2560, 4096, { 'memory.swap.max': 0 }), 'cgroup 256');
  });

  it('is no more than this machine has, and the log says so once', () => {
    const lines: string[] = [];
    const memory = new NodeMemory(2 ** 50, ({ level, message }) =>
      lines.push(`${level} ${message}`),
    );
    memory.availableBytes();
    assert.equal(memory.limitBytes(), memoryPool().limitBytes);
    assert.match(lines.join('\n'), /^warn .* its (machine|cgroup), although --memory-limit .*$/);
  });
});

describe('the memory limit of a process', () => {
  it('is the lowest of its cgroup and the ancestors, whose page cache counts as free', () => {
    const files = {
      'a/b/c/memory.max': 'max',
      'a/b/memory.max': 100 * MIB,
      'a/b/memory.stat': `anon ${30 * MIB}\nfile ${60 * MIB}\nanon_thp 5\nshmem ${MIB}`,
      'a/memory.max': 200 * MIB,
    };
    assert.deepEqual(poolWith('0::/a/b/c', files), [100, 69]);
  });

  it('is that of the machine if the limits are soft, or higher', () => {
    const files = {
      'a/memory.high': 100 * MIB,
      'a/memory.max': 'max',
      'memory/a/memory.soft_limit_in_bytes': 100 * MIB,
      'memory/a/memory.limit_in_bytes': '9223372036854771712',
    };
    assert.deepEqual(poolWith('4:memory:/a\n0::/a', files), [totalmem() / MIB, 7]);
  });

  it('is found in a container that sees only its own group', () => {
    assert.deepEqual(poolWith('0::/', { 'memory.max': 100 * MIB }), [100, 100]);
    const files = {
      'memory/memory.limit_in_bytes': 200 * MIB,
      'memory/memory.stat': `hierarchical_memory_limit ${100 * MIB}\ntotal_rss ${30 * MIB}`,
    };
    assert.deepEqual(poolWith('5:cpu:/x\n4:blkio,memory:/docker/1f', files), [100, 70]);
  });
});

describe('--memory-limit', () => {
  const given = (text: string) =>
    resolveSettings(
      [memoryLimitOption],
      [memoryLimitOption],
      new Map([['memory-limit', [text]]]),
      {},
    );

  it('takes the units of Redis and Kubernetes', () => {
    for (const text of ['1536mb', '1.5gb', '1536Mi', '1.5 GiB', '1610612736'])
      assert.equal(memoryLimitOf(given(text)), 1536 * MIB, text);
    assert.equal(memoryLimitOf(given('off')), Number.POSITIVE_INFINITY);
    assert.equal(memoryLimitOf(given('auto')), null);
    for (const text of ['512', '-1gb', '2 apples', 'gb'])
      assert.throws(() => memoryLimitOf(given(text)), /a size of at least 32mb/, text);
  });

  it('divides the memory among the nodes of dkvs cluster, unless it is given', () => {
    const third = Math.floor(memoryPool().limitBytes / 3);
    assert.equal(sharedMemoryFlag(given('auto'), 3), `--memory-limit=${third}`);
    assert.equal(sharedMemoryFlag(given('1gb'), 3), `--memory-limit=${1024 * MIB}`);
    assert.equal(sharedMemoryFlag(given('off'), 3), '--memory-limit=off');
  });
});
