// How a process that runs tests is started, and the command with which a person does the same.
// `npm test` and `npm run search` share this, so that the command repeats what the search has found.

import { CHECKS_TIMES_SETTING, SIZE_SETTING, type Size, SKIPS_SLOW_SETTING } from '../amount.ts';
import { PATIENT } from '../real/program.ts';
import { SEEDS_SETTING } from '../seeds.ts';

/** Variables that would color what programs print, or lead them to the user's cluster. */
const NOT_INHERITED =
  /^((FORCE|NO)_COLOR|DKVS_(CONNECT|CONFIG|DATA|USER|(ADMIN_)?PASSWORD.*|TLS.*))$/;

export interface Invocation {
  /** Some tests exist only with `--all`. */
  readonly size: Size;
  /** The value of `--seed`; null: the tests take their own seeds. */
  readonly seed: string | null;
  /** Whether slow tests and files are left out. Skipped suites and files hide how many those are. */
  readonly isPlain: boolean;
}

export function testEnvironment({
  size,
  seed,
  isPlain,
  checksTimes,
}: Invocation & { readonly checksTimes: boolean }): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
  return {
    ...Object.fromEntries(inherited),
    ...PATIENT,
    [SIZE_SETTING]: size,
    [SEEDS_SETTING]: seed ?? '',
    [SKIPS_SLOW_SETTING]: isPlain ? '1' : '0',
    [CHECKS_TIMES_SETTING]: checksTimes ? '1' : '0',
  };
}

/** The flags of `node` that run only the tests with this text in their names; null: all tests. */
export const flagsFor = (name: string | null): readonly string[] =>
  name === null ? [] : [`--test-name-pattern=${name.replaceAll(/[\\^$.*+?()[\]{}|/]/g, '\\$&')}`];

/** The command that runs only this compiled file, or one of its tests. */
export function repeatCommand(
  { size, seed }: Invocation,
  file: string,
  name: string | null,
): string {
  const option = seed !== null ? `--seed ${seed} ` : size === 'all' ? '--all ' : '';
  const command = `npm test -- ${option}${file.replace(/\.test\.js$/, '')}`;
  return name === null ? command : `${command} --name '${name.replaceAll("'", "'\\''")}'`;
}
