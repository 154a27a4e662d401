import { byteString } from '../../base/bytes/bytes.ts';
import { ReplyError } from '../../client/errors.ts';
import { NodeGone } from '../../client/nodes/line.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { CorruptSnapshot } from './snapshot-stream.ts';

export interface Announced {
  /** The unique id of the snapshot. */
  readonly id: number;
  readonly bytes: number;
}

/** Thrown when one node can't send the backup, although another one may. */
export class NodeFailed extends Error {}

export function isNodesFault(error: unknown): error is Error {
  return (
    error instanceof NodeFailed || error instanceof NodeGone || error instanceof CorruptSnapshot
  );
}

/**
 * Parses the reply in which a node announces its snapshot.
 * @throws NodeFailed; ReplyError if the user has no permission for backups
 */
export function announcedIn(reply: RespValue): Announced {
  throwIfError(reply);
  const items = reply.kind === 'array' ? reply.items : [];
  const fields = new Map<string, number>();
  for (let i = 0; i + 1 < items.length; i += 2) {
    const [name, value] = [items[i]!, items[i + 1]!];
    if (name.kind !== 'bulk' || value.kind !== 'integer') continue;
    fields.set(byteString(name.bytes), Number(value.value));
  }
  const field = (name: string): number => {
    const value = fields.get(name);
    if (value === undefined) throw new NodeFailed(`its reply to BACKUP BEGIN has no ${name}`);
    return value;
  };
  return { id: field('id'), bytes: field('bytes') };
}

/** Returns the bytes in a reply, of which there is at least one. @throws as `announcedIn` */
export function bytesIn(reply: RespValue): Uint8Array {
  throwIfError(reply);
  if (reply.kind !== 'bulk' || reply.bytes.length === 0) throw new NodeFailed('it sent no chunk');
  return reply.bytes;
}

function throwIfError(reply: RespValue): void {
  if (reply.kind !== 'error') return;
  throw isAccessError(reply.text) ? new ReplyError(reply.text) : new NodeFailed(reply.text);
}
