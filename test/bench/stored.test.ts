import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { StoredFigures } from '../../bench/runner/stored.ts';

describe('stored figures', () => {
  const conditions = { commit: 'abc', 'Node.js': '20.20.2' };
  const newFile = () => join(mkdtempSync(join(tmpdir(), 'dkvs-stored-')), 'figures.json');

  it('are found again under the same conditions, and only missing ones must be measured', () => {
    const file = newFile();
    const first = new StoredFigures<number>(file, conditions);
    assert.deepEqual([first.get(['a']), first.misfit], [null, 'none are stored']);
    first.add(['b', 'a'], [2, 1]);
    const second = new StoredFigures<number>(file, conditions);
    assert.deepEqual([second.get(['b', 'a']), second.get(['a', 'c'])], [[2, 1], null]);
    second.add(['c'], [3]);
    assert.deepEqual(new StoredFigures(file, conditions).get(['a', 'c']), [1, 3]);
  });

  it('are never mixed with those of a different Node.js', () => {
    const file = newFile();
    new StoredFigures<number>(file, conditions).add(['a', 'b'], [1, 2]);
    const newer = { ...conditions, 'Node.js': '22.3.0' };
    const stored = new StoredFigures<number>(file, newer);
    assert.equal(stored.misfit, 'they are for Node.js 20.20.2, not 22.3.0');
    assert.equal(stored.get(['a']), null);
    stored.add(['a'], [5]);
    const again = new StoredFigures(file, newer);
    assert.deepEqual([again.get(['a']), again.get(['b'])], [[5], null]);
  });
});
