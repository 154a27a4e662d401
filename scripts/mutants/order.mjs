// The order of the planted bugs. A test most likely stops catching a bug when the patch, its target or the
// test changes, so those bugs come first.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { LAST_RELEASE } from '../../build/tests/releases.js';
import { checkout } from '../checkout.mjs';

/** A bug's patch, the files that it changes, and its test. @returns {string[]} paths from the root */
export const filesOf = ({ file, targets, suite }) => [
  `test/mutants/${file}`,
  ...targets,
  ...(suite === null ? [] : [`test/${suite.replace(/\.js$/, '.ts')}`]),
];

/** @returns {Set<string>} the names of the bugs with a changed file. Without git's history, all. */
export function changedSinceRelease(bugs) {
  const answers = [
    ['diff', '--name-only', '--no-renames', LAST_RELEASE.commit, '--', 'src', 'test'],
    ['ls-files', '--others', '--exclude-standard', 'src', 'test'],
  ].map((args) => spawnSync('git', args, { cwd: checkout, encoding: 'utf8' }));
  const isKnown = answers.every(({ status }) => status === 0);
  const paths = new Set(answers.flatMap(({ stdout }) => stdout?.split('\n') ?? []));
  const changed = bugs.filter((bug) => !isKnown || filesOf(bug).some((path) => paths.has(path)));
  return new Set(changed.map(({ name }) => name));
}

/** A number that shuffles names. It depends only on these two, so a new name doesn't move the others. */
export const lotOf = (draw, name) =>
  createHash('sha256').update(`${draw} ${name}`).digest().readUInt32BE();
