import { type CliError, usageError } from '../../nodejs/exit.ts';

const NAMES = ['password', 'pass', 'passwd'];

/** Explains why there is no `--password`. @returns null for any other flag. */
export function refusedPasswordFlag(name: string): CliError | null {
  if (!NAMES.includes(name)) return null;
  return usageError(
    `there is no flag --${name}: the list of processes and the history of the shell would show the password`,
    'use --password-file FILE or the variable DKVS_PASSWORD; on a terminal, --user NAME alone asks for it',
  );
}
