import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { ROOT } from '../../structure/sources.ts';
import { type Command, DKVS, Program } from '../program.ts';
import { buildRelease, RELEASES } from '../upgrade-build.ts';
import { FAILS_OWN_NODE, FAULTS, LOSES_REPLIES } from './faults.ts';
import { type Cell, describeCell, type Suffer, withMode } from './matrix.ts';
import { TRIALS, verdictOf } from './rates.ts';
import { RELEASE_CELLS, ReleaseCells } from './release-cells.ts';
import { documentedRows, isWorse, missingClients, missingGoRedis } from './rows.ts';

// Real clients with their default settings, in each mode and through each fault. The table of
// docs/from-redis/other-modes.md says how each has to fare. They are also compared with the last
// release, or with any other commit: DKVS_MATRIX_AGAINST=COMMIT.

const against = process.env['DKVS_MATRIX_AGAINST'] ?? RELEASES.at(-1)!;
const rows = documentedRows().filter(({ client }) => client !== 'go-redis' || !missingGoRedis());

const QUEUES = /^(BullMQ|Celery|RQ|Sidekiq)$/;
/** The clients that never send a write twice, by docs/from-redis/other-modes.md. */
const SEND_ONCE = /^(dkvs|redis-cli) |^node-redis (?!sentinel)|^redis-py (standalone|sentinel)/;
/** The clients that resend a write after a timeout of their own. */
const TIMEOUTS_MS: Readonly<Record<string, number>> = {
  'go-redis': 3000,
  'redis-rb': 5000,
  Sidekiq: 5000,
};
/** These close their connections themselves when a new master is announced. */
const DROP_CONNECTIONS = /^(node-redis|go-redis) sentinel$/;
const ONLY_OF_DKVS = /CLUSTERDOWN|TRYAGAIN|NOTAPPLIED|UNKNOWN|MOVED|REDIRECT/;
/** The gateway reports a change of leader after WATCH as a conflict. */
const WATCH_CONFLICT = /^watch: .*(EXEC returned n|watched (keys|variable)|transaction failed)/i;
/** After a split vote, an election here can take longer than go-redis or redis-rb waits. */
const OWN_TIMEOUT = /i\/o timeout|Redis::TimeoutError/;

function faultsOf(cell: Cell): readonly string[] {
  const { client, mode, promised } = cell.row;
  const errors = Object.keys(cell.errors).join('\n');
  const isSingle = mode !== 'redirect' && mode !== 'proxy' && client !== 'dkvs';
  // Behind the gateway, only a client's own timeout excuses anything.
  const hasOwnNode = mode !== 'gateway';
  const patienceMs =
    TIMEOUTS_MS[client] ?? (hasOwnNode ? defaultRequestTiming.lateWaitMs : Infinity);
  const hasCause =
    (hasOwnNode && LOSES_REPLIES.has(cell.fault)) ||
    DROP_CONNECTIONS.test(`${client} ${mode}`) ||
    cell.quickestWrongMs >= patienceMs;
  const checks = {
    'a write was doubled or falsely refused without a cause that the manual names':
      isSingle && !hasCause,
    [`the manual says: ${promised[cell.fault]}`]: isWorse(cell.outcome, promised[cell.fault]!),
    // As with Redis, a job can be lost if a node fails while it hands the job to a worker.
    'it has lost a write':
      cell.lost > 0 && !(hasOwnNode && QUEUES.test(client) && FAILS_OWN_NODE.has(cell.fault)),
    'an abandoned write has undone a later one': cell.reverted > 0,
    'it has doubled a write': cell.doubled > 0 && SEND_ONCE.test(`${client} ${mode}`),
    'a single Redis has no such error': isSingle && ONLY_OF_DKVS.test(errors),
    'the gateway has let an error through, although a majority worked':
      !hasOwnNode &&
      promised[cell.fault] === 'continues' &&
      Object.keys(cell.errors).some(
        (error) => !WATCH_CONFLICT.test(error) && !OWN_TIMEOUT.test(error),
      ),
    'a loading node has answered': client !== 'dkvs' && /is loading/.test(errors),
  };
  return Object.keys(checks).filter((fault) => checks[fault]);
}

const recorded: string[] = [];

function record(build: string, cells: readonly Cell[]): void {
  const folder = join(ROOT, 'build', 'ci');
  recorded.push(...cells.map((cell) => `${build}: ${describeCell(cell)}\n`));
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'matrix-cells.txt'), recorded.join(''));
}

const MODES = new Set(rows.map(({ mode }) => mode));
const titleOf = (mode: string) =>
  mode === 'gateway' ? 'through the gateway' : `with --follower ${mode}`;
const rowsOf = (mode: string) => rows.filter((row) => row.mode === mode);

