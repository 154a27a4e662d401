import { formatTime } from '../../backup/times.ts';
import { unreachable } from '../../base/assert.ts';
import { EMPTY_BYTES, hex } from '../../base/bytes/bytes.ts';
import { type Entry, EntryType } from '../../base/log/entry.ts';
import { decodeFeatureLevel } from '../../base/log/feature-level.ts';
import { startAgo } from '../../base/log/start-history.ts';
import { counted } from '../../base/texts.ts';
import { formatAddress } from '../../client/address.ts';
import {
  type CommandSession,
  decodeCommand,
  scopeOf,
  sessionOf,
  timeOf,
} from '../../kv/commands/command.ts';
import {
  type Command,
  type CommandField,
  definitionWithCode,
  fieldsOf,
} from '../../kv/commands/definitions.ts';
import { revisionWord } from '../../kv/commands/guards.ts';
import { quoteStart } from '../../nodejs/quoting.ts';
import { type Configuration, decodeConfiguration } from '../../raft/configuration.ts';
import { batchExtent } from '../../storage/log/batch.ts';
import { describeCorruption } from '../../storage/recovery/corruption.ts';
import type { InspectItem } from '../../storage/recovery/inspect.ts';
import type { Snapshot } from '../../storage/snapshot/snapshot-file.ts';
import type { StateImage } from '../../storage/state/hard-state.ts';
import { jsonText } from '../output/reply-format.ts';
import { commandName, shownFields } from './command-name.ts';

const KEY_CHARS_MAX = 40;
const VALUE_CHARS_MAX = 32;

/** An item of a data directory, as a line for a person. */
export function describe(item: InspectItem): string {
  switch (item.kind) {
    case 'slot':
      return `${item.file}  ${typeof item.slot === 'string' ? item.slot : describeSlot(item.slot)}`;
    case 'snapshot':
      return `${item.file}  ${describeSnapshot(item.snapshot)}`;
    case 'bad-snapshot':
      return `${item.file}  corrupt: ${item.what}`;
    case 'install':
      return `interrupted installation of a snapshot; the next start continues after entry ${item.index}`;
    case 'segment': {
      const { segmentBytes, firstSequence, lastIndex } = item.header;
      const content = `batches from ${firstSequence}, entries after ${lastIndex}`;
      return `${item.file}  ${segmentBytes} bytes, ${content}`;
    }
    case 'batch': {
      const { sequence, offset, records, bodyBytes, commitIndex } = item.header;
      const what = records === 0 ? 'commit mark' : counted(records, 'record');
      const size = `${what}, ${batchExtent(bodyBytes)} bytes`;
      return `  batch ${sequence} at byte ${offset}: ${size}, committed up to ${commitIndex}`;
    }
    case 'entry': {
      const { index, term } = item.entry;
      return `    ${String(index).padStart(8)}  term ${term}  ${describeEntry(item.entry)}`;
    }
    case 'bad-entry':
      return `    the entry at byte ${item.offset} is corrupt (${item.why})`;
    case 'truncation':
      return `    truncated: entry ${item.from} and all later ones were removed`;
    case 'torn':
      return `half-written tail: ${item.bytes} bytes at byte ${item.offset} of ${item.file}: ${item.what}`;
    case 'corrupt':
      return `corrupt, so a start would continue as a suspect: ${describeCorruption(item.corruption)}`;
    case 'refusal':
      return `the node would refuse to start: ${item.refusal.message}`;
    case 'end':
      return `end of the log at byte ${item.offset} of ${item.file}: last entry ${item.lastIndex}`;
    default:
      return unreachable(item);
  }
}

function describeSnapshot({ index, term, bytes, id }: Snapshot): string {
  return `${bytes} bytes, state after entry ${index} (term ${term}), id ${id}`;
}

function describeSlot({ sequence, state, firstSegment, lastSegment, mark }: StateImage): string {
  const vote = state.votedFor === 0 ? 'no vote' : `voted for member ${state.votedFor}`;
  const standing = standingOf(state);
  const identity = `${state.name} is member ${state.nodeId}${standing}`;
  return (
    `sequence ${sequence}: term ${state.currentTerm}, ${vote}, start ${state.incarnation}; ${identity}\n` +
    `         segments ${firstSegment} to ${lastSegment}, ` +
    `durable up to at least byte ${mark.offset} of segment ${mark.segmentId}`
  );
}

function standingOf({ disowned, admitted, established, suspect }: StateImage['state']): string {
  if (disowned) return ', an old copy';
  if (suspect) return ', a suspect';
  if (!admitted) return ', not admitted';
  return established ? '' : ', not established';
}

