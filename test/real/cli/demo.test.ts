import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { dkvsProgram } from '../../../src/nodejs/package-root.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { freePorts } from '../../cli/ports.ts';
import { page } from '../../structure/documents.ts';
import { until, untilWhile } from '../../until.ts';

const directoryOf = (io: FakeIo) => /^The data is in (\S+) /m.exec(io.stdout.text)![1]!;

/** Processes with this directory in their command line, which the demo should have ended. */
function processesOf(directory: string): readonly string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'latin1').includes(directory);
      } catch {
        return false;
      }
    });
}

describe('dkvs demo', () => {
  it('runs to its end, loses no write, and leaves no process or file', async (t) => {
    // What people set for their own cluster must not reach the commands of the demo.
    const own = { DKVS_USER: 'app', DKVS_PASSWORD: 'pw', DKVS_JSON: 'true' };
    Object.assign(process.env, own);
    t.after(() => {
      for (const name of Object.keys(own)) delete process.env[name];
    });
    const io = new FakeIo();
    const port = await freePorts(3);
    const code = await main(['demo', '--fast', `--port=${port}`], io);
    const { text } = io.stdout;
    assert.equal(code, 0, text + io.stderr.text);
    assert.match(
      text,
      /\nVERDICT {2}No write was lost: the cluster has all \d{2,} acknowledged writes\./,
    );
    assert.doesNotMatch(text, /FAILED/);
    assert.ok(!text.includes('\x1b'), 'no colours without a terminal');
    assert.match(text, /← "-REDIRECT 127\.0\.0\.1:\d+\\r\\n"/);
    assert.match(text, /kill -9 n\d, the leader, with [1-8] writes in flight/);
    assert.match(text, /← "-UNKNOWN .*\\r\\n"/);
    assert.match(text, /← "-CLUSTERDOWN .*nothing was applied\\r\\n"/);
    assert.match(text, /truncated 1024 bytes/);
    assert.match(text, /three logs: \d+ entries, byte for byte the same/);
    const withoutNumbers = (lines: string) => lines.trim().replaceAll(/\d+/g, '0');
    const quoted = page('README.md').blocks.findLast(({ language }) => language === 'text')!;
    for (const line of quoted.lines)
      assert.ok(withoutNumbers(text).includes(withoutNumbers(line)), line);
    assert.equal(io.listeners, 0);
    assert.equal(existsSync(directoryOf(io)), false);
    assert.deepEqual(processesOf(directoryOf(io)), []);
  });

  it('fails at the partition if the nodes serve stale reads', async (t) => {
    process.env['DKVS_READS'] = 'stale';
    t.after(() => delete process.env['DKVS_READS']);
    const io = new FakeIo();
    const code = await main(['demo', '--fast', `--port=${await freePorts(3)}`], io);
    rmSync(directoryOf(io), { recursive: true, force: true });
    assert.match(
      io.stdout.text,
      /← "\$3\\r\\nold\\r\\n"\n.*FAILED: the old leader serves no stale data\n.*DKVS_READS/,
    );
    assert.equal(code, 1);
  });

  it('leaves no process if its terminal closes while a node is frozen', async (t) => {
    const args = [dkvsProgram, 'demo', '--fast', `--port=${await freePorts(3)}`];
    const demo = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let text = '';
    demo.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
      if (text.includes('and pauses')) demo.kill('SIGHUP');
    });
    const [, signal] = await once(demo, 'close');
    const directory = /^The data is in (\S+) /m.exec(text)![1]!;
    t.after(() => {
      for (const pid of processesOf(directory)) process.kill(Number(pid), 'SIGKILL');
      rmSync(directory, { recursive: true, force: true });
    });
    assert.equal(signal, 'SIGHUP', text);
    await until(
      () => processesOf(directory).length === 0,
      () => `the end of the processes ${processesOf(directory).join(', ')}`,
    );
  });

  it('ends on Ctrl-C, and leaves no process or file', async () => {
    const io = new FakeIo();
    const port = await freePorts(3);
    const code = main(['demo', '--fast', `--port=${port}`], io);
    await untilWhile(
      code,
      () => io.stdout.text.includes('8 clients write'),
      () => io.stdout.text,
    );
    assert.equal(processesOf(directoryOf(io)).length, 3);
    io.signal('SIGINT');
    assert.equal(await code, 1);
    assert.match(io.stderr.text, /interrupted/);
    assert.equal(existsSync(directoryOf(io)), false);
    assert.deepEqual(processesOf(directoryOf(io)), []);
  });
});
