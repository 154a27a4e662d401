import type { OptionSpec } from '../../src/nodejs/settings/options.ts';
import type { Benchmark } from './benchmark.ts';

/** All benchmarks, with the question that each answers. */
export function listText(benchmarks: readonly Benchmark[], common: readonly OptionSpec[]): string {
  return [
    'usage: npm run bench -- NAME [CASE] [OPTIONS]',
    '       npm run bench -- NAME [CASE] --help    options and examples',
    '',
    ...benchmarks.map(({ name, summary }) => `  ${name.padEnd(23)} ${summary}`),
    '',
    'options of all benchmarks:',
    ...common.map(optionLine),
    '',
  ].join('\n');
}

/** The options and examples of one benchmark. */
export function benchmarkText(benchmark: Benchmark, common: readonly OptionSpec[]): string {
  const { name, summary, options, quick, examples } = benchmark;
  const quickly = Object.entries(quick).map(([option, value]) => `--${option} ${value}`.trimEnd());
  return [
    `usage: npm run bench -- ${name} [OPTIONS]`,
    '',
    summary,
    '',
    ...options.map(optionLine),
    '',
    'options of all benchmarks:',
    ...common.map(optionLine),
    '',
    ...(quickly.length === 0 ? [] : [`--quick means ${quickly.join(' ')}`, '']),
    'examples:',
    `  npm run bench -- ${name} --quick`,
    ...examples.map((example) => `  npm run bench -- ${name} ${example}`),
    '',
  ].join('\n');
}

function optionLine({ name, placeholder, summary, fallback }: OptionSpec): string {
  const shown = fallback === undefined || fallback === '' ? '' : ` (${fallback})`;
  return `${`  --${name} ${placeholder}`.padEnd(24)} ${summary}${shown}`;
}
