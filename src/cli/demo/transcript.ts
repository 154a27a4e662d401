import { setTimeout as sleep } from 'node:timers/promises';
import { type Io, paint, type Style } from '../output/io.ts';
import { table } from '../output/reply-format.ts';

interface Measure {
  readonly what: string;
  readonly ms: number;
}

/** Indents a line so that it aligns with the text of lines that begin with a time. */
const INDENT = ' '.repeat(10);

/** Prints what the demo does, measures and checks. */
export class Transcript {
  readonly failures: string[] = [];
  /** Whether the demo has ended. Steps that are still running then print nothing more. */
  isOver = false;
  private checks = 0;
  private steps = 0;
  private readonly measures: Measure[] = [];
  private readonly io: Io;
  private readonly isFast: boolean;
  private readonly startedAtMs = performance.now();

  /** @param isFast whether to skip the pauses that give the user time to read. */
  constructor(io: Io, isFast: boolean) {
    this.io = io;
    this.isFast = isFast;
  }

  /** Prints a line without a time. */
  say(line: string): void {
    if (!this.isOver) this.io.stdout.write(`${line}\n`);
  }

  /** Starts a step. @throws OutputLost if standard output can't be written any more. */
  async step(title: string): Promise<void> {
    await this.io.stdout.flushed();
    if (this.steps > 0) await this.pause(1000);
    this.steps++;
    this.say('');
    this.say(this.paint('bold', `STEP ${this.steps}  ${title}`));
  }

  /** Prints an event with its time. */
  tell(text: string): void {
    const seconds = ((performance.now() - this.startedAtMs) / 1000).toFixed(3);
    this.say(`${this.paint('dim', seconds.padStart(8))}  ${text}`);
  }

  /** Prints details of the last event. */
  more(text: string): void {
    this.say(INDENT + text);
  }

  shell(command: string, output: string): void {
    this.say(`    ${this.paint('cyan', `$ ${command}`)}`);
    for (const line of output.trimEnd().split('\n')) this.say(`    ${line}`);
  }

  /**
   * Prints data that was sent or received on a socket.
   * @param bytes null: the connection was closed.
   */
  wire(direction: 'sent' | 'came', bytes: string | null): void {
    const shown = bytes === null ? '(the connection was closed)' : JSON.stringify(bytes);
    this.more(`${direction === 'sent' ? '→' : '←'} ${shown}`);
  }

  /** Adds a measured time to the table that the demo prints at its end. */
  measure(what: string, ms: number): void {
    this.measures.push({ what, ms });
  }

  /** Prints a check. If it fails, the demo continues, but its verdict is negative. */
  check(ok: boolean, what: string): void {
    this.checks++;
    if (!ok) this.failures.push(what);
    this.tell(`${ok ? this.paint('green', '✓') : this.paint('red', '✗ FAILED:')} ${what}`);
  }

  async pause(ms: number): Promise<void> {
    if (!this.isFast) await sleep(ms);
  }

  summary(acknowledged: number): void {
    const rows = this.measures.map(({ what, ms }) => [`  ${what}`, `${Math.round(ms)} ms`]);
    this.say('');
    this.say(this.paint('bold', 'MEASURED TIMES'));
    for (const line of table(rows, new Set([1]))) this.say(line);
    this.say('');
    if (this.failures.length === 0) {
      const verdict = this.paint('green', 'VERDICT');
      this.say(
        `${verdict}  No write was lost: the cluster has all ${acknowledged} acknowledged writes.`,
      );
      this.more(`All ${this.checks} checks passed.`);
      return;
    }
    const verdict = this.paint('red', 'VERDICT');
    this.say(`${verdict}  ${this.failures.length} of ${this.checks} checks failed:`);
    for (const failure of this.failures) this.say(`  ${failure}`);
  }

  private paint(style: Style, text: string): string {
    return paint(this.io, this.io.stdout, style, text);
  }
}
