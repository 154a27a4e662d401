// How the clients have fared with the last release. These outcomes only choose the cells that both builds
// then repeat side by side, so one measurement serves until the next release.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { StoredFigures } from '../../../bench/runner/stored.ts';
import { ROOT } from '../../structure/sources.ts';
import type { Outcome, Row } from './rows.ts';

const FOLDER = join(ROOT, 'test', 'real', 'matrix');
export const RELEASE_CELLS: string = join(FOLDER, 'release-cells.json');

/** What the clients do, and what happens to the nodes. */
const HARNESS = /^(clients\/.*|(faults|matrix|site|slow-load|users)\.ts)$/;
const LOCKFILES = ['package-lock.json', 'test/packages/package-lock.json'];
const NPM_CLIENTS = ['bullmq', 'ioredis', 'redis'];

export class ReleaseCells {
  private readonly stored: StoredFigures<Outcome>;

  constructor(file: string, commit: string) {
    const harness = createHash('sha256');
    for (const path of readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).sort()) {
      if (HARNESS.test(path) && statSync(join(FOLDER, path)).isFile())
        harness.update(readFileSync(join(FOLDER, path)));
    }
    const clients = LOCKFILES.flatMap((path) => {
      const { packages } = JSON.parse(readFileSync(join(ROOT, path), 'utf8'));
      const versionOf = (name: string) => packages[`node_modules/${name}`]?.version;
      return NPM_CLIENTS.filter(versionOf).map((name) => `${name} ${versionOf(name)}`);
    });
    this.stored = new StoredFigures(file, {
      commit,
      'Node.js': process.versions.node,
      clients: [...new Set(clients)].join(', '),
      harness: harness.digest('hex').slice(0, 16),
    });
  }

  /** @returns the outcome of each row; null if one has to be measured */
  get(rows: readonly Row[], fault: string): readonly Outcome[] | null {
    return this.stored.get(namesOf(rows, fault));
  }

  add(rows: readonly Row[], fault: string, outcomes: readonly Outcome[]): void {
    this.stored.add(namesOf(rows, fault), outcomes);
  }
}

const namesOf = (rows: readonly Row[], fault: string) =>
  rows.map(({ mode, client }) => `${mode}, ${client}, ${fault}`);
