/** A growing list of numbers outside the JavaScript heap. An array of V8 ends near 2^27 elements. */
export class NumberList {
  private numbers = new Float64Array(8);
  private length = 0;

  push(value: number): void {
    if (this.length === this.numbers.length) {
      const grown = new Float64Array(2 * this.length);
      grown.set(this.numbers);
      this.numbers = grown;
    }
    this.numbers[this.length++] = value;
  }

  /** The numbers so far; not a copy. */
  get values(): Float64Array {
    return this.numbers.subarray(0, this.length);
  }
}
