import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { slow } from '../amount.ts';
import { outputOfDkvs } from '../cli/run-dkvs.ts';
import { OneNode } from '../client/database/one-node.ts';
import { unmarked } from '../interchange/export-lines.ts';
import { PATIENT } from '../real/program.ts';
import { RELEASE_TABLE } from '../releases.ts';
import { ARCHIVE, BACKUP, BRIEF, EXPORT, type Fixture, pathOf, unpack } from './fixture.ts';
import { answersOf, digestOf, stateIn } from './stored-state.ts';

const node = new OneNode();

const linesOf = (text: string) => unmarked(text).split('\n').sort();
const lastingLinesOf = (text: string) =>
  linesOf(text).filter((line) => !line.includes(`"key":"${BRIEF}`));

/** Imports a file into the node, and empties the node again. @returns the export in between */
async function importAndExport(file: string): Promise<string> {
  const run = (...args: string[]) =>
    outputOfDkvs([...args, `--connect=${node.address}`], { env: PATIENT });
  await run('import', file);
  const exported = await run('export');
  const clear = `for database = 0, 15 do
    redis.call('SELECT', database)
    for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('DEL', key) end
  end`;
  await run('eval', clear, '0');
  return exported;
}

for (const { version, level, archive } of RELEASE_TABLE) {
  describe(`what ${version} has stored`, () => {
    let directory = '';
    let fixture: Fixture;
    let backup: StateMachine;
    /** Of the state that the release has had in its memory. Loading a backup verifies its hash. */
    let digest: ReturnType<typeof digestOf>;
    const at = (name: string) => join(directory, name);

    before(async () => {
      assert.ok(existsSync(pathOf(version)), `run: npm run fixtures -- ${version}`);
      directory = mkdtempSync(join(tmpdir(), 'dkvs-stored-'));
      fixture = unpack(version, directory);
      backup = await stateIn(at(BACKUP));
      digest = digestOf(backup);
    });
    after(() => rmSync(directory, { recursive: true, force: true }));

    const assertWhole = (machine: StateMachine) => {
      const found = digestOf(machine);
      for (const [i, answer] of answersOf(machine, fixture.answers).entries())
        assert.deepEqual(answer, fixture.answers[i]);
      assert.deepEqual([machine.featureLevel, found], [level, digest]);
    };

    it('is whole in the backup', () => assertWhole(backup));

    it('is whole in the snapshot and log of a node', async () =>
      assertWhole(await stateIn(at('n1'))));

    it('is whole at the other nodes', { skip: slow }, async () => {
      for (const name of ['n2', 'n3']) assertWhole(await stateIn(at(name)));
    });

    if (archive !== null)
      it('is whole in the archive', async () => assertWhole(await stateIn(at(ARCHIVE))));

    it('is whole after an import of the export', async () => {
      const exported = await importAndExport(at(EXPORT));
      assert.deepEqual(lastingLinesOf(exported), lastingLinesOf(readFileSync(at(EXPORT), 'utf8')));
    });

    it('is exported as the release has exported it', async () => {
      const exported = await outputOfDkvs(['export', '--from', at(BACKUP)]);
      assert.deepEqual(linesOf(exported), linesOf(readFileSync(at(EXPORT), 'utf8')));
    });
  });
}
