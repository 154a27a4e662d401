import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import {
  BLOCK_HEADER_BYTES,
  SNAPSHOT_FOOTER_BYTES,
} from '../../../src/storage/snapshot/snapshot-file.ts';
import { slow } from '../../amount.ts';
import { backupOf, backupOfMachine } from '../../backup/backup-file.ts';
import { machineOfLevel } from '../../kv/snapshots.ts';
import { TestMachine } from '../../kv/test-machine.ts';
import { runDkvs } from '../run-dkvs.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-snapshot-'));
after(() => rmSync(root, { recursive: true, force: true }));

const HEADER_BYTES = 512;
const BLOCK_BYTES = 100;
const EXTENT = BLOCK_HEADER_BYTES + BLOCK_BYTES;
const pairs = Array.from({ length: 40 }, (_, i) => [`key ${i}`, `value ${i}`] as const);
const bytes = backupOf(pairs, { blockBytes: BLOCK_BYTES });
const BLOCKS = Math.ceil((bytes.length - HEADER_BYTES - SNAPSHOT_FOOTER_BYTES) / EXTENT);
const backup = join(root, 'monday.backup');
writeFileSync(backup, bytes);
/** How far each restore raises the revision. */
const RAISE = 2 ** 32;
const CLUSTER = 'n2=10.0.0.2:7001,n1=10.0.0.1:7001,n3=10.0.0.3:7001';

let names = 0;
const newPath = (): string => join(root, `path-${++names}`);

function fileOf(contents: Uint8Array): string {
  const path = newPath();
  writeFileSync(path, contents);
  return path;
}

function flipped(at: number): Uint8Array {
  const copy = bytes.slice();
  copy[at]! ^= 0x10;
  return copy;
}

