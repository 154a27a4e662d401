import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { LAST_RELEASE } from '../../releases.ts';
import { ROOT } from '../../structure/sources.ts';
import { Deployment, type InstallWay } from './deployment.ts';
import { Guide } from './guide.ts';

/** The release's own files, with its packages in `build/package`. */
const CHECKOUT = join(ROOT, 'build/released', `${LAST_RELEASE.commit}-packaged`);

/** Builds the packages with the release's own scripts, unless an earlier run has. */
export function packageLastRelease(): void {
  if (existsSync(CHECKOUT)) return;
  const cwd = `${CHECKOUT}-unfinished`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  const archive = ['archive', LAST_RELEASE.commit];
  const input = execFileSync('git', archive, { cwd: ROOT, maxBuffer: Infinity });
  execFileSync('tar', ['-x'], { cwd, input });
  execFileSync('npm', ['run', 'package'], { cwd, stdio: 'pipe' });
  renameSync(cwd, CHECKOUT);
}

/** Sets up the nodes, backups and archive of the last release, with its packages and by its guide. */
export async function setUpLastRelease(
  { network }: Deployment,
  way: InstallWay,
): Promise<Deployment> {
  const guide = new Guide(readFileSync(join(CHECKOUT, 'docs/operating/production.md'), 'utf8'));
  const release = new Deployment(join(CHECKOUT, 'build/package'), guide, network, way);
  await release.setUpNodes();
  for (const index of [0, 1]) await guide.follow(release.ops, 'Schedule backups', index);
  await guide.follow(release.ops, 'Archive every write');
  return release;
}
