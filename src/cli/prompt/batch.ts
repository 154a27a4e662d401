import { shortLived } from '../../base/bytes/arena.ts';
import { byteString, concatBytes } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { CliError, ExitCode, OutputLost, usageError } from '../../nodejs/exit.ts';
import { decodeText, type TextLine, textLines } from '../../nodejs/settings/text-input.ts';
import { quotingHint, splitInline } from '../../protocol/resp/typed-line.ts';
import { asCliError } from '../output/client-errors.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { failureIn } from '../output/partial-reply.ts';
import { formatFailure } from '../output/reply-format.ts';
import { report, withoutLogins } from '../output/report-error.ts';
import { type Answered, answerTo } from './answer.ts';
import { isDotCommand, isLeaving, runDotCommand } from './dot-commands.ts';
import type { Session } from './session.ts';

/*
 * Reads, and writes with short replies, go out in *waves*: they are sent together (pipeline.ts), and the
 * next wave waits until their replies are written. Every other line runs alone. The first wave has one
 * line.
 */

/** This many lines may still run after Ctrl-C, or after the output has closed. */
const WAVE_LINES_MAX = 256;
/** Any read can have a long reply, whatever came before, so only this limit bounds the memory. */
const WAVE_READS_MAX = 8;
/** The next wave is sized for replies of this length together. */
const WAVE_OUTPUT_BYTES = 512 * 1024;

/** The next wave is sized to take this share of the timeout, because its lines may share a slow link. */
const WAVE_TIMEOUT_SHARE = 1 / 4;
/** After Ctrl-C, a wave may take this long to end, so that the user learns which lines have run. */
const GRACE_MS = 1000;

const NEWLINE = new Uint8Array([0x0a]);
const CR = 0x0d;

const NOT_RUN = 'No command since MULTI has run.';

/** The commands that decide where, as whom or how the lines after them run. */
const CONTEXT_COMMAND = /^(select|auth|hello|reset|multi|reads|\.connect|\.reads|\.mode)$/i;

