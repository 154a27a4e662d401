import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { commandTable } from '../../../src/cli/commands.ts';
import { main } from '../../../src/cli/main.ts';
import { slow } from '../../amount.ts';
import { backupOf } from '../../backup/backup-file.ts';
import { clusterOf, logOf, MemberDirectory } from '../../backup/member-directory.ts';
import { DKVS, Program } from '../../real/program.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

const startedIn = process.cwd();
const programs: Program[] = [];
let root: string;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'dkvs-written-'));
  process.chdir(root);
  fs.writeFileSync('b', backupWith('x'));
});
afterEach(async () => {
  for (const program of programs.splice(0)) {
    program.process.kill('SIGKILL');
    await program.closed;
  }
  process.chdir(startedIn);
  fs.rmSync(root, { recursive: true });
});

const backupWith = (value: string): Uint8Array => backupOf([['a', value]]);
const lineWith = (value: string): string => `{"key":"a","value":"${value}"}\n`;
const names = (directory = '.'): string[] => fs.readdirSync(directory).sort();
const fragments = (): string[] => names().filter((name) => name.endsWith('.part'));

/** Starts an export, which has begun its file and waits for a backup on its standard input. */
async function waitingExport(...argv: string[]): Promise<Program> {
  const identity = (name: string) => {
    const stats = fs.statSync(name, { throwIfNoEntry: false });
    return `${name} ${stats?.ino}`;
  };
  const before = fragments().map(identity);
  const program = new Program([...DKVS, 'export', '--from=-', ...argv]);
  programs.push(program);
  await until(
    () => fragments().some((name) => !before.includes(identity(name))),
    () => `a new fragment: ${program.output}`,
  );
  return program;
}

async function finish(program: Program, value: string): Promise<number | null> {
  program.process.stdin!.end(backupWith(value));
  await program.closed;
  return program.code;
}

async function kill(program: Program, signal: NodeJS.Signals): Promise<void> {
  program.process.kill(signal);
  await program.closed;
}

describe('runs that write the same file', () => {
  it('publish only what they wrote themselves', { skip: slow }, async () => {
    const first = await waitingExport('f', '--force');
    const second = await waitingExport('f', '--force');
    const killed = await waitingExport('f', '--force');
    await kill(killed, 'SIGKILL');
    assert.equal(await finish(first, 'first'), 0, first.output);
    assert.equal(fs.readFileSync('f', 'utf8'), lineWith('first'));
    assert.equal(await finish(second, 'second'), 0, second.output);
    assert.equal(fs.readFileSync('f', 'utf8'), lineWith('second'));
  });

  it("don't start, or replace a file that has appeared meanwhile, without --force", {
    skip: slow,
  }, async () => {
    const first = await waitingExport('f');
    const second = await runDkvs(['export', 'f', '--from=b']);
    assert.equal(second.code, 2);
    assert.match(second.err, /\.part exists: another run is writing it/);
    fs.writeFileSync('f', 'precious');
    assert.equal(await finish(first, 'x'), 2);
    assert.deepEqual([fs.readFileSync('f', 'utf8'), fragments()], ['precious', []]);
  });
});

describe('the fragment of a file', () => {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    it(`is removed at ${signal}, which still ends the process`, { skip: slow }, async () => {
      const program = await waitingExport('f');
      await kill(program, signal);
      assert.deepEqual([program.process.signalCode, names()], [signal, ['b']]);
    });
  }

  it('is removed by the next run in its directory if its process was killed', {
    skip: slow,
  }, async () => {
    await kill(await waitingExport('monday'), 'SIGKILL');
    const { code, err } = await runDkvs(['export', 'tuesday', '--from=b']);
    assert.deepEqual([code, names()], [0, ['b', 'tuesday']]);
    assert.match(err, /^removed monday\.\S+\.part, which a killed run had left\n/);
  });

  it('of another machine is reported, and removed after a day without a change', async () => {
    const fragment = 'monday.dkvs-00000000-1-00000000.part';
    for (const name of [fragment, 'download.part']) fs.writeFileSync(name, '');
    const { code, err } = await runDkvs(['export', 'tuesday', '--from=b']);
    assert.equal(code, 0);
    assert.match(err, /^warning: monday\.\S+\.part exists: another run is writing it, or was/);
    const then = new Date(Date.now() - 25 * 3_600_000);
    for (const name of fragments()) fs.utimesSync(name, then, then);
    await runDkvs(['export', 'wednesday', '--from=b']);
    assert.deepEqual(fragments(), ['download.part']);
  });

  it('has a name that fits, however long that of the file is', async () => {
    const { code, err } = await runDkvs(['export', 'ä'.repeat(125), '--from=b']);
    assert.equal(code, 0, err);
  });
});

