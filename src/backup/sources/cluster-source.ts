import type { Chunks } from '../../base/bytes/bytes.ts';
import { pause } from '../../client/pause.ts';
import { clusterTag } from '../archive/file-names.ts';
import {
  decodeBlocks,
  encodeBlock,
  entriesBetween,
  type LogBlock,
  type ReadRange,
} from '../archive/log-blocks.ts';
import {
  askExtent,
  askOffers,
  existingSnapshot,
  logBlocks,
  type Member,
  type Offer,
  oldestStart,
} from '../archive/node-log.ts';
import { unavailable } from '../error.ts';
import { acknowledgedPoint } from '../snapshot/acknowledged-point.ts';
import { isNodesFault, NodeFailed } from '../snapshot/node-replies.ts';
import { SnapshotStream } from '../snapshot/snapshot-stream.ts';
import type { HistorySource } from './history-source.ts';
import { membersIn, type RunningCluster } from './running-cluster.ts';

const PAUSE_MS = 20;

/** Temporary space for the copy of a node's snapshot and log. */
export interface Scratch {
  store(chunks: Chunks, name: string): Promise<{ readonly read: ReadRange; chunks(): Chunks }>;
  /** Deletes all that was stored. */
  clear(): void;
}

/**
 * The history of a running cluster, up to all acknowledged writes, from the node that reaches back
 * furthest. It is copied first, because a busy node would compact it during a replay.
 * @throws BackupError, or an error of the client library
 */
export async function clusterSource(
  cluster: RunningCluster,
  scratch: Scratch,
): Promise<{ readonly source: HistorySource; readonly node: string }> {
  const { client, seeds, timeoutMs } = cluster;
  const { point, reports } = await acknowledgedPoint(client, seeds, timeoutMs);
  const { offers, errors } = await askOffers(membersIn(cluster, reports), timeoutMs);
  const reasons = [...errors];
  for (const { member } of [...offers].sort(byReach)) {
    try {
      return { source: await copyHistory(member, point, timeoutMs, scratch), node: member.name };
    } catch (error) {
      if (!isNodesFault(error)) throw error;
      reasons.push(`${member.name}: ${error.message}`);
      scratch.clear();
    }
  }
  throw unavailable(
    `No node could send its log (${reasons.join('; ')}).`,
    '"dkvs status" shows which nodes are up.',
  );
}

/** Among nodes that reach back equally far, a follower comes first, to spare the leader. */
const byReach = ({ extent: a }: Offer, { extent: b }: Offer): number =>
  (oldestStart(a) ?? a.last) - (oldestStart(b) ?? b.last) ||
  Number(b.isCurrent) - Number(a.isCurrent) ||
  Number(a.isLeader) - Number(b.isLeader);

async function copyHistory(
  member: Member,
  point: number,
  timeoutMs: number,
  scratch: Scratch,
): Promise<HistorySource> {
  const session = member.connect();
  try {
    let extent = await askExtent(session, timeoutMs);
    for (const untilMs = session.clock.now() + timeoutMs; extent.last < point;) {
      if (session.clock.now() > untilMs) throw new NodeFailed(`it hasn't applied entry ${point}`);
      await pause(session.clock, PAUSE_MS);
      extent = await askExtent(session, timeoutMs);
    }
    const { last, untilMs } = extent;
    const start = oldestStart(extent);
    if (start === undefined) throw new NodeFailed('it has no intact snapshot');
    const name = `the log of ${member.name}`;
    // Both at once: the node keeps the snapshot for this connection, but not the log.
    const copies = [
      scratch.store(encoded(logBlocks(session, extent, { after: start, last })), name),
      start === 0
        ? null
        : scratch.store(existingSnapshot(session, start, new SnapshotStream()), name),
    ] as const;
    await Promise.allSettled(copies);
    const [log, snapshot] = await Promise.all(copies);
    const blocks = () => decodeBlocks(log.read, start);
    return {
      name,
      cluster: clusterTag(extent.clusterId),
      spans: [{ starts: [{ index: start }], last, untilMs }],
      snapshot: () => snapshot!.chunks(),
      entries: (after, upTo) => entriesBetween(blocks(), after, upTo),
    };
  } finally {
    session.close();
  }
}

async function* encoded(blocks: AsyncIterable<LogBlock>): Chunks {
  for await (const block of blocks) yield* encodeBlock(block);
}
