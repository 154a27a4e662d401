import type { Permissions } from '../../kv/access/permissions.ts';
import { permissionRefusal } from '../../kv/access/refusal.ts';
import { DEFAULT_NAME } from '../../kv/access/user.ts';
import type { Account } from '../../kv/access/users.ts';
import type { CommandUser } from '../../kv/commands/command.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { type ErrorReply, notLoggedIn } from '../../protocol/errors.ts';
import type { FirstAdministrator } from './first-administrator.ts';

/** As in Redis, these commands need neither a login nor a permission. */
const FREE: ReadonlySet<string> = new Set([
  ...['auth', 'hello', 'quit', 'reset'],
  ...['forward', 'as'], // only for members, which prove that they are
  'gateway', // each of its requests checks what it needs
]);

export const isFree = ({ name }: CommandSpec): boolean => FREE.has(name);

/** Whether the user needs a password, and this isn't the newest one. @param password a stored hash */
export function isOldPassword({ permissions }: Account, password: string | null): boolean {
  const { needsNoPassword, passwords } = permissions.user;
  return !needsNoPassword && passwords.at(-1) !== password;
}

/**
 * The user whose commands a connection sends, and the check of that user's permissions. A change of
 * the user applies from the connection's next command on.
 */
export class Identity {
  /** The connection is that of a follower, which forwards the commands of its users. */
  isMember = false;
  /** The nonce that a follower has to answer to prove that it is a member (protocol/forwarding.ts). */
  challenge: Uint8Array | null = null;
  private readonly machine: StateView;
  private readonly firstAdministrator: FirstAdministrator;
  /** The account as it was at the login or the last `review`; null: there was no login, so the user is
   *  `default`. */
  private login: Account | null = null;
  /** The stored hash of the login's password; null if it needed none. */
  private password: string | null = null;
  /** The cached account, which is valid while `Users.changes` equals `seen`; null if the client has to
   *  log in. */
  private current: Account | null = null;
  private seen = -1;

  constructor(machine: StateView, firstAdministrator: FirstAdministrator) {
    this.machine = machine;
    this.firstAdministrator = firstAdministrator;
  }

  logIn(account: Account | null, password: string | null = null): void {
    this.login = account;
    this.password = password;
    this.seen = -1;
  }

  /** Whether the same login would fail once the user has only its newest password. */
  get hasOldPassword(): boolean {
    const { account } = this;
    return this.login !== null && account !== null && isOldPassword(account, this.password);
  }

  /** The user's current account; null if the client has to log in. */
  get account(): Account | null {
    if (this.firstAdministrator.isAwaited && this.name === DEFAULT_NAME) return null;
    const { users } = this.machine;
    if (users.changes !== this.seen) {
      this.seen = users.changes;
      this.current = this.find();
    }
    return this.current;
  }

  private find(): Account | null {
    const { users } = this.machine;
    if (this.login === null) return users.admitAnonymous ? users.default : null;
    const account = users.find(this.login.name);
    if (account === undefined || account.lastOff > this.login.lastOff) return null;
    const isSame = account.created === this.login.created;
    return isSame && account.permissions.user.isOn ? account : null;
  }

  /**
   * Checks the login after a change of the users.
   * @param hasSkipped a snapshot has replaced the users. If this one has changed, it may have been off
   *   in between.
   * @returns false if the user was deleted or turned off, so that the connection has to end
   */
  review(hasSkipped: boolean): boolean {
    const { account, login } = this;
    if (login === null) return true;
    if (account === null || (hasSkipped && account.version !== login.version)) return false;
    this.login = account;
    return true;
  }

  get name(): string {
    return this.login?.name ?? DEFAULT_NAME;
  }

  get permissions(): Permissions | null {
    return this.account?.permissions ?? null;
  }

  /** The user that a command's log entry names; null: `default` with its initial permissions. */
  get forEntry(): CommandUser | null {
    const { account } = this;
    return account === null || account.version === 0 ? null : account;
  }

  /** The error for a command that the user may not run; null if it is allowed. */
  refusalTo(info: CommandSpec, args: readonly Uint8Array[]): ErrorReply | null {
    const { account } = this;
    if (account?.permissions.areFull === true || FREE.has(info.name)) return null;
    // A follower's connection needs no login for connection commands, which only set it up. ONCE and
    // EXPLAIN are exceptions, because they wrap another command.
    const hasCommand = info.name === 'once' || info.name === 'explain';
    if (this.isMember && info.where === 'connection' && !hasCommand) return null;
    return account === null
      ? notLoggedIn
      : permissionRefusal(account.name, account.permissions, info, args);
  }
}
