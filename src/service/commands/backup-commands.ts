import { byteString } from '../../base/bytes/bytes.ts';
import { type Index, index } from '../../base/log/ids.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { type ErrorReply, integer } from '../../base/replies/reply.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  badIndex,
  badSnapshotId,
  offsetOutOfRange,
  pointElsewhere,
  syntaxError,
} from '../../protocol/errors.ts';
import type { ConnectionHandler, RequestingClient } from '../caller/client.ts';
import { ELSEWHERE } from '../requests/request.ts';

// The commands that `dkvs backup` sends (docs/internals/snapshots.md).

/** BACKUP BEGIN [AFTER index]: reserves a snapshot for this connection to read. */
export const begin: ConnectionHandler<'backups'> = (connection, services, args) => {
  const after = afterOption(args, 2);
  if (after !== null && typeof after === 'object') return after;
  return services.backups.begin(connection, after, services.now());
};

/** BACKUP OPEN index: like BEGIN, but for a snapshot that exists. */
export const open: ConnectionHandler<'backups'> = (connection, services, args) => {
  const at = wholeNumber(args[2]!);
  return at === null ? badIndex : services.backups.open(connection, index(at), services.now());
};

/** BACKUP LOG: which entries and snapshots this node has. */
export const log: ConnectionHandler<'logReaders'> = (_, { logReaders }) => logReaders.extent();

/** BACKUP ENTRIES last-index [AFTER index]: returns the next records of the committed log. */
export const entries: ConnectionHandler<'logReaders'> = (connection, { logReaders }, args) => {
  const after = afterOption(args, 3);
  if (after !== null && typeof after === 'object') return after;
  const last = wholeNumber(args[2]!);
  return last === null ? badIndex : logReaders.read(connection, after, index(last));
};

/** BACKUP READ snapshot-id offset: returns the next bytes of the snapshot file. */
export const read: ConnectionHandler<'backups'> = (connection, services, args) => {
  const id = wholeNumber(args[2]!);
  if (id === null) return badSnapshotId;
  const offset = wholeNumber(args[3]!);
  if (offset === null) return offsetOutOfRange;
  return services.backups.read(connection, id, offset, services.now());
};

/** BACKUP END snapshot-id: releases the snapshot. */
export const end: ConnectionHandler<'backups'> = (connection, services, args) => {
  const id = wholeNumber(args[2]!);
  return id === null ? badSnapshotId : services.backups.end(connection, id);
};

/**
 * BACKUP POINT: the index of the last command that this connection has had appended on this node; 0
 * if there is none. If that command was answered, every write that was acknowledged before it was
 * sent has a lower index. So a snapshot that covers this index covers all of them.
 */
export const point: ConnectionHandler<never, RequestingClient> = ({ requester: { lastIndex } }) =>
  lastIndex === ELSEWHERE ? pointElsewhere : integer(lastIndex);

/** Parses `[AFTER index]` at the end of a command. */
function afterOption(args: readonly Uint8Array[], at: number): Index | ErrorReply | null {
  if (args.length === at) return null;
  if (args.length !== at + 2 || !isWord(args[at]!, 'after')) return syntaxError;
  const after = wholeNumber(args[at + 1]!);
  return after === null ? badIndex : index(after);
}

/** Parses an argument as an integer from 0 to 2^53 - 1; null if it isn't one. */
function wholeNumber(arg: Uint8Array): number | null {
  const value = parseInt64(byteString(arg));
  return typeof value === 'number' && value >= 0 && Number.isSafeInteger(value) ? value : null;
}
