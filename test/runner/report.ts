import { type Costs, costsText } from './costs.ts';
import { type Invocation, repeatCommand } from './invocation.ts';
import type { TestResult } from './messages.ts';
import { seconds } from './seconds.ts';
import { maySkip } from './skips.ts';
import { stageOf } from './stages.ts';
import type { FileEnd } from './worker.ts';

const PROGRESS_MS = 500;
const PROGRESS_PLAIN_MS = 15_000;
const THE_REST =
  'To run the slow tests too: npm test -- --all (test/README.md says what they need)\n';

/** Where the report goes: a terminal, or a file. */
interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

export interface ReportOptions extends Invocation {
  readonly fileCount: number;
  /** Prints the costliest files and tests. */
  readonly showsTimes: boolean;
  /** Whether a skipped test fails the run, unless skips.ts has its reason. */
  readonly isStrict: boolean;
  /** The text that selects tests by their names; null: all tests run. */
  readonly name: string | null;
}

/** Tells a person how far the tests are, and explains in the end why some have failed. */
export class Report {
  readonly costs: Costs = { tests: [], files: [] };
  private readonly options: ReportOptions;
  private readonly output: Output;
  private readonly startedMs = performance.now();
  /** When each file that runs now began. */
  private readonly running = new Map<string, number>();
  private readonly timer: NodeJS.Timeout;
  private readonly counts = { passed: 0, failed: 0, cancelled: 0, skipped: 0 };
  /** How many tests were skipped for each reason. */
  private readonly skipped = new Map<string, number>();
  private readonly failures: { readonly explanation: string; readonly repeat: string }[] = [];
  private filesDone = 0;

  constructor(options: ReportOptions, output: Output) {
    this.options = options;
    this.output = output;
    const everyMs = output.isTTY === true ? PROGRESS_MS : PROGRESS_PLAIN_MS;
    this.timer = setInterval(() => this.progress(), everyMs);
  }

  begins(file: string): void {
    this.running.set(file, performance.now());
  }

  add(file: string, result: TestResult): void {
    this.counts[result.outcome]++;
    const { place, path, cpuMs, ms } = result;
    this.costs.tests.push({ what: `${place} ${path.at(-1)}`, cpuMs, ms });
    if (result.outcome === 'skipped') {
      const reason = result.reason === '' ? result.path.join(' > ') : result.reason;
      this.skipped.set(reason, (this.skipped.get(reason) ?? 0) + 1);
      if (this.options.isStrict && !maySkip(result.reason, stageOf(file).isInGate)) {
        const remedy = 'Provide what it needs, or allow the reason in test/runner/skips.ts.';
        const explanation = [place, result.reason || 'It gives no reason.', remedy].join('\n');
        this.fail(`${path.join(' > ')} was skipped`, explanation, this.repeat(file));
      }
    }
    if (result.failure === null) return;
    const { error, evidence } = result.failure;
    const title = `${result.path.join(' > ')} (${seconds(result.ms)})`;
    // The error comes last, because long logs are read from their end.
    const parts = [result.place, ...evidence, error];
    this.fail(title, parts.join('\n'), this.repeat(file, result.path.at(-1)!));
  }

  ends(file: string, end: FileEnd): void {
    this.running.delete(file);
    this.filesDone++;
    this.costs.files.push({ what: sourceOf(file), cpuMs: end.cpuMs, ms: end.ms });
    if (end.problem === null) return;
    const printed = end.output.trim();
    const explanation = printed === '' ? '' : `It printed last:\n${indent(printed)}`;
    this.fail(`${sourceOf(file)} ${end.problem}`, explanation, this.repeat(file));
  }

  /** @returns whether everything has passed */
  finish(isInterrupted: boolean): boolean {
    clearInterval(this.timer);
    if (this.options.showsTimes) this.say(costsText(this.costs));
    const { passed, failed, cancelled, skipped } = this.counts;
    const { name, isPlain } = this.options;
    if (!isPlain)
      for (const [reason, count] of this.skipped) this.say(`skipped ${count}: ${reason}\n`);
    if (name !== null && !isInterrupted && this.failures.length === 0 && passed === 0) {
      this.say(`✖ No test ran with this text in its name: ${name}\n`);
      return false;
    }
    const hasPassed = this.failures.length === 0;
    for (const { explanation, repeat } of this.failures) {
      this.say(`\n${explanation}\n  To run only this: ${repeat}\n`);
    }
    if (!hasPassed) this.say('\n');
    const counts = [
      `${passed} passed`,
      ...(failed > 0 ? [`${failed} failed`] : []),
      ...(cancelled > 0 ? [`${cancelled} could not run`] : []),
      ...(skipped > 0 && !isPlain ? [`${skipped} skipped`] : []),
    ];
    const success = isPlain && name === null ? '✔ The quick tests passed' : '✔ Passed';
    const verdict = isInterrupted ? 'Interrupted' : hasPassed ? success : '✖ Failed';
    const time = seconds(performance.now() - this.startedMs);
    this.say(`${verdict}: ${counts.join(', ')}, in ${this.filesDone} files and ${time}\n`);
    if (isPlain && hasPassed && !isInterrupted) this.say(THE_REST);
    return hasPassed && !isInterrupted;
  }

  private fail(title: string, explanation: string, command: string): void {
    this.say(`✖ ${title}\n`);
    const text = `✖ ${title}\n${indent(explanation)}`.trimEnd();
    this.failures.push({ explanation: text, repeat: command });
  }

  /** The command that runs only this file or test. */
  private repeat(file: string, name: string | null = null): string {
    return repeatCommand(this.options, file, name);
  }

  private say(text: string): void {
    this.output.write(this.output.isTTY === true ? `\r\x1b[K${text}` : text);
  }

  private progress(): void {
    const { passed, failed } = this.counts;
    const now = [...this.running].map(
      ([file, startedMs]) => `${sourceOf(file, '')} ${seconds(performance.now() - startedMs)}`,
    );
    const time = seconds(performance.now() - this.startedMs);
    const done = `${time}: ${this.filesDone} of ${this.options.fileCount} files, ${passed} tests passed`;
    const text = `${done}${failed > 0 ? `, ${failed} failed` : ''}; now ${now.join(', ')}`;
    if (this.output.isTTY !== true) this.output.write(`${text}\n`);
    else this.output.write(`\r\x1b[K${text.slice(0, (this.output.columns ?? 80) - 1)}`);
  }
}

const sourceOf = (file: string, folder = 'test/') => folder + file.replace(/\.js$/, '.ts');

const indent = (text: string) => text.replaceAll(/^(?=.)/gm, '  ');
