import type { CommandLimits } from '../../base/limits.ts';
import { type FeatureLevel, LEVEL_WITH } from '../../base/log/feature-level.ts';
import type { ErrorReply, Reply } from '../../base/replies/reply.ts';
import { READ, READ_WRITE } from '../access/user.ts';
import { type EventNames, PLAIN_EVENTS } from '../changes/key-events.ts';
import { ValueType } from '../collections/value-type.ts';
import type { CommandContext } from '../command-context.ts';
import { listBytesMax } from '../earlier/replies.ts';
import type { Waiting } from './blocking/waiting.ts';
import {
  type Access,
  arityOf,
  type CommandFlag,
  type CommandGroup,
  type CommandInfo,
  NO_KEYS,
  ONE_KEY,
} from './command-info.ts';
import type { Encoding, Pair, SetCondition } from './encoding.ts';
import { wrongType } from './errors.ts';
import type { ExitRule } from './exit-rules.ts';
import type { ExpiryFields } from './keys/expiry-options.ts';

/** How a command is stored in the log, and what it does. `K` is its name, `T` its fields. */
export interface Operation<K extends string, T> {
  readonly name: K;
  /** The code in the log. Released encodings never change (test/kv/earlier/released-commands.txt). */
  readonly opcode: number;
  readonly encoding: Encoding<T>;
  /** Example requests, as they are typed in a shell. */
  readonly examples: readonly string[];
  /** The cluster's feature level from which on the command may be in the log. An older build stops at a
   *  command that it doesn't know. */
  readonly featureLevel: FeatureLevel;
  /** An equivalent command to append while the cluster is below `featureLevel`. Only commands that worked
   *  before they had their own opcode have one. */
  readonly earlierForm?: Method<T, EarlierForm> | undefined;
  /** The command can leave more data than before. The caller of `apply` has to call
   *  `EntryScope.undoIfDataGrows` while `ReplicatedState.isOutOfMemory`. */
  readonly needsMemory: boolean;
  /** The command stores at most one string, and neither reads nor changes keys afterwards. */
  readonly storesOneString: boolean;
  readonly isRead: boolean;
  /** The reply depends on more than the keys, or the command changes something. So it goes through the
   *  log at every read level. */
  readonly needsEntry: boolean;
  /** Whether the reply can contain whole values. A transaction refuses such a command once its replies
   *  are very long. */
  readonly returnsValues: boolean;
  /** The command changes users, settings or scripts. Below feature level 9, no savepoint covers them,
   *  so it can't be in a transaction that may have to be undone. */
  readonly changesSettings: boolean;
  /** The type that the command's key must have; other types are refused. Null if the command checks the
   *  type itself. */
  readonly valueType: ValueType | null;
  /** The names of the key events for the command's changes. Default: `set` and `del`. */
  readonly events?: EventNames;
  /** Applies the command. Every node must get the same result, so it may depend only on the state and the
   *  command: no clock, no randomness, no settings of this node. */
  apply(state: CommandContext, command: T): Reply;
}

/** A function whose parameter is checked as loosely as that of a method, so that any operation is an
 *  `AnyOperation`. */
type Method<T, R> = { call(command: T): R }['call'];

interface OneKey {
  readonly key: Uint8Array;
}

/** Applies a command of this definition. */
export function run<T>(
  definition: Operation<string, T>,
  state: CommandContext,
  command: T,
  replyBudget?: number,
): Reply {
  if (definition.valueType === null) return checkAndApply(definition, state, command, replyBudget);
  // A command looks its key up several times.
  const { index } = state.keyspace;
  const { key } = command as OneKey;
  index.pin(key);
  state.work.places.enter(key, state.entry.database);
  const reply = checkAndApply(definition, state, command, replyBudget);
  state.work.places.enter(null, 0);
  index.unpin();
  return reply;
}

