import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, it } from 'node:test';
import { TypedLine } from '../../../src/cli/demo/typed-line.ts';
import { main } from '../../../src/cli/main.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { Terminal } from '../../cli/terminal.ts';
import { type Page, userPages } from '../../structure/documents.ts';
import { ROOT } from '../../structure/sources.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { PATIENT } from '../program.ts';

/**
 * Runs the examples of the README and the guide, each page with an empty cluster, and compares
 * their output. The language of a block decides how it runs: `console` has commands with their
 * output, `prompt` lines typed at the prompt of `dkvs`, `nc` lines sent over a connection, and `js`
 * a program whose expected output follows `// ` on the line that prints it.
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

describe('the examples in the documentation', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-examples-'));
  const startedIn = process.cwd();
  let cluster: Cluster;
  let addresses: readonly string[];

  before(async () => {
    cluster = await Cluster.start({ flags: () => ['--allow-flushall'] });
    await cluster.makeLeader('n1');
    addresses = cluster.addresses;
    process.chdir(directory);
  });
  after(async () => {
    process.chdir(startedIn);
    await cluster.close();
    rmSync(directory, { recursive: true, force: true });
  });
  beforeEach(async () => {
    assert.equal((await dkvs('flushall')).code, 0);
  });

  function terminal(): FakeIo {
    const io = new FakeIo().terminal();
    const env = { NO_COLOR: '1', DKVS_HISTORY_FILE: '', DKVS_CONNECT: addresses.join(',') };
    Object.assign(io.env, PATIENT);
    Object.assign(io.env, env);
    return io;
  }

  /** Runs `dkvs` like a user at a terminal. */
  async function dkvs(line: string) {
    const io = terminal();
    const code = await main(line.split(' '), io);
    const shown = io.stdout.text.replaceAll('\x1b[K', '').trimEnd().split('\n');
    return { code, shown, problem: io.stderr.text };
  }

  async function nodes() {
    const leader = await cluster.leader();
    const [other] = cluster.others(leader);
    return { leader: cluster.member(leader), other: cluster.member(other!) };
  }

  const run: Record<string, (lines: readonly string[]) => Promise<void>> = {
    async console(lines) {
      for (const { typed, shown } of stepsOf(lines, /^\$ (npx )?dkvs /)) {
        const { code, shown: printed, problem } = await dkvs(typed);
        assert.equal(code, 0, `${typed}: ${problem}`);
        if (shown.length > 0) assert.deepEqual(printed, shown, typed);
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
      const quoted = addresses.map((address) => `'${address}'`).join(', ');
      const program = lines.join('\n').replace(/(?<=connect\(\[)[^\]]*/, quoted);
      // Inside the package, where the program can import it by name.
      const file = join(ROOT, 'build', `example-${process.pid}.mjs`);
      writeFileSync(file, program);
      try {
        const env = { ...process.env, DKVS_CONNECT: addresses.join(',') };
        const printed = execFileSync(process.execPath, [file], { encoding: 'utf8', env });
        const expected = lines.flatMap(
          (line) => /console\.log.*; \/\/ (.*)$/.exec(line)?.[1] ?? [],
        );
        assert.deepEqual(printed.split('\n').slice(0, -1), expected);
      } finally {
        rmSync(file);
      }
    },
  };

  const hasExamples = ({ blocks }: Page) => blocks.some(({ language }) => language in run);
  for (const { path, blocks } of userPages().filter(hasExamples)) {
    it(`of ${path} print the output that it shows`, async () => {
      for (const { language, lines } of blocks) await run[language]?.(lines);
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
    await dkvs('set greeting hello');
    assert.equal((await dkvs('get nothing')).code, 3);
    assert.equal((await dkvs('set greeting again NX')).code, 4);
    assert.equal((await dkvs('set greeting')).code, 2);
    assert.equal((await dkvs('incr greeting')).code, 1);
    assert.equal((await dkvs('get greeting --connect 127.0.0.1:1 --timeout 300ms')).code, 5);
  });
});
