import { createInterface, emitKeypressEvents, type Interface } from 'node:readline';
import { byteString } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { withSourceLines } from '../../nodejs/source-lines.ts';
import { quotingHint } from '../../protocol/resp/typed-line.ts';
import { asCliError } from '../output/client-errors.ts';
import { type Io, isColoured, paint } from '../output/io.ts';
import { answerTo } from './answer.ts';
import { complete, hintFor } from './completion.ts';
import {
  dotCommandNames,
  failureText,
  isDotCommand,
  isLeaving,
  runDotCommand,
} from './dot-commands.ts';
import type { History } from './history.ts';
import { findKeys } from './key-finder.ts';
import { LeaderWatch } from './leader-watch.ts';
import { continued, missingOf, NOT_UTF8, wordsOf } from './quoting.ts';
import type { Session } from './session.ts';
import { TypeAhead } from './type-ahead.ts';

/** The prompt for the next line of an unfinished command. */
const MORE = '... ';

/**
 * The interactive prompt. node:readline edits the lines; this class shows the leader, completes
 * commands and keys, keeps the history and runs the commands. An error never ends it.
 */
export class Prompt {
  private readonly session: Session;
  private readonly io: Io;
  private readonly history: History;
  private readonly leaderWatch: LeaderWatch;
  private readonly input: TypeAhead;
  private readonly readline: Interface;
  /** The list that the arrow keys move through; null until readline has shown it. */
  private readlineHistory: string[] | null = null;
  /** The first lines of a command that isn't complete yet. */
  private unfinished: string | null = null;
  /** Aborts the running command. */
  private running: AbortController | null = null;
  private isCompleting = false;
  private isHintShown = false;
  private isCancelled = false;
  private isClosed = false;

  constructor(session: Session, io: Io, history: History) {
    this.session = session;
    this.io = io;
    this.history = history;
    const { tty } = io;
    this.input = new TypeAhead(
      () => this.running?.abort(),
      (isRaw) => tty.setRawMode(isRaw),
    );
    this.leaderWatch = new LeaderWatch(session.client, session.nodes, () => this.refreshPrompt());
    emitKeypressEvents(this.input);
    // The hint is hidden before readline handles a key, and shown again by a second listener afterwards.
    this.input.on('keypress', () => this.hideHint());
    this.readline = createInterface({
      input: this.input,
      output: tty.output,
      terminal: true,
      history: [...history.entries],
      historySize: Math.max(1000, history.entries.length),
      completer: (text: string, done: Completed) => void this.complete(text, done),
      crlfDelay: Number.POSITIVE_INFINITY,
    });
    this.input.on('keypress', () => this.showHint());
  }

  /** Runs until the user exits. @returns the exit code. */
  async run(): Promise<ExitCode> {
    const { input } = this.io.tty;
    const onData = (chunk: Uint8Array | string) => this.input.type(Buffer.from(chunk as string));
    const onEnd = () => this.input.end();
    input.on('data', onData).on('end', onEnd).on('close', onEnd).on('error', onEnd).resume();
    const release = this.io.onStop((signal) => {
      if (signal === 'SIGTERM') this.readline.close();
      else if (this.running !== null) this.running.abort();
      else this.cancelLine();
    });
    try {
      await new Promise<void>((resolve) => this.listen(resolve));
    } finally {
      this.isClosed = true;
      this.running?.abort();
      this.leaderWatch.close();
      release();
      input.off('data', onData).off('end', onEnd).off('close', onEnd).off('error', onEnd);
      input.pause();
    }
    return ExitCode.Ok;
  }

  private listen(left: () => void): void {
    const { readline } = this;
    readline.on('history', (entries: string[]) => {
      // Readline has added the line to its own list. `History` decides whether to keep it, once the
      // command is complete.
      this.readlineHistory = entries;
      this.showHistory();
    });
    readline.on('line', (line) => this.takeLine(line));
    readline.on('SIGINT', () => this.cancelLine());
    readline.on('close', () => {
      // Ctrl-D leaves the cursor on the line of the prompt, so a line end is printed.
      if (!this.isClosed) this.write('\n');
      left();
    });
    this.leaderWatch.ask();
    this.ready();
  }

  // The methods below handle input.

  private takeLine(line: string): void {
    if (this.isCancelled) {
      this.isCancelled = false;
      this.unfinished = null;
      this.ready();
      return;
    }
    const text = this.unfinished === null ? line : continued(this.unfinished, line);
    if (missingOf(text) !== 'nothing') {
      this.unfinished = text;
      this.ready();
      return;
    }
    this.unfinished = null;
    this.history.add(text);
    this.showHistory();
    if (text.trim() === '') {
      this.ready();
      return;
    }
    // Further input waits for the next prompt.
    this.input.hold();
    void this.perform(text);
  }

  /** Handles Ctrl-C while typing: the line stays visible but isn't run. */
  private cancelLine(): void {
    const { readline } = this;
    const isEmpty = readline.line === '' && this.unfinished === null;
    readline.write(null, { ctrl: true, name: 'e' });
    this.write('^C');
    this.isCancelled = true;
    readline.write(null, { name: 'return' });
    if (!isEmpty) return;
    this.write(`\r\x1b[J${this.dim('Ctrl-D or .quit exits')}\n`);
    this.ready();
  }

  private async perform(text: string): Promise<void> {
    const running = new AbortController();
    this.running = running;
    let isLast = false;
    try {
      isLast = await this.runText(text, running.signal);
    } catch (error) {
      this.tell(asCliError(error));
    }
    this.running = null;
    if (this.isClosed) return;
    if (isLast) {
      this.isClosed = true;
      this.readline.close();
      return;
    }
    this.leaderWatch.ask();
    this.ready();
    this.input.release();
  }

