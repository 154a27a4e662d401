import { ANY, LIST, limitArguments } from '../checks/argument-counts.ts';
import type { OptionRules, Rule } from '../checks/option-check.ts';
import { checkedOptions } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import type { Write } from '../context/json-values.ts';
import { UsageError } from '../errors.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { Collection, integerOf, numberOf } from './collection.ts';
import { byScore, type Scored, scoredIn, scoreIn } from './score-pages.ts';
import { memberOf } from './set.ts';

/** A range of scores. Both ends are included, and a missing one is open. */
export interface ScoreRange {
  readonly min?: number;
  readonly max?: number;
}

const score: Rule = (value, name) => scoreIn(numberOf(value as number, name));
const RANGE: OptionRules<ScoreRange> = { min: score, max: score };

class SortedSetReads<M extends string> extends Collection {
  /** Reads a member's score. @returns null if it isn't a member */
  async score(member: M): Promise<number | null> {
    const text = await this.read<string | null>(['ZSCORE', this.key, memberOf(member)]);
    return text === null ? null : scoreIn(text);
  }

  /** The member's index in `top`: 0 for the highest score. @returns null if it isn't a member */
  async rank(member: M): Promise<number | null> {
    return await this.read(['ZREVRANK', this.key, memberOf(member)]);
  }

  /** The members with the highest scores, the highest first. */
  async top(count: number): Promise<Scored<M>[]> {
    return await this.first('ZREVRANGE', count);
  }

  /** The members with the lowest scores, the lowest first. */
  async bottom(count: number): Promise<Scored<M>[]> {
    return await this.first('ZRANGE', count);
  }

  /** How many members there are, or how many have a score in the range. */
  async size(range: ScoreRange = {}): Promise<number> {
    return await this.read(['ZCOUNT', this.key, ...this.endsOf('size', range)]);
  }

  /** Iterates from the lowest score to the highest. It reads pages, not a snapshot. */
  entries(range: ScoreRange = {}): AsyncGenerator<Scored<M>, void, undefined> {
    const pages = byScore<M>(this.read, this.key, ...this.endsOf('entries', range));
    return (async function* () {
      for await (const page of pages) yield* page;
    })();
  }

  private endsOf(method: string, range: ScoreRange): readonly [string, string] {
    const { min = -Infinity, max = Infinity } = checkedOptions(method, range, RANGE);
    return [numberOf(min, 'min'), numberOf(max, 'max')];
  }

  private async first(name: string, count: number): Promise<Scored<M>[]> {
    if (integerOf(count, 'the count') === '0') return [];
    if (count < 0) throw new UsageError(`the count must not be negative, but is ${count}`);
    return scoredIn(await this.read([name, this.key, '0', String(count - 1), 'WITHSCORES']));
  }

  protected scoring(name: 'ZADD' | 'ZINCRBY', member: M, score: number): Write {
    return { command: [name, this.key, numberOf(score, 'the score'), memberOf(member)] };
  }

  protected deleting(members: readonly M[]): Write {
    return { command: ['ZREM', this.key, ...members.map(memberOf)] };
  }
}

limitArguments('sortedSet', SortedSetReads.prototype, {
  score: 1,
  rank: 1,
  top: 1,
  bottom: 1,
  size: 1,
  entries: 1,
});

/** Distinct texts that are ordered by their scores, in one key. */
export class SortedSet<M extends string = string> extends SortedSetReads<M> {
  private readonly caller: Caller;

  constructor(caller: Caller, key: string) {
    super(caller, key);
    this.caller = caller;
  }

  /** Adds a member, or changes its score. @returns whether it is new */
  async set(member: M, score: number): Promise<boolean> {
    return (await this.caller.write(this.scoring('ZADD', member, score))) === 1;
  }

  /** Adds to a score; a missing member counts as 0. @returns the new score */
  async increment(member: M, by = 1): Promise<number> {
    return scoreIn(await this.caller.write(this.scoring('ZINCRBY', member, by)));
  }

  /** Removes members. @returns how many of them existed */
  async delete(...members: readonly M[]): Promise<number> {
    return members.length === 0 ? 0 : await this.caller.write(this.deleting(members));
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun): SortedSetInTransaction<M> {
    return new SortedSetInTransaction(run, this.key);
  }
}

limitArguments<SortedSet<string>, SortedSetReads<string>>('sortedSet', SortedSet.prototype, {
  set: 2,
  increment: 2,
  delete: LIST,
  viewIn: ANY,
});

/** A sorted set within a transaction. Read a member before you write it. */
export class SortedSetInTransaction<M extends string = string> extends SortedSetReads<M> {
  private readonly run: TransactionRun;

  constructor(run: TransactionRun, key: string) {
    super(run, key);
    this.run = run;
  }

  /** Sets a member's score when the transaction commits. */
  set(member: M, score: number): void {
    this.run.writeChecked(this.scoring('ZADD', member, score));
  }

  /** Adds to a member's score when the transaction commits. */
  increment(member: M, by = 1): void {
    this.run.writeChecked(this.scoring('ZINCRBY', member, by));
  }

  /** Removes members when the transaction commits. */
  delete(...members: readonly M[]): void {
    if (members.length > 0) this.run.writeChecked(this.deleting(members));
  }
}

limitArguments<SortedSetInTransaction<string>, SortedSetReads<string>>(
  'sortedSet',
  SortedSetInTransaction.prototype,
  { set: 2, increment: 2, delete: LIST },
);
