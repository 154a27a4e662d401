// The table of test/mutants/results.md, with one row for each planted bug. Several runs at the same
// time each update only their own rows.

import { mkdirSync, readFileSync, renameSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const TITLE = '| bug | source | what is planted | caught by | without assertions | clients alone |';
const RULE = '| --- | --- | --- | --- | --- | --- |';
const SECTION = /(<!-- mutants -->\n)([\s\S]*)(<!-- \/mutants -->)/;
/** A lock is held for milliseconds. An older one is left over from a process that was killed. */
const LOCK_STALE_MS = 10_000;

/**
 * @param row null: not measured.
 * @param before the cells of earlier hunts, which stay where this row has none
 */
function lineOf({ name, id, text }, row, before = []) {
  if (row === null) return `| ${name} | ${id} | ${text} | not measured | | |`;
  const cells = [row.withAssertions, row.without, row.clients].map((found, at) =>
    found === null ? (before[at]?.trim() ?? '') : (found.caughtBy ?? '**not caught**'),
  );
  if (row.errorText !== '') cells[0] = row.errorText.split('\n')[0].replaceAll('|', '/');
  return `| ${name} | ${id} | ${text} | ${cells.join(' | ')} |`;
}

/**
 * Replaces this bug's row, adds rows for new bugs, and removes those of deleted ones. A row whose
 * bug has another description was measured with an older patch, and is reset.
 */
export function withRow(document, mutants, row) {
  const [, , table] = SECTION.exec(document) ?? [];
  if (table === undefined)
    throw new Error('the document has no table between <!-- mutants --> comments');
  const before = new Map();
  for (const line of table.split('\n')) {
    const [, name] = /^\| ([a-z0-9-]+) \|/.exec(line) ?? [];
    if (name !== undefined) before.set(name, line);
  }
  const lines = mutants.map((mutant) => {
    const line = before.get(mutant.name);
    const isSame = line?.startsWith(`| ${mutant.name} | ${mutant.id} | ${mutant.text} |`);
    const cells = isSame ? line.split('|').slice(-4) : [];
    if (mutant.name === row?.name) return lineOf(mutant, row, cells);
    return isSame ? line : lineOf(mutant, null);
  });
  const text = [TITLE, RULE, ...lines].join('\n');
  return document.replace(SECTION, (_, open, _table, close) => `${open}${text}\n${close}`);
}

/** Updates the file under a lock, and replaces it at once. */
export async function writeRow(path, mutants, row) {
  const lock = `${path}.lock`;
  while (!tryLock(lock)) await sleep(5 + 20 * Math.random());
  try {
    const temporary = `${path}.${process.pid}`;
    writeFileSync(temporary, withRow(readFileSync(path, 'utf8'), mutants, row));
    renameSync(temporary, path);
  } finally {
    rmdirSync(lock);
  }
}

function tryLock(lock) {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
  }
  try {
    if (Date.now() - statSync(lock).mtimeMs > LOCK_STALE_MS) rmdirSync(lock);
  } catch {
    // Another process has removed it first.
  }
  return false;
}
