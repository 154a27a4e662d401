import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { slow } from '../amount.ts';
import { parseSeeds } from '../seeds.ts';
import { ROOT, sourcesBelow } from './sources.ts';

const script = (name: string) => pathToFileURL(join(ROOT, 'scripts', 'search', name)).href;
const { Report } = await import(script('report.mjs'));
const { State } = await import(script('state.mjs'));
const { COMMANDS, PARTS, SIMULATOR } = await import(script('subjects.mjs'));
const { Turns } = await import(script('turns.mjs'));

const SUBJECTS: readonly { name: string; seeds: number; tests: string | null }[] = [
  ...SIMULATOR,
  ...COMMANDS,
  ...PARTS,
];
const newFolder = () => mkdtempSync(join(tmpdir(), 'dkvs-search-'));

it('--seed takes a number or a range', () => {
  assert.deepEqual(['0', '7-9'].map(parseSeeds), [[0], [7, 8, 9]]);
  for (const text of ['', 'x', '-1', '9-7', '1-', '1.5', '1-9999999', '99999999999'])
    assert.equal(parseSeeds(text), null, text);
});

it('the search has every test that takes seeds, and names tests that exist', { skip: slow }, () => {
  const takesSeeds = /\b(seeds|seedsOfRounds)\((amount|\d)|\bfirstSeed\b/;
  const seeded = new Map(
    sourcesBelow('test')
      .filter(({ path, text }) => path.endsWith('.test.ts') && takesSeeds.test(text))
      .filter(({ text }) => /from '[./]*(seeds|scenario)\.ts'/.test(text))
      .map(({ path, text }) => [path.slice('test/'.length, -'.test.ts'.length), text]),
  );
  seeded.delete('structure/search');
  assert.deepEqual(SUBJECTS.map(({ name }) => name).sort(), [...seeded.keys()].sort());
  for (const { name, tests } of SUBJECTS) assert.ok(seeded.get(name)!.includes(tests ?? ''), name);
});

it('no property of the search has a fixed seed, which --seed would not replace', {
  skip: slow,
}, () => {
  const fixed = sourcesBelow('test')
    .filter(({ path, text }) => !path.startsWith('test/real/') && /\/properties\.ts'/.test(text))
    .filter(({ text }) => /\bseed: \d/.test(text))
    .map(({ path }) => path);
  assert.deepEqual(fixed, []);
});

it('a search without a state takes other seeds than the one of a week before', () => {
  const firstSeedOn = (day: number) => new State(newFolder(), Date.UTC(2027, 0, day)).firstSeed;
  const seedsMax = Math.max(...SUBJECTS.map(({ seeds }) => seeds));
  assert.ok(firstSeedOn(10) - firstSeedOn(3) > 1000 * seedsMax);
});

describe('the turns of a search', () => {
  const PASSED = { text: 'fine', count: 1, find: null };
  const kindOf = (name: string, subjects: readonly string[], more: object = {}) => ({
    ...{ name, unit: 'seeds', subjects, isEndless: true, run: async () => PASSED },
    ...more,
  });

  /** Each turn counts as a minute. @returns the subjects in the order of their turns */
  async function search(folder: string, kinds: readonly object[], turnsMax: number) {
    const state = new State(folder);
    const end = new AbortController();
    const lines: string[] = [];
    const report = new Report(join(folder, 'finds.txt'), (line: string) => lines.push(line));
    const order: string[] = [];
    await new Turns(kinds, state).work(end.signal, (turn: Record<string, never>) => {
      report.add(turn);
      state.spentMs[turn['kind']!['name']] += 60_000;
      if (order.push(turn['subject']!) === turnsMax) end.abort();
    });
    report.finish(kinds, state, 'It has ended');
    return { order, text: lines.join('\n'), hasFinds: report.hasFinds };
  }

  it('are shared equally among the kinds, however many subjects they have', async () => {
    const kinds = [kindOf('one', ['a']), kindOf('three', ['x', 'y', 'z'])];
    const { order, text } = await search(newFolder(), kinds, 6);
    assert.deepEqual(order.sort(), ['a', 'a', 'a', 'x', 'y', 'z']);
    assert.match(text, /three +3 seeds of 3 of 3 tests in .*\n✔ Nothing was found/);
  });

  it('go to urgent subjects first, and the next search takes those that are left', async () => {
    const folder = newFolder();
    const bugs = kindOf('bugs', [...'abcdef'], {
      isEndless: false,
      isUrgent: (name: string, { source }: { source?: string }) => 'be'.includes(name) && !source,
      isDone: (_: string, { source }: { source?: string }) => source === 'same',
      run: async (_: string, progress: object) =>
        Object.assign(progress, { source: 'same' }) && PASSED,
    });
    const first = await search(folder, [bugs], 3);
    assert.deepEqual(first.order.slice(0, 2).sort(), ['b', 'e']);
    const second = await search(folder, [bugs], 100);
    assert.deepEqual([...first.order, ...second.order].sort(), [...'abcdef']);
  });

  it('report a find with its command, keep it, and continue with other subjects', async () => {
    const folder = newFolder();
    const find = { title: 'a test', explanation: 'why', repeat: 'npm test -- bad --seed 7' };
    const run = async (name: string) =>
      name === 'bad' ? { text: 'failed', count: 0, find } : PASSED;
    const { order, text, hasFinds } = await search(
      folder,
      [kindOf('one', ['bad', 'good'], { run })],
      4,
    );
    assert.deepEqual([order.sort(), hasFinds], [['bad', 'good', 'good', 'good'], true]);
    assert.match(text, /It has covered:\n.*✖ bad: a test\n {2}npm test -- bad --seed 7\n/s);
    assert.match(readFileSync(join(folder, 'finds.txt'), 'utf8'), /why\nTo repeat it: npm test/);
  });
});

describe('npm run search', { skip: slow }, () => {
  /** @param interruptsAt sends SIGINT when the output matches */
  async function run(args: readonly string[], interruptsAt: RegExp | null = null) {
    const temporary = newFolder();
    const program = `
      const { runSearch } = await import(${JSON.stringify(script('main.mjs'))});
      process.exitCode = await runSearch(${JSON.stringify(args)});`;
    const env = { ...process.env, TMPDIR: temporary };
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { env });
    let text = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (more: string) => {
        text += more;
        if (interruptsAt?.test(text) && !child.killed) child.kill('SIGINT');
      });
    }
    const code = await new Promise((resolve) => child.on('close', resolve));
    assert.deepEqual(readdirSync(temporary), [], text);
    return { code, text };
  }

  it('continues after Ctrl-C with later seeds', async () => {
    const args = ['fuzz/codecs', '--jobs', '1', '--state', newFolder()];
    const turn = /^✔ commands fuzz\/codecs: --seed (\d+) /m;
    const [first, second] = [await run(args, turn), await run(args, turn)];
    assert.deepEqual([first.code, second.code], [130, 130], first.text + second.text);
    assert.match(second.text, /^The search continues .*was interrupted .*seeds of 1 of 1 tests/s);
    const [before, after] = [first, second].map(({ text }) => Number(turn.exec(text)![1]));
    assert.ok(after! > before!, second.text);
  });

  it("ends in the middle of a turn when its time is over, and doesn't count that turn", async () => {
    const { code, text } = await run(['simulator', '--minutes', '0.03', '--state', newFolder()]);
    assert.equal(code, 0, text);
    assert.match(text, /has ended after .*simulator +0 seeds/s);
  });
});
