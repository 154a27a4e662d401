import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArguments } from '../src/cli/arguments/arguments.ts';
import { CliError, usageError } from '../src/nodejs/exit.ts';
import type { OptionSpec } from '../src/nodejs/settings/options.ts';
import { resolveSettings, type Settings } from '../src/nodejs/settings/settings.ts';
import { archive } from './archive.ts';
import { archiveSize } from './archive-size.ts';
import { complexity } from './complexity/complexity.ts';
import { failover } from './failover/failover.ts';
import { builds } from './gateway/builds.ts';
import { manyConnections } from './gateway/connections.ts';
import { gatewayRates } from './gateway/rates.ts';
import { gatewaySpeed } from './gateway/speed.ts';
import { subscribers } from './gateway/subscribers.ts';
import { guard } from './guard.ts';
import { idle } from './idle.ts';
import { instructions } from './instructions/instructions.ts';
import { backlog } from './jobs/backlog.ts';
import { jobs } from './jobs/jobs.ts';
import { latency } from './latency.ts';
import { drift } from './memory/drift.ts';
import { collections } from './memory/elements.ts';
import { memory } from './memory/keys.ts';
import { large } from './memory/large.ts';
import { expiry } from './neighbours/expiry.ts';
import { peers } from './peers/peers.ts';
import { regions } from './regions/regions.ts';
import { replication } from './replication/replication.ts';
import { start } from './restart/empty.ts';
import { restart } from './restart/with-data.ts';
import { type Benchmark, count, flag, text } from './runner/benchmark.ts';
import { environmentLines, environmentOf } from './runner/environment.ts';
import { benchmarkText, listText } from './runner/help.ts';
import { type Report, resultFile } from './runner/report.ts';
import { Undo } from './runner/undo.ts';
import { security } from './security.ts';
import { size } from './size/size.ts';
import { throughput } from './throughput.ts';
import { wide } from './wide/wide.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** In the order of the help. The first case of a benchmark runs if the command names none. */
export const benchmarks: readonly Benchmark[] = [
  peers,
  ...[gatewaySpeed, gatewayRates, builds, manyConnections, subscribers],
  regions,
  throughput,
  latency,
  idle,
  complexity,
  wide,
  ...[jobs, backlog],
  replication,
  ...[memory, collections, drift, large],
  expiry,
  failover,
  size,
  ...[restart, start],
  security,
  archive,
  archiveSize,
  guard,
  instructions,
];

const commonOptions: readonly OptionSpec[] = [
  count('port', 'PORT', 'first client port; nodes listen for peers 10000 higher', 17_101),
  text(
    'data',
    'DIR',
    'directory for the data, on the file system to measure',
    join(ROOT, 'build', 'bench-data'),
  ),
  flag('quick', 'shortest run, for a first look only'),
  flag('json', 'print JSON'),
  text('save', 'NAME', 'also write the output to bench/results/NAME.txt'),
];

/** Runs `npm run bench -- NAME [CASE] [OPTIONS]`. @returns the exit code. */
export async function runBenchmark(argv: readonly string[]): Promise<number> {
  const words = /^[a-z]/.test(argv[1] ?? '') ? 2 : 1;
  const [name, rest] = [argv.slice(0, words).join(' '), argv.slice(words)];
  try {
    if (argv.includes('--help') || argv.includes('-h')) {
      process.stdout.write(helpOf(name));
      return 0;
    }
    if (name === '') {
      process.stderr.write(listText(benchmarks, commonOptions));
      return 0;
    }
    return (await runOne(find(name), rest)) ? 0 : 1;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const hint = error.hint === '' ? '' : `; ${error.hint}`;
    process.stderr.write(`bench: ${error.message}${hint}\n`);
    return error.exitCode;
  }
}

const named = (name: string): Benchmark | undefined =>
  benchmarks.find((each) => `${each.name} `.startsWith(`${name} `));

