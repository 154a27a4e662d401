/** The resident memory of this process. On Linux without /proc, only its peak is known. */
export function residentSetBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return 1024 * process.resourceUsage().maxRSS;
  }
}
