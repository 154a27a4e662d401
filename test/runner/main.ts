import { mkdtempSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { availableParallelism, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { parseSeeds } from '../seeds.ts';
import { Calibration } from './calibration.ts';
import { COSTS_FILE, type MeasuredRun, saveTimes } from './costs.ts';
import { FileQueue } from './file-queue.ts';
import { flagsFor, testEnvironment } from './invocation.ts';
import { Report } from './report.ts';
import { isRunBy, STAGES, stageOf } from './stages.ts';
import { filesNamed, isForEverybody, type Need, needOf, testFilesIn } from './test-files.ts';
import { Worker, type WorkerOptions } from './worker.ts';

const FOLDER = fileURLToPath(new URL('..', import.meta.url));
const STALLS = new URL('../real/stalls.js', import.meta.url);
const HELP = `npm test [-- [FILES] [OPTIONS]]

Runs the tests. FILES are parts of paths below test/, such as raft or raft/election.

  --all          runs every test, and some for longer: test/README.md
  --stage NAME   like --all, but only one stage of .ci/run:
                 ${Object.keys(STAGES).join(', ')}
  --strict       fails a skipped test, unless test/runner/skips.ts has its reason
  --name TEXT    runs only tests whose names contain this text
  --seed N[-M]   like --all, but random tests take this seed or range instead of their own
  --inspect      waits for a debugger on 127.0.0.1:9229, and runs one file at a time
  --stalls       holds up real nodes now and then, as a busy machine does
  --times        prints the costliest files and tests; build/test-costs.json has all

  npm test -- raft/election --name 'a vote'
`;
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;
const CALIBRATE_EVERY_MS = 2000;
/** More would gain little: each compiles the same modules, and all share one disk. */
const WORKERS_MAX = 6;
/** The memory for a process that runs tests, with the nodes that it starts. */
const WORKER_BYTES = 1024 ** 3;

/**
 * `npm test`, after the modules are compiled.
 * @param build makes what the chosen files need besides
 * @returns the exit code
 */
export async function runTests(
  args: readonly string[],
  build: (need: Need) => Promise<void>,
): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      all: { type: 'boolean', default: false },
      stage: { type: 'string' },
      strict: { type: 'boolean', default: false },
      name: { type: 'string' },
      seed: { type: 'string' },
      inspect: { type: 'boolean', default: false },
      stalls: { type: 'boolean', default: false },
      times: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(HELP);
    return 0;
  }
  if (values.stage !== undefined && !Object.hasOwn(STAGES, values.stage)) {
    process.stderr.write(`--stage must be one of: ${Object.keys(STAGES).join(', ')}\n`);
    return 2;
  }
  if (values.strict && values.name !== undefined) {
    process.stderr.write("--strict can't be combined with --name, which skips all other tests\n");
    return 2;
  }
  const stage = values.stage === undefined ? null : STAGES[values.stage]!;
  const { seed = null } = values;
  if (seed !== null && parseSeeds(seed) === null) {
    process.stderr.write('--seed must be a number or a range, such as 7 or 100-199\n');
    return 2;
  }
  const size = values.all || stage !== null || seed !== null ? 'all' : 'quick';
  const runsAll = size !== 'quick';
  const isPlain = !runsAll && positionals.length === 0;
  const every = testFilesIn(FOLDER).filter((file) => stage === null || isRunBy(stage, file));
  const named = new Set(positionals.flatMap((word) => filesNamed(word, every)));
  const isWanted = (file: string) =>
    positionals.length > 0 ? named.has(file) : runsAll || isForEverybody(file);
  const files = every.filter(isWanted);
  if (files.length === 0) {
    const where = stage === null ? '' : ' of this stage';
    process.stderr.write(`no test file${where} has ${positionals.join(' or ')} in its path\n`);
    return 2;
  }
  const need = needOf(files);
  if (need !== null) await build(need);
  const { times: showsTimes, strict: isStrict, name = null } = values;
  const report = new Report(
    { fileCount: files.length, showsTimes, size, seed, name, isPlain, isStrict },
    process.stdout,
  );
  const checksTimes = !isPlain && !stage?.isInGate && seed === null;
  const flags = flagsFor(name);
  const env = {
    ...testEnvironment({ size, seed, isPlain, checksTimes }),
    ...(values.stalls ? { NODE_OPTIONS: `--import=${STALLS}` } : {}),
  };
  const debugOutput = values.inspect ? process.stderr : undefined;
  const isAlone = (file: string) => values.inspect || (stage ?? stageOf(file)).runsAlone;
  const code = await runFiles(files, isAlone, { flags, env, debugOutput }, report);
  const isWhole = code <= 1 && positionals.length === 0 && name === null && seed === null;
  if (values.stage !== undefined && isWhole) saveTimes(values.stage, report.costs);
  return code;
}

async function runFiles(
  files: readonly string[],
  isAlone: (file: string) => boolean,
  options: WorkerOptions,
  report: Report,
): Promise<number> {
  // Whatever the tests leave behind is removed with it.
  const temporary = mkdtempSync(join(tmpdir(), 'dkvs-test-'));
  const env = { ...options.env, TMPDIR: temporary };
  const workers = new Set<Worker>();
  let interruptedBy: keyof typeof SIGNALS | null = null;
  const interrupt = (signal: NodeJS.Signals) => {
    interruptedBy = signal as keyof typeof SIGNALS;
    for (const worker of workers) worker.kill();
  };
  for (const signal of Object.keys(SIGNALS)) process.on(signal, interrupt);

  const calibration = new Calibration();
  const calibrating = setInterval(() => calibration.runRound(), CALIBRATE_EVERY_MS);

  const work = async (queue: FileQueue) => {
    let worker: Worker | null = null;
    for (let file = queue.next(null); file !== null; file = queue.next(file)) {
      if (interruptedBy !== null) return;
      if (worker === null || worker.hasEnded) {
        worker = new Worker({ ...options, env });
        workers.add(worker);
      }
      report.begins(file);
      const end = await worker.run(join(FOLDER, file), (result) => report.add(file, result));
      if (interruptedBy === null) report.ends(file, end);
    }
    worker?.finish();
  };
  const together = new FileQueue(files.filter((file) => !isAlone(file)));
  await Promise.all(Array.from({ length: workerCount() }, () => work(together)));
  await work(new FileQueue(files.filter(isAlone)));

  for (const signal of Object.keys(SIGNALS)) process.off(signal, interrupt);
  await rm(temporary, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  clearInterval(calibrating);
  const measured: MeasuredRun = { ...report.costs, slowness: calibration.slowness() };
  writeFileSync(COSTS_FILE, JSON.stringify(measured));
  const hasPassed = report.finish(interruptedBy !== null);
  if (interruptedBy !== null) return SIGNALS[interruptedBy];
  return hasPassed ? 0 : 1;
}

function workerCount(): number {
  const bytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  // More files at a time than cores, because many tests wait for timers and other processes.
  return Math.min(availableParallelism() + 1, Math.ceil(bytes / WORKER_BYTES), WORKERS_MAX);
}
