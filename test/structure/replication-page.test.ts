import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { DEFAULT_STEPS } from '../../bench/replication/steps.ts';
import { ROOT } from './sources.ts';

interface SavedRun {
  readonly command: string;
  readonly environment: { readonly date: string };
  readonly results: {
    readonly loads: readonly { steps: SavedStep[] }[];
  };
}

interface SavedStep {
  readonly title: string;
  p50Ms: number;
  perSecond: number;
  p50MsByRound: number[];
  perSecondByRound: number[];
}

const { replicationFiles }: { replicationFiles(run?: SavedRun): ReadonlyMap<string, string> } =
  await import(join(ROOT, 'scripts/docs/replication-page.mjs'));

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const savedRun = (): SavedRun => JSON.parse(read('bench/results/replication.json'));

describe('the page about the cost of replication', () => {
  it('and its chart show the saved run: `npm run docs` generates them', () => {
    const files = replicationFiles();
    assert.equal(files.size, 3);
    for (const [path, text] of files) assert.ok(read(path) === text, `${path} is out of date`);
  });

  it('links to the output of the same run, which has the default steps', () => {
    const { command, environment, results } = savedRun();
    const output = read('bench/results/replication.txt');
    assert.ok(output.startsWith(`$ ${command}\n${environment.date}`));
    assert.deepEqual(
      results.loads[0]!.steps.map(({ title }) => title),
      DEFAULT_STEPS.map(({ title }) => title),
    );
  });

  it("has the same shares of the floor's throughput as the linked output", () => {
    const [page] = replicationFiles().values();
    const row = /^(\d+ client.*?) +([\d.]+) \(([\d.]+)-([\d.]+)\)$/gm;
    const rows = [...read('bench/results/replication.txt').matchAll(row)];
    assert.equal(rows.length, savedRun().results.loads.length);
    for (const [line, load, share, lowest, highest] of rows) {
      assert.ok(page!.includes(`| ${load} | ${share} | ${lowest} to ${highest} |`), line);
    }
  });

  it('and its chart follow a changed figure', () => {
    const run = savedRun();
    run.results.loads[0]!.steps[1]!.p50Ms = 777;
    run.results.loads[1]!.steps[1]!.perSecond = 7_654_321;
    const [page, chart] = replicationFiles(run).values();
    assert.match(page!, /^\| one node \| 780 ms \| 7,700,000 \| a crash/m);
    assert.match(chart!, />→ 780 ms<.*>7,700,000</s);
  });

  it('has a chart with the range of each latency and throughput', () => {
    const run = savedRun();
    const [one, many] = run.results.loads;
    for (const step of one!.steps) Object.assign(step, { p50Ms: 1, p50MsByRound: [1, 1, 1] });
    for (const step of many!.steps) step.perSecondByRound = [100, 100, 100];
    // On its panel's scale, each second range is twice as long as the first.
    [one!.steps[0]!.p50MsByRound, one!.steps[1]!.p50MsByRound] = [
      [2, 3, 1],
      [5, 1, 2],
    ];
    [many!.steps[0]!.perSecondByRound, many!.steps[1]!.perSecondByRound] = [
      [2e3, 6e3, 1e3],
      [11e3, 1e3, 2e3],
    ];
    const [, chart] = replicationFiles(run).values();
    const panels = chart!.split('\n').filter((line) => line.includes('aria-description="range"'));
    assert.equal(panels.length, 2);
    for (const panel of panels) {
      const lines = [...panel.matchAll(/x2="([\d.]+)" x1="([\d.]+)"/g)];
      const [first, second, third] = lines.map(([, to, from]) => Number(to) - Number(from));
      assert.equal(lines.length, DEFAULT_STEPS.length);
      assert.ok(
        Math.abs(second! / first! - 2) < 0.02 && third === 0,
        `${first}, ${second}, ${third}`,
      );
    }
  });

  it('has a chart whose labels have at least 10 px in the 312 px of a small phone', () => {
    const [, , chart] = replicationFiles().values();
    const [width, font] = [/width="(\d+)"/, /font-size: ?(\d+)px/].map((one) =>
      Number(one.exec(chart!)![1]),
    );
    assert.ok((font! * 312) / width! >= 10, `${font} px in ${width} px`);
  });

  it("has a chart whose bars show the headline's ratio", () => {
    const [page, chart] = replicationFiles().values();
    const bars = chart!.split('\n').find((line) => line.includes('aria-label="bar"'))!;
    const widths = [...bars.matchAll(/ width="([\d.]+)"/g)].map(([, px]) => Number(px));
    const [one, three] = ['1', '3'].map(
      (wanted) => widths[DEFAULT_STEPS.findIndex(({ name }) => name === wanted)]!,
    );
    const ratio = Number(/takes ([\d.]+) times as long/.exec(page!)![1]);
    assert.ok(Math.abs(three! / one! - ratio) < 0.06 && three! - one! > 50, `${one}, ${three} px`);
  });

  it('keeps no old figures for a step that the run lacks', () => {
    const run = savedRun();
    for (const load of run.results.loads) {
      load.steps = load.steps.filter(({ title }) => title !== 'five nodes');
    }
    assert.throws(() => replicationFiles(run), /has no figures for "five nodes"/);
  });
});
