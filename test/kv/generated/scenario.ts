import { AssertionError } from 'node:assert';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import { Prng } from '../../../src/base/prng.ts';
import {
  type ReplicatedCommand,
  replicatedCommands,
} from '../../../src/kv/commands/definitions.ts';
import { seeds } from '../../seeds.ts';
import { FAT_BYTES, requestsFor, type Shape, TYPE_OF_GROUP, TYPES } from './data.ts';
import { LOAD_SCRIPT } from './operands.ts';
import {
  drawRequest,
  extremeRequests,
  inScript,
  inTransaction,
  type Keys,
  requestText,
} from './requests.ts';
import { pick } from './syntax.ts';

export interface Step {
  readonly request: readonly string[];
  readonly database?: number;
  /** The time since the step before. */
  readonly afterMs?: number;
  /** It is sent in a session, and twice. */
  readonly inSession?: boolean;
  /** Before it, one of the machines begins a snapshot, continues it, or restarts from it. */
  readonly snapshot?: 'begin' | 'continue' | 'restart';
}

/** Requests to an empty machine: some create keys, the others try a few commands on them. */
export interface Scenario {
  readonly limits: Partial<Limits>;
  readonly steps: readonly Step[];
}

/** So small that commands reach them with little data. */
export const SMALL_LIMITS: Limits = {
  ...defaultLimits,
  allowFlushall: true,
  keyBytesMax: 256,
  valueBytesMax: 2 * FAT_BYTES,
  entryBytesMax: 5 * FAT_BYTES,
  historyBytesMax: 8 * FAT_BYTES,
  sessions: { ...defaultLimits.sessions, replyBytesMax: 2 * FAT_BYTES },
};

/** What every scenario begins with. */
export const SMALL_SETUP = [...TYPES.flatMap((type) => requestsFor(type, 'small')), LOAD_SCRIPT];

const COMMANDS_PER_SCENARIO = 6;
const STEPS_PER_COMMAND = 8;

/** After this many consecutive seeds, each command has been the subject of a scenario. */
export const SEEDS_PER_ROUND = Math.ceil(replicatedCommands.length / COMMANDS_PER_SCENARIO);

/** The large keys of each round. */
const SHAPES_BY_ROUND: readonly (readonly Shape[])[] = [
  ['fat'],
  ['huge'],
  ['many', 'fat'],
  ['many'],
];

/** The commands that a scenario tries. */
export function subjectsOf(seed: number): ReplicatedCommand[] {
  const round = Math.floor(seed / SEEDS_PER_ROUND);
  // Neighbours in the list have the same type. Each round cuts it elsewhere.
  return Array.from({ length: COMMANDS_PER_SCENARIO }, (_, i) => {
    const at = (seed % SEEDS_PER_ROUND) * COMMANDS_PER_SCENARIO + i + round;
    return replicatedCommands[at % replicatedCommands.length]!;
  });
}

export function drawScenario(seed: number): Scenario {
  const random = new Prng(seed);
  const round = Math.floor(seed / SEEDS_PER_ROUND);
  const subjects = subjectsOf(seed);
  const shapes = SHAPES_BY_ROUND[round % SHAPES_BY_ROUND.length]!;
  const keys: Keys = { type: pick(random, TYPES.slice(1)), shapes };
  const types = new Set(subjects.map(({ group }) => TYPE_OF_GROUP[group] ?? keys.type));
  const setup = [
    ...SMALL_SETUP,
    ...[...types].flatMap((type) =>
      [...shapes, 'expiring' as const].flatMap((shape) => requestsFor(type, shape)),
    ),
    ...(random.chance(0.3) ? [['CONFIG', 'SET', 'notify-keyspace-events', 'KEA']] : []),
    ...(round > 1 && random.chance(0.15) ? [['CONFIG', 'SET', 'maxmemory', '1']] : []),
  ];
  const drawn = Array.from({ length: COMMANDS_PER_SCENARIO * STEPS_PER_COMMAND }, (_, i) =>
    drawStep(subjects[i % subjects.length]!, keys, random),
  );
  const isTight = round % 2 === 0;
  const limits = {
    replyBytesMax: isTight ? 2.5 * FAT_BYTES : 50 * FAT_BYTES,
    entryWorkMax: isTight ? pick(random, [600, 20_000]) : pick(random, [2000, 50_000, 50_000]),
  };
  const home = pick(random, DATABASES);
  const steps = [
    ...setup.map((request) => ({ request, database: home })),
    ...drawn.flatMap((step) => amongDatabases(step, home, random)),
  ];
  return { limits, steps };
}

const DATABASES = [0, 1, 15];

/** Places a step in the database with the scenario's keys, or lets it use a copy of its key in another. */
function amongDatabases(step: Step, home: number, random: Prng): Step[] {
  const { request } = step;
  const key = request.find((word) => TYPES.some((type) => word.startsWith(`${type}:`)));
  if (key === undefined || random.chance(0.8)) return [{ ...step, database: home }];
  const other = pick(
    random,
    DATABASES.filter((database) => database !== home),
  );
  const copy = ['COPY', key, key, 'DB', `${other}`, 'REPLACE'];
  if (request[0] === 'TRANSACTION' || random.chance(0.5))
    return [
      { request: copy, database: home },
      { ...step, database: other },
    ];
  const both = inTransaction([copy, request, ['SELECT', `${other}`], request]);
  return [{ ...step, request: random.chance(0.5) ? both : inScript(both, random), database: home }];
}

