import { byteString } from '../../base/bytes.ts';
import { type Index, index } from '../../base/ids.ts';
import { parseInt64 } from '../../base/int64.ts';
import { integer } from '../../base/reply.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import {
  badIndex,
  badSnapshotId,
  offsetOutOfRange,
  pointElsewhere,
  syntaxError,
} from '../../protocol/errors.ts';
import type { ConnectionHandler, RequestingClient } from '../clients/client.ts';
import { ELSEWHERE } from '../requests/request.ts';

// The commands that `dkvs backup` sends (docs/internals/snapshots.md).

/** BACKUP BEGIN [AFTER index]: reserves a snapshot for this connection to read. */
export const begin: ConnectionHandler<'backups'> = (connection, services, args) => {
  let after: Index | null = null;
  if (args.length > 2) {
    if (args.length !== 4 || !isWord(args[2]!, 'after')) return syntaxError;
    const wanted = wholeNumber(args[3]!);
    if (wanted === null) return badIndex;
    after = index(wanted);
  }
  return services.backups.begin(connection, after, services.now());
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
export const point: ConnectionHandler<never, RequestingClient> = ({ lastIndex }) =>
  lastIndex === ELSEWHERE ? pointElsewhere : integer(lastIndex);

/** Parses an argument as an integer from 0 to 2^53 - 1; null if it isn't one. */
function wholeNumber(arg: Uint8Array): number | null {
  const value = parseInt64(byteString(arg));
  return typeof value === 'number' && value >= 0 && Number.isSafeInteger(value) ? value : null;
}
