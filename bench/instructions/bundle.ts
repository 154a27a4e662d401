import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/**
 * Bundles program.ts with the store's source, in the form of the server's bundle (scripts/build/bundle.mjs).
 * @param commit whose source to take; null: that of the working tree
 * @returns the path of the bundle, which is in `directory`
 * @throws CliError if that source lacks something that product.ts names
 */
export async function bundleProgram(directory: string, commit: string | null): Promise<string> {
  mkdirSync(directory, { recursive: true });
  const tree = commit === null ? ROOT : directory;
  if (commit !== null) {
    const archive = join(directory, 'source.tar');
    execFileSync('git', ['archive', '--output', archive, commit, 'src'], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive, '-C', directory]);
  }
  const outfile = join(directory, 'program.cjs');
  await build({
    entryPoints: [join(ROOT, 'bench', 'instructions', 'program.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'cjs',
    // Both trees are compiled alike, although only one has the configuration beside it.
    tsconfig: join(ROOT, 'tsconfig.base.json'),
    // Without the comments that name each file, the same source gives the same bundle in any directory.
    minifyWhitespace: true,
    logLevel: 'silent',
    plugins: [
      {
        name: 'measured-tree',
        setup({ onResolve }) {
          onResolve({ filter: /^\.\.\/\.\.\/src\// }, ({ path, importer }) =>
            importer.endsWith('product.ts')
              ? { path: join(tree, path.slice('../../'.length)) }
              : null,
          );
        },
      },
    ],
  }).catch(({ message }: Error) => {
    throw new CliError(ExitCode.Other, `${commit ?? 'this tree'} can't be measured: ${message}`);
  });
  return outfile;
}
