import { CliError, ExitCode, OutputLost } from '../../nodejs/exit.ts';
import { withSourceLines } from '../../nodejs/source-lines.ts';
import type { Io } from './io.ts';
import { paint } from './paint.ts';

/** The login in a URL, unless it is the placeholder of a help text. As a path, a URL loses a slash. */
const LOGIN = /\b((?:redis|valkey|dkvs)s?:\/\/?)(?!\/|\[?user:password@)\S*@/gi;
const PASSWORD_PARAMETER = /([?&,]password=)\S+/gi;

/** Errors quote arguments, and a URL may have been given in place of any of them. */
export const withoutLogins = (text: string): string =>
  text.replace(PASSWORD_PARAMETER, '$1(hidden)').replace(LOGIN, '$1(hidden)@');

/**
 * Reports an error on standard error: what happened and what to do, or a JSON object with `--json`.
 * Lost output isn't reported here, but when the process ends.
 * @param where is printed before the message, as in "line 3". It can be empty.
 * @returns the exit code.
 */
export function report(error: unknown, io: Io, isJson: boolean, where = ''): ExitCode {
  if (error instanceof OutputLost) return ExitCode.Ok;
  const at = where === '' ? '' : `${where}: `;
  if (!(error instanceof CliError)) {
    // Any other error is a bug, and its report needs the stack.
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    io.stderr.write(`dkvs: ${at}${withoutLogins(withSourceLines(text))}\n`);
    return ExitCode.Other;
  }
  const { exitCode } = error;
  const message = withoutLogins(error.message);
  const hint = withoutLogins(error.hint);
  if (isJson) {
    const place = where === '' ? {} : { where };
    io.stderr.write(`${JSON.stringify({ error: { exitCode, message, hint, ...place } })}\n`);
    return exitCode;
  }
  io.stderr.write(`${paint(io, io.stderr, 'red', 'dkvs:')} ${at}${message}\n`);
  if (hint !== '') io.stderr.write(`  ${hint}\n`);
  return exitCode;
}
