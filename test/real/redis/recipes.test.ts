import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { freePorts } from '../../cli/ports.ts';
import { fetchWhole, unanswered, type WholeResponse } from '../../fetch-whole.ts';
import { page } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { until, untilWhile } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { DKVS, Program } from '../program.ts';

// Runs docs/building/recipes.md. Only the ports differ from those on the page.

interface Running {
  readonly child: ChildProcess;
  /** Resolves when no process has the program's standard output any more. */
  readonly closed: Promise<unknown>;
}

describe('the recipes', {
  skip: process.platform === 'win32',
  concurrency: true,
}, () => {
  /** Inside the package, where programs find its development dependencies. */
  const directory = join(ROOT, 'build', `recipes-${process.pid}`);
  const file = (name: string) => join(directory, name);
  const running: Running[] = [];
  let cluster: Cluster;
  let webPort: number;
  let env: NodeJS.ProcessEnv;
  /** The lines of shell on the page, without files. */
  let commands: readonly string[];

  before(async () => {
    cluster = await Cluster.start();
    webPort = await freePorts(4);
    mkdirSync(directory);
    symlinkSync(DKVS[1], file('dkvs'));
    env = {
      ...process.env,
      PATH: directory + delimiter + process.env['PATH'],
      ...cluster.environment,
    };
    const blocks = page('docs/building/recipes.md').blocks.map(({ lines }) => lines);
    for (const lines of blocks) {
      const name = /^(?:\/\/|#) (\w+\.\w+)$/.exec(lines[0]!)?.[1];
      if (name !== undefined) writeFileSync(file(name), lines.map(withPorts).join('\n'));
    }
    commands = blocks.filter(([first]) => !/^(\/\/|#) /.test(first!)).flat();
  });
  after(async () => {
    await Promise.all(running.map(stop));
    await cluster.close();
    rmSync(directory, { recursive: true, force: true });
  });

  function withPorts(line: string): string {
    return line.replace(/\b808([01])\b/, (_, server) => String(webPort + Number(server)));
  }

  function start(program: string, ...args: string[]): Running {
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    const child = spawn(program, args, { cwd: directory, env, stdio: [...stdio], detached: true });
    child.stdout!.resume();
    const started = { child, closed: once(child, 'close') };
    running.push(started);
    return started;
  }

  /** Stops a program and what it started, and waits for all of them: a lock needs the cluster until
   *  it is released. */
  async function stop({ child, closed }: Running): Promise<void> {
    const { pid, exitCode, signalCode } = child;
    if (exitCode === null && signalCode === null) process.kill(-pid!, 'SIGTERM');
    await closed;
  }

  const shell = (script: string, more: NodeJS.ProcessEnv = {}): string =>
    execFileSync('sh', ['-c', script], {
      cwd: directory,
      env: { ...env, ...more },
      encoding: 'utf8',
    });

  const commandWith = (word: string) => commands.find((line) => line.includes(word))!;

  /** Waits until the server, which was started last, answers. With a `body`, it sends that. */
  function ask(server: 0 | 1 | 2 | 3, cookie = '', body?: string): Promise<WholeResponse> {
    const request = {
      headers: { cookie },
      ...(body === undefined ? {} : { method: 'POST', body }),
    };
    return untilWhile(
      running.at(-1)!.closed,
      () => fetchWhole(`http://127.0.0.1:${webPort + server}`, request).catch(unanswered),
      () => 'the web server',
    );
  }

  it('keep sessions', async () => {
    const server = start(process.execPath, 'sessions.mjs');
    const first = await ask(0);
    assert.equal(first.text, 'visit 1\n');
    const cookie = first.headers.get('set-cookie')!.split(';')[0]!;
    assert.equal((await ask(0, cookie)).text, 'visit 2\n');
    await stop(server);
  });

  it('cache values', () => {
    assert.equal(shell('node cache.mjs'), 'looking up tea\n42\n42\n');
  });

  it('refuse the writes of an earlier holder', { skip: missingTool('sqlite3') }, () => {
    const written = () => shell("sqlite3 reports.db 'SELECT token, body FROM reports'");
    shell(commandWith('nightly'));
    const first = written();
    shell('sh report.sh', { DKVS_LOCK_TOKEN: '1' });
    assert.equal(written(), first);
    shell(commandWith('nightly'));
    assert.ok(Number.parseInt(written(), 10) > Number.parseInt(first, 10));
  });

  it('elect another leader when one stops', async () => {
    writeFileSync(file('leaders'), '');
    writeFileSync(file('scheduler'), '#!/bin/sh\necho $MACHINE >> leaders\nexec sleep 60\n', {
      mode: 0o755,
    });
    const machines = ['a', 'b'].map((name) => {
      return start('sh', '-c', `MACHINE=${name}; export MACHINE; ${commandWith('scheduler')}`);
    });
    const leaders = (count: number) =>
      until(
        () => {
          const names = readFileSync(file('leaders'), 'utf8').split('\n').slice(0, -1);
          return names.length === count ? names : null;
        },
        () => `${count} leaders`,
      );
    const [first] = await leaders(1);
    await stop(machines[first === 'a' ? 0 : 1]!);
    assert.deepEqual(await leaders(2), [first, first === 'a' ? 'b' : 'a']);
    await stop(machines[first === 'a' ? 1 : 0]!);
  });

  it('know who is alive and who leads, through kills of instances and of the leader', async (t) => {
    const own = await Cluster.start();
    const instances = new Map<string, Program>();
    t.after(async () => {
      await Promise.all([...instances.values()].map((one) => one.end('SIGKILL')));
      await own.close();
    });
    const begin = (name: string) => {
      const options = { cwd: directory, env: { ...env, ...own.environment } };
      instances.set(name, new Program([process.execPath, 'instance.mjs', name, name], options));
    };
    const end = async (name: string, signal: NodeJS.Signals) => {
      const code = await instances.get(name)!.end(signal);
      instances.delete(name);
      return code;
    };
    /** Waits until all instances show the living ones, and the same scheduler. @returns its name */
    const agreed = () =>
      until(
        () => {
          const names = [...instances.keys()].sort();
          const lines = [...instances.values()].map(({ stdout }) => stdout.split('\n').at(-2));
          const isShown = (name: string) =>
            lines.every((line) => line === `instances: ${names.join(' ')}; scheduler: ${name}`);
          return names.find(isShown) ?? null;
        },
        () => `the instances ${[...instances.keys()]}`,
      );
    await using db = connect(own.addresses, { ...own.libraryOptions(), timeout: '2m' });
    // A leader without a value, as an instance of 0.10 is.
    const older = await db.lock('scheduler', { ttl: '10m' });
    for (const name of ['a', 'b', 'c']) begin(name);
    await until(
      () => instances.get('a')!.stdout.includes('a b c; scheduler: undefined'),
      () => 'a scheduler without an address',
    );
    await older.release();
    const first = await agreed();
    await end(first, 'SIGKILL');
    await agreed();
    await own.kill(await own.leader());
    begin(first);
    assert.equal(await end(await agreed(), 'SIGTERM'), 0);
    assert.ok((await db.call<string[]>('KEYS', 'instance:*')).length <= 2);
    await agreed();
  });

  it('run a schedule by a cron expression', async (t) => {
    const db = connect(cluster.addresses, { ...cluster.libraryOptions(), timeout: '2m' });
    t.after(() => db.close());
    // The schedule last ran a week ago, so it makes up for that at once.
    await db.call('HSET', 'digest:schedule', 'done', Date.now() - 7 * 86_400_000);
    const program = start(process.execPath, 'digest.mjs');
    const due = await until(
      () => db.get('digest:latest'),
      () => 'the digest',
    );
    assert.equal(
      new Date(due).toLocaleTimeString('en-GB', { timeZone: 'Europe/Berlin' }),
      '09:00:00',
    );
    await stop(program);
  });

  it('limit the rate of requests', async () => {
    const server = start(process.execPath, 'limiter.mjs');
    const answers: WholeResponse[] = [];
    for (let i = 0; i < 12; i++) answers.push(await ask(1));
    const statuses = answers.map(({ status }) => status);
    assert.deepEqual(statuses, [...Array(10).fill(200), 429, 429]);
    const wait = Number(answers[10]!.headers.get('retry-after'));
    assert.ok(wait >= 1 && wait <= 6, `wait ${wait} s`);
    await stop(server);
  });

  it('send messages between servers', async () => {
    const servers = [2, 3].map((i) => start(process.execPath, 'chat.mjs', String(webPort + i)));
    // biome-ignore lint/style/noRestrictedGlobals: this body never ends, and is cancelled below.
    const listen = () => fetch(`http://127.0.0.1:${webPort + 2}`).catch(unanswered);
    const reader = (await until(listen, () => 'the web server')).body!.getReader();
    await ask(3, '', 'hello');
    const { value } = await reader.read();
    assert.equal(Buffer.from(value!).toString(), 'hello\n');
    await reader.cancel();
    await Promise.all(servers.map(stop));
  });
});
