import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { UNMONITORED } from '../../src/backup/monitor.ts';
import { unchangedInput } from '../../src/backup/restore/identity.ts';
import { prepareRestore, restoreMembers } from '../../src/backup/restore/restore.ts';
import { index } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { withLockedFolder } from '../../src/cli/archive/open-folder.ts';
import { openDataDirectory } from '../../src/server/directory/data-directory.ts';
import { isRefusal } from '../../src/storage/recovery/refusal.ts';
import { snapshotName } from '../../src/storage/snapshot/snapshot-file.ts';
import { RESTORED_MARK } from '../../src/storage/state/restored-mark.ts';
import { Storage } from '../../src/storage/storage.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { Reachable } from '../storage/crash-images/reachable.ts';
import { type Image, Killed, RecordingDisk } from '../storage/crash-images/recording-disk.ts';
import { smallLimits } from '../storage/world.ts';
import { backupOf, oldMembers } from './backup-file.ts';
import { ArchivedLog, newFolder } from './replay/archived-log.ts';
import { SyncedTree } from './synced-tree.ts';

const BOUNDS = { statesMax: 64, samples: 16 };
const CHOICES = {
  members: oldMembers,
  token: '',
  above: 0,
  timeMs: null,
  resetMs: null,
  hashPassword: null,
};

/** Restores a member on each disk. @param id of the backup, each time that it is read */
async function restore(
  disks: readonly RecordingDisk[],
  id = () => 1,
  resetMs: number | null = null,
) {
  async function* chunks() {
    yield backupOf([['key', 'x'.repeat(1500)]], { blockBytes: 512, id: id() });
  }
  const prepared = await prepareRestore(
    unchangedInput({ name: 'b', chunks }),
    { ...CHOICES, resetMs },
    UNMONITORED,
  );
  const members = disks.map((disk, at) => ({
    disk,
    directory: `n${at + 1}`,
    member: oldMembers[at]!,
  }));
  await restoreMembers(prepared, members, UNMONITORED);
}

/** What a node makes of a directory. If it starts, the directory must have all that `complete` has. */
function verdictOn(image: Image, complete: Image): 'empty' | 'refused' | 'whole' {
  if (image.size === 0) return 'empty';
  const disk = new RecordingDisk(image);
  assert.ok(image.has(RESTORED_MARK) && !Storage.isEmpty(disk), `${disk.list()}`);
  const storage = Storage.open(disk, smallLimits, new Uint8Array(8));
  if (isRefusal(storage)) {
    assert.match(storage.remedy, /"dkvs restore" was interrupted/);
    return 'refused';
  }
  const { corruption, snapshot } = storage.recovered;
  assert.deepEqual([corruption, storage.state.suspect], [null, false]);
  const name = snapshotName(snapshot!.index);
  assert.deepEqual(image.get(name), complete.get(name));
  return 'whole';
}

/** The possible verdicts after a power cut at each operation. */
function verdictsOn(disk: RecordingDisk): readonly string[] {
  const [reachable, random, all] = [new Reachable(disk), new Prng(1), [] as string[]];
  do {
    const verdicts = [...reachable.images(BOUNDS, random)].map((image) =>
      verdictOn(image, disk.image()),
    );
    all.push([...new Set(verdicts)].sort().join(' or '));
  } while (reachable.step());
  return all;
}

describe('a restore on a simulated disk', { skip: slow }, () => {
  it('leaves a directory whole or refused at each operation, and whole at its end', async () => {
    const disk = new RecordingDisk();
    await restore([disk]);
    const verdicts = verdictsOn(disk);
    assert.deepEqual(
      [...new Set(verdicts)],
      ['empty', 'empty or refused', 'refused', 'refused or whole', 'whole'],
    );
    assert.equal(verdicts.at(-1), 'whole');
  });

  it('leaves no member empty beside one with data', async () => {
    const [first, second] = [new RecordingDisk(), new RecordingDisk()];
    first.killAt = 5;
    await assert.rejects(restore([first, second]), Killed);
    assert.equal(verdictsOn(second).at(-1), 'refused');
  });

  it('fails if the backup changes meanwhile', async () => {
    for (const resetMs of [null, 1000]) {
      const disk = new RecordingDisk();
      let reads = 0;
      await assert.rejects(
        restore([disk], () => ++reads, resetMs),
        /has changed while it was being restored/,
      );
      assert.ok(!verdictsOn(disk).join().includes('whole'));
    }
  });
});

describe('a power cut at each operation on real files', { skip: slow }, () => {
  const archive = () => new ArchivedLog('SET a old', 'SET a new').archive();

  for (const command of ['backup FILE --from', 'export FILE --from', 'recover --to FILE']) {
    it(`leaves the old file or the new one of ${command}`, async (t) => {
      const [source, root] = [archive(), newFolder()];
      const file = join(root, 'file');
      const tree = new SyncedTree(root, t);
      let before: Buffer | undefined;
      for (const flag of ['--until=3', '--force']) {
        const seen: (Buffer | undefined)[] = [];
        tree.onOperation = () =>
          void seen.push(tree.afterCut('kept').get('file'), tree.afterCut('lost').get('file'));
        const words = command.split(' ').map((word) => (word === 'FILE' ? file : word));
        assert.equal((await runDkvs([...words, source, flag])).code, 0);
        const after = readFileSync(file);
        const distinct = (files: typeof seen) =>
          new Set(files.map((bytes) => bytes?.toString('hex')));
        assert.deepEqual(distinct(seen), distinct([before, after]));
        assert.deepEqual(tree.afterCut('lost').get('file'), after);
        before = after;
      }
    });
  }

  it('takes neither the path to a new archive, nor its record of a second history', async (t) => {
    const root = newFolder();
    const tree = new SyncedTree(root, t);
    await withLockedFolder(join(root, 'new', 'path'), assert.fail, async (folder) =>
      folder.mark({ kind: 'forked', cluster: 'a'.repeat(12), after: index(1), last: index(2) }),
    );
    assert.match([...tree.afterCut('lost').keys()].join(), /^new.path.*\.forked$/);
  });

  it("doesn't take the path to a directory that a node has created", async (t) => {
    const root = newFolder();
    const tree = new SyncedTree(root, t);
    const ignore = () => {};
    const opened = await openDataDirectory(join(root, 'new', 'path'), ignore, ignore);
    assert.ok('disk' in opened);
    opened.disk.create('file').close();
    opened.disk.syncDirectorySync();
    opened.disk.close();
    opened.release();
    assert.deepEqual([...tree.afterCut('lost').keys()], [join('new', 'path', 'file')]);
  });

  it('takes nothing from a finished restore, nor the path to it', async (t) => {
    const [source, root] = [archive(), newFolder()];
    const tree = new SyncedTree(root, t);
    assert.equal(
      (await runDkvs(['restore', source, '--nodes=1', '--data', join(root, 'new', 'path')])).code,
      0,
    );
    const paths = [...tree.afterCut('kept').keys()];
    assert.equal(paths.length, 5);
    assert.deepEqual(
      tree.afterCut('lost'),
      new Map(paths.map((path) => [path, readFileSync(join(root, path))])),
    );
  });
});
