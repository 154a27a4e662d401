// Type-checks the planted bugs. A patch that still applies may use a name that no longer exists. It would
// then crash, and count as caught without testing anything.
//
// One run of the compiler checks all patches that can be applied together, so a few runs are enough.

import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkout } from '../checkout.mjs';
import { patched, readPatch } from './patch.mjs';

/** A bug often leaves a name unused, or code unreachable. */
const OPTIONS = {
  noEmit: true,
  composite: false,
  incremental: false,
  declaration: false,
  emitDeclarationOnly: false,
  declarationMap: false,
  isolatedDeclarations: false,
  rewriteRelativeImportExtensions: true,
  types: ['node'],
  noUnusedLocals: false,
  noUnusedParameters: false,
  allowUnreachableCode: true,
};

const read = (...path) => readFileSync(join(checkout, ...path), 'utf8');

/**
 * @param {string[]} files the names of patches in test/mutants
 * @returns {string[]} the compiler's errors, each with the patches that change its file
 */
export function typeErrors(files) {
  const copy = mkdtempSync(join(tmpdir(), 'dkvs-mutant-types-'));
  try {
    for (const part of ['src', 'package.json', 'tsconfig.base.json']) {
      cpSync(join(checkout, part), join(copy, part), { recursive: true });
    }
    symlinkSync(join(checkout, 'node_modules'), join(copy, 'node_modules'));
    return batchesOf(files).flatMap((batch) => check(copy, batch));
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** @returns {Map<string, { source: string, patches: string[] }>[]} the changed files of each batch */
function batchesOf(files) {
  const batches = [];
  for (const file of files) {
    const parts = readPatch(read('test', 'mutants', file));
    if (batches.some((batch) => add(batch, file, parts))) continue;
    batches.push(new Map());
    if (!add(batches.at(-1), file, parts)) throw new Error(`${file} no longer applies`);
  }
  return batches;
}

/** @returns {boolean} false if the patch collides with one in the batch */
function add(batch, file, parts) {
  try {
    const changes = parts.map(({ path, hunks }) => {
      const { source, patches } = batch.get(path) ?? { source: read(path), patches: [] };
      return [path, { source: patched(source, hunks), patches: [...patches, file] }];
    });
    for (const [path, change] of changes) batch.set(path, change);
    return true;
  } catch {
    return false;
  }
}

function check(copy, batch) {
  for (const [path, { source }] of batch) writeFileSync(join(copy, path), source);
  const config = {
    extends: './tsconfig.base.json',
    compilerOptions: OPTIONS,
    files: [...batch.keys()],
  };
  writeFileSync(join(copy, 'tsconfig.json'), JSON.stringify(config));
  const tsc = join(checkout, 'node_modules', '.bin', 'tsc');
  const { status, stdout, stderr } = spawnSync(tsc, ['--pretty', 'false'], {
    cwd: copy,
    encoding: 'utf8',
  });
  for (const path of batch.keys()) writeFileSync(join(copy, path), read(path));
  const errors = stdout.split('\n').filter((line) => /\berror TS/.test(line));
  if (status !== 0 && errors.length === 0) throw new Error(`tsc has failed: ${stdout}${stderr}`);
  return errors.map((line) => {
    const patches = batch.get(line.split('(')[0])?.patches ?? ['a patch of another file'];
    return `${line} (${patches.join(', ')})`;
  });
}
