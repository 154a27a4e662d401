import { byteString } from '../../base/bytes/bytes.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import { loopStep } from '../../base/long-loops.ts';
import { Glob } from '../commands/glob.ts';
import { rulesAt } from '../earlier/levels.ts';
import { aclCategories, type PermissionsInfo } from './categories.ts';
import { type KeyRange, ReadableRanges } from './readable-ranges.ts';
import { type KeyAccess, type KeyPattern, READ, READ_WRITE, type User } from './user.ts';

/** The most steps to match one name with one pattern (Glob). A match that takes longer allows nothing. */
const STEPS_MAX = 100_000;

const SELECT = { name: 'select', group: 'connection', flags: ['fast'] } as const;

export interface CompiledPattern extends KeyPattern {
  readonly glob: Glob;
  /** For a pattern such as "app:*", which most are, the text before the asterisk. Null for other
   *  patterns. */
  readonly prefix: string | null;
}

/** Matches a pattern that is plain text followed by one asterisk. */
const PREFIX = /^([^*?[\\]*)\*$/;

const fits = (glob: Glob, text: string): boolean =>
  glob.matches(text, glob.steps + STEPS_MAX) === true;

function fitsKey({ glob, prefix }: CompiledPattern, key: string | Uint8Array): boolean {
  if (typeof key === 'string') return prefix === null ? fits(glob, key) : key.startsWith(prefix);
  const fixed = glob.prefix;
  if (key.length < fixed.length) return false;
  for (let i = 0; i < fixed.length; i++) if (key[i] !== fixed.charCodeAt(i)) return false;
  return prefix !== null || fits(glob, byteString(key));
}

/** The permissions of one version of a user, compiled so that they are quick to check. */
export class Permissions {
  readonly user: User;
  /** Whether the user may do everything, so that checks can be skipped. */
  readonly areFull: boolean;
  /** The key patterns that allow reading. */
  readonly readPatterns: readonly CompiledPattern[];
  private readonly keys: readonly CompiledPattern[];
  private readonly channels: readonly Glob[];
  /** Caches whether each command is allowed, by its name. */
  private readonly allowed = new Map<string, boolean>();
  /** Built when a command first lists keys. */
  private readable: ReadableRanges | null = null;
  /** The cluster's feature level. */
  private level: FeatureLevel;

  constructor(user: User, level: FeatureLevel) {
    this.user = user;
    this.level = level;
    this.keys = user.keys.map(({ pattern, access }) => ({
      pattern,
      glob: new Glob(pattern),
      access,
      prefix: PREFIX.exec(pattern)?.[1] ?? null,
    }));
    this.readPatterns = this.keys.filter(({ access }) => (access & READ) !== 0);
    this.channels = user.channels.map((pattern) => new Glob(pattern));
    const hasAllCommands = user.commands.length === 1 && user.commands[0] === '+@all';
    this.areFull = hasAllCommands && this.mayAccessAllKeys(READ_WRITE) && user.channels[0] === '*';
  }

  /** Must be called when the cluster's level rises, because the categories of commands depend on it. */
  raiseFeatureLevel(level: FeatureLevel): void {
    this.level = level;
    this.allowed.clear();
  }

  mayRun(info: PermissionsInfo): boolean {
    return this.allowed.get(info.name) ?? this.decide(info, info.name);
  }

  /** Whether the user may use a database that exists. Only database 0 needs no permission. */
  maySelect(database: number): boolean {
    if (database === 0 || this.mayRun(SELECT)) return true;
    if (!rulesAt(this.level).databaseRules) return false;
    const name = `select|${database}`;
    return this.allowed.get(name) ?? this.decide(SELECT, name);
  }

  private decide(info: PermissionsInfo, name: string): boolean {
    const names = new Set([name, name.split('|')[0]!, '@all']);
    for (const category of aclCategories(info, this.level)) names.add(`@${category}`);
    const isAllowed = this.user.commands.findLast((rule) => names.has(rule.slice(1)))?.[0] === '+';
    this.allowed.set(name, isAllowed);
    return isAllowed;
  }

  /** Whether a single key pattern of the user allows all of this access to the key. */
  mayAccess(key: string | Uint8Array, access: KeyAccess): boolean {
    for (const pattern of this.keys) {
      loopStep();
      if ((pattern.access & access) === access && fitsKey(pattern, key)) return true;
    }
    return false;
  }

  mayAccessAllKeys(access: KeyAccess): boolean {
    return this.user.keys.some((key) => key.pattern === '*' && (key.access & access) === access);
  }

  /** Whether one rule lets the user read every key that begins with this text. */
  mayReadAllWith(text: string): boolean {
    return this.readPatterns.some(({ prefix }) => prefix !== null && text.startsWith(prefix));
  }

  /** See `ReadableRanges.within`. */
  readableRanges(prefix: string): readonly KeyRange[] | null {
    this.readable ??= this.findReadableRanges();
    return this.readable.within(prefix);
  }

  private findReadableRanges(): ReadableRanges {
    const ranges: KeyRange[] = [];
    const mixedPrefixes: string[] = [];
    for (const { glob, pattern, prefix } of this.readPatterns) {
      const isName = glob.prefix === pattern;
      if (prefix !== null || isName) ranges.push({ prefix: glob.prefix, isExact: isName });
      else mixedPrefixes.push(glob.prefix);
    }
    return new ReadableRanges(ranges, mixedPrefixes);
  }

  mayUseChannel(channel: string): boolean {
    loopStep();
    return this.channels.some((pattern) => fits(pattern, channel));
  }

  /** Whether the user may subscribe to a channel pattern. As in Redis, the user's rules must list exactly
   *  this pattern, or allow all channels. */
  maySubscribeToPattern(pattern: string): boolean {
    loopStep();
    const { channels } = this.user;
    return channels[0] === '*' || channels.includes(pattern);
  }
}