/** The cells of this build, by mode and fault. */
const latest = new Map<string, readonly Cell[]>();

describe('real clients fare as the manual says', { skip: missingClients(), concurrency: 2 }, () => {
  for (const mode of MODES) {
    it(titleOf(mode), (t) =>
      withMode(rowsOf(mode), DKVS, async (suffer) => {
        for (const fault of Object.keys(FAULTS)) {
          await t.test(fault, async () => {
            const cells = await suffer(fault);
            record('this build', cells);
            latest.set(`${mode} ${fault}`, cells);
            const failures = cells.flatMap((cell) =>
              faultsOf(cell).map((failure) => `${describeCell(cell)}\n    but ${failure}`),
            );
            assert.equal(failures.join('\n'), '');
          });
        }
      }),
    );
  }
});

/**
 * Repeats the fault of these cells on both builds, and fails if this build has their outcome clearly more
 * often. The first trial doesn't count, because the cells were chosen by it.
 */
async function compareRates(t: TestContext, cells: readonly Cell[], now: Suffer, before: Suffer) {
  const { fault } = cells[0]!;
  const samples = cells.map((cell) => ({ cell, trials: 0, badNow: 0, badBefore: 0 }));
  const isAsBad = (trial: readonly Cell[], { row, outcome }: Cell) =>
    !isWorse(outcome, trial.find((cell) => cell.row === row)!.outcome);
  const isOpen = () => samples.some((sample) => verdictOf(sample) === 'open');
  for (let trial = 1; trial <= TRIALS && isOpen(); trial++) {
    // Each is a test, because the runner ends a file that reports nothing for long.
    await t.test(`trial ${trial}`, async () => {
      const [ours, theirs] = await Promise.all([now(fault), before(fault)]);
      for (const sample of samples) {
        sample.trials++;
        sample.badNow += Number(isAsBad(ours, sample.cell));
        sample.badBefore += Number(isAsBad(theirs, sample.cell));
      }
    });
  }
  const worse = samples
    .filter((sample) => verdictOf(sample) === 'worse')
    .map(
      ({ cell, trials, badNow, badBefore }) =>
        `${describeCell(cell)}\n    in ${badNow} of ${trials} trials, and in ${badBefore} with ${against}`,
    );
  assert.equal(worse.join('\n'), '');
}

async function hasGateway(dkvs: Command): Promise<boolean> {
  const help = new Program([...dkvs, '--help']);
  await help.closed;
  return /^ +gateway /m.test(help.stdout);
}

describe(`real clients fare no worse than with ${against}`, { skip: missingClients() }, () => {
  const release = () => buildRelease(against as (typeof RELEASES)[number]);
  /** By mode and fault: the cells that were worse in the first trial. */
  const differing = new Map<string, readonly Cell[]>();

  // Those of a different commit must not replace the release's.
  const file =
    against === RELEASES.at(-1)
      ? RELEASE_CELLS
      : join(mkdtempSync(join(tmpdir(), 'dkvs-cells-')), 'cells.json');
  const earlier = new ReleaseCells(file, against);

  describe('in a first trial', { concurrency: 2 }, () => {
    for (const mode of MODES) {
      it(titleOf(mode), async (t) => {
        const rows = rowsOf(mode);
        const missing = Object.keys(FAULTS).filter((fault) => earlier.get(rows, fault) === null);
        if (missing.length > 0) {
          const dkvs = await release();
          if (mode === 'gateway' && !(await hasGateway(dkvs))) return t.diagnostic('no gateway');
          await withMode(rows, dkvs, async (suffer) => {
            for (const fault of missing) {
              await t.test(fault, async () => {
                const cells = await suffer(fault);
                record(against, cells);
                earlier.add(
                  rows,
                  fault,
                  cells.map(({ outcome }) => outcome),
                );
              });
            }
          });
        }
        for (const fault of Object.keys(FAULTS)) {
          const outcomes = earlier.get(rows, fault)!;
          const cells = latest.get(`${mode} ${fault}`);
          assert.ok(cells, `this build's trial of "${fault}" hasn't given a result`);
          const worse = cells.filter((cell, at) => isWorse(cell.outcome, outcomes[at]!));
          if (worse.length > 0) differing.set(`${mode} ${fault}`, worse);
        }
      });
    }
  });

  for (const mode of MODES) {
    it(`in repeated trials ${titleOf(mode)}, where the first one differs`, async (t) => {
      for (const fault of Object.keys(FAULTS)) {
        const cells = differing.get(`${mode} ${fault}`);
        if (cells === undefined) continue;
        await t.test(fault, async (t) =>
          withMode(rowsOf(mode), await release(), (before) =>
            withMode(rowsOf(mode), DKVS, (now) => compareRates(t, cells, now, before)),
          ),
        );
      }
    });
  }
});
