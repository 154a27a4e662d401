import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { slow } from '../../amount.ts';
import { DKVS, Program, shellWord } from '../../real/program.ts';
import { missingFile, missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { FakeServer } from '../fake-server.ts';
import { answerOf, newKv } from '../test-machine-server.ts';

/** Starts a child, an orphan, a child without the environment, and an orphan in a session of its own. */
const FAMILY = `
sleep 600 & echo $! > pids
(sleep 600 & echo $! >> pids)
env -i sleep 600 & echo $! >> pids
(setsid sleep 600 & echo $! >> pids)
echo $$ >> pids; echo $PPID > holder.new; mv holder.new holder
`;

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}

/** Runs `dkvs lock` from a script, which goes on afterwards with a process of its own. */
async function holding(t: TestContext, hasTerminal: boolean, end = 'wait') {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-lock-'));
  const kv = newKv();
  const server = await FakeServer.listen(answerOf(kv));
  const read = (name: string) => readFileSync(join(folder, name), 'utf8').trim();
  const written = (name: string) =>
    until(
      () => existsSync(join(folder, name)) && read(name) !== '',
      () => `the file ${name}: ${program.stdout}${program.stderr}`,
    );
  writeFileSync(join(folder, 'job'), FAMILY + end);
  const lock = [
    ...DKVS,
    'lock',
    'job',
    '--ttl=30s',
    '--timeout=120s',
    `--connect=${server.address}`,
  ];
  const script = `sleep 600 & echo $! > other; ${lock.map(shellWord).join(' ')} -- sh job; echo $? > code; wait`;
  const program: Program = new Program(
    hasTerminal ? ['script', '-qec', script, '/dev/null'] : ['sh', '-c', script],
    { cwd: folder, detached: true, env: { ...process.env, SHELL: '/bin/sh' } },
  );
  await written('holder');
  const family = read('pids').split('\n').map(Number);
  const other = Number(read('other'));
  t.after(async () => {
    for (const pid of [...family, other].filter(isRunning)) process.kill(pid, 'SIGKILL');
    await program.ended();
    await server.close();
  });
  const exitCode = () => written('code').then(() => Number(read('code')));
  const familyEnds = async () => {
    await until(
      () => !family.some(isRunning),
      () => `the end of ${family.filter(isRunning)}`,
    );
    assert.ok(isRunning(other), "the caller's other process is left alone");
  };
  return { exitCode, family, familyEnds, holder: Number(read('holder')), kv };
}

for (const hasTerminal of [false, true]) {
  describe(`all processes of a command under a lock, ${hasTerminal ? 'in' : 'without'} a terminal`, {
    skip: slow || missingFile('/proc/self/stat') || missingTool('setsid') || missingTool('script'),
    concurrency: true,
  }, () => {
    it('end if dkvs gets SIGKILL', async (t) => {
      const { family, familyEnds, holder } = await holding(t, hasTerminal);
      assert.deepEqual(family.map(isRunning), [true, true, true, true, true]);
      process.kill(holder, 'SIGKILL');
      await familyEnds();
    });

    it('end before dkvs does if the lock is lost', async (t) => {
      const { exitCode, family, familyEnds, kv } = await holding(t, hasTerminal);
      kv.run('SET job another');
      assert.equal(await exitCode(), 125);
      assert.deepEqual(family.filter(isRunning), []);
      await familyEnds();
    });

    it('run on if the command has left them and ended by itself', async (t) => {
      const { exitCode, family } = await holding(t, hasTerminal, 'exit 3');
      assert.equal(await exitCode(), 3);
      assert.deepEqual(family.map(isRunning), [true, true, true, true, false]);
    });
  });
}
