import { openSync, readSync } from 'node:fs';

/** The resident memory of this process. On Linux without /proc, only its peak is known. */
export function residentSetBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 1024 * process.resourceUsage().maxRSS;
  }
}

const scratch = Buffer.allocUnsafeSlow(64 * 1024);
/** It stays open, because even an idle leader reads it ten times a second. */
let statusFile: number | null = null;

/** The resident memory of this process without its files; null if the system doesn't tell. */
export function anonymousBytes(): number | null {
  if (process.platform !== 'linux') return null;
  try {
    statusFile ??= openSync('/proc/self/status', 'r');
    const length = readSync(statusFile, scratch, 0, scratch.length, 0);
    const found = /\nRssAnon:\s+(\d+)/.exec(scratch.toString('latin1', 0, length));
    return found === null ? null : 1024 * Number(found[1]);
  } catch {
    return null;
  }
}
