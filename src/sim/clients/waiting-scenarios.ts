import { pick } from '../pick.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';

// Client scenarios for blocking pops: some clients wait for the elements that others push. The timeouts
// are about as long as the time between two pushes, so that some end while an attempt is in flight
// (service/waiting/).

/** Clients use the same keys for this long, and then new ones. */
const LIFE_MS = 5000;
const COMMANDS = 4;
/** The timeouts of blocking pops, in seconds. */
const TIMEOUTS = ['0.002', '0.01', '0.03', '0.1', '0.5'] as const;
const PUSH_PAUSE_MAX_MS = 100;

/** The scenarios, all equally likely. More clients wait than push, so the lists are mostly empty. */
export const WAITING_SCENARIOS: readonly ((operator: Operator) => ClientScenario)[] = [
  push,
  wait,
  wait,
];

const keysOf = ({ nowMs }: Operator): readonly string[] =>
  ['urgent', 'normal'].map((name) => `${name}.${Math.floor(nowMs / LIFE_MS)}`);

function* push(operator: Operator): ClientScenario {
  const { random } = operator;
  for (let i = 0; i < COMMANDS; i++) {
    yield* operator.call(['RPUSH', pick(random, keysOf(operator)), operator.uniqueName('element')]);
    yield { pauseMs: PUSH_PAUSE_MAX_MS * random.float() };
  }
}

function* wait(operator: Operator): ClientScenario {
  const { random } = operator;
  for (let i = 0; i < COMMANDS; i++) {
    const keys = random.chance(0.5) ? keysOf(operator) : [pick(random, keysOf(operator))];
    // The log holds only the non-blocking form of the command, without a timeout.
    const move = ['LMOVE', keys[0]!, `taken.${keys[0]}`, 'LEFT', 'RIGHT'];
    const attempt = pick(random, [move, ['BLPOP', ...keys], ['BRPOP', ...keys]]);
    const name = attempt === move ? 'BLMOVE' : attempt[0]!;
    yield* operator.call([name, ...attempt.slice(1), pick(random, TIMEOUTS)], attempt);
  }
}
