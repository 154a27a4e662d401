import { randomInt } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CliError, ExitCode } from '../../host/exit.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import { DiskError } from '../../platform/disk.ts';
import { encodeConfiguration } from '../../raft/configuration.ts';
import { SNAPSHOT_BLOCK_BYTES_MAX } from '../../storage/snapshot/snapshot-file.ts';
import type { BackupSink } from '../backup/fetch.ts';
import { SnapshotEncoder } from '../backup/snapshot-encoder.ts';
import { SnapshotStream, type WholeSnapshot } from '../backup/snapshot-stream.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { type Choice, choose } from './choose.ts';
import { checkIsStopped, readStoppedMembers } from './directories.ts';
import type { MemberData } from './member-data.ts';
import { type Rescue, replay } from './replay.ts';

/** The longest time to work without a pause in which Ctrl-C can be handled. */
const STRETCH_MS = 50;
const ID_MAX = 2 ** 48 - 1;

export interface StoppedBackup extends WholeSnapshot {
  readonly members: readonly MemberData[];
  readonly choice: Choice;
  /** Descriptions of the entries and keys that the recovery has left out. */
  readonly leftOut: readonly string[];
}

/**
 * Reads the state of a stopped cluster from the data directories of its members, without changing
 * them. Prints warnings on standard error.
 * @param rescue what `dkvs recover` may leave out; it also allows two copies of one directory. Null for
 * other commands, which read all data or fail.
 * @throws CliError, and what the sink throws.
 */
export async function readStoppedCluster(
  directories: readonly string[],
  sink: BackupSink,
  io: Io,
  rescue: Rescue | null = null,
): Promise<StoppedBackup> {
  const interruption = new Interruption(io);
  try {
    return await read(directories, rescue, sink, io, interruption);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new CliError(ExitCode.Other, `can't read the data: ${error.message}`);
  } finally {
    interruption.release();
  }
}

async function read(
  directories: readonly string[],
  rescue: Rescue | null,
  sink: BackupSink,
  io: Io,
  interruption: Interruption,
): Promise<StoppedBackup> {
  const pauses = new Pauses(interruption.signal);
  const pause = () => pauses.next();
  const copies = rescue === null ? 'refuse' : 'use';
  const { members, problems } = await readStoppedMembers(directories, copies, pause);
  const choice = choose(members);
  const { member, last } = choice;
  for (const line of problems) io.stderr.write(`warning: ${line}\n`);
  if (!choice.isComplete) {
    const { voters, wholeVoters } = choice;
    io.stderr.write(
      `warning: acknowledged writes may be missing, because this is the intact data of ${wholeVoters} of ` +
        `${voters} members, and only a majority has every write\n`,
    );
  }
  const warn = (line: string) => io.stderr.write(`warning: ${line}\n`);
  const { machine, leftOut } = await replay(member, last.index, { pause, rescue, warn });
  for (const { directory } of members) await checkIsStopped(directory);
  const configuration = encodeConfiguration(choice.configuration);
  const meta = { ...last, id: randomInt(1, ID_MAX), configuration };
  const stream = new SnapshotStream({ onItem: (item) => sink.item?.(item) });
  const encoder = new SnapshotEncoder(meta, SNAPSHOT_BLOCK_BYTES_MAX, (piece) => {
    stream.take(piece);
    sink.write(piece);
  });
  const state = machine.beginSnapshot();
  const verifier = new StateVerifier({ low: meta.id | 0, high: randomInt(2 ** 31) });
  const next = () => state.next(SNAPSHOT_BLOCK_BYTES_MAX);
  for (let part = next(); part !== null; part = next()) {
    verifier.add(part);
    if (verifier.hasFailed) break;
    encoder.write(part);
    if (sink.flushed !== undefined) await interruption.before(sink.flushed());
    await pause();
  }
  if (verifier.defect !== null) {
    throw new CliError(
      ExitCode.Other,
      `the data after entry ${last.index} would not load: ${verifier.defect}`,
      'find the entry that has caused it with "dkvs wal dump", and leave it out: dkvs recover --skip',
    );
  }
  encoder.end();
  return { members, choice, leftOut, ...stream.end() };
}

/** Interrupts long work, so that signals are handled. */
class Pauses {
  private readonly signal: AbortSignal;
  private sinceMs = performance.now();

  constructor(signal: AbortSignal) {
    this.signal = signal;
  }

  /** @throws CliError after Ctrl-C or SIGTERM */
  async next(): Promise<void> {
    if (performance.now() - this.sinceMs > STRETCH_MS) {
      await nextTurn();
      this.sinceMs = performance.now();
    }
    if (!this.signal.aborted) return;
    throw new CliError(ExitCode.Other, 'interrupted; the output is incomplete');
  }
}