/** Like `run`, above the memory limit. @param bytesBefore see `EntryScope.undoIfDataGrows` */
export const runUnlessDataGrows = <T>(
  definition: Operation<string, T>,
  state: CommandContext,
  command: T,
  bytesBefore?: number,
): Reply =>
  state.entry.undoIfDataGrows(
    () => run(definition, state, command),
    bytesBefore,
    definition.storesOneString,
  );

function checkAndApply<T>(
  definition: Operation<string, T>,
  state: CommandContext,
  command: T,
  replyBudget: number | undefined,
): Reply {
  state.events.useNames(definition.events ?? PLAIN_EVENTS);
  if (definition.isRead) state.entry.countLookups(command as object);
  const { listener } = state.entry;
  if (listener === null) return applyToType(definition, state, command, replyBudget);
  listener.began(state.entry.database, command as object);
  const reply = applyToType(definition, state, command, replyBudget);
  listener.ended(command as object, reply);
  return reply;
}

function applyToType<T>(
  definition: Operation<string, T>,
  state: CommandContext,
  command: T,
  replyBudget: number | undefined,
): Reply {
  const { valueType } = definition;
  if (valueType !== null && state.hasOtherType((command as OneKey).key, valueType))
    return wrongType;
  const room = state.rules.limitOnAllReplies
    ? replyBudget
    : listBytesMax(state, definition.name, command);
  return state.entry.allOrNothing(() => definition.apply(state, command), room);
}

/** Everything about one replicated command that clients can send: its description, how its arguments are
 *  checked and parsed, and its operation. */
export interface Definition<K extends string, T> extends CommandInfo, Operation<K, T> {
  readonly where: 'replicated';
  readonly name: K;
  readonly parse: Parse<Parsed<K, T>>;
  /** What a blocking command waits for; null for other commands. */
  readonly waiting: Waiting | null;
}

/** Another name for a command, or a shorter way to write it. The log has the other command. */
export interface Alias<K extends string, T> extends CommandInfo {
  readonly where: 'replicated';
  /** The cluster's feature level that the command needs. */
  readonly featureLevel: FeatureLevel;
  readonly parse: Parse<Parsed<K, T>>;
  readonly waiting: Waiting | null;
}

/** Turns a request with the right number of arguments into a command, or explains what is wrong.
 *  Everything that depends on this node's limits is decided here.
 *  @param database where the command will run; 0 by default
 *  @param isSelectRefused the client meant another database */
export type Parse<C> = (
  args: readonly Uint8Array[],
  limits: CommandLimits,
  database?: number,
  isSelectRefused?: boolean,
) => C | ErrorReply;

/** A parsed command. It may be of another kind than the request: DELEX may become a DEL, and SET with a
 *  TTL a SETEX. */
type Parsed<K, T> =
  | ({ readonly kind: K } & T)
  | DeleteKeys
  | ({ readonly kind: 'delrev' } & DeleteAtRevision)
  | SetExpiring
  | ({ readonly kind: 'setlease' } & SetexFields)
  | { readonly kind: 'flushdb' }
  | ({ readonly kind: 'copyto'; readonly database: number } & CopyFields)
  | ({ readonly kind: 'scansorted' } & SortedScan)
  | ({ readonly kind: 'xreadgroupclaim'; readonly minIdleMs: number } & GroupRead)
  | ({ readonly kind: 'settings' } & Settings)
  | ({ readonly kind: 'newersettings' } & SettingsV2)
  | ({ readonly kind: 'settingsv3' } & SettingsV2)
  | ({ readonly kind: 'settingsv4' } & SettingsV2)
  | ({ readonly kind: 'settingsv5' } & SettingsV2);

type EarlierForm =
  { readonly kind: 'ttl'; readonly key: Uint8Array } | { readonly kind: 'flushall' };

export interface CopyFields {
  readonly source: Uint8Array;
  readonly destination: Uint8Array;
  readonly replace: boolean;
}