describe('a restore that does not complete', () => {
  it('removes the members that it has already restored', async () => {
    fs.mkdirSync('d/n2', { recursive: true });
    fs.symlinkSync('nowhere/n3', 'd/n3');
    const { code, err } = await runDkvs(['restore', 'b', '--data=d']);
    assert.match(err, /can't create d\/n3/);
    const left = names('d/n2').filter((name) => !name.startsWith('lock.'));
    assert.deepEqual([code, names('d'), left], [2, ['n2', 'n3'], []]);
    fs.rmSync('d/n3');
    assert.equal((await runDkvs(['restore', 'b', '--data=d'])).code, 0);
  });

  it('removes its directories at a signal', { skip: slow }, async () => {
    // The signal comes when the first member is complete, whatever the speed of the machine.
    const hook = `const fs = require('node:fs'), { mkdirSync } = fs;
      fs.mkdirSync = (path, options) => {
        if (path.endsWith('n2')) process.kill(process.pid, 'SIGTERM');
        return mkdirSync(path, options);
      };
      require('node:module').syncBuiltinESMExports();`;
    fs.writeFileSync('hook.cjs', hook);
    const program = new Program([
      DKVS[0],
      '-r',
      './hook.cjs',
      DKVS[1],
      'restore',
      'b',
      '--data=d/e',
    ]);
    await program.closed;
    assert.deepEqual([program.process.signalCode, names()], ['SIGTERM', ['b', 'hook.cjs']]);
  });
});

describe('certificates', () => {
  const contents = () => names('tls').map((name) => [name, fs.readFileSync(`tls/${name}`, 'utf8')]);

  it('stay as they are while another run writes them', async () => {
    await runDkvs(['certificates', 'tls']);
    fs.writeFileSync('tls/node.pem.dkvs-00000000-1-00000000.part', '');
    const before = contents();
    const { code, err } = await runDkvs(['certificates', 'tls']);
    assert.deepEqual([code, contents()], [1, before]);
    assert.match(err, /another run is writing/);
  });

  it('are not begun if the disk has no room for them', { skip: slow }, async () => {
    const limited = ['sh', '-c', 'ulimit -f 0; exec "$@"', 'sh', ...DKVS] as const;
    const program = new Program([...limited, 'certificates', 'tls']);
    await program.closed;
    assert.deepEqual([program.code, names('tls')], [1, []]);
  });
});

describe('an output that is also an input', () => {
  it('is refused under any name', async () => {
    fs.symlinkSync('b', 'soft');
    fs.linkSync('b', 'hard');
    fs.symlinkSync('.', 'here');
    for (const name of ['b', './b', join(root, 'b'), 'soft', 'hard', 'here/b']) {
      for (const [to, from] of [
        [name, 'b'],
        ['b', name],
      ]) {
        const { code, err } = await runDkvs(['export', to!, `--from=${from}`, '--force']);
        assert.equal(code, 2, `${to} from ${from}`);
        assert.match(err, /is an input of this command/);
      }
    }
    assert.equal((await runDkvs(['snapshot', 'verify', 'b'])).code, 0);
  });

  it('is refused if the shell has opened it', { skip: slow }, async () => {
    for (const words of ['b --force --from - < b', '--from b >> b']) {
      const program = new Program(['sh', '-c', `"$@" export ${words}`, 'sh', ...DKVS]);
      await program.closed;
      assert.equal(program.code, 2, words);
    }
  });

  it('is refused if it holds settings', async () => {
    fs.writeFileSync('c', '{}');
    assert.equal((await runDkvs(['export', 'c', '--from=b', '--config=c', '--force'])).code, 2);
    assert.deepEqual(names(), ['b', 'c']);
  });

  it('is refused if it is a file of a node that is read', async () => {
    fs.mkdirSync('d');
    const data = new MemberDirectory(1).write(logOf(clusterOf(1), '1:a=x')).saveBelow('d', 'n1');
    for (const name of names(data)) {
      const file = join(data, name);
      for (const argv of [
        ['backup', file, '--data=d'],
        ['export', file, '--data', data],
        ['recover', data, '--to', file],
      ]) {
        assert.equal((await runDkvs([...argv, '--force'])).code, 2, argv.join(' '));
      }
    }
    fs.writeFileSync('d/n1/last.backup', '');
    assert.equal((await runDkvs(['backup', 'd/n1/last.backup', '--data=d', '--force'])).code, 0);
  });
});

describe('an empty path', () => {
  it('is a usage error as an argument', async () => {
    for (const argv of [
      ['restore', 'b', '--data', ''],
      ['restore', '', '--data=d'],
      ['export', '', '--from=b'],
      ['backup', '', '--data=d'],
      ['import', '', '--dry-run'],
      ['certificates', ''],
      ['recover', 'd', '', '--to=f'],
      ['snapshot', 'verify', ''],
      ['wal', 'verify', ''],
    ]) {
      const { code, err } = await runDkvs(argv);
      assert.deepEqual([code, names()], [2, ['b']], argv.join(' '));
      assert.match(err, /must name a (file|directory)/);
    }
  });

  it('is a usage error in every flag that it does not switch off', async () => {
    const switchedOff =
      /^(tls-(ca|cert|key)|(admin-)?password-file|(history|old-peer-secret)-file)$/;
    const known = await commandTable.all();
    // No command runs, so that none connects anywhere.
    const idle = known.map((command) => ({ ...command, run: async () => 0 }));
    const table = {
      all: async () => idle,
      find: async (name: string) => idle.find((command) => command.name === name),
    };
    for (const { name, options } of known.filter(({ group }) => group !== 'data')) {
      for (const option of options.filter(({ placeholder }) => /^(FILE|DIR)$/.test(placeholder))) {
        const code = await main([name, `--${option.name}=`], new FakeIo(), table);
        assert.equal(code, switchedOff.test(option.name) ? 0 : 2, `${name} --${option.name}`);
      }
    }
    assert.equal(await main(['watch', ''], new FakeIo(), table), 0);
    const io = new FakeIo();
    io.env['DKVS_DATA'] = '';
    assert.equal(await main(['restore', 'b'], io, table), 2);
    assert.match(io.stderr.text, /DKVS_DATA must name a directory/);
  });
});