function setsContext(line: Uint8Array): boolean {
  // A line with unbalanced quotes still shows which command was meant.
  const words =
    splitInline(line)?.map((word) => byteString(word)) ?? byteString(line).match(/[^\s"']+/g) ?? [];
  const [name = ''] = words;
  // With a command after it, the level is only for that command.
  return CONTEXT_COMMAND.test(name) && !(name.toLowerCase() === 'reads' && words.length > 2);
}

/**
 * Runs commands from a pipe or a file, one per line, in order. A command that fails doesn't stop the
 * rest, unless they depend on it.
 * @returns the exit code of the first failure. A missing key isn't a failure: its reply is an empty line.
 */
export async function runBatch(session: Session, io: Io): Promise<ExitCode> {
  const interruption = new Interruption(io);
  const batch = new Batch(session, io, interruption);
  try {
    await batch.run();
  } finally {
    await batch.endWave();
    interruption.release();
  }
  return batch.code;
}

/** A command that was sent. */
interface Sent {
  readonly number: number;
  readonly words: readonly Uint8Array[];
  readonly ending: Promise<Answered | { readonly thrown: unknown }>;
}

class Batch {
  /** The exit code of the first failure. */
  code: ExitCode = ExitCode.Ok;
  private readonly session: Session;
  private readonly io: Io;
  private readonly interruption: Interruption;
  /** Ends the commands of a wave. */
  private readonly waveAbort = new AbortController();
  private wave: Sent[] = [];
  private waveReads = 0;
  /** The length of the wave's lines. */
  private waveBytes = 0;
  private waveBytesMax = 0;
  private waveLinesMax = 1;
  /** The replies of this turn of the event loop, which are written together. */
  private output: Uint8Array[] = [];
  private isOutputLost = false;

  constructor(session: Session, io: Io, interruption: Interruption) {
    this.session = session;
    this.io = io;
    this.interruption = interruption;
    const abortWave = () => setTimeout(() => this.waveAbort.abort(), GRACE_MS).unref();
    interruption.signal.addEventListener('abort', abortWave);
  }

  async run(): Promise<void> {
    const input = textLines(this.io.input.chunks());
    for (;;) {
      // Ctrl-C must be able to end this wait, because the next line may never come.
      const next = await this.interruption.before(input.next());
      if (next === null) return this.note(ExitCode.Other);
      if (next.done === true) return this.end();
      if (!(await this.runLines(next.value))) return;
      await this.endWave();
    }
  }

  /** @returns whether the input continues */
  private async runLines(lines: readonly TextLine[]): Promise<boolean> {
    const { interruption, session } = this;
    for (const line of lines) {
      const { bytes, number } = line;
      const words = splitInline(bytes, shortLived(bytes.length));
      const kind =
        words === null ? null : words.length === 0 ? 'blank' : session.pipelinedKindOf(words);
      if (kind === null || !this.hasRoomFor(bytes)) await this.endWave();
      if (interruption.signal.aborted) {
        this.note(ExitCode.Other);
        return false;
      }
      if (this.isOutputLost) {
        const message = `stopped before line ${number}, because the output is closed`;
        this.fail(new CliError(ExitCode.Other, message));
        return false;
      }
      checkIsCommandLine(bytes, number);
      if (words === null || kind === null) {
        if (!(await this.runAlone(line, words))) return false;
      } else if (kind !== 'blank') this.wave.push(this.send(number, words, this.waveAbort.signal));
      if (kind === 'read') this.waveReads++;
      if (kind === 'read' || kind === 'write') this.waveBytes += bytes.length;
    }
    return true;
  }

  private hasRoomFor(line: Uint8Array): boolean {
    if (this.waveBytes + line.length > this.waveBytesMax) return false;
    return this.wave.length < this.waveLinesMax && this.waveReads < WAVE_READS_MAX;
  }

  /** @returns whether the input continues */
  private async runAlone(line: TextLine, words: readonly Uint8Array[] | null): Promise<boolean> {
    if (words !== null && isLeaving(byteString(words[0]!))) {
      this.end();
      return false;
    }
    const wasInTransaction = this.session.isInTransaction;
    const outcome = await this.outcomeOf(line, words);
    await this.flush();
    if (outcome === ExitCode.Ok || !setsContext(line.bytes)) return true;
    const message = `stopped after line ${line.number}, because the lines after it depend on it`;
    this.fail(new CliError(outcome, message, wasInTransaction ? NOT_RUN : ''));
    return false;
  }

  private async outcomeOf(
    { bytes, number }: TextLine,
    words: readonly Uint8Array[] | null,
  ): Promise<ExitCode> {
    const { io, session } = this;
    if (words === null) {
      session.abortTransaction();
      return this.refused(number, usageError('unbalanced quotes', quotingHint(bytes)));
    }
    if (isDotCommand(byteString(words[0]!))) {
      const texts = words.map((word) => byteString(word));
      return await runDotCommand(session, texts, io).then(
        () => ExitCode.Ok,
        (thrown) => this.fail(asCliError(thrown), number),
      );
    }
    const sent = this.send(number, words, this.interruption.signal);
    return this.print(sent, await sent.ending);
  }

  private send(number: number, words: readonly Uint8Array[], signal: AbortSignal): Sent {
    const answer = answerTo(this.session, words, this.io, signal);
    return { number, words, ending: answer.catch((thrown) => ({ thrown })) };
  }

  /** Prints the replies of the wave, and sizes the next one. */
  async endWave(): Promise<void> {
    const { session, wave, waveBytes } = this;
    if (wave.length === 0) return;
    const { clock } = session.client.transport;
    const sentAtMs = clock.now();
    this.wave = [];
    this.waveReads = 0;
    this.waveBytes = 0;
    let bytes = 1;
    let isServed = true;
    for (const sent of wave) {
      const ending = await sent.ending;
      const code = this.print(sent, ending);
      if ('printed' in ending) bytes += ending.printed.length;
      if (code === ExitCode.Unavailable || code === ExitCode.Unknown) isServed = false;
    }
    this.waveBytesMax =
      (waveBytes * WAVE_TIMEOUT_SHARE * session.timeoutMs) / (clock.now() - sentAtMs);
    const fitting = Math.ceil((wave.length * WAVE_OUTPUT_BYTES) / bytes);
    this.waveLinesMax = isServed ? Math.min(fitting, 2 * this.waveLinesMax, WAVE_LINES_MAX) : 1;
    await this.flush();
  }

  private print({ number, words }: Sent, ending: Awaited<Sent['ending']>): ExitCode {
    if ('thrown' in ending) return this.refused(number, asCliError(ending.thrown));
    const { durationMs, printed, reply } = ending;
    // Each command prints a line, so that a program can match replies to commands.
    this.write(printed.length === 0 ? NEWLINE : printed);
    if (this.session.isTimed) {
      this.writeOut();
      this.io.stderr.write(`line ${number}: ${durationMs.toFixed(1)} ms\n`);
    }
    const failure = failureIn(words, reply);
    return failure === null ? ExitCode.Ok : this.fail(failure, number);
  }

  /** Reports a command that has no reply. */
  private refused(number: number, error: unknown): ExitCode {
    if (error instanceof CliError)
      this.write(formatFailure(withoutLogins(error.message), this.session.format));
    return this.fail(error, number);
  }

  private end(): void {
    if (this.session.isInTransaction) this.fail(usageError('the input ends without EXEC', NOT_RUN));
  }

  /** Reports an error. @returns its own exit code */
  private fail(error: unknown, number?: number): ExitCode {
    this.writeOut();
    const where = number === undefined ? '' : `line ${number}`;
    const code = report(error, this.io, this.session.format === 'json', where);
    this.note(code);
    return code;
  }

  private note(code: ExitCode): void {
    if (this.code === ExitCode.Ok) this.code = code;
  }

  private write(data: string | Uint8Array): void {
    if (this.output.length === 0) process.nextTick(() => this.writeOut());
    this.output.push(typeof data === 'string' ? utf8Encode(data) : data);
  }

  private writeOut(): void {
    const { output } = this;
    if (output.length === 0) return;
    this.output = [];
    this.io.stdout.write(output.length === 1 ? output[0]! : concatBytes(output));
  }

  /** Waits until the output is written. Ctrl-C ends the wait, because the output may never be read. */
  private async flush(): Promise<void> {
    this.writeOut();
    await this.interruption.before(this.io.stdout.flushed()).catch((error) => {
      if (!(error instanceof OutputLost)) throw error;
      this.isOutputLost = true;
    });
  }
}

const isBlank = (byte: number): boolean => byte === 0x20 || byte === 0x09;

/**
 * Arguments may have any bytes, but the name of a command is text, and a line holds one command.
 * @throws CliError if the input has another encoding or other line ends, so that no line can be trusted
 */
function checkIsCommandLine(line: Uint8Array, number: number): void {
  const place = `line ${number} of the input`;
  let from = 0;
  while (from < line.length && isBlank(line[from]!)) from++;
  let to = from;
  let isAscii = true;
  for (; to < line.length && !isBlank(line[to]!); to++)
    isAscii &&= line[to]! > 0 && line[to]! < 0x80;
  if (!isAscii) decodeText(line.subarray(from, to), place);
  if (!line.includes(CR)) return;
  const text = byteString(line).replace(/\r+$/, '');
  const outsideQuotes = text.replaceAll(/"(?:\\.|[^"\\])*"|'(?:\\'|[^'])*'/gs, '');
  if (outsideQuotes.includes('\r')) {
    throw usageError(`${place} has a carriage return outside quotes`, 'end lines with LF or CR LF');
  }
}
