import { formatAddress } from '../../platform/network.ts';
import { inAscii } from '../../protocol/long-commands.ts';
import type { ErrorStorm } from '../../protocol/status.ts';
import { type Program, programId } from '../../protocol/top.ts';

const WINDOW_MS = 60_000;
const BUCKET_MS = 10_000;
/** The errors of further programs in one bucket count without their names. */
const SOURCES_MAX = 32;

/** A storm has at least this many errors in the window, and this share of the commands. */
export interface StormRule {
  readonly countMin: number;
  readonly shareMin: number;
}

interface Source {
  readonly program: Program;
  readonly code: string;
  count: number;
}

interface Bucket {
  readonly startMs: number;
  /** The commands of the node before `startMs`. */
  readonly commands: number;
  count: number;
  readonly sources: Map<string, Source>;
}

/** Counts some kind of errors over the last minute, and finds the program that gets the most. */
export class RecentErrors {
  /** The oldest first. A time without errors has none. */
  private buckets: Bucket[] = [];
  private readonly rule: StormRule;
  private readonly commands: () => number;

  /** @param commands counts the commands since the start of the node */
  constructor(rule: StormRule, commands: () => number) {
    this.rule = rule;
    this.commands = commands;
  }

  add(nowMs: number, program: Program, code: string, count: number): void {
    let bucket = this.buckets.at(-1);
    if (bucket === undefined || nowMs >= bucket.startMs + BUCKET_MS) {
      this.forgetOld(nowMs);
      bucket = { startMs: nowMs, commands: this.commands(), count: 0, sources: new Map() };
      this.buckets.push(bucket);
    }
    bucket.count += count;
    const id = `${code} ${programId(program)}`;
    const source = bucket.sources.get(id);
    if (source !== undefined) source.count += count;
    else if (bucket.sources.size < SOURCES_MAX) bucket.sources.set(id, { program, code, count });
  }

  /** @returns null if there is none */
  storm(nowMs: number): ErrorStorm | null {
    this.forgetOld(nowMs);
    const { buckets, rule } = this;
    const count = buckets.reduce((sum, bucket) => sum + bucket.count, 0);
    if (count < rule.countMin) return null;
    if (count < rule.shareMin * (this.commands() - buckets[0]!.commands)) return null;
    const sums = new Map<string, Source>();
    for (const [id, source] of buckets.flatMap(({ sources }) => [...sources]))
      sums.set(id, { ...source, count: source.count + (sums.get(id)?.count ?? 0) });
    const { code, program } = [...sums.values()].reduce((a, b) => (b.count > a.count ? b : a));
    return {
      count,
      code,
      user: inAscii(program.user) || null,
      client: inAscii(program.name) || null,
      address: formatAddress(program),
    };
  }

  private forgetOld(nowMs: number): void {
    this.buckets = this.buckets.filter(({ startMs }) => nowMs < startMs + WINDOW_MS);
  }
}
