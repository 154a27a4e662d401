import { execFileSync } from 'node:child_process';

const PAGE_BYTES = 4096;
const ASK_MS = 1000;

/**
 * The unit in which a file system counts its blocks. On Linux that is `frsize`. `bsize` is the best
 * size for a transfer, and can be 256 times as large, as on the shared folders of Docker Desktop.
 * Older versions of Node.js don't report `frsize`, so `stat` is asked if `bsize` is unusually large.
 */
export function blockBytesOf(
  directory: string,
  { bsize, frsize }: { readonly bsize: number; readonly frsize?: number },
): number {
  if (frsize !== undefined && frsize > 0) return frsize;
  if (bsize <= PAGE_BYTES || process.platform !== 'linux') return bsize;
  try {
    const printed = execFileSync('stat', ['-f', '-c', '%S', '--', directory], {
      encoding: 'latin1',
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: ASK_MS,
    });
    return Number(printed) > 0 ? Number(printed) : bsize;
  } catch {
    // The `stat` program may be missing, as in a minimal container image.
    return bsize;
  }
}
