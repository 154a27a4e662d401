import { basename } from 'node:path';
import { counted } from '../../base/texts.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { decodeConfiguration } from '../../raft/configuration.ts';
import { memberDirectoriesBelow } from '../wal/directory.ts';
import { hardStateIn } from './lost-directory.ts';

const SIZES = [1, 3, 5, 7];

/** The value of --nodes. @throws CliError */
export function askedSize(settings: Settings): number {
  const size = settings.count('nodes', 1, 7);
  if (SIZES.includes(size)) return size;
  throw usageError(
    `--nodes ${size}: a cluster of ${size} tolerates no more failures than one of ${size - 1}`,
    `choose ${SIZES.join(', ')}`,
  );
}

/**
 * How many nodes `dkvs cluster` starts: without --nodes, as many as its data directory has.
 * @throws CliError if --nodes asks for more than that
 */
export function sizeToStart(settings: Settings, warn: (text: string) => void): number {
  const asked = askedSize(settings);
  const directory = settings.text('data');
  const stored = storedSize(directory) ?? asked;
  if (stored === asked || settings.isDefault('nodes')) return stored;
  const holds = `${directory} holds a cluster of ${counted(stored, 'node')}`;
  if (asked > stored) {
    throw new CliError(
      ExitCode.Other,
      `${holds}, not ${asked}`,
      'leave out --nodes to continue with it, or give the new cluster another --data directory',
    );
  }
  const result = asked > stored / 2 ? '' : ', which is not a majority and will refuse commands';
  warn(`${holds}; starting only ${asked}${result}. Leave out --nodes to start all.`);
  return asked;
}

/** The size of the local cluster in a directory; null if there is none. */
function storedSize(directory: string): number | null {
  // After an interrupted first start, some members have no directory yet.
  const names = new Set(
    memberDirectoriesBelow(directory).flatMap((path) => [basename(path), ...firstMembersIn(path)]),
  );
  let count = 0;
  while (names.has(`n${count + 1}`)) count++;
  return SIZES.findLast((size) => size <= count) ?? null;
}

/** The members at a node's first start. Empty if its hard state is corrupt, which the node will
 *  report. */
function firstMembersIn(path: string): readonly string[] {
  const state = hardStateIn(path);
  const first = state === null ? null : decodeConfiguration(state.membersImage);
  return first?.members.map(({ name }) => name) ?? [];
}
