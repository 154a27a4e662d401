import { readFileSync } from 'node:fs';
import { figureIn } from '../../../src/nodejs/memory/memory-limit.ts';

const READ_MS = 50;

/**
 * The most memory that a process has had, without the pages of files, which Linux can take back. Linux
 * records only the peak of both together. So this subtracts the files' pages as they were at that peak.
 */
class PeakMemory {
  private readonly pid: number;
  private readonly timer = setInterval(() => this.readUnlessEnded(), READ_MS).unref();
  private totalBytes = 0;
  private peakBytes = 0;

  constructor(pid: number) {
    this.pid = pid;
  }

  read(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, 'latin1');
    const bytesOf = (name: string) => 1024 * figureIn(status, name)!;
    const totalBytes = bytesOf('VmHWM:');
    const newPeakBytes = totalBytes > this.totalBytes ? totalBytes - bytesOf('RssFile:') : 0;
    this.peakBytes = Math.max(this.peakBytes, newPeakBytes, bytesOf('RssAnon:'));
    this.totalBytes = totalBytes;
    return this.peakBytes;
  }

  private readUnlessEnded(): void {
    try {
      this.read();
    } catch {
      clearInterval(this.timer);
      peaks.delete(this.pid);
    }
  }
}

const peaks = new Map<number, PeakMemory>();

export function peakBytesOf(pid: number): number {
  if (!peaks.has(pid)) peaks.set(pid, new PeakMemory(pid));
  return peaks.get(pid)!.read();
}
