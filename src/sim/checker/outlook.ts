import type { Fact, Model, Operation } from './history.ts';

/**
 * Detects dead ends early. If an answered operation that isn't in the order yet needs a fact that
 * doesn't hold, and no remaining operation can make it hold, the search can go back. An example is
 * a value that a later read returns, but that was already overwritten. Without this check the
 * search would notice only when that read's return is reached, after trying all other orders of the
 * operations in between.
 */
export class Outlook<S, I, O> {
  private readonly model: Model<S, I, O>;
  /** Each distinct fact. The arrays below refer to facts by their position here. */
  private readonly facts: Fact[] = [];
  /** By fact: how many remaining required operations need it. */
  private readonly needed: number[] = [];
  /** By fact: how many remaining operations may establish it. */
  private readonly establishers: number[] = [];
  /** By operation: the facts that it needs; empty for an optional one. */
  private readonly needs: number[][];
  /** By operation: the facts that it may establish. */
  private readonly establishes: number[][];
  /** By operation: the facts about its keys, which are the only facts that it can make false. */
  private readonly near: number[][];

  /** @param operations the required ones, which have an output, and the optional ones. */
  constructor(operations: readonly Operation<I, O>[], model: Model<S, I, O>) {
    this.model = model;
    const byKey = new Map<string, Map<string | null, number>>();
    const numberOf = (fact: Fact): number => {
      const values = byKey.get(fact.key) ?? new Map<string | null, number>();
      byKey.set(fact.key, values);
      const number = values.get(fact.value) ?? this.facts.length;
      values.set(fact.value, number);
      if (number === this.facts.length) this.facts.push(fact);
      return number;
    };
    this.needs = operations.map(({ input, output }) =>
      output === null ? [] : model.needs(input, output).map(numberOf),
    );
    this.near = operations.map(({ input }) =>
      model.keysOf(input).flatMap((key) => [...(byKey.get(key)?.values() ?? [])]),
    );
    this.establishes = operations.map(({ input, output }, at) =>
      this.near[at]!.filter((fact) => model.mayEstablish(input, output, this.facts[fact]!)),
    );
    this.needed.push(...this.facts.map(() => 0));
    this.establishers.push(...this.facts.map(() => 0));
    for (const at of operations.keys()) this.putBack(at);
  }

  /** Removes the operation from the remaining ones. */
  take(operation: number): void {
    for (const fact of this.needs[operation]!) this.needed[fact]!--;
    for (const fact of this.establishes[operation]!) this.establishers[fact]!--;
  }

  /** Undoes `take`. */
  putBack(operation: number): void {
    for (const fact of this.needs[operation]!) this.needed[fact]!++;
    for (const fact of this.establishes[operation]!) this.establishers[fact]!++;
  }

  /** Whether a needed fact doesn't hold in this state and can't be established any more. */
  isHopeless(state: S): boolean {
    return this.facts.some((_, fact) => this.isLost(fact, state));
  }

  /** A faster `isHopeless`, for a search that wasn't hopeless before this operation led to this state. */
  hasBecomeHopeless(operation: number, state: S): boolean {
    return this.near[operation]!.some((fact) => this.isLost(fact, state));
  }

  private isLost(fact: number, state: S): boolean {
    if (this.needed[fact] === 0 || this.establishers[fact]! > 0) return false;
    return !this.model.holds(state, this.facts[fact]!);
  }
}