/** Where a SCAN … SORTED continues. */
export interface SortedCursor {
  /** 0 on the first page. Later, no key with a higher serial is returned. */
  readonly serial: number;
  /** The key at which the next page begins. Empty on the first page, and if the scan has to be an
   *  unsorted one; `serial` is then the cursor of that scan. */
  readonly from: Uint8Array;
}

interface SortedScan extends SortedCursor {
  readonly count: number;
  readonly pattern: Uint8Array;
  readonly type: Uint8Array;
}

export interface SetFields {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly condition: SetCondition;
  /** The value or the digest to compare with; empty if the condition doesn't compare. */
  readonly comparand: Uint8Array;
  /** Whether to return the old value. */
  readonly get: boolean;
}

export type SetexFields = SetFields & ExpiryFields;
export type SetExpiring = { readonly kind: 'setex' } & SetexFields;

export interface GroupRead {
  readonly noAck: boolean;
  readonly countMax: number;
  readonly group: Uint8Array;
  readonly consumer: Uint8Array;
  readonly streams: readonly Pair[];
}

export interface Settings {
  readonly changesLimit: boolean;
  readonly dataBytesMax: number;
  readonly keyEvents: number;
}

interface SettingsV2 extends Settings {
  readonly changesEvents: boolean;
  /** The settings besides `maxmemory` and key events, encoded by `encodeSettings`. */
  readonly others: Uint8Array;
}

interface DeleteKeys {
  readonly kind: 'del';
  readonly keys: readonly Uint8Array[];
}

export interface DeleteAtRevision {
  readonly revision: number;
  readonly key: Uint8Array;
}

/** The properties that the author of a command has to give. The others have defaults. */
interface Description extends Partial<Omit<CommandInfo, 'flags'>> {
  readonly syntax: string;
  readonly summary: string;
  readonly examples: readonly string[];
  readonly group: CommandGroup;
  readonly flags: readonly OwnFlag[];
}

interface NewCommand<K extends string, T> extends Description {
  readonly name: K;
  readonly access: Access;
  readonly exits: readonly ExitRule[];
  readonly featureLevel: FeatureLevel;
  readonly opcode: number;
  readonly encoding: Encoding<T>;
  readonly parse: Parse<Parsed<NoInfer<K>, NoInfer<T>>>;
  readonly events?: EventNames;
  readonly needsEntry?: true;
  /** Whether the command can add data. The default is true for every command with the flag `write`. */
  readonly needsMemory?: false;
  readonly storesOneString?: true;
  /** Whether the reply can contain whole values. The default is true for commands from level 7 that read
   *  a key. */
  readonly returnsValues?: true;
  /** The type that the command's key must have. For a command with one key, the default is its group's
   *  type. */
  readonly valueType?: ValueType | null;
  readonly waiting?: Waiting;
  earlierForm?(command: NoInfer<T>): EarlierForm;
  apply(state: CommandContext, command: NoInfer<T>): Reply;
}

/** The flags that a definition lists itself. `denyoom` is derived from `needsMemory`. */
type OwnFlag = Exclude<CommandFlag, 'denyoom'>;

/** Adds `denyoom` to the flags of a command that needs memory, at the position where Redis lists it. */
const withDenyoom = (flags: readonly OwnFlag[], needsMemory: boolean): readonly CommandFlag[] =>
  needsMemory ? flags.flatMap((flag) => (flag === 'write' ? [flag, 'denyoom'] : [flag])) : flags;

const defaults = {
  argumentsMax: 0,
  keys: ONE_KEY,
  complexity: 'O(1)',
  remark: '',
  notes: [],
  waiting: null,
} as const;

const TYPE_OF_GROUP: { readonly [Group in CommandGroup]?: ValueType } = {
  string: ValueType.String,
  bitmap: ValueType.String,
  hash: ValueType.Hash,
  set: ValueType.Set,
  'sorted-set': ValueType.SortedSet,
  geo: ValueType.SortedSet,
  list: ValueType.List,
  stream: ValueType.Stream,
};

const reveals = ({ access }: Pick<CommandInfo, 'access'>): boolean =>
  [access].flat().some((one) => one === READ || one === READ_WRITE);

