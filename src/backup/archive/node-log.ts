import { utf8Decode } from '../../base/bytes/utf8.ts';
import { timeOf } from '../../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { ReplyError } from '../../client/errors.ts';
import type { Line } from '../../client/nodes/line.ts';
import type { LogExtent } from '../../protocol/log-extent.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { READ_MS, snapshotChunks } from '../snapshot/chunk-requests.ts';
import { announcedIn, bytesIn, isNodesFault, NodeFailed } from '../snapshot/node-replies.ts';
import type { SnapshotStream } from '../snapshot/snapshot-stream.ts';
import type { Range } from './catalog.ts';
import { CorruptLog, decodeEntries, type LogBlock } from './log-blocks.ts';

// Reads the log and the existing snapshots of a node. For the errors, see `isNodesFault`.

const WINDOW_BYTES = 8 * 1024 * 1024;
const WINDOW_REQUESTS = 32;

/** A member that can be reached. */
export interface Member {
  readonly name: string;
  connect(): Line;
}

/** What a member has of the cluster's history. */
export interface Offer {
  readonly member: Member;
  readonly extent: LogExtent;
}

/** The oldest state from which the node's log continues; undefined if its snapshots are corrupt. */
export const oldestStart = ({ base, snapshots }: LogExtent): Index | undefined =>
  base === 0 ? INDEX_ZERO : snapshots[0];

export async function askExtent(session: Line, timeoutMs: number): Promise<LogExtent> {
  const reply = await session.ask(['BACKUP', 'LOG'], timeoutMs);
  return JSON.parse(utf8Decode(bytesIn(reply)));
}

/**
 * Asks all members what they have.
 * @returns the answers, and why the other members gave none
 * @throws ReplyError if none answers, and the user lacks permission
 */
export async function askOffers(
  members: readonly Member[],
  timeoutMs: number,
): Promise<{ readonly offers: readonly Offer[]; readonly errors: readonly string[] }> {
  const offers: Offer[] = [];
  const errors: string[] = [];
  const refusals: ReplyError[] = [];
  const ask = async (member: Member) => {
    const session = member.connect();
    try {
      offers.push({ member, extent: await askExtent(session, timeoutMs) });
    } catch (error) {
      if (error instanceof ReplyError) refusals.push(error);
      else if (!isNodesFault(error)) throw error;
      errors.push(`${member.name}: ${error.message}`);
    } finally {
      session.close();
    }
  };
  await Promise.all(members.map(ask));
  if (offers.length === 0 && refusals.length > 0) throw refusals[0];
  return { offers, errors: errors.sort() };
}

/**
 * Yields a range of the node's log, verified. Requests are pipelined, as many as the rest seems to need.
 * @param sinceMs a time that the log had reached before the range
 */
export async function* logBlocks(
  session: Line,
  extent: LogExtent,
  range: Range,
  sinceMs = 0,
): AsyncGenerator<LogBlock> {
  const pending: Promise<RespValue>[] = [];
  const request = (...more: string[]) => {
    const reply = session.ask(['BACKUP', 'ENTRIES', `${range.last}`, ...more], READ_MS);
    // A lost connection fails all pending requests, and only the first is awaited.
    reply.catch(() => {});
    pending.push(reply);
  };
  let { after } = range;
  let untilMs = sinceMs;
  if (after < range.last) request('AFTER', `${after}`);
  while (after < range.last) {
    const records = bytesIn(await pending.shift()!);
    const entries = entriesIn(records, after);
    const last = entries.at(-1)!.index;
    const needed = (range.last - last) / entries.length;
    while (pending.length < Math.min(needed, WINDOW_BYTES / records.length, WINDOW_REQUESTS))
      request();
    untilMs = Math.max(untilMs, last === extent.last ? extent.untilMs : latestTime(entries) - 1);
    yield { clusterId: extent.clusterId, after, last, untilMs, records };
    after = last;
  }
}

function entriesIn(records: Uint8Array, after: Index): readonly Entry[] {
  try {
    return decodeEntries({ after, records });
  } catch (error) {
    throw error instanceof CorruptLog ? new NodeFailed(error.message) : error;
  }
}

function latestTime(entries: readonly Entry[]): number {
  const command = entries.findLast(({ type }) => type === EntryType.Command);
  return command === undefined ? 0 : timeOf(command.record, ENTRY_HEADER_BYTES);
}

/** Yields the file of the snapshot that the node has at this index, as `stream` verifies it. */
export async function* existingSnapshot(
  session: Line,
  index: Index,
  stream: SnapshotStream,
): AsyncGenerator<Uint8Array> {
  const announced = announcedIn(await session.ask(['BACKUP', 'OPEN', `${index}`], READ_MS));
  yield* snapshotChunks(session, announced, stream);
  if (stream.end().snapshot.index !== index) throw new NodeFailed('it sent another snapshot');
}
