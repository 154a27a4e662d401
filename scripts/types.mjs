// Collects the declarations that the package needs: those of its libraries, and what they import. All other
// files of the source have declarations, too, which would be most of the package's files.

import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

/**
 * @param {string} source the folder of the compiler's output
 * @param {string} target the folder for the declarations
 * @param {string[]} entries source files, such as src/api/client.ts
 * @returns {{ path: string, text: string }[]} the files to write
 */
export function typesOf(source, target, entries) {
  const declarationsOf = (file) => file.replace(/\.[jt]s$/, '.d.ts');
  const paths = entries.map((entry) => join(source, relative('src', declarationsOf(entry))));
  const found = new Set(paths);
  const files = [];
  for (const file of found) {
    const text = readFileSync(file, 'utf8').replace(/^\/\/# sourceMappingURL=.*\n?/m, '');
    files.push({ path: join(target, relative(source, file)), text });
    for (const [, specifier] of text.matchAll(/(?:from|import\()\s*['"](\.[^'"]+)['"]/g)) {
      found.add(join(dirname(file), declarationsOf(specifier)));
    }
  }
  return files;
}
