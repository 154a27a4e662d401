import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { NodeDisk } from '../../../src/nodejs/files/disk.ts';
import { createBeacon } from '../../../src/nodejs/lock/beacon.ts';

const SERVICE = 4711;

function directoryOfService(t: TestContext): string {
  const directory = fs.mkdtempSync(join(tmpdir(), 'dkvs-owner-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  fs.chownSync(directory, SERVICE, SERVICE);
  return directory;
}

function create(directory: string, name: string): void {
  const disk = new NodeDisk(directory);
  disk.create(name).close();
  disk.close();
}

describe("root in another user's directory", { skip: process.geteuid?.() !== 0 }, () => {
  it('gives new files and the socket of its lock to that user', (t) => {
    const directory = directoryOfService(t);
    create(directory, 'log');
    const beacon = createBeacon(directory, 1);
    const found = ['log', beacon.name].map((name) => fs.lstatSync(join(directory, name)));
    beacon.remove();
    for (const { uid, gid } of found) assert.deepEqual([uid, gid], [SERVICE, SERVICE]);
    assert.equal(found[0]!.mode & 0o777, 0o600);
  });

  it("doesn't give away a file that a link leads to", (t) => {
    const directory = directoryOfService(t);
    fs.writeFileSync(join(directory, 'of-root'), '');
    fs.symlinkSync('of-root', join(directory, 'log'));
    create(directory, 'log');
    assert.equal(fs.statSync(join(directory, 'of-root')).uid, 0);
  });
});
