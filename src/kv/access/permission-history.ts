import { ByteReader, ByteWriter } from '../../base/bytes/bytes.ts';
import { DATABASES } from '../../base/limits.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import { Queue } from '../../base/queue.ts';
import { Glob } from '../commands/glob.ts';
import type { Work } from '../work.ts';
import type { PermissionsInfo } from './categories.ts';
import type { Permissions } from './permissions.ts';
import { canLogIn } from './user.ts';
import type { Account } from './users.ts';

/** The size of all records. It is the same on all nodes, because it decides what a snapshot has. */
export const PERMISSION_HISTORY_BYTES_MAX: number = 4 * 1024 * 1024;
/** What a record counts as, besides its texts. */
const RECORD_BYTES = 64;
const TEXT_BYTES = 4;
/** What paces the heartbeats (work.ts): comparing a prefix with one rule. */
const RULE_UNITS = 1 / 32;

/** How the keys that one user may read have changed. All texts are byte strings. */
export interface ReadChange {
  readonly user: string;
  /** The patterns that the user has gained or lost. */
  readonly patterns: readonly string[];
  /** Prefixes within those patterns whose keys were all readable, and still are. */
  readonly kept: readonly string[];
}

interface DatedChange extends ReadChange {
  readonly revision: Revision;
}

/**
 * Compares the users before and after an entry, so rules that a transaction removes and adds again are no
 * change. A deleted user may have a feed, which continues if the name is used again.
 */
export function readChanges(
  before: ReadonlyMap<string, Account>,
  after: ReadonlyMap<string, Account>,
  work: Work,
): readonly ReadChange[] {
  const changes: ReadChange[] = [];
  for (const [user, { permissions: old }] of before) {
    const permissions = after.get(user)?.permissions;
    if (permissions === undefined) changes.push({ user, patterns: ['*'], kept: [] });
    else if (permissions !== old) changes.push({ user, ...difference(old, permissions, work) });
  }
  return changes.filter(({ patterns }) => patterns.length > 0);
}

/** The command that reads a feed, as permissions see it. */
export const READING_FEEDS = {
  name: 'changes',
  flags: ['readonly', 'blocking', 'noscript'],
  group: 'generic',
} as const satisfies PermissionsInfo;

/** The name in the records that concern only one database of a user. No user's name has a space. */
const inDatabase = (user: string, database: number): string => `${user} ${database}`;

const mayFollow = (permissions: Permissions): boolean =>
  canLogIn(permissions.user) && permissions.mayRun(READING_FEEDS);

/** The feeds that an entry has newly allowed, with a user, its login, the command CHANGES or a database.
 *  They must not show earlier changes. */
export function newFeeds(
  before: ReadonlyMap<string, Account>,
  after: ReadonlyMap<string, Account>,
): readonly ReadChange[] {
  const subjects: string[] = [];
  for (const [user, { permissions }] of after) {
    const old = before.get(user)?.permissions;
    if (permissions === old || !mayFollow(permissions)) continue;
    if (old === undefined || !mayFollow(old)) subjects.push(user);
    else {
      for (let database = 1; database < DATABASES; database++)
        if (permissions.maySelect(database) && !old.maySelect(database))
          subjects.push(inDatabase(user, database));
    }
  }
  return subjects.map((user) => ({ user, patterns: ['*'], kept: [] }));
}

function difference(one: Permissions, other: Permissions, work: Work): Omit<ReadChange, 'user'> {
  const onlyIn = (own: Permissions, rest: Permissions) => {
    const same = new Set(rest.readPatterns.map(({ pattern }) => pattern));
    return own.readPatterns.filter(({ pattern, glob }) => {
      if (same.has(pattern)) return false;
      work.keepAlive(same.size * RULE_UNITS);
      return !rest.mayReadAllWith(glob.prefix);
    });
  };
  const changed = [...onlyIn(one, other), ...onlyIn(other, one)];
  const prefixes = [...one.readPatterns, ...other.readPatterns].map(({ glob }) => glob.prefix);
  const kept = [...new Set(prefixes)].filter((prefix) => {
    work.keepAlive(prefixes.length * RULE_UNITS);
    return (
      changed.some(({ glob }) => glob.mayMatchWith(prefix)) &&
      one.mayReadAllWith(prefix) &&
      other.mayReadAllWith(prefix)
    );
  });
  return { patterns: changed.map(({ pattern }) => pattern), kept };
}

