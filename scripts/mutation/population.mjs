// Which code is mutated, and how its mutants are divided into samples.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkout } from '../checkout.mjs';

export const PARTS = [
  'src/raft/',
  'src/replica/time/',
  'src/replica/preferred-leader.ts',
  'src/service/requests/',
  'src/service/forwarding/',
];
/** It consists of assertions. */
const EXCLUDED = 'src/raft/invariants.ts';
export const SAMPLES = 14;

/**
 * @typedef {object} Mutant
 * @property {number} id of its switch, in this run
 * @property {string} name stays the same while its first line does, even if that line moves
 * @property {string} file
 * @property {number} line
 * @property {string} original
 * @property {string} replacement
 */

/** @param {string[]} words one of them must be in the path, unless there are none */
export function readSources(words) {
  return readdirSync(join(checkout, 'src'), { recursive: true })
    .map((file) => `src/${file}`)
    .filter((name) => name.endsWith('.ts') && name !== EXCLUDED)
    .filter((name) => PARTS.some((part) => name.startsWith(part)))
    .filter((name) => words.length === 0 || words.some((word) => name.includes(word)))
    .sort()
    .map((name) => ({ name, content: readFileSync(join(checkout, name), 'utf8') }));
}

/** @param found Stryker's mutants @returns {Mutant[]} */
export function nameMutants(found, sources) {
  const linesOf = new Map(sources.map(({ name, content }) => [name, content.split('\n')]));
  const occurrences = new Map();
  return found.map(({ id, fileName: file, location: { start, end }, replacement }) => {
    const lines = linesOf.get(file).slice(start.line, end.line + 1);
    const key = [file, lines[0].trim(), replacement].join('\n');
    occurrences.set(key, (occurrences.get(key) ?? 0) + 1);
    lines.push(lines.pop().slice(0, end.column));
    return {
      id: Number(id),
      name: hash(`${key}\n${occurrences.get(key)}`),
      file,
      line: start.line + 1,
      original: oneLine(lines.join('\n').slice(start.column)),
      replacement: oneLine(replacement),
    };
  });
}

/** Each mutant is in one sample of a seed, and stays there when other code changes. */
export const sampleOf = ({ name }, seed) =>
  1 + (Number.parseInt(hash(`${seed} ${name}`), 16) % SAMPLES);

/** The folder of the tests that have to kill a mutant: `raft/`, `replica/` or `service/`. */
export const layerOf = ({ file }) => `${file.split('/')[1]}/`;

const hash = (text) => createHash('sha256').update(text).digest('hex').slice(0, 10);
const oneLine = (code) => code.replace(/\s+/g, ' ');
