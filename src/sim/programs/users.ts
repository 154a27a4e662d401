import type { Login } from '../../client/transport.ts';
import type { ClientScenario } from '../clients/client-scenarios.ts';
import type { Operator } from '../clients/operator.ts';
import { hashOf } from '../clients/user-scenario.ts';
import type { GatewayPlan } from './gateway-plan.ts';

// The users of a run with passwords, and the ways in which programs log in.

const RETRY_MS = 100;

const passwordOf = (user: string): string => `password of ${user}`;
const DEFAULT_LOGIN: Login = { user: 'default', password: passwordOf('default') };

export interface ProgramLogin {
  /** The form of the command, for coverage.ts. */
  readonly form: string;
  readonly args: readonly string[];
}

export const LOGINS: readonly ProgramLogin[] = [
  { form: 'AUTH password', args: ['AUTH', passwordOf('default')] },
  { form: 'AUTH user password', args: ['AUTH', 'shop', passwordOf('shop')] },
  { form: 'HELLO AUTH', args: ['HELLO', '2', 'AUTH', 'worker', passwordOf('worker')] },
];

export const WRONG_LOGIN: readonly string[] = ['AUTH', 'shop', 'an old password'];

/** How the clients that use no gateway log in. That works even before `default` has its password. */
export const directLogin = (plan: GatewayPlan | null): Login | null =>
  plan?.hasPasswords ? DEFAULT_LOGIN : null;

export function* createUsers(operator: Operator): ClientScenario {
  for (const user of ['shop', 'worker', 'default']) {
    const rules = ['on', `#${hashOf(passwordOf(user))}`, '~*', '&*', '+@all'];
    const args = ['ACL', 'SETUSER', user, ...rules];
    while ((yield* operator.call(args, args, DEFAULT_LOGIN)).kind !== 'reply')
      yield { pauseMs: RETRY_MS };
  }
}
