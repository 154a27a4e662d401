import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../structure/sources.ts';

/** The last commit of 0.14, whose gateway has no socket unit, and starts after the network. */
const COMMIT = 'd6061f4f';

/** That release's own files, with its packages in `build/package`. */
export const GATEWAY_RELEASE: string = join(ROOT, 'build/released', `${COMMIT}-packaged`);

/** Builds the packages with the release's own scripts, unless an earlier run has. */
export function packageGatewayRelease(): void {
  if (existsSync(GATEWAY_RELEASE)) return;
  const cwd = `${GATEWAY_RELEASE}-unfinished`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  const input = execFileSync('git', ['archive', COMMIT], { cwd: ROOT, maxBuffer: Infinity });
  execFileSync('tar', ['-x'], { cwd, input });
  execFileSync('npm', ['run', 'package'], { cwd, stdio: 'pipe' });
  renameSync(cwd, GATEWAY_RELEASE);
}
