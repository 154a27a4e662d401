import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { after, before, beforeEach, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { TypedLine } from '../../../src/cli/demo/inline-connection.ts';
import { main } from '../../../src/cli/main.ts';
import { runsAll, slow } from '../../amount.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { Terminal } from '../../cli/terminal.ts';
import { World } from '../../replica/world.ts';
import { allPages } from '../../structure/documents.ts';
import { type CommonLanguage, testOf } from '../../structure/examples.ts';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { DKVS, PATIENT, Program } from '../program.ts';

/**
 * Runs the examples of the documentation, each page with an empty cluster, and compares their output.
 * The language of a block decides how it runs (test/README.md).
 */

interface Step {
  readonly typed: string;
  readonly shown: readonly string[];
}

/** Input and the expected output. */
function stepsOf(lines: readonly string[], prompt: RegExp): Step[] {
  const steps: { typed: string; shown: string[] }[] = [];
  for (const line of lines.filter((some) => some !== '')) {
    if (prompt.test(line)) steps.push({ typed: line.replace(prompt, ''), shown: [] });
    else steps.at(-1)!.shown.push(line);
  }
  return steps;
}

/** A page shows the reply to TTL as if no time had passed since the key was written. */
function checkTtl(printed: readonly string[], shown: readonly string[], passedMs: number): void {
  const seconds = Number(/^\(integer\) (\d+)$/.exec(shown.join())![1]);
  const length = Math.round(passedMs / 1000) + 1;
  const possible = Array.from({ length }, (_, passed) => `(integer) ${seconds - passed}`);
  assert.ok(possible.includes(printed.join()), `${printed} after ${passedMs} ms, not ${shown}`);
}

describe('the examples in the documentation', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-examples-'));
  const startedIn = process.cwd();
  let cluster: Cluster;
  let addresses: readonly string[];

  before(async () => {
    cluster = await Cluster.start({ withGateway: true, flags: () => ['--allow-flushall'] });
    await cluster.makeLeader('n1');
    addresses = cluster.addresses;
    process.chdir(directory);
    symlinkSync(DKVS[1], 'dkvs');
  });
  after(async () => {
    process.chdir(startedIn);
    await cluster.close();
    rmSync(directory, { recursive: true, force: true });
  });
  beforeEach(async () => {
    assert.equal((await atTerminal('flushall')).code, 0);
  });

  function terminal(): FakeIo {
    const io = new FakeIo().terminal();
    const env = { NO_COLOR: '1', DKVS_HISTORY_FILE: '', DKVS_CONNECT: addresses.join(',') };
    Object.assign(io.env, PATIENT);
    Object.assign(io.env, env);
    return io;
  }

  /** Runs `dkvs` like a user at a terminal. */
  async function atTerminal(line: string) {
    const { code, out, err } = await runDkvs(line.split(' '), { io: terminal() });
    return { code, shown: out.replaceAll('\x1b[K', '').trimEnd().split('\n'), problem: err };
  }

  async function nodes() {
    const leader = await cluster.leader();
    const [other] = cluster.others(leader);
    return { leader: cluster.member(leader), other: cluster.member(other!) };
  }

  function shell(script: string, more: NodeJS.ProcessEnv = {}): Program {
    const PATH = directory + delimiter + process.env['PATH'];
    const env = { ...process.env, PATH, DKVS_CONNECT: addresses.join(','), ...more };
    return new Program(['sh', '-ec', script], { env });
  }

  async function hasSubscriber(): Promise<boolean> {
    const lists = await Promise.all(
      addresses.map((address) => cluster.client.commandTo(address, ['CLIENT', 'LIST'])),
    );
    return lists.some((list) => 'bytes' in list && / p?sub=1/.test(`${Buffer.from(list.bytes)}`));
  }

  /** Runs a command that only Ctrl-C ends, until it works. */
  async function runLongRunning(line: string): Promise<void> {
    const ports = await reservePorts();
    const local = {
      DKVS_NODES: '1',
      DKVS_PORT: `${ports.first}`,
      DKVS_DATA: `data-${ports.first}`,
    };
    const isCluster = line.startsWith('dkvs cluster');
    const program = shell(`exec ${line}`, isCluster ? local : {});
    try {
      if (isCluster) await program.prints(/Ctrl-C/);
      else
        await until(
          async () => program.hasEnded || (await hasSubscriber()),
          () => line,
        );
    } finally {
      const code = await program.end('SIGINT');
      ports.release();
      assert.equal(code, 0, program.output);
    }
  }

  const run: Record<CommonLanguage, (lines: readonly string[]) => Promise<void>> = {
    async sh(block) {
      const lines = block.map((line) => cluster.withPorts(line).replace(/^npx /, ''));
      const isLasting = (line: string) => /^dkvs (cluster|subscribe)\b/.test(line);
      const script = lines.filter((line) => !isLasting(line)).join('\n');
      if (script.includes('redis-cli') && missingTool('redis-cli')) return;
      const program = shell(script);
      assert.equal(await program.ended(), 0, program.output);
      // redis-cli exits with 0 after an error reply.
      assert.doesNotMatch(program.stdout, /^(ERR|MOVED|NO[A-Z]+) /m);
      for (const line of lines.filter(isLasting)) await runLongRunning(line);
    },

    async lua(lines) {
      const io = terminal();
      const code = await main(['eval', '--', lines.join('\n'), '1', 'key', 'argument'], io);
      assert.equal(code, 0, io.stderr.text);
    },

    /** In a cluster of their own, because they may lock others out. */
    async acl(lines) {
      const world = new World(1, 1);
      world.startAll();
      world.elect();
      world.upgraded();
      const client = world.client(world.elect());
      for (const line of lines) assert.equal(client.ask(...line.split(' ')), '+OK', line);
    },

    async jsonl(lines) {
      writeFileSync('example.jsonl', lines.join('\n'));
      const { code, problem } = await atTerminal('import example.jsonl');
      assert.equal(code, 0, problem);
    },

    async console(lines) {
      const startMs = performance.now();
      for (const { typed, shown } of stepsOf(lines, /^\$ (npx )?dkvs /)) {
        const { code, shown: printed, problem } = await atTerminal(typed);
        assert.equal(code, 0, `${typed}: ${problem}`);
        if (typed.startsWith('ttl ')) checkTtl(printed, shown, performance.now() - startMs);
        else if (shown.length > 0) assert.deepEqual(printed, shown, typed);
      }
    },

    async prompt(lines) {
      const prompt = /^\w+ leader t\d+> ?/;
      const io = terminal();
      const done = main([], io);
      const rows = () => Terminal.rowsOf(io.stdout.text);
      const isReady = (count: number) => () =>
        rows().length === count && /^\w+ leader t\d+>$/.test(rows().at(-1)!);
      const expected: string[] = [];
      for (const { typed, shown } of stepsOf(lines, prompt)) {
        await until(isReady(expected.length + 1), () => rows().join('\n'));
        io.keyboard.write(`${typed}\r`);
        expected.push(typed, ...shown);
      }
      await until(isReady(expected.length + 1), () => rows().join('\n'));
      io.keyboard.end();
      assert.equal(await done, 0);
      const shown = rows().map((row) => row.replace(prompt, ''));
      assert.deepEqual(shown.slice(0, expected.length), expected);
    },

    async nc([, ...lines]) {
      const line = await TypedLine.open((await nodes()).leader);
      for (const { typed, shown } of stepsOf(lines, /^(?=[A-Z]+ )/)) {
        let answer = (await line.ask(typed)) ?? '';
        // A value follows its length, so an empty line without a reply reads it.
        if (answer.startsWith('$')) answer += await line.ask('');
        assert.equal(answer, shown.map((text) => `${text}\r\n`).join(''), typed);
      }
      line.close();
    },

    async js(lines) {
      const program = cluster.withPorts(lines.join('\n'));
      // Inside the package, where the program can import it by name.
      const file = join(ROOT, 'build', `example-${process.pid}.mjs`);
      writeFileSync(file, program);
      try {
        const env = { ...process.env, DKVS_CONNECT: addresses.join(',') };
        const { stdout: printed } = await promisify(execFile)(process.execPath, [file], { env });
        const expected = lines.flatMap(
          (line) => /console\.log.*; \/\/ (.*)$/.exec(line)?.[1] ?? [],
        );
        assert.deepEqual(printed.split('\n').slice(0, -1), expected);
      } finally {
        rmSync(file);
      }
    },
  };

  for (const { path, blocks } of allPages()) {
    // Each line of shell starts a process.
    const examples = blocks.filter(
      (block) => testOf(path, block) === 'common' && (block.language !== 'sh' || runsAll),
    );
    if (examples.length === 0) continue;
    const isFirstRead = path === 'README.md' || path.startsWith('docs/start/');
    it(`of ${path} print the output that it shows`, { skip: !isFirstRead && slow }, async () => {
      for (const { language, lines } of examples) await run[language as CommonLanguage](lines);
    });
  }

  it('find the leader through any node', async () => {
    const { leader, other } = await nodes();
    const typed = await TypedLine.open(other);
    const to = `${leader.host}:${leader.port}\r\n`;
    assert.equal(await typed.ask('GET greeting'), `-REDIRECT ${to}`);
    assert.match(
      (await typed.ask('*2\r\n$3\r\nGET\r\n$1\r\nk')) ?? '',
      /^-MOVED \d+ 127\.0\.0\.1:/,
    );
    typed.close();
  });

  it('return the exit codes of the page about errors', async () => {
    await atTerminal('set greeting hello');
    assert.equal((await atTerminal('get nothing')).code, 3);
    assert.equal((await atTerminal('set greeting again NX')).code, 4);
    assert.equal((await atTerminal('set greeting')).code, 2);
    assert.equal((await atTerminal('incr greeting')).code, 1);
    assert.equal((await atTerminal('get greeting --connect 127.0.0.1:1 --timeout 300ms')).code, 5);
  });
});
