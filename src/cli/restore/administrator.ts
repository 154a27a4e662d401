import type { RestoreChoices } from '../../backup/restore/identity.ts';
import type { Restore } from '../../backup/restore/restore.ts';
import { bytesOf } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { listed } from '../../base/texts.ts';
import { passwordIn } from '../../client/nodes/login.ts';
import { ADMINISTRATOR } from '../../kv/access/user.ts';
import { decodeParts } from '../../kv/snapshot/state-parts.ts';
import { NodePasswords } from '../../nodejs/passwords.ts';
import { quote } from '../../nodejs/quoting.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { passwordOf } from '../../nodejs/settings/password.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

const NAMED_USERS_MAX = 10;

/** Only a flag: the settings of a node name its first password, which may have been revoked. */
export const newPasswordOption: OptionSpec = {
  ...option(
    'admin-password-file FILE',
    'enable the user admin, with all permissions and this password',
  ),
  flagOnly: true,
};

/** @throws CliError */
export function passwordHasher(settings: Settings): RestoreChoices['hashPassword'] {
  const given = passwordOf(settings, newPasswordOption.name, {}, '');
  if (given === null) return null;
  return (salt) => new NodePasswords().hashWithSalt(sha256(passwordIn(given)), salt);
}

/** What the operator must know about the users of the restored cluster; null if nothing. */
export function usersWarning({ backup, cluster }: Restore): string | null {
  const { users } = decodeParts(backup.state.parts);
  const isReset = cluster.adminHash !== null;
  if (isReset && users.areUnprotected)
    return `this data needed no login. The user default is off now, so clients need one, such as ${ADMINISTRATOR}`;
  if (users.changes === 0) return null;
  const names = users
    .all()
    .filter(({ permissions }) => permissions.user.isOn)
    .map(({ name }) => quote(bytesOf(name)));
  const more = names.splice(NAMED_USERS_MAX).length;
  return (
    `users and passwords are those of entry ${backup.snapshot.index}, so later changes and deletions of users are undone. ` +
    `Enabled: ${listed(more === 0 ? names : [...names, `${more} more`])}. ` +
    (isReset
      ? `Only ${ADMINISTRATOR} has the new password`
      : "If you lack the administrator's password of that time, restore again with --admin-password-file FILE")
  );
}
