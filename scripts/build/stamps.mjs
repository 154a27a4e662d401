// Records what each part of the build was made from, and which files it consists of. It compares contents
// instead of times, because a checkout or a branch switch changes times.

import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import process from 'node:process';

export const STAMPS = 'build/stamps';

/** The files that a build may read. Each is hashed once, before the build, so an edit during it causes another. */
export class Inputs {
  #root;
  #files;
  #hashes = new Map();

  /** @param {string} root @param {string[]} folders apart from the root's own files */
  constructor(root, folders) {
    const below = (folder) =>
      readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
        const path = folder + entry.name;
        if (entry.isFile()) return [path];
        const isWanted = entry.isDirectory() && (folder !== '' || folders.includes(path));
        return isWanted ? below(`${path}/`) : [];
      });
    this.#root = root;
    this.#files = below('').sort();
  }

  /** @param {RegExp} pattern @returns {string[]} paths from the root */
  matching(pattern) {
    return this.#files.filter((file) => pattern.test(file));
  }

  /** @param {string[]} files */
  hashOf(files) {
    for (const file of files) {
      if (!this.#hashes.has(file))
        this.#hashes.set(file, hash(readFileSync(join(this.#root, file))));
    }
    return hash(files.map((file) => `${file} ${this.#hashes.get(file)}`).join('\n'));
  }
}

const hash = (data) => createHash('sha256').update(data).digest('base64url').slice(0, 16);

/**
 * A file to write. Its unit is the whole part, unless it names one.
 * @typedef {{ path: string, text: string, unit?: string }} Output
 */

/** The state of one part. It consists of units, which are made separately: one, or one for each source file. */
export class Stamp {
  #root;
  #file;
  #wanted;
  /** @type {Map<string, { hash: string, outputs: string[] }>} by unit */
  #made;

  /** @param {string} root @param {string} name @param {Map<string, string>} wanted the hash of each unit's inputs */
  constructor(root, name, wanted) {
    this.#root = root;
    this.#file = join(root, STAMPS, `${name}.json`);
    this.#wanted = wanted;
    this.#made = readStamp(this.#file);
    this.name = name;
    /** The units that must be made. */
    this.stale = [...wanted.keys()].filter((unit) => {
      const made = this.#made.get(unit);
      return (
        made?.hash !== wanted.get(unit) ||
        !made.outputs.every((path) => existsSync(join(root, path)))
      );
    });
    this.isCurrent = this.stale.length === 0 && this.#made.size === wanted.size;
  }

  /** Writes the outputs of the stale units, and removes those that nothing makes any more. @param {Output[]} outputs */
  renew(outputs) {
    const made = this.#made;
    const allOutputs = () => new Set([...made.values()].flatMap((unit) => unit.outputs));
    const before = allOutputs();
    // If this is interrupted and the edit is undone, half-written units must not count as current.
    for (const unit of this.stale) made.set(unit, { outputs: [], ...made.get(unit), hash: '' });
    replace(this.#file, JSON.stringify([...made]));

    for (const unit of made.keys()) if (!this.#wanted.has(unit)) made.delete(unit);
    for (const unit of this.stale) made.set(unit, { hash: this.#wanted.get(unit), outputs: [] });
    for (const { path, text, unit = this.name } of outputs) {
      replace(path, text);
      made.get(unit).outputs.push(relative(this.#root, path));
    }
    const after = allOutputs();
    for (const path of before)
      if (!after.has(path)) rmSync(join(this.#root, path), { force: true });
    replace(this.#file, JSON.stringify([...made]));
  }
}

function readStamp(file) {
  try {
    return new Map(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    // It is missing, or a crash has left it empty.
    return new Map();
  }
}

/** Replaces a file at once, because other processes may be starting from it. */
function replace(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  const unfinished = join(dirname(path), `unfinished-${process.pid}`);
  writeFileSync(unfinished, text);
  renameSync(unfinished, path);
}