/** Tries each extreme value of each operand of one command. @param seed its place among all commands */
export function extremeScenario(seed: number): Scenario {
  const spec = replicatedCommands[seed % replicatedCommands.length]!;
  const type = TYPE_OF_GROUP[spec.group] ?? 'list';
  const renewal = [['DEL', `${type}:small`], ...requestsFor(type, 'small')];
  const requests = extremeRequests(spec, new Prng(seed)).flatMap((request, i) =>
    i % 8 === 0 && (i === 0 || !spec.isRead) ? [...renewal, request] : [request],
  );
  const limits = { replyBytesMax: 2.5 * FAT_BYTES, entryWorkMax: 20_000 };
  return { limits, steps: [LOAD_SCRIPT, ...requests].map((request) => ({ request })) };
}

function drawStep(spec: ReplicatedCommand, keys: Keys, random: Prng): Step {
  const request = drawRequest(spec, keys, random);
  const snapshot = pick(random, ['begin', 'begin', 'continue', 'continue', 'restart'] as const);
  const circumstances = {
    afterMs: pick(random, [0, 0, 0, 0, 1, 1, 20, 400]),
    inSession: random.chance(0.2),
    ...(random.chance(0.2) ? { snapshot } : {}),
  };
  const way = random.below(10);
  if (way < 7) return { ...circumstances, request };
  if (way === 7) return { ...circumstances, request: inScript(request, random) };
  const relatives = replicatedCommands.filter(({ group }) => group === spec.group);
  const others = Array.from({ length: random.below(3) }, () =>
    drawRequest(pick(random, relatives), keys, random),
  );
  const transaction = inTransaction([
    ...others,
    random.chance(0.2) ? inScript(request, random) : request,
  ]);
  if (way === 8) return { ...circumstances, request: transaction };
  return { ...circumstances, request: inScript(transaction, random) };
}

/** These take seconds and gigabytes at the levels without a limit on work. */
export const stopsOldLevels = (request: readonly string[]): boolean =>
  request.some((word) => word.includes('1e6')) ||
  (request.some((word) => /RAND/.test(word)) && request.some((word) => /^-\d{6}/.test(word)));

/** Each attempt runs the scenario again. */
const SHRINK_ATTEMPTS_MAX = 120;

/** Removes steps for as long as the scenario fails. */
export function shrink(scenario: Scenario, fails: (scenario: Scenario) => boolean): Scenario {
  let { steps } = scenario;
  let attempts = SHRINK_ATTEMPTS_MAX;
  for (let size = Math.ceil(steps.length / 2); size > 0; size = Math.floor(size / 2)) {
    for (let end = steps.length; end > 0 && attempts-- > 0; end -= size) {
      const fewer = steps.toSpliced(Math.max(end - size, 0), Math.min(size, end));
      if (fails({ ...scenario, steps: fewer })) steps = fewer;
    }
  }
  return { ...scenario, steps };
}

/** Only the last request is shown in full, because the others mostly fill keys. */
const LINE_LENGTH_MAX = 100;

export function scenarioText({ limits, steps }: Scenario): string {
  const lines = steps.map(({ request, afterMs, database, inSession, snapshot }, i) => {
    const notes = [
      database && `in database ${database}`,
      afterMs && `after ${afterMs} ms`,
      snapshot && `snapshot: ${snapshot}`,
      inSession && 'in a session',
    ].filter(Boolean);
    const text = requestText(request);
    const isCut = text.length > LINE_LENGTH_MAX && i < steps.length - 1;
    const shown = isCut ? `${text.slice(0, LINE_LENGTH_MAX)}…` : text;
    return notes.length === 0 ? shown : `${shown}   # ${notes.join(', ')}`;
  });
  return [`limits: ${JSON.stringify(limits)}`, ...lines].join('\n');
}

/**
 * Runs the scenarios of some seeds.
 * @param run throws if the scenario shows a fault. The first line of the message names the kind of fault.
 * @throws with the fewest steps that show the same kind of fault
 */
export function runSeeds(
  chosen: Iterable<number>,
  run: (scenario: Scenario) => void,
  draw: (seed: number) => Scenario = drawScenario,
): void {
  const faultOf = (scenario: Scenario): Error | null => {
    try {
      run(scenario);
      return null;
    } catch (error) {
      return error as Error;
    }
  };
  const kindOf = (fault: Error | null) => fault?.message.replace(/\n.*/s, '').replace(/\d+/g, '');
  for (const seed of chosen) {
    const scenario = draw(seed);
    const kind = kindOf(faultOf(scenario));
    if (kind === undefined) continue;
    const short = shrink(scenario, (each) => kindOf(faultOf(each)) === kind);
    const fault = faultOf(short);
    // The place matters if the product has thrown.
    const reason = fault instanceof AssertionError ? fault.message : fault?.stack;
    const text = `seed ${seed}: ${reason ?? kind}\n\n${scenarioText(short)}`;
    throw new Error(`${text}\n\nTo run only this seed: --seed ${seed}`);
  }
}

/** The seeds of some rounds, or those of `--seed`. */
export const seedsOfRounds = (rounds: number): readonly number[] =>
  seeds(rounds * SEEDS_PER_ROUND, 0);

/** The seeds of `extremeScenario`, one for each command, or those of `--seed`. */
export const EXTREME_SEEDS: readonly number[] = seeds(replicatedCommands.length, 0);
