import { type ClusterTarget, securityOfUrl } from '../../client/cluster-url.ts';
import { DEFAULT_USER, SecretLogin } from '../../client/nodes/login.ts';
import type { Login } from '../../client/transport.ts';
import { usageError } from '../../nodejs/exit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { loginWithPassword } from '../../nodejs/settings/password.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { Io } from '../output/io.ts';

/** Options of every command that connects to a cluster as a client. */
export const loginOptions: readonly OptionSpec[] = [
  option('user NAME', 'log in as this user; on a terminal, asks for the password'),
  option(
    'password-file FILE',
    'file with the password; DKVS_PASSWORD can hold the password itself',
  ),
];

/** The environment variable for the password. There is no flag for it, because other users could read
 *  that in the list of processes. */
const VARIABLE = 'DKVS_PASSWORD';

/**
 * The user and the password; null if there is no login. On a terminal, it prompts for a missing password.
 * @param target its login overrides variables and files; flags override it.
 * @throws CliError
 */
export async function loginOf(
  settings: Settings,
  io: Io,
  target: ClusterTarget = { nodes: [], security: {} },
): Promise<Login | null> {
  const inUrl = securityOfUrl(target, true);
  const named = settings.has('user') ? settings.text('user') : '';
  const user = settings.isTyped('user') ? named : (inUrl.user ?? named);
  const isOtherUser = inUrl.user !== undefined && inUrl.user !== user;
  if (inUrl.password !== undefined && !isOtherUser && !settings.isTyped('password-file')) {
    return new SecretLogin(user === '' ? DEFAULT_USER : user, inUrl.password);
  }
  const given = loginWithPassword(
    user || DEFAULT_USER,
    settings,
    'password-file',
    io.env,
    VARIABLE,
  );
  if (given !== null) return given;
  if (user === '') return null;
  const { loneWord } = target;
  const asPassword =
    loneWord === undefined ? null : new SecretLogin(named || DEFAULT_USER, loneWord);
  if (io.input.isTty && io.stderr.isTty) {
    const { askPassword } = await import('./ask-password.ts');
    const question =
      asPassword === null ? `Password of ${user}` : 'Password (Enter if the URL has it)';
    const typed = await askPassword(question, io);
    // A user with `nopass` presses Enter too.
    return new SecretLogin(user, typed, typed === '' ? asPassword : null);
  }
  if (asPassword !== null) return asPassword;
  throw usageError(
    `the password of the user ${JSON.stringify(user)} is missing`,
    `name a file with --password-file, or set ${VARIABLE}`,
  );
}
