import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { until } from '../until.ts';
import type { TestResult } from './messages.ts';
import { type FileEnd, Worker } from './worker.ts';

const folder = mkdtempSync(join(tmpdir(), 'dkvs-worker-'));
const IMPORTS = "import { after, afterEach, before, it } from 'node:test';\n";

interface Ran extends FileEnd {
  /** The outcome of each test, by name. */
  readonly tests: Readonly<Record<string, string>>;
}

async function run(worker: Worker, name: string, code: string): Promise<Ran> {
  const path = join(folder, `${name}.mjs`);
  writeFileSync(path, IMPORTS + code);
  const results: TestResult[] = [];
  const end = await worker.run(path, (result) => results.push(result));
  const tests = Object.fromEntries(results.map((test) => [test.path.join(' > '), test.outcome]));
  return { ...end, tests };
}

const start = () => new Worker({ flags: [], env: process.env });

describe('a process for several test files', () => {
  it('runs the hooks of a file only for its own tests', async () => {
    const worker = start();
    const hooks = "afterEach(() => { throw new Error('mine'); });\n";
    const first = await run(worker, 'hooks', `${hooks}it('one', () => {});`);
    assert.deepEqual(first.tests, { one: 'failed' });
    const second = await run(worker, 'plain', "it('two', () => {});");
    assert.deepEqual(second.tests, { two: 'passed' });
    assert.equal(second.problem, null);
    assert.ok(!worker.hasEnded);
    worker.finish();
  });

  it('fails a test, or else its file, if a gateway in any process has had an exception', {
    skip: slow,
  }, async () => {
    const bugs = JSON.stringify(
      new URL('../../src/server/gateway/gateway-bugs.js', import.meta.url),
    );
    const gateway = `import(${bugs}).then((m) => m.reportBug(() => {}, new Error('planted')))`;
    const code = `
      import { execFileSync } from 'node:child_process';
      const meetBug = () => void execFileSync(process.execPath, ['-e', ${JSON.stringify(gateway)}]);
      it('one', meetBug);
      it('two', () => {});
      after(meetBug);`;
    const { tests, problem } = await run(start(), 'gateway', code);
    assert.deepEqual(tests, { one: 'failed', two: 'passed' });
    assert.match(`${problem}`, /exception in a gateway:\nError: planted/);
  });

  it('reports a result before the next test blocks the process', { skip: slow }, async () => {
    const code = `
      import { describe } from 'node:test';
      describe('suite', () => {
        it('one', () => {});
        it('two', () => process.kill(process.pid, 'SIGKILL'));
      });`;
    assert.deepEqual((await run(start(), 'blocking', code)).tests, { 'suite > one': 'passed' });
  });

  it("doesn't count a test's progress as a result", { skip: slow }, async () => {
    const worker = start();
    const code = `
      import { reportProgress } from ${JSON.stringify(new URL('./messages.js', import.meta.url))};
      it('one', () => reportProgress());`;
    const { tests, problem } = await run(worker, 'progress', code);
    worker.finish();
    assert.deepEqual([tests, problem], [{ one: 'passed' }, null]);
  });

  it('waits for a debugger, which can stop in a test', { skip: slow }, async (t) => {
    let printed = '';
    const write = (text: string) => {
      printed += text;
    };
    const prints = (text: RegExp) =>
      until(
        () => text.exec(printed),
        () => `${text} in ${printed}`,
      );
    const worker = new Worker({
      flags: ['--inspect-port=0'],
      env: process.env,
      debugOutput: { write },
    });
    t.after(() => worker.kill());
    const ran = run(worker, 'debugged', "it('one', () => { debugger; });");
    const [address] = await prints(/127\.0\.0\.1:\d+(?=\/)/);
    const client = spawn(process.execPath, ['inspect', address]);
    const closed = once(client, 'close');
    client.stdout.on('data', write);
    await prints(/break in .*debugged\.mjs:2/).finally(() => client.kill());
    await closed;
    assert.deepEqual((await ran).tests, { one: 'passed' });
  });

  const disturbing: readonly (readonly [title: string, code: string, problem: RegExp])[] = [
    ['replaces a global', 'Math.random = () => 1;', /changed this.*:\n {2}Math\.random$/],
    ['sets a variable', "process.env.A_TEST = '1';", /changed this.*:\n {2}process\.env\.A_TEST$/],
    ['listens to signals', "process.on('SIGHUP', () => {});", /listeners of process for SIGHUP/],
    ['exits', 'process.exit(3);', /^ended with code 3$/],
    ['crashes', "process.kill(process.pid, 'SIGKILL');", /^ended with SIGKILL$/],
    ['fails late', "setTimeout(() => { throw new Error('late'); }, 9);", /after a test.*\n.*late/],
    ['leaves a timer', 'setInterval(() => {}, 1000);', /didn't close this.*:\n {2}Timeout$/],
  ];
  for (const [title, code, problem] of disturbing) {
    it(`names a file that ${title}, and runs no other file after it`, { skip: slow }, async () => {
      const worker = start();
      const end = await run(worker, title.replaceAll(' ', '-'), `it('one', () => { ${code} });`);
      assert.match(end.problem ?? 'no problem', problem);
      assert.ok(worker.hasEnded);
    });
  }

  it('names a file that fails outside its tests', { skip: slow }, async () => {
    const hook = await run(
      start(),
      'hook',
      "before(() => { throw new Error('no disk'); });\nit('one', () => {});",
    );
    assert.match(hook.problem!, /^failed outside its tests:\nError: no disk/);
    const load = await run(start(), 'load', "import './nothing.mjs';");
    assert.match(load.problem!, /^failed outside its tests:\nError.*nothing\.mjs/);
  });
});
