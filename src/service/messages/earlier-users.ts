import { Queue } from '../../base/queue.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { canLogIn } from '../../kv/access/user.ts';
import type { Account } from '../../kv/access/users.ts';

/** The memory for former permissions. It suffices for over 1,000 changes of users with few rules. */
const BYTES_MAX = 8 * 1024 * 1024;
/** Roughly what compiled permissions take, and what each rule and each of its characters add. */
const BYTES_OF = { change: 1024, rule: 256, character: 16 };

function bytesOf({ before, name }: UserChange): number {
  const { channels = [], commands = [], keys = [], passwords = [] } = before?.user ?? {};
  return [
    name,
    ...channels,
    ...commands,
    ...passwords,
    ...keys.map(({ pattern }) => pattern),
  ].reduce((sum, { length }) => sum + BYTES_OF.rule + length * BYTES_OF.character, BYTES_OF.change);
}

interface UserChange {
  readonly index: number;
  readonly name: string;
  /** The user's permissions before that entry; null if it didn't exist, or couldn't log in. */
  readonly before: Permissions | null;
}

/** The permissions that users had at the recent messages. A replay grants nothing in hindsight. */
export class EarlierUsers {
  private accounts: ReadonlyMap<string, Account> = new Map();
  private readonly changes = new Queue<UserChange>();
  /** The last entry whose changes aren't remembered. */
  private forgotten = 0;
  private bytes = 0;

  /** Forgets all changes. These are the users after that entry. */
  restartAt(index: number, accounts: ReadonlyMap<string, Account>): void {
    while (this.changes.length > 0) this.changes.shift();
    this.bytes = 0;
    this.accounts = accounts;
    this.forgotten = index;
  }

  /** Takes the users after an entry. */
  applied(index: number, accounts: ReadonlyMap<string, Account>): void {
    if (accounts === this.accounts) return;
    for (const [name, { version }] of accounts) {
      const old = this.accounts.get(name);
      if (old?.version === version) continue;
      const before = old !== undefined && canLogIn(old.permissions.user) ? old.permissions : null;
      this.changes.push({ index, name, before });
      this.bytes += bytesOf({ index, name, before });
    }
    while (this.bytes > BYTES_MAX) {
      const oldest = this.changes.shift()!;
      this.bytes -= bytesOf(oldest);
      this.forgotten = oldest.index;
    }
    this.accounts = accounts;
  }

  /** Whether all former permissions that the user has had since this entry pass the test. */
  everySince(index: number, user: string, test: (permissions: Permissions) => boolean): boolean {
    const { changes } = this;
    for (let at = changes.length - 1; at >= 0 && changes.at(at).index > index; at--) {
      const { before, name } = changes.at(at);
      if (name === user && (before === null || !test(before))) return false;
    }
    return index >= this.forgotten;
  }
}