export function defineCommand<const K extends string, T>(
  definition: NewCommand<K, T>,
): Definition<K, T> {
  const isRead = definition.flags.includes('readonly');
  const needsMemory = definition.needsMemory ?? definition.flags.includes('write');
  const flags = withDenyoom(definition.flags, needsMemory);
  const returnsValues = definition.featureLevel >= LEVEL_WITH.collections && reveals(definition);
  const hasOneKey = 'key' in (definition.encoding.fields ?? {});
  const valueType = hasOneKey ? (TYPE_OF_GROUP[definition.group] ?? null) : null;
  const arity = arityOf(definition.syntax);
  const changesSettings = flags.includes('noscript') && !isRead && definition.keys === NO_KEYS;
  const all = { ...defaults, arity, isRead, ...definition, flags };
  return {
    where: 'replicated',
    ...requestOf(all),
    name: all.name,
    opcode: all.opcode,
    encoding: all.encoding,
    earlierForm: all.earlierForm,
    needsMemory,
    storesOneString: all.storesOneString ?? false,
    needsEntry: all.needsEntry ?? !isRead,
    returnsValues: all.returnsValues ?? returnsValues,
    changesSettings,
    valueType: all.valueType === undefined ? valueType : all.valueType,
    events: all.events ?? PLAIN_EVENTS,
    apply: all.apply,
  };
}

/**
 * Copies what commands and aliases share, in a fixed order. V8 reads a property quickly only from objects
 * of a few layouts, and each order of properties is another layout.
 */
const requestOf = <K extends string, T>(
  all: Omit<Alias<K, T>, 'where'>,
): Omit<Alias<K, T>, 'where'> => ({
  name: all.name,
  syntax: all.syntax,
  summary: all.summary,
  arity: all.arity,
  argumentsMax: all.argumentsMax,
  flags: all.flags,
  isRead: all.isRead,
  keys: all.keys,
  access: all.access,
  group: all.group,
  complexity: all.complexity,
  remark: all.remark,
  examples: all.examples,
  notes: all.notes,
  exits: all.exits,
  featureLevel: all.featureLevel,
  parse: all.parse,
  waiting: all.waiting,
});

type OperationDefaults = keyof typeof operationDefaults;
const operationDefaults = {
  isRead: false,
  needsEntry: true,
  needsMemory: false,
  storesOneString: false,
  returnsValues: false,
  changesSettings: false,
  valueType: null,
} as const;

/** Defines an operation that only nodes append. Clients can't send it. */
export const defineOperation = <const K extends string, T>(
  operation: Omit<Operation<K, T>, OperationDefaults> & {
    readonly isRead?: true;
    readonly needsEntry?: false;
    readonly changesSettings?: true;
    readonly needsMemory?: true;
    readonly returnsValues?: true;
  },
): Operation<K, T> => ({ ...operationDefaults, ...operation });

/**
 * Defines another way to write a command.
 * @param original the command that is stored in the log. It provides the properties that the alias leaves
 *   out.
 */
export function defineAlias<K extends string, T>(
  original: Definition<K, T>,
  alias: Partial<Description> &
    Pick<Description, 'syntax' | 'summary' | 'examples'> & {
      readonly name: string;
      readonly parse?: Parse<Parsed<K, T>>;
      readonly waiting?: Waiting;
    },
): Alias<K, T> {
  const { access, argumentsMax, complexity, exits, group, isRead, keys, remark } = original;
  const { featureLevel, flags, needsMemory, parse, waiting } = original;
  const all = {
    ...defaults,
    featureLevel,
    access,
    argumentsMax,
    arity: arityOf(alias.syntax),
    complexity,
    exits,
    group,
    isRead,
    keys,
    parse,
    remark,
    waiting,
    ...alias,
    flags: alias.flags === undefined ? flags : withDenyoom(alias.flags, needsMemory),
  };
  return { where: 'replicated', ...requestOf(all) };
}
