import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { benchmarks } from '../../bench/main.ts';
import { benchmarkText } from '../../bench/runner/help.ts';
import { slow } from '../amount.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const MAIN = new URL('../../bench/main.js', import.meta.url).href;

function bench(...argv: string[]) {
  const script = `const { runBenchmark } = await import(${JSON.stringify(MAIN)});
    process.exitCode = await runBenchmark(${JSON.stringify(argv)});`;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--input-type=module', '-e', script],
    { encoding: 'utf8' },
  );
  return { status, stdout, stderr };
}

describe('the benchmarks', () => {
  it('are listed with the question that each answers', { skip: slow }, () => {
    const { status, stdout } = bench('--help');
    assert.equal(status, 0);
    for (const { name, summary } of benchmarks) {
      assert.match(stdout, new RegExp(`^  ${name} +${summary.replace(/[?.]/g, '\\$&')}$`, 'm'));
    }
  });

  it('are found by their first word', { skip: slow }, () => {
    assert.match(bench('restart', '--help').stdout, /^usage: npm run bench -- restart data /);
  });

  it('have all options that --quick and their examples use', () => {
    for (const benchmark of benchmarks) {
      const names = benchmark.options.map(({ name }) => name);
      assert.equal(new Set(names).size, names.length, benchmark.name);
      for (const name of Object.keys(benchmark.quick)) assert.ok(names.includes(name), name);
      const asked = benchmark.examples.join(' ').match(/--[a-z]+/g) ?? [];
      for (const flag of asked) {
        const isKnown = [...names, 'data', 'port', 'json'].includes(flag.slice(2));
        assert.ok(isKnown, `${benchmark.name} ${flag}`);
      }
      const text = benchmarkText(benchmark, []);
      for (const name of names) assert.ok(text.includes(`  --${name} `), name);
    }
  });

  it('reject unknown names and options with exit code 2', { skip: slow }, () => {
    for (const [argv, said] of [
      [['nonsense'], /unknown benchmark nonsense/],
      [['restart', 'nonsense'], /unknown benchmark restart nonsense/],
      [['latency', '--rond', '3'], /unknown flag --rond/],
      [['throughput', '--only', 'nothing like it'], /no case contains nothing like it/],
    ] as const) {
      const { status, stdout, stderr } = bench(...argv, ...(argv.length > 1 ? ['--quick'] : []));
      assert.equal(status, 2, stderr);
      assert.equal(stdout, '');
      assert.match(stderr, said);
    }
  });

  it('are mentioned in the page about performance', () => {
    const document = readFileSync(join(ROOT, 'docs', 'reference', 'performance.md'), 'utf8');
    for (const { name } of benchmarks) {
      assert.ok(document.includes(`\`${name.split(' ')[0]}\``), name);
    }
  });
});
