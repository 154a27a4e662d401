import type { Growth, Usage } from '../../protocol/prefixes.ts';

/** How often a survey counts the keys to measure growth. Sizes that only fluctuate rise four times in a
 *  row in one of 120 surveys. */
export const COUNTS = 5;

const BYTES = 0;
const KEYS = 1;
const BYTES_WITHOUT_TTL = 2;
const KEYS_WITHOUT_TTL = 3;
const FIELDS = 4;

/** The usage of some keys at each count of a survey. */
export class Series {
  private readonly values: number[] = new Array(COUNTS * FIELDS).fill(0);

  addKey(count: number, bytes: number, hasTtl: boolean): void {
    const { values } = this;
    const at = count * FIELDS;
    values[at + BYTES]! += bytes;
    values[at + KEYS]!++;
    if (hasTtl) return;
    values[at + BYTES_WITHOUT_TTL]! += bytes;
    values[at + KEYS_WITHOUT_TTL]!++;
  }

  add({ values }: Series): void {
    for (let i = 0; i < values.length; i++) this.values[i]! += values[i]!;
  }

  clear(): void {
    this.values.fill(0);
  }

  /** Whether no count has found a key. */
  get isEmpty(): boolean {
    return this.values.every((value) => value === 0);
  }

  at(count: number): Usage {
    return usageOf((field) => this.values[count * FIELDS + field]!);
  }

  /** The change from the first count to this one. */
  growthUntil(last: number): Growth {
    const rises = this.steadyRisesUntil(last);
    const isSteady = rises.bytes > 0 || rises.bytesWithoutTtl > 0 || rises.keysWithoutTtl > 0;
    return { ...usageOf((field) => this.change(field, last)), isSteady };
  }

  /** Like `growthUntil`, but with 0 for each figure that has fallen between any two counts. */
  steadyRisesUntil(last: number): Usage {
    return usageOf((field) => {
      for (let at = field; at < last * FIELDS; at += FIELDS)
        if (this.values[at + FIELDS]! < this.values[at]!) return 0;
      return this.change(field, last);
    });
  }

  private change(field: number, last: number): number {
    return this.values[last * FIELDS + field]! - this.values[field]!;
  }
}

const usageOf = (figure: (field: number) => number): Usage => ({
  bytes: figure(BYTES),
  keys: figure(KEYS),
  bytesWithoutTtl: figure(BYTES_WITHOUT_TTL),
  keysWithoutTtl: figure(KEYS_WITHOUT_TTL),
});
