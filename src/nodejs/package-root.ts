import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * The folder of this package, whose files the program reads and runs. A module can't name it by a
 * relative path, because it may run from a bundle, which is in another folder.
 */
export const packageRoot: URL = nearest(new URL('./', import.meta.url));

function nearest(folder: URL): URL {
  const parent = new URL('../', folder);
  const isRoot = existsSync(new URL('package.json', folder)) || parent.href === folder.href;
  return isRoot ? folder : nearest(parent);
}

/** The path of the program `dkvs`. */
export const dkvsProgram: string = fileURLToPath(new URL('bin/dkvs.mjs', packageRoot));
