import { formatDouble } from '../../base/double.ts';
import { counted } from '../../base/texts.ts';
import { ExitCode, usageError } from '../../host/exit.ts';
import { installNodeNative } from '../../host/native.ts';
import { option } from '../../host/settings/options.ts';
import { type ExportedKey, encodeLine } from '../../interchange/json-lines.ts';
import { type Element, Pieces } from '../../interchange/pieces.ts';
import { StreamCommands } from '../../interchange/stream-commands.ts';
import { NO_DEADLINE, packedEntries } from '../../kv/collections/entry.ts';
import { HASH_BYTES, SCORE_BYTES } from '../../kv/collections/sort-keys.ts';
import { scoreIn } from '../../kv/collections/sorted-set.ts';
import { bytesIn } from '../../kv/collections/stored.ts';
import { ValueType } from '../../kv/collections/value-type.ts';
import { LARGE } from '../../kv/memory/cells.ts';
import type { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { type BackupInput, withBackup } from '../../recovery/backup/backup-input.ts';
import type { BackupSink } from '../../recovery/backup/fetch.ts';
import { untilOption } from '../../recovery/replay/point.ts';
import { isStandardOutput, openTarget } from '../backup/open-target.ts';
import { readSnapshotFile } from '../backup/snapshot-files.ts';
import {
  checkOneSource,
  databaseFilter,
  needsArchive,
  patternHint,
  prefixOption,
  readState,
  sourceOptions,
} from '../backup/source.ts';
import type { Target } from '../backup/target.ts';
import type { CliCommand } from '../command.ts';
import { chosenDatabase } from '../connect.ts';
import { forceOption } from './backup.ts';
import { corruptError } from './snapshot.ts';

const OUTPUT_CHARS = 64 * 1024;
/** A large collection is split into lines of about this many bytes. */
const LINE_BYTES = 64 * 1024;
/** A line has at most this many commands about the groups of a stream. */
const STREAM_COMMANDS_MAX = 500;

export const command: CliCommand = {
  name: 'export',
  group: 'cluster',
  summary: 'Prints a consistent copy of all keys and values as JSON lines.',
  usage: '[FILE] [--from SOURCE | --node NAME | --data DIR …] [--until POINT] [--prefix TEXT]',
  description: [
    'Each line is an object: {"key":"greeting","value":"hello"}. Keys and values that are not valid',
    'UTF-8 are base64, in "key64" and "value64". A collection has "hash", "set", "zset", "list" or',
    '"stream" instead of "value", and a large one several lines, all but the last with "more" and all',
    'but the first with "offset". A stream is a list of commands that create it, without its key.',
    'A key that expires also has "expiresAtMs", in ms since 1970; fields that expire are in',
    '"fieldsExpireAtMs". Keys are in creation order, except that keys changed during the export',
    'may come earlier. All databases are included, and a key outside database 0 has "database".',
    'The export contains every write acknowledged before the command started. Without FILE it goes to',
    'standard output; then a failure of the node ends the command.',
    'With --from, it is read from a backup or an archive. With --data, it is read from the data',
    'directories of stopped members, which stay as they are. Name all directories that are left: only a',
    'majority has every acknowledged write.',
    'With --until, it has the data of an earlier moment, as far back as the log or the archive reaches.',
    'dkvs history finds that moment, and dkvs import --nx brings deleted keys back.',
  ],
  examples: [
    'dkvs export all.jsonl',
    'dkvs export --from monday.backup | jq .key',
    'dkvs export old.jsonl --until 10m --prefix user:',
    'dkvs export | dkvs import --connect 10.0.0.9:7001',
    'dkvs export all.jsonl --data ./dkvs-data/n1 --data ./dkvs-data/n2',
  ],
  options: [
    option('from FILE', 'read a backup or an archive instead of a cluster; - is standard input'),
    untilOption,
    prefixOption,
    databaseFilter,
    ...sourceOptions,
    forceOption,
  ],
  async run({ settings, positionals }, io) {
    const [file = '-', ...more] = positionals;
    if (more.length > 0) throw usageError('name one file', 'usage: dkvs export FILE');
    checkOneSource(settings);
    const database = chosenDatabase(settings);
    if (database !== null && !settings.isTyped('database'))
      io.stderr.write(`exporting only database ${database}, which the URL or the settings name\n`);
    installNodeNative();
    const options = { force: settings.flag('force'), isBinary: false, inputs: settings.paths() };
    const target = await openTarget(file, options, io);
    try {
      const lines = new LineSink(
        target,
        Buffer.from(settings.has('prefix') ? settings.text('prefix') : ''),
        database,
      );
      if (settings.has('from') && !needsArchive(settings.text('from'), settings)) {
        await withBackup(settings.text('from'), io, (backup) => readFrom(backup, lines));
      } else await readState(lines, settings, io);
      lines.writeOut();
      await target.publish();
      if (!isStandardOutput(file)) {
        io.stderr.write(`${target.name}: ${counted(lines.count, 'key')}\n`);
      }
      if (lines.count === 0) io.stderr.write(patternHint(settings));
      return ExitCode.Ok;
    } finally {
      target.discard();
    }
  },
};

/** Verifies the whole backup before it prints the first line. */
async function readFrom(backup: BackupInput, lines: LineSink): Promise<void> {
  try {
    await readSnapshotFile(backup, { onItem: () => {} });
    const onItem = (item: StateItemReader) => lines.item(item);
    await readSnapshotFile(backup, { onItem }, () => lines.flushed());
  } catch (error) {
    throw corruptError(backup.name, error);
  }
}

/** A collection that is being exported. Its elements may arrive in several pieces. */
interface OpenKey extends Pick<ExportedKey, 'key' | 'expiresAtMs'> {
  readonly database: number;
  /** The type of the collection, as its number in the snapshot. */
  readonly type: number;
  readonly elements: Pieces;
  /** How many bytes of the collection's elements are still to come. */
  bytesLeft: number;
  /** Turns a stream into the commands that recreate it; null for other types. */
  readonly stream: StreamCommands | null;
}

/** The name of each type in an export, indexed by `ValueType`. */
const TYPES = [null, 'hash', 'set', 'set', 'zset', 'list', 'stream'] as const;

/**
 * Yields copies of packed elements.
 * @param type the collection's type number in the snapshot, also for a piece of a large collection
 */
function* elementsOf(packed: Uint8Array, type: number): Generator<Element, void> {
  const name = TYPES[type & ~LARGE]!;
  const isHashed = type >= LARGE && (name === 'hash' || name === 'set');
  const sortBytes = name === 'zset' ? SCORE_BYTES : isHashed ? HASH_BYTES : 0;
  for (const entry of packedEntries(packed, sortBytes)) {
    const texts = [entry.nameBytes];
    if (name === 'zset') texts.push(Buffer.from(formatDouble(scoreIn(entry))));
    if (name === 'hash') texts.push(entry.valueBytes);
    const { deadlineMs } = entry;
    yield { texts, expiresAtMs: deadlineMs === NO_DEADLINE ? 0 : deadlineMs };
  }
}

class LineSink implements BackupSink {
  count = 0;
  private readonly target: Target;
  private readonly prefix: Uint8Array;
  /** The only database to export; null for all. */
  private readonly database: number | null;
  private text = '';
  /** The large collections that still have elements to come, by the serial number of their key. */
  private readonly large = new Map<number, OpenKey>();

  constructor(target: Target, prefix: Uint8Array, database: number | null) {
    this.database = database;
    this.prefix = prefix;
    this.target = target;
  }

  /** An export ignores the snapshot's raw bytes, because it makes its lines from the decoded items. */
  write(): void {}

  item(item: StateItemReader): void {
    const { bytes, keyFrom, keyTo, valueTo, deadlineMs, header, serial, type, isPiece } = item;
    // An expired key may still be in the snapshot, but no longer exists for clients, so it isn't
    // exported.
    if (!isPiece && deadlineMs !== 0 && deadlineMs <= header!.clockMs) return;
    const expiresAtMs = deadlineMs === 0 ? null : deadlineMs;
    const value = bytes.subarray(keyTo, valueTo);
    if (isPiece) {
      const owner = this.large.get(serial);
      if (owner !== undefined && this.take(owner, value)) this.large.delete(serial);
    } else {
      const key = bytes.subarray(keyFrom, keyTo);
      const { database } = item;
      if (this.database !== null && database !== this.database) return;
      if (!this.prefix.every((byte, at) => key[at] === byte)) return;
      this.count++;
      if (type === ValueType.String) {
        this.add({ database, key, content: { type: 'string', value }, expiresAtMs });
      } else {
        const isLarge = type >= LARGE;
        const owner = {
          database,
          key: key.slice(),
          type,
          expiresAtMs,
          elements: new Pieces(TYPES[type & ~LARGE]!),
          bytesLeft: isLarge ? bytesIn(bytes, keyTo) : value.length,
          stream: (type & ~LARGE) === ValueType.Stream ? new StreamCommands() : null,
        };
        if (isLarge) this.large.set(serial, owner);
        else this.take(owner, value);
      }
    }
  }

  /** Takes the next elements of a collection. @returns whether they were the last ones */
  private take(owner: OpenKey, packed: Uint8Array): boolean {
    const { elements, stream, type } = owner;
    const found = stream === null ? elementsOf(packed, type) : stream.entriesOf(packed);
    for (const element of found) elements.add(element);
    owner.bytesLeft -= packed.length;
    if (owner.bytesLeft > 0) {
      if (elements.bytes >= LINE_BYTES) this.addPart(owner, true);
      return false;
    }
    for (const command of stream?.rest() ?? []) {
      if (elements.count >= STREAM_COMMANDS_MAX || elements.bytes >= LINE_BYTES)
        this.addPart(owner, true);
      elements.add(command);
    }
    this.addPart(owner, false);
    return true;
  }

  /** Adds a line with the elements that were collected. */
  private addPart({ database, elements, expiresAtMs, key }: OpenKey, hasMore: boolean): void {
    this.add({ database, key, content: elements.take(hasMore), expiresAtMs });
  }

  private add(line: ExportedKey): void {
    this.text += encodeLine(line);
    if (this.text.length >= OUTPUT_CHARS) this.writeOut();
  }

  flushed(): Promise<void> {
    return this.target.flushed();
  }

  /** Writes the lines collected so far. */
  writeOut(): void {
    if (this.text !== '') this.target.write(Buffer.from(this.text));
    this.text = '';
  }

  restart(): void {
    this.text = '';
    this.large.clear();
    this.count = 0;
    this.target.restart();
  }
}
