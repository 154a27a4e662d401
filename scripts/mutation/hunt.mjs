// Looks for a test that fails with a mutant. Only the tests that reach the mutant run, the cheapest
// likely killer first.

import { basename } from 'node:path';

/** Tests hang after this many times their CPU time without the mutant, plus slack. */
const HANG_FACTOR = 5;
const HANG_SLACK_MS = 5000;
/** Tests run in batches, so that a hang is noticed early. */
const BATCH = 30;

export class Hunt {
  #worker;
  #tests = [];
  /** The mutants whose code runs while the source is loaded. */
  #constants = new Map();

  /** @param {import('./worker.mjs').Worker} worker */
  constructor(worker) {
    this.#worker = worker;
  }

  /** Runs every test without a mutant. @throws if one fails */
  async measureCoverage(sourceFiles, testFiles) {
    const ask = async (request, subject) => {
      const { result, problem } = await this.#worker.ask(request);
      if (problem !== undefined) throw new Error(`${subject}: ${problem}`);
      return result;
    };
    this.#constants = (await ask({ kind: 'load', files: sourceFiles }, 'the source')).hits;
    for (const file of testFiles) {
      const tests = await ask({ kind: 'cover', file }, file);
      this.#tests.push(...tests.map((test) => ({ ...test, killed: [] })));
    }
  }

  /** Such a mutant needs a process of its own. */
  isConstant({ id }) {
    return this.#constants.has(id);
  }

  /**
   * @param {import('./population.mjs').Mutant} mutant
   * @param {string[]} testFiles
   * @returns {Promise<{ killer: string | null, isReached: boolean }>}
   */
  async judge(mutant, testFiles) {
    const isConstant = this.isConstant(mutant);
    const tests = this.#tests
      .filter(({ file, hits }) => (isConstant || hits.has(mutant.id)) && testFiles.includes(file))
      .map((test) => ({ test, rank: (test.cpuMs + 1) / likelihood(test, mutant) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ test }) => test);
    const killer = await this.#findKiller(mutant, tests);
    if (isConstant) this.#worker.stop();
    return { killer, isReached: tests.length > 0 };
  }

  async #findKiller(mutant, tests) {
    if (this.isConstant(mutant)) {
      this.#worker.stop();
      const load = { kind: 'load', files: [mutant.file], id: mutant.id };
      const { problem } = await this.#worker.ask(load, HANG_SLACK_MS);
      if (problem !== undefined) return problem;
    }
    for (let at = 0; at < tests.length; at += BATCH) {
      const { result, problem } = await this.#run(tests.slice(at, at + BATCH), mutant.id);
      if (problem !== undefined) return problem;
      if (result < 0) continue;
      const test = tests[at + result];
      if (!(await this.#isCause(mutant, test))) {
        return await this.#findKiller(mutant, tests.slice(at + result + 1));
      }
      test.killed.push(mutant);
      return `${test.file}: ${test.name}`;
    }
    return null;
  }

  /** A test may also fail because of state that an earlier failure has left in the process. */
  async #isCause(mutant, test) {
    const passes = async (tests, id) => (await this.#run(tests, id)).result === -1;
    if (this.isConstant(mutant)) this.#worker.stop();
    if (await passes([test])) {
      return this.isConstant(mutant) || !(await passes([test], mutant.id));
    }
    this.#worker.stop();
    const isCause = (await passes([test, test])) && !(await passes([test], mutant.id));
    this.#worker.stop();
    return isCause;
  }

  #run(batch, id) {
    const tests = batch.map(({ file, index, hits }) => ({ file, index, hits: hits.get(id) }));
    const cpuMs = batch.reduce((sum, test) => sum + test.cpuMs, 0);
    return this.#worker.ask({ kind: 'run', tests, id }, HANG_FACTOR * cpuMs + HANG_SLACK_MS);
  }
}

/** Higher for a test that is named like the mutant's file, or has killed mutants near it. */
function likelihood(test, { file, line }) {
  let weight = test.file.includes(basename(file, '.ts')) ? 20 : 1;
  for (const other of test.killed) {
    weight += other.file === file ? 5 + 100 / (1 + Math.abs(other.line - line)) : 0.5;
  }
  return weight;
}
