import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { main } from '../../src/cli/main.ts';
import { slow } from '../amount.ts';
import { backupOf } from '../backup/backup-file.ts';
import { clusterOf, logOf, MemberDirectory } from '../backup/member-directory.ts';
import { DKVS_IN_SHELL, shellWord } from '../real/program.ts';
import { missingFile, missingTool } from '../tools.ts';
import { FakeIo } from './fake-io.ts';
import { runDkvs } from './run-dkvs.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-target-'));
after(() => rmSync(root, { recursive: true, force: true }));

const source = join(root, 'b');
writeFileSync(source, backupOf([['a', 'x']]));
const LINE = '{"key":"a","value":"x"}\n';
const data = new MemberDirectory(1).write(logOf(clusterOf(1), '1:a=x')).saveBelow(root, 'n1');

const exportTo = (file: string, ...flags: string[]) =>
  runDkvs(['export', file, '--from', source, ...flags]);

describe('the file that a backup or an export is written to', () => {
  it('may be a device, which is not replaced', async () => {
    for (const flags of [[], ['--force']]) {
      assert.equal((await exportTo('/dev/null', ...flags)).code, 0);
      assert.ok(lstatSync('/dev/null').isCharacterDevice());
    }
  });

  it('may be a full device, which is an error', { skip: missingFile('/dev/full') }, async () => {
    const full = await exportTo('/dev/full');
    assert.equal(full.code, 1);
    assert.match(full.err, /can't write \/dev\/full: no space left on device/);
  });

  it('may be a FIFO, and waits for its reader', {
    skip: missingTool('mkfifo', 'cat'),
  }, async () => {
    const fifo = join(root, 'fifo');
    execFileSync('mkfifo', [fifo]);
    const exporting = exportTo(fifo, '--force');
    const reader = spawn('cat', [fifo]);
    let read = '';
    reader.stdout.on('data', (chunk) => {
      read += chunk;
    });
    const closed = new Promise((resolve) => reader.on('close', resolve));
    assert.equal((await exporting).code, 0);
    await closed;
    assert.equal(read, LINE);
    assert.ok(lstatSync(fifo).isFIFO());
  });

  it("may be the target of a symbolic link, which isn't replaced", async () => {
    mkdirSync(join(root, 'elsewhere'));
    const [link, file] = [join(root, 'link'), join(root, 'elsewhere', 'lines')];
    symlinkSync('elsewhere/lines', link);
    assert.equal((await exportTo(link)).code, 0, 'to a file that is not there yet');
    assert.equal(readFileSync(file, 'utf8'), LINE);
    const again = await exportTo(link);
    assert.equal(again.code, 2);
    assert.match(again.err, /elsewhere\/lines already exists/);
    writeFileSync(file, 'old');
    assert.equal((await exportTo(link, '--force')).code, 0);
    assert.equal(readFileSync(file, 'utf8'), LINE);
    assert.ok(lstatSync(link).isSymbolicLink());
    symlinkSync('loop', join(root, 'loop'));
    assert.match((await exportTo(join(root, 'loop'))).err, /a symbolic link to itself/);
    assert.match((await exportTo(root)).err, /is a directory/);
  });

  it('may be an inherited descriptor', { skip: slow || missingTool('bash', 'cat') }, async () => {
    const run = async (script: string) => {
      const child = spawn('bash', ['-c', `${DKVS_IN_SHELL}; ${script}`], { cwd: root });
      let err = '';
      child.stderr.on('data', (chunk) => {
        err += chunk;
      });
      const code = await new Promise((resolve) => child.on('close', resolve));
      return { code, err };
    };
    const script = `dkvs backup /dev/stdout --data ${shellWord(data)} | cat > out1 && echo before > out2 &&
      dkvs export /dev/fd/3 --data ${shellWord(data)} 3>> out2`;
    const { code, err } = await run(script);
    assert.equal(code, 0, err);
    const verified = new FakeIo();
    assert.equal(await main(['snapshot', 'verify', join(root, 'out1')], verified), 0);
    assert.equal(readFileSync(join(root, 'out2'), 'utf8'), `before\n${LINE}`);
    // These descriptors belong to Node.js, which would crash after a write to some of them.
    const closed = await run(`dkvs export /dev/fd/7 --data ${shellWord(data)}`);
    assert.deepEqual(closed, { code: 2, err: 'dkvs: /dev/fd/7 is not open\n' });
  });
});