function describeEntry({ type, payload }: Entry): string {
  switch (type) {
    case EntryType.Noop:
      return 'no-op: a new leader';
    case EntryType.Configuration: {
      const configuration = decodeConfiguration(payload);
      if (configuration === null) return 'configuration in a newer format';
      return `configuration: ${memberList(configuration).join(' ')}`;
    }
    case EntryType.Command: {
      const command = decodeCommand(payload);
      if (typeof command === 'string') return `command (${command}), ${payload.length} bytes`;
      return describeCommand(command) + describeEnvelope(payload);
    }
    case EntryType.FeatureLevel:
      return `feature level ${decodeFeatureLevel(payload) ?? 'unreadable'}`;
    default:
      return unreachable(type);
  }
}

function memberList({ members }: Configuration): readonly string[] {
  return members.map((member) => `${member.name}=${formatAddress(member)}@${member.peerPort}`);
}

/** Describes an entry's database, timestamp and session, if it has them. */
function describeEnvelope(payload: Uint8Array): string {
  const timeMs = timeOf(payload, 0);
  const session = sessionOf(payload, 0);
  const { database } = scopeOf(payload, 0);
  const place = database === 0 ? '' : `  in database ${database}`;
  const time = timeMs === 0 ? place : `${place}  at ${formatTime(timeMs)}`;
  if (session === null) return time;
  const { id, sequence, acknowledged } = session;
  return `${time}, session ${hex(id)} sequence ${sequence} (acknowledged ${acknowledged})`;
}

const showKey = (key: Uint8Array): string => quoteStart(key, KEY_CHARS_MAX);
const showValue = (value: Uint8Array): string => quoteStart(value, VALUE_CHARS_MAX);

export function describeCommand(command: Command): string {
  switch (command.kind) {
    case 'set':
    case 'setlease':
    case 'setex': {
      const words = ['SET', showKey(command.key), showValue(command.value)];
      if (command.condition !== 'none') words.push(command.condition.toUpperCase());
      if (compares(command.condition)) words.push(showValue(command.comparand));
      if (command.get) words.push('GET');
      if (command.kind !== 'set') words.push(...describeExpiry(command));
      if (command.kind === 'setlease') words.push('LEASE');
      return words.join(' ');
    }
    case 'transaction': {
      const guards = command.guards.map(
        (guard) => ` IFREV ${showKey(guard.key)} ${revisionWord(guard)}`,
      );
      const commands = commandsOf(command).map((each) => {
        return each === null ? 'an unknown command' : describeCommand(each);
      });
      return `TRANSACTION${guards.join('')} (${commands.join('; ')})`;
    }
    case 'eval':
    case 'evalsha': {
      const { isReadOnly, keyCount, kind, script, words } = command;
      const name = `${kind.toUpperCase()}${isReadOnly ? '_RO' : ''}`;
      return [name, showKey(script), keyCount, ...words.map(showKey)].join(' ');
    }
    case 'incrby':
      return `INCRBY ${showKey(command.key)} ${command.delta}`;
    default:
      return [commandName(command), ...shownFields(command).flatMap(describeField)].join(' ');
  }
}

function describeExpiry({ expiry, ms }: { expiry: string; ms: number }): readonly string[] {
  if (expiry === 'after') return ['PX', `${ms}`];
  if (expiry === 'at') return ['PXAT', `${ms}`];
  return expiry === 'keep' ? ['KEEPTTL'] : [];
}

/** The commands of a transaction; null for one that this build can't decode. */
function commandsOf({ operations }: Extract<Command, { readonly kind: 'transaction' }>) {
  return operations.map((bytes): Command | null => {
    const definition = definitionWithCode(bytes[0]!);
    if (definition === undefined) return null;
    return definition.encoding.read(definition.name, bytes, 1) as Command | null;
  });
}

const compares = (condition: string): boolean => condition.startsWith('if');

type List = Extract<CommandField['value'], readonly unknown[]>;
const isList = (value: CommandField['value']): value is List => Array.isArray(value);

/** Formats a field of a command: keys and values as the client sent them, other fields as name=value. */
function describeField({ name, value }: CommandField): readonly string[] {
  if (value instanceof Uint8Array) return [name === 'key' ? showKey(value) : showValue(value)];
  if (!isList(value)) return [`${name}=${value}`];
  return value.flatMap((item) => {
    return item instanceof Uint8Array ? showKey(item) : [showKey(item.key), showValue(item.value)];
  });
}

/** Formats an item of a data directory as one line of JSON, which is a stable contract. Bytes look as in
 *  other `--json` output. */
export const describeJson = (item: InspectItem): string => jsonText(factsOf(item));

