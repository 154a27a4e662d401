import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { decodeSlot, SLOT_NAMES } from '../../../src/storage/state/hard-state.ts';
import { FILE_SYSTEMS, Guest, missingGuest } from './guest.ts';
import { lossesIn } from './losses.ts';

// The drive fails or fills up, and the node restarts without a reboot, so with the same page cache.

installNodeNative();

const MIB = 1024 * 1024;
const isSlot = (data: Buffer) => typeof decodeSlot(data) === 'object';

for (const type of FILE_SYSTEMS) {
  describe(`on ${type}, nothing acknowledged is lost`, { skip: missingGuest() }, () => {
    let guest: Guest;
    after(() => guest?.close());

    /** Fails the first write that matches during the command, and waits for the node to exit. */
    async function failOneWrite(matches: (data: Buffer) => boolean, command: string) {
      let hasFailed = false;
      guest.drive.fails = (data) => !hasFailed && (hasFailed = matches(data));
      await guest.run(`${command}; await has_ended`, 'grep -q EIO /tmp/log');
      assert.ok(hasFailed);
    }

    /** After the steps, the node must take more writes, and have all writes without the page cache. */
    const survives = (title: string, steps: () => Promise<unknown>) =>
      it(`${title} (${type})`, async () => {
        guest ??= await Guest.boot(type);
        await guest.reset();
        await steps();
        await guest.run('count 20', 'stop', 'umount /data');
        const acknowledged = guest.acknowledged();
        assert.ok(acknowledged['count']! >= 20);
        const data = join(await guest.exportFiles(), 'n1');
        for (const name of SLOT_NAMES)
          assert.ok(isSlot(readFileSync(join(data, name))), `${name} isn't on the disk`);
        assert.deepEqual(await lossesIn(data, guest.port, acknowledged), []);
      });

    survives('if the first write of the spare segment fails', async () => {
      // The first 16 MiB are the first segment.
      let bytes = 0;
      const isOfSpare = (data: Buffer) =>
        (bytes += data.length) > 18 * MIB && data.length > 65_536 && !data.some(Boolean);
      await failOneWrite(isOfSpare, 'start');
      await guest.run('grep -q wal-next /tmp/log', 'serve', 'put 1 27');
    });

    survives('if the first write of the second slot fails', async () => {
      let slots = 0;
      await failOneWrite((data) => isSlot(data) && ++slots === 2, 'start');
      await guest.run('serve');
    });

    survives('if a write of the log fails, and then one of a snapshot', async () => {
      const hasValue = (data: Buffer) => data.includes('large value');
      await guest.run('serve', 'put 1 1');
      await failOneWrite(hasValue, 'put 2 2');
      await guest.run('serve', 'put 3 3', 'count 20');
      await failOneWrite(hasValue, 'ask backup begin');
      await guest.run('grep -q snapshot-next /tmp/log', 'serve', 'ask backup begin');
    });

    survives('if all writes fail for a while', async () => {
      await guest.run('serve', 'put 1 1');
      guest.drive.fails = () => true;
      await guest.run('! put 2 2', 'await has_ended');
      guest.drive.fails = () => false;
      // A file system whose journal has failed must be mounted again.
      await guest.run('serve || { umount /data && attach && serve; }');
    });

    survives('if the node restarts on a full disk', async () => {
      // On ext4, root also fills its reserve, so space that the node frees doesn't come back.
      const serve = 'serve -r /tmp/user.cjs';
      const restart = async (slack: string) => {
        // Without any space, XFS can't create the lock's files. The node must say so, and need little.
        const withSlack = `grep -q 'The disk is full' /tmp/log && : > /data/${slack} && ${serve}`;
        await guest.run('fill_disk', type === 'xfs' ? `${serve} || { ${withSlack}; }` : serve);
      };
      await guest.run('echo "process.setgid(99); process.setuid(99)" > /tmp/user.cjs');
      await guest.run('fallocate -l 1M /data/slack1', 'fallocate -l 1M /data/slack2');
      await guest.run('chmod 777 /data', serve, 'put 1 2', 'ask mset a 1 b 2');
      await guest.run('await has_spare', 'sleep 1', 'crash');
      await restart('slack1');
      assert.equal(await guest.run('sleep 2; ask del a'), '1');
      await guest.run('has_spare', 'crash');
      // Without its seal, as older versions leave it, the spare segment must be created anew.
      await guest.run('dd if=/dev/zero of=/data/n1/wal-next count=1 conv=notrunc');
      await restart('slack2');
      assert.equal(await guest.run('sleep 2; ask get b'), '2');
      await guest.run('rm /data/other*', 'sync', 'await put 3 3');
    });
  });
}
