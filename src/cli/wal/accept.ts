import { defaultLimits } from '../../base/limits.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { acquireDirectoryLock } from '../../nodejs/lock/lock.ts';
import { acceptDataLoss } from '../../storage/recovery/accept-data-loss.ts';
import { isRefusal } from '../../storage/recovery/refusal.ts';
import { type Io, paint } from '../output/io.ts';
import { openToRead } from './directory.ts';

const RISK =
  'The corrupt part of this log may have held acknowledged writes. They are lost if no intact member ' +
  'has them. Accept a suspect only if too few intact members are left for a majority. Choose the ' +
  'suspects with the highest last entry, and no more of them than the majority needs.';

/** Gives a suspect (a node whose log was corrupt) its vote back without a repair by the other members,
 *  because the operator accepts the loss of data (docs/internals/suspect-mode.md). */
export async function runAccept(directory: string, dataLoss: boolean, io: Io): Promise<number> {
  if (!dataLoss) {
    throw usageError(
      `this can lose data. ${RISK}`,
      `to accept that: dkvs wal accept ${directory} --data-loss`,
    );
  }
  openToRead(directory);
  const lock = await acquireDirectoryLock(directory);
  if ('heldBy' in lock) {
    throw new CliError(ExitCode.Other, `${lock.heldBy}: stop it first`);
  }
  try {
    const accepted = acceptDataLoss(new NodeDisk(directory), defaultLimits.segmentBytes);
    if (isRefusal(accepted)) {
      throw new CliError(ExitCode.Other, accepted.message, accepted.remedy);
    }
    const { lastIndex, corruption } = accepted.recovered;
    if (!accepted.wasSuspect) {
      io.stdout.write(`${accepted.name} is not a suspect, so nothing was changed\n`);
      return ExitCode.Ok;
    }
    const kept =
      corruption === null || corruption.kept.length === 0
        ? ''
        : `; the corrupt part is saved as ${corruption.kept.join(', ')}`;
    const word = paint(io, io.stdout, 'red', 'accepted');
    io.stdout.write(
      `${word}: ${accepted.name} is a full member again, with its log up to entry ${lastIndex}${kept}\n` +
        `  ${RISK}\n`,
    );
    return ExitCode.Ok;
  } finally {
    lock.release();
  }
}
