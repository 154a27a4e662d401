import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mayMiss } from '../../tools.ts';
import type { Command } from '../program.ts';

/** A Node.js with an allocator. Both decide how much memory a process keeps. */
export interface Runtime {
  readonly name: string;
  readonly node: Command;
  readonly skip: string | false;
}

const CONTAINERFILE = readFileSync(
  new URL('../../../../examples/Containerfile', import.meta.url),
  'utf8',
);
const settingsIn = (line: RegExp) => line.exec(CONTAINERFILE)![1]!.split(' ');
/** A Node.js of the image's major version. */
const IMAGE_NODE = process.env['IMAGE_NODE'];

function missingJemalloc(): string | false {
  const env = { LD_PRELOAD: 'libjemalloc.so.2' };
  const { stderr } = spawnSync(process.execPath, ['--version'], { env });
  return stderr.length > 0 && mayMiss('libjemalloc2', 'jemalloc is not installed');
}

const PLAIN: Runtime = {
  name: 'plain',
  node: [process.execPath],
  skip: process.platform !== 'linux' && 'needs /proc',
};

export const IMAGE: Runtime = {
  name: 'image',
  node: ['env', ...settingsIn(/^ENV (GLIBC_TUNABLES=.*)/m), IMAGE_NODE ?? 'node'],
  skip:
    PLAIN.skip ||
    (!IMAGE_NODE && mayMiss('image-node', "needs the image's Node.js: set IMAGE_NODE")),
};

export const JEMALLOC: Runtime = {
  name: 'jemalloc',
  node: ['env', ...settingsIn(/^# ENV (LD_PRELOAD=.*)/m), ...IMAGE.node],
  skip: IMAGE.skip || missingJemalloc(),
};

/** The plain runtime with a heap that can't grow in place. It needs gcc. */
export function withBlockedHeap(): Runtime {
  const source = new URL('../../../../test/real/health/block-heap.c', import.meta.url);
  const library = join(mkdtempSync(join(tmpdir(), 'dkvs-heap-')), 'block-heap.so');
  execFileSync('gcc', ['-shared', '-fPIC', '-o', library, fileURLToPath(source)]);
  return { ...PLAIN, name: 'blocked', node: ['env', `LD_PRELOAD=${library}`, ...PLAIN.node] };
}

const WANTED = process.env['DKVS_MEMORY_RUNTIME'];

/** Tests of fragmentation run on each of these. All other memory tests use only the first. */
export const RUNTIMES: readonly Runtime[] = [PLAIN, IMAGE, JEMALLOC].filter(
  ({ name }) => name === (WANTED ?? name),
);
if (RUNTIMES.length === 0) throw new Error('DKVS_MEMORY_RUNTIME must be plain, image or jemalloc');
