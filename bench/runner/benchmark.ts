import { flag, type OptionSpec, option } from '../../src/nodejs/settings/options.ts';
import type { Settings } from '../../src/nodejs/settings/settings.ts';
import type { Report } from './report.ts';

export interface BenchContext {
  readonly settings: Settings;
  /** An empty directory on the file system to measure. */
  readonly directory: string;
  /** The first of a hundred free client ports. Nodes listen for peers 10000 higher. */
  readonly port: number;
  /** Reports progress on standard error, as one line. */
  readonly progress: (text: string) => void;
  /** Registers a step for the end of the run, also after an error. The last one runs first. */
  readonly onEnd: (undo: () => Promise<void>) => void;
}

export interface Benchmark {
  /** One word, or two if the benchmark is one case of a larger question, as in `follower join`. */
  readonly name: string;
  /** The question that it answers, in one sentence. */
  readonly summary: string;
  readonly options: readonly OptionSpec[];
  /** Defaults of its options with `--quick`. */
  readonly quick: Readonly<Record<string, string>>;
  /** Useful combinations of options, as typed. */
  readonly examples: readonly string[];
  /** Whether `--save NAME` also writes NAME.json, from which `npm run docs` makes a page. */
  readonly savesJson?: boolean;
  run(context: BenchContext): Promise<Report>;
}

export { flag };

/** A number option. */
export const count = (
  name: string,
  placeholder: string,
  summary: string,
  fallback: number,
): OptionSpec => option(`${name} ${placeholder}`, summary, fallback);

/** A text option. */
export const text = (
  name: string,
  placeholder: string,
  summary: string,
  fallback?: string,
): OptionSpec => option(`${name} ${placeholder}`, summary, fallback);