const affects = ({ patterns, kept }: ReadChange, prefix: string): boolean =>
  !kept.some((each) => prefix.startsWith(each)) &&
  patterns.some((pattern) => new Glob(pattern).mayMatchWith(prefix));

const sizeOf = ({ user, patterns, kept }: ReadChange): number =>
  [user, ...patterns, ...kept].reduce((sum, { length }) => sum + TEXT_BYTES + length, RECORD_BYTES);

/**
 * The latest changes of the keys that users may read: a part of the state. A feed shows only readable
 * keys, so across such a change it would skip some without notice. Records are added only after an
 * entry's command has ended, so none is ever undone.
 */
export class PermissionHistory {
  /** The last revision of which a record was dropped; 0 if none was. */
  private forgotten: Revision = revision(0);
  private bytes = 0;
  /** Oldest first, here and for each user. */
  private readonly records = new Queue<DatedChange>();
  private readonly byUser = new Map<string, DatedChange[]>();

  get isEmpty(): boolean {
    return this.records.length === 0;
  }

  add({ user, patterns, kept }: ReadChange, at: Revision): void {
    const record = { user, patterns, kept, revision: at };
    this.records.push(record);
    if (!this.byUser.has(user)) this.byUser.set(user, []);
    this.byUser.get(user)!.push(record);
    this.bytes += sizeOf(record);
    while (this.bytes > PERMISSION_HISTORY_BYTES_MAX) this.dropOldest();
  }

  private dropOldest(): void {
    const record = this.records.shift()!;
    const own = this.byUser.get(record.user)!;
    own.shift();
    if (own.length === 0) this.byUser.delete(record.user);
    this.bytes -= sizeOf(record);
    this.forgotten = record.revision;
  }

  /** The last revision since `from` that has changed which keys with this prefix the user may read, or
   *  that may have and is forgotten. Null if there is none. */
  lastChange(user: string, prefix: string, from: number, database = 0): Revision | null {
    const last = Math.max(
      this.lastOf(user, prefix, from),
      database === 0 ? 0 : this.lastOf(inDatabase(user, database), prefix, from),
      this.forgotten,
    );
    return last >= from && last > 0 ? revision(last) : null;
  }

  /** @returns 0 if no record since `from` affects the prefix */
  private lastOf(subject: string, prefix: string, from: number): number {
    const own = this.byUser.get(subject) ?? [];
    for (let at = own.length - 1; at >= 0 && own[at]!.revision >= from; at--) {
      if (affects(own[at]!, prefix)) return own[at]!.revision;
    }
    return 0;
  }

  /** Encodes the records for a snapshot. Each text is preceded by its length: forgotten u64 · (revision
   *  u64 · user · count u32 · patterns · count u32 · kept)* */
  encode(): Uint8Array {
    const writer = new ByteWriter().u64(this.forgotten);
    for (let at = 0; at < this.records.length; at++) {
      const record = this.records.at(at);
      writer.u64(record.revision).text(record.user);
      for (const texts of [record.patterns, record.kept]) {
        writer.u32(texts.length);
        for (const text of texts) writer.text(text);
      }
    }
    return writer.copy();
  }

  /** @returns null if the bytes are malformed */
  static decode(bytes: Uint8Array): PermissionHistory | null {
    const reader = new ByteReader(bytes, 0, bytes.length);
    const texts = () => {
      const read: string[] = [];
      for (let left = reader.u32(); left > 0 && reader.ok; left--) read.push(reader.text());
      return read;
    };
    const history = new PermissionHistory();
    history.forgotten = revision(reader.u64());
    while (reader.ok && reader.remaining > 0) {
      const at = revision(reader.u64());
      history.add({ user: reader.text(), patterns: texts(), kept: texts() }, at);
    }
    return reader.ok ? history : null;
  }
}
