import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/** The source that takes the place of a file of `src/nodejs` in commits that don't have it yet. */
const STAND_INS: Readonly<Record<string, string>> = {
  'process-stats.ts': "export * from './process-figures.ts';",
  'inlining.ts': 'export function inlineMore() {}',
};

/**
 * Bundles program.ts with the store's source, in the form of the server's bundle (scripts/build/bundle.mjs).
 * @param commit whose source to take; null: that of the working tree
 * @returns the path of the bundle, which is in `directory`
 * @throws CliError if that source lacks something that product.ts names
 */
export async function bundleProgram(directory: string, commit: string | null): Promise<string> {
  mkdirSync(directory, { recursive: true });
  const tree = commit === null ? ROOT : directory;
  /** Up to 0.15, `src/nodejs` had a different name. */
  const inTree = (path: string): string =>
    join(tree, existsSync(join(tree, 'src/host')) ? path.replace('src/nodejs', 'src/host') : path);
  if (commit !== null) {
    const archive = join(directory, 'source.tar');
    execFileSync('git', ['archive', '--output', archive, commit, 'src'], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive, '-C', directory]);
    for (const [name, source] of Object.entries(STAND_INS)) {
      const file = inTree(`src/nodejs/${name}`);
      mkdirSync(dirname(file), { recursive: true });
      if (!existsSync(file)) writeFileSync(file, source);
    }
  }
  const outfile = join(directory, 'program.cjs');
  await build({
    entryPoints: [join(ROOT, 'bench', 'instructions', 'program.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20.19',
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
            importer.endsWith('product.ts') ? { path: inTree(path.slice('../../'.length)) } : null,
          );
        },
      },
    ],
  }).catch(({ message }: Error) => {
    throw new CliError(ExitCode.Other, `${commit ?? 'this tree'} can't be measured: ${message}`);
  });
  return outfile;
}