describe('dkvs snapshot', () => {
  it('prints the entry, the cluster and the contents of a snapshot with inspect', async () => {
    const { code, out } = await runDkvs(['snapshot', 'inspect', backup, '--json']);
    assert.equal(code, 0);
    const { file, members, ...facts } = JSON.parse(out);
    assert.equal(file, backup);
    assert.deepEqual(facts, {
      index: 40,
      term: 3,
      id: 4711,
      bytes: bytes.length,
      blocks: BLOCKS,
      keys: 40,
      revision: 40,
      featureLevel: 1,
      expiring: 0,
      clusterId: Buffer.from('the old cluster!').toString('hex'),
    });
    assert.deepEqual(members[1], { name: 'n2', address: '10.0.0.9:7002' });
    const human = await runDkvs(['snapshot', 'inspect', backup]);
    assert.match(
      human.out,
      /entry {4}40 \(term 3\)\n {2}state {4}40 keys.*, revision 40\n {2}level {4}feature level 1\n/,
    );
  });

  it('inspects a snapshot whose recent changes are longer than one read', {
    skip: slow,
  }, async () => {
    const kv = new TestMachine({}, machineOfLevel(8));
    kv.run(`SET large ${'x'.repeat(1_100_000)}`);
    const { code, out } = await runDkvs([
      'snapshot',
      'inspect',
      fileOf(backupOfMachine(kv.machine)),
    ]);
    assert.match(out, /state +1 key/);
    assert.equal(code, 0);
  });

  it('verifies every byte, and names the first corrupt block and its offset', {
    skip: slow,
  }, async () => {
    const good = await runDkvs(['snapshot', 'verify', backup]);
    assert.equal(good.code, 0);
    assert.match(good.out, /^ok: .* is intact: \d+ blocks, .*40 keys at revision 40\n$/);
    for (let at = 0; at < bytes.length; at += 13) {
      const { code, out } = await runDkvs(['snapshot', 'verify', fileOf(flipped(at)), '--json']);
      assert.equal(code, 1, `byte ${at}`);
      const { verdict, offset, block } = JSON.parse(out);
      assert.equal(verdict, 'damaged');
      assert.ok(offset <= at, `byte ${at} is found at ${offset}`);
      const inBlocks = at - HEADER_BYTES;
      if (inBlocks < 0 || at >= bytes.length - SNAPSHOT_FOOTER_BYTES) continue;
      // With a corrupt length, the part may no longer look like a block.
      const number = Math.floor(inBlocks / EXTENT);
      assert.equal(offset, HEADER_BYTES + number * EXTENT);
      if (inBlocks % EXTENT >= 4) assert.equal(block, number);
    }
  });

  it('detects files that are truncated, too long, or not a snapshot', async () => {
    for (const length of [0, 100, HEADER_BYTES, bytes.length - 33, bytes.length - 1]) {
      const { code, out } = await runDkvs(['snapshot', 'verify', fileOf(bytes.slice(0, length))]);
      assert.equal(code, 1);
      assert.match(out, /^damaged: /, `${length} bytes`);
    }
    const long = await runDkvs(['snapshot', 'verify', fileOf(Buffer.concat([bytes, bytes]))]);
    assert.match(long.out, /data follows the end of the snapshot/);
    const other = await runDkvs(['snapshot', 'inspect', fileOf(Buffer.from('hello'))]);
    assert.equal(other.code, 1);
    assert.match(other.out, /the header is corrupt/);
  });

  it('rejects wrong arguments with a hint', async () => {
    assert.match((await runDkvs(['snapshot', 'verfy', backup])).err, /did you mean `verify`/);
    assert.match((await runDkvs(['snapshot', 'verify'])).err, /name one file or data directory/);
    assert.match((await runDkvs(['snapshot', 'verify', newPath()])).err, /doesn't exist/);
    assert.equal((await runDkvs(['snapshot', 'verify', root])).code, 2);
  });
});

describe('dkvs restore', () => {
  /** A token that isn't a time, so that the revisions only depend on the backup. */
  const TOKEN = ['--token=t', '--above=1'];
  const member = (name: string, directory: string, ...more: string[]) =>
    runDkvs([
      'restore',
      backup,
      `--name=${name}`,
      `--data=${directory}`,
      ...TOKEN,
      '--json',
      ...more,
    ]);

  it('creates members of the same cluster with their own identities', async () => {
    const shuffled = CLUSTER.split(',').reverse().join(',');
    const made = new Map<string, string>();
    const ids = new Set<string>();
    for (const [name, cluster] of [
      ['n1', CLUSTER],
      ['n2', shuffled],
      ['n3', CLUSTER],
    ] as const) {
      const directory = newPath();
      const { code, out, err } = await member(name, directory, `--cluster=${cluster}`);
      assert.equal(code, 0, err);
      const facts = JSON.parse(out);
      assert.deepEqual([facts.index, facts.term, facts.revision], [40, 3, 40]);
      assert.equal(facts.continuesFrom, 40 + RAISE);
      ids.add(facts.clusterId);
      made.set(name, directory);
    }
    assert.equal(ids.size, 1, 'one cluster');
    const snapshots = [...made.values()].map((directory) =>
      readFileSync(join(directory, 'snapshot-0000000000000040')).toString('hex'),
    );
    assert.equal(new Set(snapshots).size, 1, 'the same file on all of them');
    const states = [...made.values()].map((directory) => readFileSync(join(directory, 'state.0')));
    assert.equal(new Set(states.map(String)).size, 3, 'each directory has an id of its own');
    const verified = await runDkvs(['snapshot', 'verify', made.get('n2')!, '--json']);
    const { verdict, id, clusterId, revision } = JSON.parse(verified.out);
    assert.equal(revision, 40 + RAISE);
    assert.equal(verdict, 'ok');
    assert.notEqual(id, 4711, 'not the file that the backup is');
    assert.deepEqual([clusterId], [...ids]);
    assert.equal((await runDkvs(['wal', 'verify', made.get('n1')!])).code, 0);
  });

  it('creates another cluster for another token, other members or another backup', {
    skip: slow,
  }, async () => {
    const idOf = async (file: string, cluster: string, ...more: string[]) => {
      const flags = [`--name=n1`, `--data=${newPath()}`, `--cluster=${cluster}`, '--json'];
      const { out, err } = await runDkvs(['restore', file, ...flags, ...TOKEN, ...more]);
      assert.equal(err, '');
      return JSON.parse(out).clusterId as string;
    };
    const first = await idOf(backup, CLUSTER);
    assert.equal(await idOf(backup, CLUSTER), first);
    const other = fileOf(backupOf(pairs, { id: 4712, blockBytes: BLOCK_BYTES }));
    const ids = [
      first,
      await idOf(backup, CLUSTER, '--token=again'),
      await idOf(backup, CLUSTER.replace('10.0.0.3', '10.0.0.4')),
      await idOf(other, CLUSTER),
      await idOf(backup, CLUSTER, '--above=41'),
      // What the released build derives. It doesn't raise the revision, so its members have another
      // state.
      '5cbdbfb2d5e4481141c4ddb69e1c9c44',
    ];
    assert.equal(new Set(ids).size, 6);
  });

  it('continues above the revisions of an earlier restore', async () => {
    const restore = async (...flags: string[]) => {
      const { out, err } = await runDkvs([
        'restore',
        backup,
        `--data=${newPath()}`,
        '--name=n1',
        `--cluster=${CLUSTER}`,
        '--token=t',
        '--json',
        ...flags,
      ]);
      return out === '' ? err : JSON.parse(out).continuesFrom;
    };
    assert.equal(await restore('--above=39'), 40 + RAISE, 'the backup has more');
    assert.equal(await restore(`--above=${RAISE + 77}`), 77 + 2 * RAISE);
    assert.match(await restore('--above=high'), /--above must be a whole number/);
  });

  it('creates directories that can be backed up and restored again', async () => {
    const [data, file] = [newPath(), newPath()];
    assert.equal((await runDkvs(['restore', backup, `--data=${data}`])).code, 0);
    const made = await runDkvs(['backup', file, `--data=${data}`, '--json']);
    assert.equal(made.code, 0, made.err);
    const { revision } = JSON.parse(made.out);
    assert.ok(revision > 40 + RAISE);
    const again = await runDkvs(['restore', file, `--data=${newPath()}`, '--json']);
    assert.ok(JSON.parse(again.out).continuesFrom > revision);
    const exported = await runDkvs(['export', `--data=${data}`]);
    assert.equal(exported.out, (await runDkvs(['export', `--from=${backup}`])).out);
  });

  it('creates the directories of a local cluster, with a new cluster id each time', async () => {
    const ids = new Set<string>();
    for (const nodes of [3, 5]) {
      const data = newPath();
      const { out, err } = await runDkvs(['restore', backup, `--data=${data}`, `--nodes=${nodes}`]);
      assert.match(
        out,
        /^restored n1, n2, n3.* of the new cluster [0-9a-f]{32}: 40 keys, revision 40\n/,
        err,
      );
      assert.match(
        out,
        new RegExp(`start them: dkvs cluster --data ${data}${nodes === 5 ? ' --nodes 5' : '\n'}`),
      );
      assert.equal(readdirSync(data).length, nodes);
      ids.add(/cluster ([0-9a-f]+)/.exec(out)![1]!);
    }
    assert.equal(ids.size, 2);
  });

  it('writes nothing if the backup is corrupt', async () => {
    const data = newPath();
    const bad = fileOf(flipped(bytes.length - 300));
    const { code, err } = await runDkvs(['restore', bad, `--data=${data}`]);
    assert.equal(code, 1);
    assert.match(err, /is not an intact backup: block \d+ is corrupt/);
    assert.equal(existsSync(data), false);
  });

  it('never changes a directory that contains files', async () => {
    const data = newPath();
    mkdirSync(join(data, 'n2'), { recursive: true });
    writeFileSync(join(data, 'n2', 'precious'), 'x');
    for (const flags of [
      ['--data', join(data, 'n2'), '--name=n2', `--cluster=${CLUSTER}`, ...TOKEN],
      ['--data', data],
    ]) {
      const { code, err } = await runDkvs(['restore', backup, ...flags]);
      assert.equal(code, 2);
      assert.match(err, /is not empty: it contains (precious|n2)/);
    }
    assert.deepEqual(readdirSync(data), ['n2']);
    const empty = newPath();
    mkdirSync(empty);
    const made = await runDkvs([
      'restore',
      backup,
      '--data',
      empty,
      '--name=n2',
      `--cluster=${CLUSTER}`,
      ...TOKEN,
    ]);
    assert.equal(made.code, 0, made.err);
    assert.equal(statSync(join(empty, 'state.0')).size, 4096);
    const again = await runDkvs([
      'restore',
      backup,
      '--data',
      empty,
      '--name=n2',
      `--cluster=${CLUSTER}`,
      ...TOKEN,
    ]);
    assert.equal(again.code, 2);
  });

  it('accepts a new volume, and leaves its subdirectories alone', async () => {
    const volume = newPath();
    for (const name of ['lost+found', '.snapshot']) {
      mkdirSync(join(volume, name), { recursive: true });
      writeFileSync(join(volume, name, 'x'), 'x');
    }
    const flags = ['--data', volume, '--name=n2', `--cluster=${CLUSTER}`, ...TOKEN];
    const { code, err } = await runDkvs(['restore', backup, ...flags]);
    assert.equal(code, 0, err);
    assert.equal(readdirSync(join(volume, 'lost+found')).length, 1);
    const shared = newPath();
    mkdirSync(join(shared, 'lost+found'), { recursive: true });
    assert.equal((await runDkvs(['restore', backup, '--data', shared])).code, 0);
    const again = await runDkvs(['restore', backup, '--data', shared, '--nodes=1']);
    assert.equal(again.code, 2);
    const inside = await runDkvs(['restore', backup, '--data', join(shared, 'n1')]);
    assert.match(inside.err, /n1 is the data directory of a member/);
  });

  it('names the missing argument', async () => {
    const refused = async (...flags: string[]) => {
      const { code, err } = await runDkvs(['restore', ...flags]);
      assert.equal(code, 2);
      return err;
    };
    assert.match(await refused(), /name one backup/);
    assert.match(await refused(backup), /--data is missing/);
    assert.match(await refused(backup, '--data=x', '--name=n1'), /--name needs --cluster/);
    assert.match(await refused(backup, '--data=x', `--cluster=${CLUSTER}`), /--name is missing/);
    const unknown = await refused(backup, '--data=x', '--name=n9', `--cluster=${CLUSTER}`);
    assert.match(unknown, /no member of --cluster is named n9\n {2}choose one of n1, n2, n3/);
  });
});
