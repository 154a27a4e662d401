import { checkCode, type DkvsOptions, type DkvsResult } from '../cli/run-dkvs.ts';
import { type Command, DKVS, Program } from './program.ts';

interface SpawnOptions extends DkvsOptions {
  /** Another build, or Node.js with flags; `DKVS` by default. */
  readonly program?: Command;
}

/**
 * Runs a command of `dkvs` to its end, in a new process that inherits the environment. That costs far
 * more than `runDkvs`, so it is for tests that need the real program. For a command that keeps running,
 * use `Program`.
 */
export async function spawnDkvs(
  argv: readonly string[],
  options: SpawnOptions = {},
): Promise<DkvsResult> {
  const { program = DKVS, env, stdin } = options;
  const child = new Program([...program, ...argv], { env: { ...process.env, ...env } });
  child.process.stdin!.end(stdin ?? '');
  try {
    const code = await child.ended();
    return checkCode(argv, { code, out: child.stdout, err: child.stderr }, options);
  } finally {
    await child.end('SIGKILL');
  }
}
