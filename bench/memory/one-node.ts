import { byteString } from '../../src/base/bytes/bytes.ts';
import type { Pipe } from '../load/pipe.ts';
import type { BenchCluster } from '../servers/cluster.ts';

const MIB = 2 ** 20;
const BATCH_BYTES = 4 * MIB;

export const mib = (bytes: number): string => (bytes / MIB).toFixed(0);

/** The memory that docs/operating/sizing.md asks for. */
export const guideBytes = (dataBytes: number): number => 512 * MIB + 2 * dataBytes;

/** The size of the data, as `maxmemory` counts it. */
export async function dataBytesOf({ client }: BenchCluster): Promise<number> {
  const reply = await client.command(['INFO', 'memory']);
  return Number(/^used_memory:(\d+)/m.exec('bytes' in reply ? byteString(reply.bytes) : '')![1]);
}

/** Pipelines a command for each number below `count`. @param line returns null to leave one out */
export async function sendAll(
  pipe: Pipe,
  count: number,
  line: (i: number) => string | null,
): Promise<void> {
  for (let i = 0; i < count;) {
    const lines: string[] = [];
    for (let bytes = 0; i < count && bytes < BATCH_BYTES && lines.length < 10_000; i++) {
      const next = line(i);
      if (next === null) continue;
      lines.push(next);
      bytes += next.length;
    }
    await pipe.ask(...lines);
  }
}
