import type { SecretLogin } from '../../client/nodes/login.ts';
import { ADMINISTRATOR } from '../../kv/access/user.ts';
import { usageError } from '../../nodejs/exit.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { loginWithPassword, passwordFileOf } from '../../nodejs/settings/password.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

export const adminPasswordOption: OptionSpec = option(
  'admin-password-file FILE',
  'file with the password of the administrator: an open cluster gets that user and is closed, and a node ' +
    'joins as that user; DKVS_ADMIN_PASSWORD can hold the password itself',
);

export const adminUserOption: OptionSpec = option(
  'admin-user NAME',
  'the administrator, if that is another user than admin',
  ADMINISTRATOR,
);

/** The environment variable that holds the administrator's password, for containers. There is no such
 *  flag, because flags are visible in the process list. */
const VARIABLE = 'DKVS_ADMIN_PASSWORD';

export type Administrator = SecretLogin<Uint8Array>;

/** The login of the administrator; null: there is no password. @throws CliError */
export function administratorOf(settings: Settings, env: Environment): Administrator | null {
  const user = settings.text(adminUserOption.name);
  const login = loginWithPassword(user, settings, adminPasswordOption.name, env, VARIABLE);
  if (login === null && user !== ADMINISTRATOR)
    throw usageError('--admin-user needs --admin-password-file');
  return login;
}

export const adminPasswordFileOf = (settings: Settings, env: Environment): string | null =>
  passwordFileOf(settings, adminPasswordOption.name, env, VARIABLE);

/** The flags that give a child process the same administrator. It inherits the environment. */
export function adminFlagsOf(settings: Settings, env: Environment): readonly string[] {
  const file = adminPasswordFileOf(settings, env);
  const user = `--${adminUserOption.name}=${settings.text(adminUserOption.name)}`;
  return file === null ? [user] : [user, `--${adminPasswordOption.name}=${file}`];
}

/** The flags that give a child process no administrator, whatever it inherits. */
export const NO_ADMINISTRATOR: readonly string[] = [
  `--${adminUserOption.name}=${ADMINISTRATOR}`,
  `--${adminPasswordOption.name}=`,
];
