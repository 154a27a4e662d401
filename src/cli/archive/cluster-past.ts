import { closeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesText } from '../../base/texts.ts';
import type { Chunks } from '../../host/compressed-input.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { Settings } from '../../host/settings/settings.ts';
import {
  decodeBlocks,
  encodeBlock,
  entriesBetween,
  type LogBlock,
} from '../../recovery/archive/log-blocks.ts';
import {
  askExtent,
  askOffers,
  existingSnapshot,
  logBlocks,
  type Member,
  type Offer,
  oldestStart,
} from '../../recovery/archive/node-log.ts';
import { acknowledgedPoint } from '../../recovery/backup/acknowledged-point.ts';
import { chunksOf, readRange, temporaryCopy } from '../../recovery/backup/backup-input.ts';
import { isNodesFault, NodeFailed } from '../../recovery/backup/node-replies.ts';
import { SnapshotStream } from '../../recovery/backup/snapshot-stream.ts';
import type { Past } from '../../recovery/sources/past.ts';
import { nodesOf, withClient } from '../connect.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { membersIn } from './members.ts';

const PAUSE_MS = 20;

/** Stores bytes in a temporary file. @returns its descriptor */
type Store = (chunks: Chunks, name: string) => Promise<number>;

/**
 * Calls `use` with the past of a running cluster, up to all acknowledged writes, from the node that
 * reaches back furthest. It is copied first, because a busy node would compact it during a replay.
 * @throws CliError, or an error of the client library
 */
export async function withClusterPast<T>(
  settings: Settings,
  io: Io,
  use: (past: Past, node: string) => Promise<T>,
): Promise<T> {
  const timeoutMs = settings.duration('timeout', 1);
  const progress = new ProgressLine(io);
  const descriptors: number[] = [];
  let bytes = 0;
  async function* shown(chunks: Chunks): Chunks {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      progress.show(`${bytesText(bytes)} read from the cluster`);
      yield chunk;
    }
  }
  const store: Store = async (chunks, name) => {
    descriptors.push(await temporaryCopy(shown(chunks), name));
    return descriptors.at(-1)!;
  };
  try {
    const { past, node } = await withClient(settings, io, async (client) => {
      const { point, reports } = await acknowledgedPoint(client, nodesOf(settings), timeoutMs);
      const { offers, troubles } = await askOffers(membersIn(client, reports, settings), timeoutMs);
      const reasons = [...troubles];
      for (const { member } of [...offers].sort(byReach)) {
        try {
          return { past: await copyPast(member, point, timeoutMs, store), node: member.name };
        } catch (error) {
          if (!isNodesFault(error)) throw error;
          reasons.push(`${member.name}: ${error.message}`);
          for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
        }
      }
      const message = `No node could send its log (${reasons.join('; ')}).`;
      throw new CliError(ExitCode.Unavailable, message, '"dkvs status" shows which nodes are up.');
    }).finally(() => progress.clear());
    return await use(past, node);
  } finally {
    for (const descriptor of descriptors) closeSync(descriptor);
  }
}

/** Among nodes that reach back equally far, a follower comes first, to spare the leader. */
const byReach = ({ extent: a }: Offer, { extent: b }: Offer): number =>
  (oldestStart(a) ?? a.last) - (oldestStart(b) ?? b.last) ||
  Number(b.isCurrent) - Number(a.isCurrent) ||
  Number(a.isLeader) - Number(b.isLeader);

async function copyPast(
  member: Member,
  point: number,
  timeoutMs: number,
  store: Store,
): Promise<Past> {
  const session = member.connect();
  try {
    let extent = await askExtent(session, timeoutMs);
    for (const untilMs = performance.now() + timeoutMs; extent.last < point; ) {
      if (performance.now() > untilMs) throw new NodeFailed(`it hasn't applied entry ${point}`);
      await sleep(PAUSE_MS);
      extent = await askExtent(session, timeoutMs);
    }
    const { last, untilMs } = extent;
    const start = oldestStart(extent);
    if (start === undefined) throw new NodeFailed('it has no intact snapshot');
    const name = `the log of ${member.name}`;
    // Both at once: the node keeps the snapshot for this connection, but not the log.
    const copies = [
      store(encoded(logBlocks(session, extent, { after: start, last })), name),
      start === 0 ? null : store(existingSnapshot(session, start, new SnapshotStream()), name),
    ] as const;
    await Promise.allSettled(copies);
    const [log, snapshot] = await Promise.all(copies);
    const blocks = () => decodeBlocks((offset, length) => readRange(log, offset, length), start);
    return {
      name,
      spans: [{ starts: [{ index: start }], last, untilMs }],
      snapshot: () => chunksOf(snapshot!, name),
      entries: (after, upTo) => entriesBetween(blocks(), after, upTo),
    };
  } finally {
    session.close();
  }
}

async function* encoded(blocks: AsyncIterable<LogBlock>): Chunks {
  for await (const block of blocks) yield* encodeBlock(block);
}
