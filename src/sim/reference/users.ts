import type { CommandUser } from '../../kv/commands/command.ts';
import type { ReplyText } from './store.ts';

/** Whether each of the other patterns is one of these, or lies within one that is a prefix. */
const covers = (patterns: readonly string[], others: readonly string[]): boolean =>
  others.every((other) =>
    patterns.some(
      (own) => own === other || (/^[^*?[\\]*\*$/.test(own) && other.startsWith(own.slice(0, -1))),
    ),
  );

/** A model of the cluster's users, only as far as they affect replies. Their other data is checked by
 *  comparing the state hashes of the nodes. */
export class ReferenceUsers {
  /** By user name: the number of the change that gave the user its current permissions. */
  private readonly versions = new Map<string, number>();
  /** By user name: the rules that were set last. Setting them again changes nothing. */
  private readonly rules = new Map<string, string>();
  /** By user name: the patterns of the keys that the user may read. */
  private readonly readable = new Map<string, readonly string[]>([['default', ['*']]]);
  private changes = 0;
  private readonly onReadChange: () => void;

  /** @param onReadChange called when the keys that an existing user may read change */
  constructor(onReadChange: () => void) {
    this.onReadChange = onReadChange;
  }

  /** Executes `ACL SETUSER name rule …` and `ACL DELUSER name`. @returns null for other commands */
  replyTo(words: readonly string[]): ReplyText | null {
    const [command, subcommand, name] = words;
    if (command !== 'ACL') return null;
    if (subcommand === 'DELUSER') {
      if (!this.versions.delete(name!)) return ':0';
      this.changes++;
      this.readable.delete(name!);
      this.onReadChange();
      return ':1';
    }
    this.changes++;
    const rules = words.slice(3).join(' ');
    if (!this.versions.has(name!) || this.rules.get(name!) !== rules) {
      this.versions.set(name!, this.changes);
    }
    this.rules.set(name!, rules);
    this.setReadable(name!, words.slice(3));
    return '+OK';
  }

  private setReadable(name: string, rules: readonly string[]): void {
    const before = this.readable.get(name);
    let after = before ?? [];
    for (const rule of rules) {
      const pattern = rule === 'allkeys' ? '*' : /^(?:%W?RW?)?~(.+)/s.exec(rule)?.[1];
      if (pattern !== undefined) after = [...after, pattern];
      else if (rule === 'reset' || rule === 'resetkeys') after = [];
    }
    this.readable.set(name, after);
    if (before !== undefined && !(covers(before, after) && covers(after, before)))
      this.onReadChange();
  }

  /** Whether the user's permissions are still those that were checked before the entry was appended. */
  admits(user: CommandUser): boolean {
    return (this.versions.get(user.name) ?? 0) === user.version;
  }
}
