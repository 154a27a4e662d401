// What a search has done, so that the next one continues. The file is replaced after each change, so even a
// killed search loses nothing.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * A search without a state takes the seconds since this day as its first seed. No test gets through as many
 * seeds in a night as a week has seconds, so weekly searches don't repeat each other.
 */
const EPOCH_MS = Date.UTC(2026, 0, 1);

/**
 * @typedef {object} Progress of one subject
 * @property {number} [turn] the number of its latest turn, even if that was cut off
 * @property {number} [nextSeed]
 * @property {string} [source] the hash of the source on which it has last run to its end
 * @property {string} [own] for a planted bug: the hash of its patch, target and test at that time
 */

export class State {
  /** The first seed of every subject. It also shuffles subjects that haven't had a turn. */
  firstSeed;
  turns = 0;
  /** @type {Record<string, number>} by kind */
  spentMs = {};
  /** @type {Record<string, Progress>} by kind and name */
  subjects = {};
  #folder;

  /** @param {string} folder @param {number} nowMs @throws if the folder has a state that can't be read */
  constructor(folder, nowMs = Date.now()) {
    this.#folder = folder;
    this.firstSeed = Math.max(0, Math.floor((nowMs - EPOCH_MS) / 1000));
    if (!existsSync(this.#file)) return;
    try {
      Object.assign(this, JSON.parse(readFileSync(this.#file, 'utf8')));
    } catch (error) {
      throw new Error(`can't read ${this.#file}; delete it to start again: ${error.message}`);
    }
  }

  get #file() {
    return join(this.#folder, 'state.json');
  }

  /** @param {string} kind @param {string} name @returns {Progress} which the caller may change */
  of(kind, name) {
    this.subjects[`${kind} ${name}`] ??= {};
    return this.subjects[`${kind} ${name}`];
  }

  save() {
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(`${this.#file}.new`, JSON.stringify(this));
    renameSync(`${this.#file}.new`, this.#file);
  }
}
