import { ByteReader, ByteWriter } from '../../base/bytes/bytes.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { oneLine } from '../../base/replies/one-line.ts';
import { type ErrorReply, error, limitError } from '../../base/replies/reply.ts';
import type { Reread, RereadFindings } from '../memory/reread.ts';
import { murmur3 } from '../murmur3.ts';
import { fieldsOf, type Savepoint } from '../savepoint.ts';
import type { PermissionsInfo } from './categories.ts';
import { Permissions } from './permissions.ts';
import { applyRule, rulesOf, withoutPassword } from './rules.ts';
import { canLogIn, DEFAULT_NAME, FIRST_DEFAULT, NEW_USER, type User } from './user.ts';

/** The limits on users must be the same on all nodes, because they decide the results of commands. */
const USERS_MAX = 10_000;
const USER_BYTES_MAX = 16 * 1024;
/** Users are encoded rule by rule, which is much slower than copying. */
const ENCODED_BYTES_PER_UNIT = 64;

const tooManyUsers = limitError('USERS_MAX', `ERR too many users; the limit is ${USERS_MAX}`);
const tooLongUser = limitError(
  'USER_BYTES_MAX',
  `ERR the rules of the user are too long; the limit is ${USER_BYTES_MAX}`,
);
const defaultStays = error("ERR The 'default' user cannot be removed");
const noAdministrator = error(
  'ERR no user could change users after this. First create an administrator: ' +
    'ACL SETUSER admin on >password allkeys allchannels allcommands',
);

/** A user who may run this command counts as an administrator. */
export const SETTING_USERS = {
  name: 'acl|setuser',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  group: 'server',
} as const satisfies PermissionsInfo;

/** The current version of a user, with its compiled permissions. */
export interface Account {
  readonly name: string;
  /** Identifies the user's current permissions. Each change gives it a new number, unless only passwords
   *  were added or removed. It is 0 for the unchanged user `default`. */
  readonly version: number;
  /** The version at which the user was created. It tells a user apart from a deleted one of the same
   *  name. */
  readonly created: number;
  /** The latest change that left the user off, which ends all earlier logins; 0 if this node knows of
   *  none. Snapshots don't store it. */
  readonly lastOff: number;
  readonly permissions: Permissions;
}

const firstDefault = (level: FeatureLevel): Account => ({
  name: DEFAULT_NAME,
  version: 0,
  created: 0,
  lastOff: 0,
  permissions: new Permissions(FIRST_DEFAULT, level),
});

/** All users: a part of the state. */
export class Users {
  /** How often users were changed. */
  changes = 0;
  /** A hash of all users; 0 if no user was ever changed. */
  digest = 0;
  /** The work of going through all users, which each change does for the hash. */
  passUnits = 0;
  /** The users by name, in the order of their creation. A change replaces the map. */
  private byName: Map<string, Account>;
  /** The cluster's feature level. `encode` doesn't store it. */
  private level: FeatureLevel = FIRST_FEATURE_LEVEL;

  constructor() {
    this.byName = new Map([[DEFAULT_NAME, firstDefault(this.level)]]);
  }

  raiseFeatureLevel(level: FeatureLevel): void {
    this.level = level;
    for (const { permissions } of this.byName.values()) permissions.raiseFeatureLevel(level);
  }

  savepoint(): Savepoint {
    return fieldsOf(this);
  }

  /** The user of connections that haven't logged in. */
  get default(): Account {
    return this.byName.get(DEFAULT_NAME)!;
  }

  /** Whether clients can be `default` without a password. */
  get admitAnonymous(): boolean {
    const { isOn, needsNoPassword } = this.default.permissions.user;
    return isOn && needsNoPassword;
  }

  /** Whether anonymous clients can change the users, and so do anything, as in a new cluster. */
  get areUnprotected(): boolean {
    return this.admitAnonymous && mayChangeUsers(this.default.permissions);
  }

  /** The users as they are now. Later changes don't affect the result. */
  get accounts(): ReadonlyMap<string, Account> {
    return this.byName;
  }

  find(name: string): Account | undefined {
    return this.byName.get(name);
  }

