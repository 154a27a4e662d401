import type { SecretLogin } from '../../client/nodes/login.ts';
import { ADMINISTRATOR } from '../../kv/access/user.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { loginWithPassword, passwordFileOf } from '../../nodejs/settings/password.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

export const adminPasswordOption: OptionSpec = option(
  'admin-password-file FILE',
  'file with the password of the administrator, whom a new cluster begins with, and who adds this node to a ' +
    'running one; DKVS_ADMIN_PASSWORD can hold the password itself',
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
  return loginWithPassword(user, settings, adminPasswordOption.name, env, VARIABLE);
}

export const adminPasswordFileOf = (settings: Settings, env: Environment): string | null =>
  passwordFileOf(settings, adminPasswordOption.name, env, VARIABLE);
