import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { memoryPool } from '../../src/host/memory-limit.ts';
import { resolveSettings } from '../../src/host/settings/settings.ts';
import {
  memoryLimitOf,
  memoryLimitOption,
  sharedMemoryFlag,
} from '../../src/server/settings/memory-limit.ts';

const MIB = 2 ** 20;

/** @param files those below /sys/fs/cgroup @returns the limit and what is available, in MiB */
function poolWith(groups: string, files: Record<string, string | number>): readonly number[] {
  const root = mkdtempSync(join(tmpdir(), 'dkvs-cgroup-'));
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  };
  write('proc/self/cgroup', groups);
  write('proc/meminfo', 'MemFree: 1 kB\nMemAvailable:    7168 kB');
  for (const [path, text] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, String(text));
  const pool = memoryPool(root);
  const stats = [pool.limitBytes / MIB, pool.availableBytes() / MIB];
  rmSync(root, { recursive: true });
  return stats;
}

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
