import type { Login } from '../../client/transport.ts';
import { pick } from '../pick.ts';
import type { ClientScenario } from './client-scenarios.ts';
import type { Operator } from './operator.ts';
import { hashOf } from './user-scenario.ts';

// Client scenarios that publish messages, and change which channels listeners may use (listener.ts).

export const CHANNELS = ['news.0', 'news.1'] as const;
export const SHARD_CHANNELS = ['shard.0', 'shard.1'] as const;
export const LISTENING_USERS = ['listener.0', 'listener.1'] as const;
const RULES: readonly (readonly string[])[] = [['&*'], ['&news.*', '&shard.0'], ['&shard.1'], []];

export const loginOf = (user: string): Login => ({ user, password: `password of ${user}` });

/** Publishes a few messages, each in a transaction. */
export function* publish(operator: Operator): ClientScenario {
  const { random } = operator;
  for (let i = 0; i < 3; i++) {
    const isSharded = random.chance(0.5);
    const channel = pick(random, isSharded ? SHARD_CHANNELS : CHANNELS);
    const command = [isSharded ? 'SPUBLISH' : 'PUBLISH', channel, operator.uniqueName('message')];
    yield* operator.call(['TRANSACTION', '3', ...command]);
  }
}

/** An administrator changes which channels a listener may subscribe to. */
export function* changeChannels(operator: Operator): ClientScenario {
  const { random } = operator;
  const user = pick(random, LISTENING_USERS);
  const hash = hashOf(`password of ${user}`);
  const rules = ['on', `#${hash}`, '+@all', 'resetchannels', ...pick(random, RULES)];
  yield* operator.call(['ACL', 'SETUSER', user, ...rules]);
  yield* publish(operator);
}
