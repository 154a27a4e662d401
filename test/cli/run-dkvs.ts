import assert from 'node:assert/strict';
import { main } from '../../src/cli/main.ts';
import { FakeIo } from './fake-io.ts';

/** How a command of `dkvs` has ended, and what it has printed. */
export interface DkvsResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** The options that `runDkvs` and `spawnDkvs` share. */
export interface DkvsOptions {
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly stdin?: string | Uint8Array | undefined;
  /** If given, any other exit code fails the test. */
  readonly expectedCode?: number;
}

interface RunOptions extends DkvsOptions {
  /** For a terminal, or to read the output as bytes. */
  readonly io?: FakeIo;
  /** Replaces the commands of `dkvs`. */
  readonly table?: Parameters<typeof main>[2];
}

/**
 * Runs a command of `dkvs` to its end, in this process. The command sees no environment variable but
 * those in the options. `spawnDkvs` in test/real/spawn-dkvs.ts starts the real program instead.
 */
export async function runDkvs(
  argv: readonly string[],
  options: RunOptions = {},
): Promise<DkvsResult> {
  const { io = new FakeIo(), env, stdin, table } = options;
  Object.assign(io.env, env);
  if (stdin !== undefined) io.stdin = typeof stdin === 'string' ? Buffer.from(stdin) : stdin;
  const code = await main(argv, io, table);
  assert.equal(io.listeners, 0, `dkvs ${argv.join(' ')} still listens for signals`);
  return checkCode(argv, { code, out: io.stdout.text, err: io.stderr.text }, options);
}

/** Asserts `expectedCode`. @returns the result */
export function checkCode(
  argv: readonly string[],
  result: DkvsResult,
  options: DkvsOptions,
): DkvsResult {
  const { code, err } = result;
  assert.equal(
    code,
    options.expectedCode ?? code,
    `dkvs ${argv.join(' ')} ended with ${code}: ${err}`,
  );
  return result;
}

/** The standard output of a command that must succeed. */
export const outputOfDkvs = async (
  argv: readonly string[],
  options: RunOptions = {},
): Promise<string> => (await runDkvs(argv, { ...options, expectedCode: 0 })).out;

/** The standard output, and then the standard error. */
export const bothOutputs = ({ out, err }: DkvsResult): string => out + err;
