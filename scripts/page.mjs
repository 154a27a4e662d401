// Makes the compiled modules of the live page smaller. Browsers load them as they are, without a bundle.

import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Removes the indentation, a large part of their size. Line numbers stay, so errors are easy to find.
 * The page has no text of several lines that this could change.
 * @param {string} root the checkout
 */
export async function shrinkPage(root) {
  const folder = join(root, 'build', 'src', 'page');
  for (const name of await readdir(folder, { recursive: true })) {
    if (!name.endsWith('.js')) continue;
    const code = await readFile(join(folder, name), 'utf8');
    const short = code.replace(/^ +/gm, '');
    if (short !== code) await writeFile(join(folder, name), short);
  }
}
