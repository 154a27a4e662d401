import { BackupError } from '../../backup/error.ts';
import {
  ReplyError,
  UnavailableError,
  UnknownOutcomeError,
  UsageError,
} from '../../client/errors.ts';
import type { Finding } from '../../client/nodes/findings.ts';
import { START_NODES } from '../../client/nodes/findings.ts';
import { ImportError, KeyNotStored } from '../../interchange/error.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import {
  errorCode,
  isUsageError,
  onlyDatabase,
  otherDatabase,
  reasonIn,
} from '../../protocol/errors.ts';

const NOT_ALLOWED = new Set(['NOAUTH', 'NOPERM', 'WRONGPASS', 'DENIED']);
/** Hints for errors about a missing login or permission, by the error code of the reply. */
const ACCESS_HINTS: ReadonlyMap<string, string> = new Map([
  ['NOAUTH', 'Log in with --user NAME, and --password-file FILE or the variable DKVS_PASSWORD.'],
  [
    'WRONGPASS',
    'Check --user, and the password in --password-file or DKVS_PASSWORD, or the login in the URL.',
  ],
  ['NOPERM', 'Another user may have the permission: --user NAME.'],
]);

/** Hints for a failed connection, by its cause, such as a wrong login or missing TLS. */
const CONNECTION_HINTS: ReadonlyMap<Finding['state'], string> = new Map([
  [
    'checks-login',
    'A wrong login is answered slowly. Check --user and the password, or raise --timeout.',
  ],
  ['tls-needed', 'Add --tls-ca FILE, with the authority of the nodes.'],
  ['not-tls', 'If the nodes are meant to run without TLS, say --tls=off, or redis:// in a URL.'],
  ['unknown-authority', 'Name the file with the authority of the nodes: --tls-ca FILE.'],
  [
    'wrong-host',
    'Use an address in the certificate, or add this one to it (if DKVS issued it: `dkvs certificates DIR --hosts HOST,…`).',
  ],
  [
    'expired',
    'Renew it with its authority (if DKVS issued it: `dkvs certificates DIR --renew`). Running nodes load the new file.',
  ],
  ['certificate-needed', 'Add --tls-cert FILE and --tls-key FILE.'],
]);
export const CHECK_NAMES =
  'Check the host names in --connect. If they are right, a name server is slow or down: check /etc/resolv.conf, ' +
  'or raise --timeout.';
const SEE_NODES = '"dkvs status" in a shell shows what each node says.';
const WAIT_LONGER = 'To wait longer, give --timeout a time with a unit, such as 1m.';
const READ_FIRST =
  'It may still be applied. Once "dkvs status" shows a leader, read the key before you retry the command.';

const EXIT_CODES: Record<(ImportError | BackupError)['kind'], ExitCode> = {
  failed: ExitCode.Other,
  'wrong-input': ExitCode.Usage,
  unavailable: ExitCode.Unavailable,
};

/** Gives an expected error of the layers below its exit code. Returns any other error unchanged. */
export function asCliError(error: unknown): unknown {
  if (error instanceof ImportError || error instanceof BackupError) {
    return new CliError(EXIT_CODES[error.kind], error.message, error.hint);
  }
  if (error instanceof KeyNotStored) {
    const cause = asCliError(error.cause);
    if (!(cause instanceof CliError)) return cause;
    return new CliError(cause.exitCode, `${error.place}: ${cause.message}`, cause.hint);
  }
  if (error instanceof UsageError) return new CliError(ExitCode.Usage, error.message);
  if (error instanceof UnavailableError) {
    return new CliError(ExitCode.Unavailable, error.message, hintFor(error));
  }
  if (error instanceof UnknownOutcomeError) return unknownOutcome(error, READ_FIRST);
  if (error instanceof ReplyError) {
    return new CliError(replyExitCode(error), error.message, replyHint(error.message));
  }
  return error;
}

const replyHint = (text: string): string =>
  [onlyDatabase, otherDatabase].some((refusal) => text.includes(refusal.text))
    ? '"dkvs config set databases 16" adds the other databases.'
    : accessHint(text);

function hintFor({ nodes = [] }: UnavailableError): string {
  const states = nodes.map(({ state }) => state);
  const [hint] = states.flatMap((state) => CONNECTION_HINTS.get(state) ?? []);
  if (hint !== undefined) return hint;
  if (states.length === 0) return SEE_NODES;
  if (states.includes('answers')) return `${SEE_NODES} ${WAIT_LONGER}`;
  if (states.includes('unresolved')) return CHECK_NAMES;
  return states.every((state) => state === 'refused')
    ? START_NODES
    : `${WAIT_LONGER} ${START_NODES}`;
}

/** Makes the error for a command with an unknown outcome. `hint` replaces the client library's advice. */
export const unknownOutcome = ({ message }: UnknownOutcomeError, hint: string): CliError =>
  new CliError(ExitCode.Unknown, `Outcome unknown: ${reasonIn(message)}`, hint);

/** The hint for an error reply about a login or permission; empty for any other reply. */
export const accessHint = (text: string): string =>
  isAccessError(text) ? (ACCESS_HINTS.get(errorCode(text)) ?? '') : '';

function replyExitCode(error: ReplyError): ExitCode {
  if (NOT_ALLOWED.has(error.replyCode)) return ExitCode.NotAllowed;
  return isUsageError(error.message) ? ExitCode.Usage : ExitCode.Other;
}
