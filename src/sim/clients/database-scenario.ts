import { pick } from '../pick.ts';
import { withDatabase } from '../reference/databases.ts';
import { joinTransaction } from '../reference/transactions.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';

const DATABASES = [0, 1, 15];
/** Clients use the same keys for this long, and then new ones. */
const LIFE_MS = 5000;
const COMMANDS = 8;
const REPLY_MS = 2000;

/** Uses keys of the same names in several databases. An upgraded cluster gets its databases first. */
export function* useDatabases(operator: Operator): ClientScenario {
  const { random } = operator;
  const offered = yield { node: operator.leader, args: ['SELECT', '1'], withinMs: REPLY_MS };
  if (offered.kind === 'error') {
    yield* operator.call(['CONFIG', 'SET', 'databases', '16']);
    return;
  }
  for (let i = 0; i < COMMANDS; i++) {
    const database = pick(random, DATABASES);
    const words = drawCommand(operator, database);
    yield* operator.local('SELECT', `${database}`);
    yield* operator.call(words, withDatabase(database, words));
  }
}

function drawCommand(operator: Operator, database: number): readonly string[] {
  const { nowMs, random } = operator;
  // Other scenarios rely on their keys in database 0.
  if (database !== 0 && random.chance(0.05)) return ['FLUSHDB'];
  const other = `${pick(
    random,
    DATABASES.filter((each) => each !== database),
  )}`;
  const key = `everywhere.${Math.floor(nowMs / LIFE_MS)}`;
  const value = operator.uniqueName('value');
  const set = ['SET', key, value];
  return pick(random, [
    set,
    [...set, 'PX', '300'],
    ['GET', key],
    ['GETDEL', key],
    ['MOVE', key, other],
    ['COPY', key, key, 'DB', other, 'REPLACE'],
    ['RPUSH', `list.${key}`, value],
    ['MOVE', `list.${key}`, other],
    joinTransaction({ guards: [], commands: [set, ['SELECT', other], ['GET', key], set] }),
  ]);
}
