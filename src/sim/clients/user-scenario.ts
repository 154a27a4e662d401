import { hex } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { Login } from '../../client/transport.ts';
import { pick } from '../pick.ts';
import type { ClientScenario } from './client-scenarios.ts';
import { outcomeText } from './observed-outcome.ts';
import type { Operator } from './operator.ts';

const USERS = 3;
const RULES: readonly (readonly string[])[] = [
  ['on', '#fake$1$a', '~app:*', '+@read'],
  ['reset', '%R~log:*', '&news', '+@all', '-@admin'],
  ['off', 'resetkeys'],
];
/** ACL rules that take away a user's permission to write. */
const LIMITS: readonly (readonly string[])[] = [['-@write'], ['resetkeys'], ['off']];

/** An administrator changes users. Clients that haven't logged in don't notice. */
export function* changeUsers(operator: Operator): ClientScenario {
  const { random } = operator;
  const name = `user.${random.below(USERS)}`;
  yield* operator.call(['ACL', 'SETUSER', name, ...pick(random, RULES)]);
  if (random.chance(0.3)) yield* operator.call(['ACL', 'DELUSER', name]);
}

/** A user logs in and writes. Then an administrator revokes that permission, and the user tries again. */
export function* loseRight(operator: Operator): ClientScenario {
  const { nowMs: sinceMs, observer, random } = operator;
  const user = operator.uniqueName('user');
  const login: Login = { user, password: `password of ${user}` };
  const key = `${user}.key`;
  const write = (value: string) => operator.call(['SET', key, value], ['SET', key, value], login);
  const hash = hashOf(login.password as string);
  const created = yield* operator.call([
    ...['ACL', 'SETUSER', user, 'on', `#${hash}`],
    ...[`~${user}.*`, '+@all'],
  ]);
  if (!isDone(created)) return;
  const before = yield* write('before');
  const limit = random.chance(0.2)
    ? ['ACL', 'DELUSER', user]
    : ['ACL', 'SETUSER', user, ...pick(random, LIMITS)];
  if (!isDone(yield* operator.call(limit))) return;
  yield* write('after');
  const value = outcomeText(yield* operator.call(['GET', key]));
  observer.claimed({
    invariant: 'R9',
    sinceMs,
    holds: value !== '$after',
    text: () => `${user} could still write after it had lost the permission`,
    covers: isDone(before) && value !== '' ? 'right to write lost' : null,
  });
}

const isDone = ({ kind }: Outcome): boolean => kind === 'reply';

/** Hashes a password as SimPasswords does, so that the checkers recognize the command in the log. */
export const hashOf = (password: string): string =>
  `fake$1$${hex(sha256(sha256(utf8Encode(password)))).slice(0, 16)}`;