/** The list, or the options of one benchmark. */
function helpOf(name: string): string {
  const found = named(name);
  if (found === undefined) return listText(benchmarks, commonOptions);
  return benchmarkText(found, commonOptions);
}

/** @throws CliError */
function find(name: string): Benchmark {
  const found = named(name);
  if (found !== undefined) return found;
  throw usageError(`unknown benchmark ${name}`, '`npm run bench -- --help` lists all');
}

/** @returns whether it has found no failure */
async function runOne(benchmark: Benchmark, argv: readonly string[]): Promise<boolean> {
  const { name } = benchmark;
  const settings = settingsOf(benchmark, argv);
  const directory = join(
    resolve(settings.text('data')),
    `${name.replace(' ', '-')}-${process.pid}`,
  );
  mkdirSync(directory, { recursive: true });
  const environment = await environmentOf(directory);
  const report = await runWithCleanup(benchmark, settings, directory);
  const command = `npm run bench -- ${[...name.split(' '), ...withoutSave(argv)].map(quoted).join(' ')}`;
  const { lines, results, failures } = report;
  const output = [`$ ${command}`, ...environmentLines(environment), '', ...lines].join('\n');
  const json = { benchmark: name, command, environment, results, failures };
  process.stdout.write(`${settings.flag('json') ? JSON.stringify(json) : output}\n`);
  for (const failure of failures.slice(0, 20)) process.stderr.write(`FAILED: ${failure}\n`);
  if (settings.has('save')) {
    writeFileSync(resultFile(`${settings.text('save')}.txt`), `${output.trimEnd()}\n`);
    if (benchmark.savesJson === true) {
      writeFileSync(
        resultFile(`${settings.text('save')}.json`),
        `${JSON.stringify(json, null, 2)}\n`,
      );
    }
  }
  return failures.length === 0;
}

function settingsOf(benchmark: Benchmark, argv: readonly string[]): Settings {
  const known = [...benchmark.options, ...commonOptions];
  const { flags } = parseArguments(argv, known);
  const isQuick = flags.has('quick');
  const specs = known.map((spec) =>
    isQuick && spec.name in benchmark.quick
      ? { ...spec, fallback: benchmark.quick[spec.name]! }
      : spec,
  );
  return resolveSettings(specs, specs, flags, {});
}

/** Stops the servers and deletes the data, also after an error or an interrupt. */
async function runWithCleanup(
  benchmark: Benchmark,
  settings: Settings,
  directory: string,
): Promise<Report> {
  const undo = new Undo();
  undo.add(() => Promise.resolve(rmSync(directory, { recursive: true, force: true })));
  let isInterrupted = false;
  const stop = () => {
    if (isInterrupted) return;
    isInterrupted = true;
    // Twice, because the run may start something during the first time.
    void undo
      .run()
      .then(() => undo.run())
      .finally(() => process.exit(130));
  };
  // `on`, not `once`: Ctrl-C reaches the whole process group, and npm passes it on again.
  // Paused nodes can't notice that the benchmark has ended, so a closed terminal must stop them too.
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  try {
    return await benchmark.run({
      settings,
      directory,
      port: settings.count('port', 1, 55_000),
      progress: (line) => process.stderr.write(`${benchmark.name}: ${line}\n`),
      onEnd: (step) => undo.add(step),
    });
  } catch (error) {
    // Errors after an interrupt come from the killed servers. `stop` exits soon.
    if (isInterrupted) await new Promise(() => {});
    throw error;
  } finally {
    await undo.run();
    for (const signal of STOP_SIGNALS) process.off(signal, stop);
  }
}

const quoted = (word: string): string => (/^[\w./:=~^,-]+$/.test(word) ? word : `'${word}'`);

/** The arguments that reproduce the result. */
function withoutSave(argv: readonly string[]): readonly string[] {
  const at = argv.findIndex((arg) => /^--save(=|$)/.test(arg));
  if (at < 0) return argv;
  return argv.toSpliced(at, argv[at]!.includes('=') ? 1 : 2);
}
