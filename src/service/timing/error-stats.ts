/** As in Redis. Scripts choose their own codes, so there could be any number of them. */
const CODES_MAX = 128;

/** Counts error replies by their code, for `INFO errorstats`. A code that is one too many counts as ERR. */
export class ErrorStats {
  private readonly counts = new Map<string, number>();

  count(wanted: string, count: number): void {
    const { counts } = this;
    const code = counts.has(wanted) || counts.size < CODES_MAX ? wanted : 'ERR';
    counts.set(code, (counts.get(code) ?? 0) + count);
  }

  reset(): void {
    this.counts.clear();
  }

  get total(): number {
    return [...this.counts.values()].reduce((sum, count) => sum + count, 0);
  }

  /** The lines of INFO, in the format of Redis. */
  get fields(): readonly (readonly [string, string])[] {
    const codes = [...this.counts.keys()].sort();
    return codes.map((code) => [`errorstat_${code}`, `count=${this.counts.get(code)}`]);
  }
}
