import { byteString } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode, OutputLost, usageError } from '../../nodejs/exit.ts';
import { decodeText, textLines } from '../../nodejs/settings/text-input.ts';
import { quotingHint, splitInline } from '../../protocol/resp/typed-line.ts';
import { asCliError } from '../output/client-errors.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { failureIn } from '../output/partial-reply.ts';
import { formatFailure } from '../output/reply-format.ts';
import { report, withoutLogins } from '../output/report-error.ts';
import { answerTo } from './answer.ts';
import { isDotCommand, isLeaving, runDotCommand } from './dot-commands.ts';
import type { Session } from './session.ts';

const NEWLINE = new Uint8Array([0x0a]);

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
  let code: ExitCode = ExitCode.Ok;
  const fail = (error: CliError): ExitCode => {
    const own = report(error, io, session.format === 'json');
    return code === ExitCode.Ok ? own : code;
  };
  const interruption = new Interruption(io);
  try {
    const lines = textLines(io.input.chunks());
    let isOutputLost = false;
    for (;;) {
      // Ctrl-C must be able to end these waits: the next line may never come, and the output may never be
      // read.
      const next = await interruption.before(lines.next());
      if (next === null) return code === ExitCode.Ok ? ExitCode.Other : code;
      if (next.done === true) break;
      const { number, bytes } = next.value;
      if (isOutputLost)
        return fail(
          new CliError(
            ExitCode.Other,
            `stopped before line ${number}, because the output is closed`,
          ),
        );
      checkIsCommandLine(bytes, number);
      const wasInTransaction = session.isInTransaction;
      const outcome = await runLine(session, io, bytes, number, interruption.signal);
      await interruption.before(io.stdout.flushed()).catch((error) => {
        if (!(error instanceof OutputLost)) throw error;
        isOutputLost = true;
      });
      if (outcome === 'leave') break;
      if (outcome === ExitCode.Ok) continue;
      if (code === ExitCode.Ok) code = outcome;
      if (setsContext(bytes)) {
        const message = `stopped after line ${number}, because the lines after it depend on it`;
        return fail(new CliError(outcome, message, wasInTransaction ? NOT_RUN : ''));
      }
    }
    return session.isInTransaction
      ? fail(usageError('the input ends without EXEC', NOT_RUN))
      : code;
  } finally {
    interruption.release();
  }
}

/**
 * Arguments may have any bytes, but the name of a command is text, and a line holds one command.
 * @throws CliError if the input has another encoding or other line ends, so that no line can be trusted
 */
function checkIsCommandLine(line: Uint8Array, number: number): void {
  const text = byteString(line).replace(/\r+$/, '');
  const place = `line ${number} of the input`;
  decodeText(Buffer.from(/[^ \t]+/.exec(text)?.[0] ?? '', 'latin1'), place);
  if (!text.includes('\r')) return;
  const outsideQuotes = text.replaceAll(/"(?:\\.|[^"\\])*"|'(?:\\'|[^'])*'/gs, '');
  if (outsideQuotes.includes('\r')) {
    throw usageError(`${place} has a carriage return outside quotes`, 'end lines with LF or CR LF');
  }
}

async function runLine(
  session: Session,
  io: Io,
  line: Uint8Array,
  number: number,
  signal: AbortSignal,
): Promise<ExitCode | 'leave'> {
  const failed = (error: unknown) => report(error, io, session.format === 'json', `line ${number}`);
  const words = splitInline(line);
  if (words?.length === 0) return ExitCode.Ok;
  const first = words === null ? '' : byteString(words[0]!);
  if (isLeaving(first)) return 'leave';
  try {
    if (words === null) throw usageError('unbalanced quotes', quotingHint(line));
    if (isDotCommand(first)) {
      const texts = words.map((word) => byteString(word));
      await runDotCommand(session, texts, io);
      return ExitCode.Ok;
    }
    const startedMs = performance.now();
    const { printed, reply } = await answerTo(session, words, io, signal);
    // Each command prints a line, so that a program can match replies to commands.
    io.stdout.write(printed.length === 0 ? NEWLINE : printed);
    if (session.isTimed) {
      io.stderr.write(`line ${number}: ${(performance.now() - startedMs).toFixed(1)} ms\n`);
    }
    const failure = failureIn(words, reply);
    return failure === null ? ExitCode.Ok : failed(failure);
  } catch (thrown) {
    const error = asCliError(thrown);
    if (error instanceof CliError && !isDotCommand(first)) {
      if (words === null) session.abortTransaction();
      io.stdout.write(formatFailure(withoutLogins(error.message), session.format));
    }
    return failed(error);
  }
}
