import type { CommandUser } from '../../kv/commands/command.ts';
import type { ReplyText } from './store.ts';

/** A model of the cluster's users, only as far as they affect replies. Their other data is checked by
 *  comparing the state hashes of the nodes. */
export class ReferenceUsers {
  /** By user name: the number of the change that gave the user its current permissions. */
  private readonly versions = new Map<string, number>();
  /** By user name: the rules that were set last. Setting them again changes nothing. */
  private readonly rules = new Map<string, string>();
  private changes = 0;

  /** Executes `ACL SETUSER name rule …` and `ACL DELUSER name`. @returns null for other commands */
  replyTo(words: readonly string[]): ReplyText | null {
    const [command, subcommand, name] = words;
    if (command !== 'ACL') return null;
    if (subcommand === 'DELUSER') {
      if (!this.versions.delete(name!)) return ':0';
      this.changes++;
      return ':1';
    }
    this.changes++;
    const rules = words.slice(3).join(' ');
    if (!this.versions.has(name!) || this.rules.get(name!) !== rules) {
      this.versions.set(name!, this.changes);
    }
    this.rules.set(name!, rules);
    return '+OK';
  }

  /** Whether the user's permissions are still those that were checked before the entry was appended. */
  admits(user: CommandUser): boolean {
    return this.versions.get(user.name) === user.version;
  }
}