  /** Runs a complete command. @returns whether the prompt should end. */
  private async runText(text: string, signal: AbortSignal): Promise<boolean> {
    const words = wordsOf(text);
    if (words === null || text.includes(NOT_UTF8)) this.session.abortTransaction();
    if (text.includes(NOT_UTF8)) {
      const hint = 'set the terminal to UTF-8, and write other bytes as in "caf\\xe9"';
      throw usageError('the line is not UTF-8 text', hint);
    }
    if (words === null) {
      throw usageError(
        'a closing quote must be followed by a space or the end of the line',
        quotingHint(Buffer.from(text)),
      );
    }
    const first = byteString(words[0]!);
    if (isLeaving(first)) return true;
    const { client } = this.session;
    if (isDotCommand(first)) {
      const texts = words.map((word) => Buffer.from(word).toString());
      await runDotCommand(this.session, texts, this.io);
    } else {
      await this.runCommand(words, signal);
    }
    if (this.session.client !== client) {
      this.leaderWatch.turnTo(this.session.client, this.session.nodes);
    }
    return false;
  }

  private async runCommand(words: readonly Uint8Array[], signal: AbortSignal): Promise<void> {
    const { session, io } = this;
    const startedMs = performance.now();
    try {
      io.stdout.write((await answerTo(session, words, io, signal)).printed);
    } catch (error) {
      this.tell(error);
    }
    const tookMs = performance.now() - startedMs;
    if (session.isTimed) this.write(this.dim(`(${tookMs.toFixed(1)} ms)\n`));
  }

  private tell(error: unknown): void {
    if (error instanceof CliError) {
      this.write(`${paint(this.io, this.io.stdout, 'red', '(error)')} ${failureText(error)}\n`);
      return;
    }
    // An unexpected error is a bug, and its report needs the stack.
    this.write(`${withSourceLines(String(error instanceof Error ? error.stack : error))}\n`);
  }

  // The methods below write output.

  /** Shows the prompt and accepts a line. */
  private ready(): void {
    if (this.isClosed) return;
    this.readline.setPrompt(this.promptText());
    this.readline.prompt();
  }

  /** Shows a new leader at once, and keeps the line that is being typed. */
  private refreshPrompt(): void {
    const text = this.promptText();
    if (text === this.readline.getPrompt()) return;
    this.readline.setPrompt(text);
    if (this.running !== null || this.isCompleting || this.isClosed) return;
    this.hideHint();
    this.readline.prompt(true);
    this.showHint();
  }

  private promptText(): string {
    if (this.unfinished !== null) return MORE;
    const { database } = this.session.client;
    return `${this.leaderText()}${database === 0 ? '' : ` [${database}]`}> `;
  }

  private leaderText(): string {
    const { seen, refusal, hasAsked } = this.leaderWatch;
    const painted = (style: 'green' | 'yellow' | 'red', text: string) =>
      paint(this.io, this.io.stdout, style, text);
    if (seen === null) {
      // A user without permission for STATUS can still run commands, so the prompt shows no error.
      const isSilent = !hasAsked || refusal === 'NOPERM';
      return isSilent ? 'dkvs' : painted('red', refusal ?? 'unreachable');
    }
    const role = painted(seen.role === 'leader' ? 'green' : 'yellow', seen.role);
    return `${seen.name ?? seen.address} ${role} t${seen.term ?? '?'}`;
  }

  /** Shows after the cursor which arguments can follow, if there is room. */
  private showHint(): void {
    const { readline } = this;
    const isIdle = this.running === null && !this.isCompleting && !this.isClosed;
    this.hideHint();
    const { line, cursor } = readline;
    // Without colours, the hint would look like typed text.
    if (!isIdle || !isColoured(this.io, this.io.stdout) || cursor !== line.length || line === '') {
      return;
    }
    const before = this.unfinished === null ? '' : continued(this.unfinished, '');
    const { rows, cols } = readline.getCursorPos();
    const room = this.io.stdout.columns - cols - 1;
    const hint = rows > 0 ? '' : hintFor(before + line).slice(0, Math.max(0, room));
    if (hint === '') return;
    this.write(`${this.dim(hint)}\x1b[${hint.length}D`);
    this.isHintShown = true;
  }

  private hideHint(): void {
    if (this.isHintShown) this.write('\x1b[K');
    this.isHintShown = false;
  }

  private dim(text: string): string {
    return paint(this.io, this.io.stdout, 'dim', text);
  }

  private write(text: string): void {
    this.io.stdout.write(text);
  }

  private showHistory(): void {
    const shown = this.readlineHistory;
    shown?.splice(0, shown.length, ...this.history.entries);
  }

  // The methods below complete words.

  private async complete(text: string, done: Completed): Promise<void> {
    this.isCompleting = true;
    const before = this.unfinished === null ? '' : continued(this.unfinished, '');
    const { candidates, typed } = await complete(before + text, {
      dotCommands: dotCommandNames,
      keys: (prefix) => findKeys(this.session.client, prefix),
    });
    this.isCompleting = false;
    // A word that began on an earlier line can't be completed.
    done(null, typed.length > text.length ? [[], text] : [[...candidates], typed]);
    // The prompt and the hint are redrawn later, so that readline inserts the completion first.
    setImmediate(() => {
      this.refreshPrompt();
      this.showHint();
    });
  }
}

type Completed = (error: null, result: [string[], string]) => void;
