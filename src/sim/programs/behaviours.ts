import type { Outcome } from '../../client/outcome.ts';
import { outcomeText } from '../clients/observed-outcome.ts';
import { pick } from '../pick.ts';
import type { Call, Program, Steps } from './program.ts';
import type { ProgramConnection } from './program-connection.ts';

/** The longest pipeline exceeds what a node takes from a new connection at first. */
const PIPELINE_LENGTHS = [1, 1, 1, 1, 3, 12] as const;
const PAUSE_MAX_MS = 1500;
const BEAT_MS = 400;
const BEAT_SPREAD_MS = 3;
const MIXED_LENGTH_MAX = 10;
const BLOCK_SECONDS = 2;
/** How long a worker is busy with a job. */
const JOB_MS = 20;
/** How long a node may refuse the transactions of a connection without closing it. */
const REFUSED_MAX_MS = 2000;

/** What a program does until the run ends. */
export type Behaviour = (program: Program) => Steps;

/** What the programs of a run without a gateway do. */
export const BEHAVIOURS: readonly Behaviour[] = [
  overwrite,
  watch,
  work,
  overwrite,
  produce,
  overwrite,
];

/** The programs of a gateway wake on a common beat, so that one fault meets the commands of several. */
export function pause(program: Program): Steps {
  const { clock, gateway, random } = program.world;
  const ms = PAUSE_MAX_MS * random.float();
  if (gateway === null) return program.sleep(ms);
  const beatMs = Math.ceil((clock.now() + ms) / BEAT_MS) * BEAT_MS;
  return program.sleep(beatMs - clock.now() + BEAT_SPREAD_MS * random.float());
}

/** Writes the same keys again and again, and resends the writes that have got no reply. */
export function* overwrite(program: Program): Steps {
  const { number, random } = program.world;
  for (;;) {
    yield* pause(program);
    const length = pick(random, PIPELINE_LENGTHS);
    let keys = Array.from({ length }, (_, at) => `order.${number}.${at}`);
    while (keys.length > 0) {
      const calls = keys.map((key) => ({ args: ['SET', key, program.uniqueName()] }));
      const outcomes = yield* program.send(yield* program.connected(), calls);
      keys = keys.filter((_, at) => outcomes[at]!.kind === 'unknown');
    }
  }
}

/** Pipelines reads, writes and transactions on one key. Each read must see the write just before it. */
export function* mix(program: Program): Steps {
  const { clock, gateway, number, observer, random } = program.world;
  for (;;) {
    yield* pause(program);
    const connection = yield* program.connected();
    // The writes of an earlier epoch may still run.
    const key = `mixed.${number}.${gateway!.epoch()}`;
    const length = 1 + random.below(MIXED_LENGTH_MAX);
    const calls = Array.from({ length }, (): Call[] => {
      if (random.chance(0.4)) return [{ args: ['GET', key] }];
      const args = ['SET', key, program.uniqueName()];
      // The node refuses this before the log, which leaves a gap in the gateway's session.
      if (random.chance(0.05)) return [{ args: [...args, 'NONSENSE'], logged: null }];
      return random.chance(0.2) ? transaction(args) : [{ args }];
    }).flat();
    const outcomes = yield* program.send(connection, calls);
    let written: string | null = null;
    for (const [at, { args, logged = args }] of calls.entries()) {
      if (outcomes[at]!.kind === 'unknown') written = null;
      if (logged === null || outcomes[at]!.kind !== 'reply') continue;
      if (args[0] !== 'GET') written = `$${logged.at(-1)}`;
      else if (written !== null) {
        const read = outcomeText(outcomes[at]!);
        observer.claimed({
          invariant: 'R22',
          sinceMs: clock.now(),
          holds: read === written,
          text: () => `in one pipeline, c${number} wrote ${written} and then read ${read}`,
          covers: null,
        });
      }
    }
  }
}

const transaction = (write: readonly string[], guard: readonly string[] = []): Call[] => [
  { args: ['MULTI'], logged: null },
  { args: write, logged: null },
  { args: ['EXEC'], logged: ['TRANSACTION', ...guard, `${write.length}`, ...write] },
];

/** Runs WATCH, GET, MULTI and EXEC in a loop. After an error, it begins again without UNWATCH. */
export function* watch(program: Program): Steps {
  const { clock, gateway, number, observer } = program.world;
  const key = `balance.${number}`;
  for (;;) {
    const connection = yield* program.connected();
    let refusedSinceMs: number | null = null;
    for (; !connection.isClosed; yield* pause(program)) {
      const [watched] = yield* program.send(connection, [{ args: ['WATCH', key], logged: null }]);
      if (watched!.kind === 'unavailable' && gateway === null) {
        refusedSinceMs ??= clock.now();
        const forMs = Math.round(clock.now() - refusedSinceMs);
        observer.claimed({
          invariant: 'L20',
          sinceMs: refusedSinceMs,
          holds: forMs <= REFUSED_MAX_MS,
          text: () => `a node has refused the WATCH of c${number} for ${forMs} ms`,
          covers: 'WATCH refused',
        });
      }
      if (watched!.kind !== 'reply') continue;
      refusedSinceMs = null;
      const [read] = yield* program.send(connection, [{ args: ['GET', key] }]);
      checkWatcher(program, connection, read!);
      if (read!.kind !== 'reply') continue;
      const write = ['SET', key, program.uniqueName()];
      const outcomes = yield* program.send(connection, transaction(write, ['IFREV', key, '?']));
      checkWatcher(program, connection, outcomes.at(-1)!);
    }
  }
}

/** A stop lets a transaction end, because a library would send it again without its WATCH (R22). */
function checkWatcher(program: Program, connection: ProgramConnection, { kind }: Outcome): void {
  if (program.world.gateway?.lossSince(connection.openedAtMs) !== 'stopped') return;
  const holds = kind === 'reply' || !connection.wasLost;
  program.claim('R22', holds, 'was closed between WATCH and EXEC', null);
}

/** Waits for jobs. Like RQ, it would lose a job with the connection that has delivered it. */
export function* work(program: Program): Steps {
  const { clock, gateway, number, observer } = program.world;
  for (;;) {
    const connection = yield* program.connected();
    const logged = ['BLPOP', 'jobs', `none.${program.uniqueName()}`];
    const pop = { args: [...logged, `${BLOCK_SECONDS}`], logged };
    const [taken] = yield* program.send(connection, [pop], BLOCK_SECONDS * 1000);
    yield* program.sleep(JOB_MS);
    if (taken?.kind !== 'reply' || taken.value.kind !== 'array') continue;
    if (gateway !== null && gateway.lossSince(connection.openedAtMs) !== 'unexplained') continue;
    observer.claimed({
      invariant: 'R21',
      sinceMs: clock.now(),
      holds: !connection.wasSentAway,
      text: () => `a node has closed the connection of c${number} just after it took a job`,
      covers: 'job taken by a program',
    });
  }
}

export function* produce(program: Program): Steps {
  for (;;) {
    yield* pause(program);
    const args = ['RPUSH', 'jobs', program.uniqueName()];
    yield* program.send(yield* program.connected(), [{ args }]);
  }
}
