import assert from 'node:assert/strict';
import { watchJournal } from './inspect-units.ts';
import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

/**
 * Restarts the gateway while new connections arrive, and an idle one has forgotten UNWATCH.
 * The machine needs the files of `installPrograms`.
 */
export async function restartWithVisitors(app: Machine): Promise<void> {
  const redis = 'redis-cli -u "$REDIS_URL" --no-auth-warning';
  await app.run(`${redis} del visits guarded`);
  const logs = await watchJournal(app, 'dkvs-gateway');
  const visitor = app.start('node visitor.mjs');
  const visits = (outcome: string) =>
    [...visitor.stdout.matchAll(new RegExp(`^${outcome} (\\d+) (\\d+)$`, 'gm'))].map(
      ([, n, ms]) => ({ n: n!, ms: Number(ms) }),
    );
  const continues = async () => {
    const { length } = visits('served');
    await untilSlowly(
      () => visits('served').length > length + 20,
      () => 'visitors',
    );
  };
  const watcher = app.start(redis);
  watcher.process.stdin!.write('watch guarded\n');
  await watcher.prints(/^OK$/m);
  await continues();

  await app.run('systemctl restart dkvs-gateway');
  const stop = await logs(/^.*"message":"Stopping[\s\S]*?^Started /m);
  assert.doesNotMatch(stop, /Failed with result/, 'the exit code');
  await continues();
  visitor.process.stdin!.end();
  assert.equal(await visitor.ended(), 0, visitor.output);
  watcher.process.stdin!.end();
  await watcher.ended();

  const [beganMs, endedMs] = stop.match(/(?<="time":")[^"]+(?=.*"Stop)/g)!.map(Date.parse);
  const served = visits('served');
  const waitMs = Math.max(...served.map(({ ms }) => ms));
  console.log(
    `  the stop took ${endedMs! - beganMs!} ms; new connections: ${served.length} served within ${waitMs} ms,`,
    `${visits('closed').length} closed, ${visits('refused').length} refused`,
  );
  assert.deepEqual(visits('refused'), []);
  // The old gateway may close a connection that it has accepted, but then without applying its write.
  const applied = (await app.run(`${redis} lrange visits 0 -1`)).trim().split('\n');
  assert.deepEqual(applied.sort(), served.map(({ n }) => n).sort());
}
