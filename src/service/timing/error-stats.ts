import { byteString, bytesOf } from '../../base/bytes/bytes.ts';

/** As in Redis. Scripts choose their own codes, so there could be any number of them. */
const CODES_MAX = 128;
const CODE = /^[A-Z][A-Z\d_]{0,31}(?= |$)/;

/** Counts error replies by their code, for `INFO errorstats`. A code that is no plain word in capitals, or
 *  is one too many, counts as ERR. */
export class ErrorStats {
  private readonly counts = new Map<string, number>();

  count(text: string): void {
    const { counts } = this;
    const word = CODE.exec(text)?.[0];
    const code = word !== undefined && (counts.has(word) || counts.size < CODES_MAX) ? word : 'ERR';
    const count = counts.get(code) ?? 0;
    // A part of a string can keep the whole in memory, so a new code is copied.
    counts.set(count === 0 ? byteString(bytesOf(code)) : code, count + 1);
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
