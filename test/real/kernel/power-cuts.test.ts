import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { setting } from '../../amount.ts';
import { DKVS, Program } from '../program.ts';
import type { DriveEvent } from './drive.ts';
import { FILE_SYSTEMS, Guest, missingGuest } from './guest.ts';
import { lossesIn } from './losses.ts';

// The drive records a node's life. Then it goes back to power cuts in that record, the latest first. The
// guest's kernel recovers the file system each time, and a node starts on its files.

const CUTS_PER_PHASE = setting('DKVS_KERNEL_CUTS', 8);

const PHASES: Readonly<Record<string, readonly string[]>> = {
  'the first start': ['serve', 'count 3', 'count -1 &'],
  'writes into a second segment': ['put 1 20'],
  'a backup': [
    'saved=$(ask get count)',
    'dkvs backup /data/backup --connect 127.0.0.1:$PORT --timeout 60s > /tmp/out 2>&1',
    'echo ACK backup $saved',
  ],
  'compaction and the stop': [
    'put 21 22',
    'ask backup begin > /tmp/out',
    'await test ! -e /data/n1/wal-0000000001',
    'stop; wait',
  ],
  'a restore': [
    'dkvs restore /data/backup --name n1 --cluster n1=127.0.0.1:$PORT --data /data/new/n1 > /tmp/out',
    'echo ACK restore $saved',
  ],
};

/** Draws flushes to cut the power the latest first. Those near a changed name are preferred. */
function drawCuts(events: readonly DriveEvent[], from: number, random: Prng): number[] {
  const names = ['wal-', 'snapshot-', 'state.', '.part'];
  const flushes: { at: number; rank: number }[] = [];
  let preferred = 0;
  for (let at = from; at < events.length; at++) {
    const event = events[at]!;
    if (event.kind === 'flush')
      flushes.push({ at, rank: random.float() / (preferred-- > 0 ? 8 : 1) });
    else if (names.some((name) => event.data.includes(name))) preferred = 3;
  }
  const drawn = flushes.sort((a, b) => a.rank - b.rank).slice(0, CUTS_PER_PHASE);
  assert.ok(drawn.length > 0, 'the drive got no flush');
  return drawn.map(({ at }) => at).sort((a, b) => b - a);
}

for (const type of FILE_SYSTEMS) {
  describe(`power cuts on ${type}`, { skip: missingGuest() }, () => {
    const random = new Prng(1);
    let guest: Guest;
    after(() => guest?.close());

    async function lossesAfterCut(events: number): Promise<string[]> {
      const { backup, restore, ...keys } = guest.acknowledged(events);
      guest.drive.cutPower(events, random);
      const folder = await guest.exportFiles();
      const losses = await lossesIn(join(folder, 'n1'), guest.port, keys);
      const [file, restored] = [join(folder, 'backup'), join(folder, 'new/n1')];
      if (backup !== undefined || existsSync(file)) {
        const verify = new Program([...DKVS, 'snapshot', 'verify', file]);
        if ((await verify.ended()) !== 0) losses.push(verify.output);
      }
      const isBegun =
        existsSync(restored) && readdirSync(restored).some((name) => !name.startsWith('lock'));
      if (restore === undefined && !isBegun) return losses;
      const more = await lossesIn(restored, guest.port, { count: backup! });
      const isUnfinished = restore === undefined && /^the node refuses.*restore/s.test(more.join());
      return isUnfinished ? losses : [...losses, ...more];
    }

    it(`the control, a node without syncs, loses writes (${type})`, async () => {
      guest ??= await Guest.boot(type);
      await guest.reset();
      const withoutSyncs = 'require("fs").fdatasync = (_, done) => setImmediate(done, null)';
      await guest.run(`echo '${withoutSyncs}' > /tmp/control.cjs`, 'serve -r /tmp/control.cjs');
      await guest.run('count 1', 'sync', 'count 5');
      const events = guest.drive.events.length;
      await guest.run('crash', 'umount /data');
      assert.match(
        (await lossesAfterCut(events)).join(),
        /^count is [1-5], but 6 was acknowledged$/,
      );
    });

    it(`a node loses nothing that was acknowledged (${type})`, async (t) => {
      guest ??= await Guest.boot(type);
      await guest.reset();
      const { events } = guest.drive;
      const cuts: [when: string, events: number[]][] = [];
      for (const [phase, commands] of Object.entries(PHASES)) {
        const from = events.length;
        await guest.run(...commands);
        cuts.unshift([`during ${phase}`, drawCuts(events, from, random)]);
      }
      cuts.unshift(['after the restore', [events.length]]);
      await guest.run('umount /data');
      assert.ok(guest.acknowledged()['restore']! > 3, 'the counter has not run');
      for (const [when, counts] of cuts) {
        await t.test(`${when} (${type})`, async () => {
          for (const count of counts) assert.deepEqual(await lossesAfterCut(count), []);
        });
      }
    });
  });
}
