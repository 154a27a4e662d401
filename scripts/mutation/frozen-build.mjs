import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { modules } from '../build/modules.mjs';
import { checkout } from '../checkout.mjs';

const COPIED = ['package.json', 'build/src', 'build/bench', 'build/tests', 'test/raft'];
const REGISTRY = JSON.stringify(new URL('./test-registry.mjs', import.meta.url).href);

/** Copies the build, so that later edits change nothing. The test files can then run repeatedly. */
export function freezeBuild(folder, testFiles) {
  const filter = (path) => !path.endsWith('.map');
  for (const part of COPIED) {
    cpSync(join(checkout, part), join(folder, part), { recursive: true, filter });
  }
  symlinkSync(join(checkout, 'node_modules'), join(folder, 'node_modules'));
  for (const file of testFiles) {
    const path = join(folder, 'build', 'tests', file);
    writeFileSync(path, readFileSync(path, 'utf8').replace('"node:test"', REGISTRY));
  }
}

/** Compiles these sources into the copy. @param {{ name: string, content: string }[]} sources */
export async function replaceSources(folder, sources) {
  for (const { name, content } of sources) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  const names = sources.map(({ name }) => name);
  for (const { path, text } of await modules(folder, names)) writeFileSync(path, text);
}
