// Makes the declarations of the package, for programs that import it and for those that require it.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { LIBRARY } from './bundle.mjs';

/** @param {string} root @returns {Promise<import('./stamps.mjs').Output[]>} */
export async function types(root) {
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const args = [compiler, '-b', join('src', 'api'), '--noCheck'];
  await promisify(execFile)(process.execPath, args, { cwd: root }).catch((error) => {
    throw new Error(error.stdout || error.message);
  });
  const source = join(root, 'build', 'types', 'src');
  const folder = join(root, 'build', 'bundles');
  const forCommonJs = Object.entries(LIBRARY).map(([name, entry]) => {
    const stem = entry.replace(/^src\/|\.ts$/g, '');
    const declarations = readFileSync(join(source, `${stem}.d.ts`), 'utf8');
    return {
      path: join(folder, `${name}.d.cts`),
      text: typesFor(declarations, `./types/${stem}.js`),
    };
  });
  return [...typesOf(source, join(folder, 'types'), Object.values(LIBRARY)), ...forCommonJs];
}

/**
 * The declarations of the libraries, and what they import. Those of all other source files would be most of
 * the package's files.
 * @param {string} source the folder of the compiler's output
 * @param {string} target the folder for the declarations
 * @param {string[]} entries source files, such as src/api/client.ts
 * @returns {{ path: string, text: string }[]} the files to write
 */
function typesOf(source, target, entries) {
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

/**
 * The types of a module, for a program in CommonJS.
 * @param {string} declarations of the module
 * @param {string} specifier of the module
 */
function typesFor(declarations, specifier) {
  const mode = "with { 'resolution-mode': 'import' }";
  const module = `import('${specifier}', { with: { 'resolution-mode': 'import' } })`;
  const { types, values } = namesIn(declarations);
  // Classes are both.
  const classes = values.filter((name) => /^[A-Z]/.test(name));
  return [
    `export type { ${types.join(', ')} } from '${specifier}' ${mode};`,
    ...values.map((name) => `export declare const ${name}: typeof ${module}.${name};`),
    ...classes.map((name) => `export type ${name} = ${module}.${name};`),
    '',
  ].join('\n');
}

/** The exported names in a file of declarations. @param {string} declarations */
function namesIn(declarations) {
  const types = [];
  const values = [];
  for (const [, isType, list] of declarations.matchAll(/^export (type )?\{([^}]*)\}/gm)) {
    for (const item of list.split(',').map((text) => text.trim())) {
      const [, only, name] = /^(type )?(?:\w+ as )?(\w+)$/.exec(item) ?? [];
      if (name !== undefined) (isType || only ? types : values).push(name);
    }
  }
  const own = /^export (?:declare )?(interface|type|class|function|const) (\w+)/gm;
  for (const [, kind, name] of declarations.matchAll(own)) {
    (kind === 'interface' || kind === 'type' ? types : values).push(name);
  }
  // A function is declared once for each overload.
  return { types, values: [...new Set(values)] };
}