  /** All users, sorted by name, as Redis returns them. */
  all(): readonly Account[] {
    return [...this.byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Changes a user, or creates it. @returns null, or why nothing was changed */
  set(name: string, rules: readonly string[]): ErrorReply | null {
    const before = this.byName.get(name);
    if (before === undefined && this.byName.size >= USERS_MAX) return tooManyUsers;
    const user = applyRules(before?.permissions.user ?? NEW_USER, rules);
    if ('kind' in user) return user;
    if (rulesOf(user).join(' ').length > USER_BYTES_MAX) return tooLongUser;
    const permissions = new Permissions(user, this.level);
    if (!mayChangeUsers(permissions) && !this.hasAdministrator([name])) return noAdministrator;
    const change = ++this.changes;
    const created = before?.created ?? change;
    const version =
      before !== undefined && hasSamePermissions(before, user) ? before.version : change;
    const lastOff = user.isOn ? (before?.lastOff ?? 0) : change;
    this.byName = new Map(this.byName).set(name, { name, version, created, lastOff, permissions });
    this.updateDigest();
    return null;
  }

  /** Whether any user who isn't named in `besides` could log in and change users. */
  hasAdministrator(besides: readonly string[]): boolean {
    for (const { name, permissions } of this.byName.values()) {
      if (mayChangeUsers(permissions) && !besides.includes(name)) return true;
    }
    return false;
  }

  /** Deletes users. @returns how many existed. If `default` is among them, none is deleted. */
  delete(names: readonly string[]): number | ErrorReply {
    if (names.includes(DEFAULT_NAME)) return defaultStays;
    if (!this.hasAdministrator(names)) return noAdministrator;
    const existing = names.filter((name) => this.byName.has(name));
    if (existing.length === 0) return 0;
    this.byName = new Map(this.byName);
    let deleted = 0;
    for (const name of existing) if (this.byName.delete(name)) deleted++;
    this.changes++;
    this.updateDigest();
    return deleted;
  }

  private updateDigest(): void {
    const bytes = this.encode();
    this.digest = murmur3(bytes, 0, bytes.length, 0);
    if (this.changes > 0) this.passUnits = bytes.length / ENCODED_BYTES_PER_UNIT;
  }

  /** Hashes all users again, to find changes in memory. It costs as much as a change of one user. */
  *reread(findings: RereadFindings): Reread {
    if (this.changes === 0) return;
    const bytes = this.encode();
    findings.compare(murmur3(bytes, 0, bytes.length, 0), this.digest);
    yield bytes.length;
  }

  /** Encodes all users for a snapshot. Each text is preceded by its length: changes u64 · (name · version
   *  u64 · created u64 · count u32 · rules)* */
  encode(): Uint8Array {
    const writer = new ByteWriter().u64(this.changes);
    for (const { name, version, created, permissions } of this.byName.values()) {
      const rules = rulesOf(permissions.user);
      writer.text(name).u64(version).u64(created).u32(rules.length);
      for (const rule of rules) writer.text(rule);
    }
    return writer.copy();
  }

  /** @returns null if the bytes are malformed */
  static decode(bytes: Uint8Array): Users | null {
    const reader = new ByteReader(bytes, 0, bytes.length);
    const users = new Users();
    users.changes = reader.u64();
    while (reader.ok && reader.remaining > 0) {
      const name = reader.text();
      const version = reader.u64();
      const created = reader.u64();
      const rules: string[] = [];
      for (let left = reader.u32(); left > 0 && reader.ok; left--) rules.push(reader.text());
      const user = applyRules(NEW_USER, rules);
      if ('kind' in user) return null;
      const permissions = new Permissions(user, users.level);
      users.byName.set(name, { name, version, created, lastOff: 0, permissions });
    }
    users.updateDigest();
    return reader.ok ? users : null;
  }
}

function mayChangeUsers(permissions: Permissions): boolean {
  if (!canLogIn(permissions.user)) return false;
  return permissions.areFull || permissions.mayRun(SETTING_USERS);
}

/** Whether a changed user differs at most in its passwords. Then it keeps its version, so that its
 *  clients don't notice when a password is replaced. */
function hasSamePermissions({ permissions }: Account, user: User): boolean {
  const without = (one: User) => rulesOf({ ...one, passwords: [] }).join(' ');
  return without(permissions.user) === without(user);
}

/** Applies all rules, or returns an error that names the wrong one. */
export function applyRules(before: User, rules: readonly string[]): User | ErrorReply {
  let user = before;
  for (const rule of rules) {
    const next = applyRule(user, rule);
    if ('why' in next) return ruleError(rule, next.why);
    user = next;
  }
  return user;
}

/** Redis's error for a wrong rule, with any password removed. */
export const ruleError = (rule: string, why: string): ErrorReply =>
  error(`ERR Error in ACL SETUSER modifier '${oneLine(withoutPassword(rule))}': ${why}`);
