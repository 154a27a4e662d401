import { Buffer } from 'node:buffer';
import { Prng } from '../../src/base/prng.ts';

/** The number of elements of a collection, and the length of a value or an element. */
export interface Size {
  readonly name: string;
  readonly elements: number;
  readonly bytes: number;
}

/** The seed takes up to this share from each figure of a size, so that no code can be tuned to it. */
const VARIATION = 0.25;
const LETTERS = 26;

/** The data of one size, drawn from a seed. */
export class Inputs {
  readonly seed: number;
  readonly elements: number;
  /** Lower-case letters. */
  readonly value: Buffer;
  /** Differs from `value` in its last byte. */
  readonly other: Buffer;
  private readonly padding: string;

  constructor(size: Size, seed: number) {
    const random = new Prng(seed);
    const varied = (figure: number): number => Math.ceil(figure * (1 - VARIATION * random.float()));
    this.seed = seed;
    this.elements = varied(size.elements);
    this.value = Buffer.from(random.bytes(varied(size.bytes)).map((byte) => 97 + (byte % LETTERS)));
    this.other = Buffer.from(this.value).fill('!', this.value.length - 1);
    this.padding = this.value.toString('latin1', 0, Math.max(0, this.value.length - 8));
  }

  /** Members are about as long as the value, and their order is that of their numbers. */
  member(i: number): string {
    return `${`${i}`.padStart(8, '0')}${this.padding}`;
  }
}