function factsOf(item: InspectItem): object {
  const { kind } = item;
  switch (kind) {
    case 'slot': {
      const { file, slot } = item;
      return typeof slot === 'string'
        ? { kind, file, defect: slot }
        : { kind, file, ...slotFacts(slot) };
    }
    case 'snapshot': {
      const { index, term, id, bytes, configuration } = item.snapshot;
      return { kind, file: item.file, index, term, id, bytes, members: membersIn(configuration) };
    }
    case 'segment': {
      const { segmentId, segmentBytes, firstSequence, lastIndex, lastTerm } = item.header;
      const before = { segmentId, segmentBytes, firstSequence, lastIndex, lastTerm };
      return { kind, file: item.file, ...before };
    }
    case 'batch': {
      const { offset, sequence, records, bodyBytes, commitIndex } = item.header;
      const bytes = batchExtent(bodyBytes);
      return { kind, file: item.file, offset, sequence, records, bytes, commitIndex };
    }
    case 'entry': {
      const { index, term, type, record } = item.entry;
      const place = { kind, file: item.file, offset: item.offset, index, term };
      const bytes = record.length;
      return { ...place, type: typeNames[type], bytes, ...contentFacts(item.entry) };
    }
    case 'bad-entry':
    case 'bad-snapshot':
    case 'truncation':
    case 'torn':
    case 'install':
    case 'end':
      return item;
    case 'corrupt': {
      const { file, offset, what, goodIndex } = item.corruption;
      return { kind: 'rot', file, offset, what, goodIndex };
    }
    case 'refusal': {
      const { kind: reason, file, offset, message, remedy } = item.refusal;
      return { kind, reason, file, offset, message, remedy };
    }
    default:
      return unreachable(item);
  }
}

function slotFacts({ sequence, firstSegment, lastSegment, mark, state }: StateImage): object {
  const { admitted, established, disowned, suspect } = state;
  return {
    sequence,
    node: state.name,
    nodeId: state.nodeId,
    directoryId: hex(state.directoryId),
    clusterId: hex(state.clusterId),
    term: state.currentTerm,
    votedFor: state.votedFor,
    incarnation: state.incarnation,
    startId: hex(startAgo(state.startHistory, 0) ?? EMPTY_BYTES),
    ...{ admitted, established, disowned, suspect },
    ...{ firstSegment, lastSegment, durable: mark },
  };
}

const typeNames: Record<EntryType, string> = {
  [EntryType.Noop]: 'no-op',
  [EntryType.Configuration]: 'configuration',
  [EntryType.Command]: 'command',
  [EntryType.FeatureLevel]: 'feature-level',
};

/** Lists the members in a configuration; null if a newer version of DKVS wrote it. */
function membersIn(bytes: Uint8Array): readonly string[] | null {
  const configuration = decodeConfiguration(bytes);
  return configuration === null ? null : memberList(configuration);
}

function contentFacts({ type, payload }: Entry): object {
  if (type === EntryType.Noop) return {};
  if (type === EntryType.Configuration) return { members: membersIn(payload) };
  if (type === EntryType.FeatureLevel) return { level: decodeFeatureLevel(payload) };
  const command = decodeCommand(payload);
  if (typeof command === 'string') return { defect: command };
  const session = sessionOf(payload, 0);
  return {
    database: scopeOf(payload, 0).database || undefined,
    timeMs: timeOf(payload, 0) || undefined,
    session: session === null ? undefined : sessionFacts(session),
    command: commandFacts(command),
  };
}

const sessionFacts = ({ id, sequence, acknowledged }: CommandSession): object => ({
  id: hex(id),
  sequence,
  acknowledged,
});

function commandFacts(command: Command): object {
  const name = command.kind;
  switch (command.kind) {
    case 'set': {
      const { key, value, condition, comparand, get } = command;
      return {
        ...{ name, key, value },
        condition: condition === 'none' ? undefined : condition,
        with: compares(condition) ? comparand : undefined,
        get: get || undefined,
      };
    }
    case 'incrby':
      return { name, key: command.key, delta: command.delta };
    case 'transaction': {
      const guards = command.guards.map(({ database, key, revision }) => ({
        key,
        revision,
        database,
      }));
      const commands = commandsOf(command).map((each) => each && commandFacts(each));
      return { name, guards, commands };
    }
    default: {
      const fields = fieldsOf(command).map((field) => [field.name, listedValue(field)]);
      return { name, ...Object.fromEntries(fields) };
    }
  }
}

const listedValue = ({ value }: CommandField): unknown =>
  isList(value)
    ? value.map((item) => (item instanceof Uint8Array ? item : [item.key, item.value]))
    : value;
