import { resolve } from 'node:path';
import type { Index } from '../../base/ids.ts';
import { counted } from '../../base/texts.ts';
import { CliError, ExitCode, usageError } from '../../host/exit.ts';
import { lockHolder } from '../../host/lock.ts';
import { installNodeNative } from '../../host/native.ts';
import { shellWord } from '../../host/quoting.ts';
import { flag, option } from '../../host/settings/options.ts';
import { withMonitor } from '../../recovery/monitor.ts';
import { parseIndex } from '../../recovery/replay/point.ts';
import { replayWithout, type SkipReport } from '../../recovery/replay/skip.ts';
import { writeBackup } from '../../recovery/replay/state-backup.ts';
import type { Choice } from '../../recovery/sources/choose.ts';
import type { MemberData } from '../../recovery/sources/member-data.ts';
import { newDirectory } from '../../server/directory/new-directory.ts';
import { formatEndpoint } from '../../server/settings/member-addresses.ts';
import { isStandardOutput, openTarget } from '../backup/open-target.ts';
import type { CliCommand } from '../command.ts';
import { memberDirectoriesAt } from '../stopped/directories.ts';
import { readStoppedCluster } from '../stopped/read.ts';
import { forceOption } from './backup.ts';

const RISK = [
  'Acknowledged writes may be missing, if only lost members had them. Writes that were reported as',
  'not applied may reappear.',
];
const NO_RISK = [
  'This is a majority, so every acknowledged write is there. It could also continue by itself.',
];
const NO_OTHER_RISK = ['This is a majority, so every other acknowledged write is there.'];

export const command: CliCommand = {
  name: 'recover',
  group: 'cluster',
  summary: 'Saves the data of a cluster that can never continue by itself.',
  usage: 'DIR [DIR…] --to FILE [--skip INDEX] [--force]',
  description: [
    'Use it only if a majority of the data directories is lost, if a log entry stops every node,',
    'or if no node can load its snapshots. Otherwise, "dkvs serve --join --replace" replaces a node.',
    'Stop all nodes that are left, and name all of their data directories. The command chooses the log',
    'that has every write that is known to be acknowledged, like "dkvs export --data". It writes a',
    'backup, from which "dkvs restore" creates a new cluster, and changes no directory.',
    ...RISK,
    'With --skip, later entries keep their revisions, and the output names those whose outcome changes.',
  ],
  examples: [
    'dkvs recover /var/lib/dkvs --to rescued.backup',
    'dkvs recover n1 n2 n3 --skip 5012 --to rescued.backup',
  ],
  options: [
    { ...option('to FILE', 'the backup to write'), flagOnly: true },
    {
      ...option('skip INDEX', 'leave out this entry of the log; can be repeated'),
      flagOnly: true,
      repeats: true,
    },
    {
      ...flag('no-compare', 'never run a skipped entry, not even to compare outcomes'),
      flagOnly: true,
    },
    forceOption,
  ],
  async run({ settings, positionals }, io) {
    if (positionals.length === 0) {
      throw usageError(
        'name the data directories that are left',
        'usage: dkvs recover DIR --to FILE',
      );
    }
    const file = settings.text('to');
    const skipped = settings.texts('skip').map(skippedIndex);
    const skipping = { skipped, compares: !settings.flag('no-compare') };
    installNodeNative();
    // Standard output has the report, so `-` is the name of a file here.
    const path = file === '-' ? './-' : file;
    if (isStandardOutput(path)) {
      throw usageError('the report and the backup would both go to standard output');
    }
    const inputs = [...positionals, ...settings.paths(['to'])];
    const options = { force: settings.flag('force'), isBinary: true, inputs };
    const target = await openTarget(path, options, io);
    try {
      const directories = positionals.flatMap((path) => memberDirectoriesAt(resolve(path)));
      for (const directory of directories) await checkIsFree(directory);
      const { choice, members, result } = await withMonitor(io, (monitor) =>
        readStoppedCluster(directories, 'recover', monitor, (past) =>
          replayWithout(past, skipping, monitor),
        ),
      );
      const { state } = await withMonitor(io, (monitor) => writeBackup(result, target, monitor));
      await target.publish();
      for (const one of members) {
        const { index, term } = lastOf(one);
        const used = one === choice.member ? ', used' : '';
        const fault = one.defect === '' ? '' : ', incomplete';
        const last = `last entry ${index} of term ${term}`;
        io.stdout.write(`${one.state.name} in ${one.directory}: ${last}${fault}${used}\n`);
      }
      const { report } = result;
      for (const what of report.leftOut) io.stdout.write(`left out ${what}\n`);
      for (const what of report.changed) io.stdout.write(`${what}\n`);
      io.stdout.write(
        `saved ${counted(state.count, 'key')} at revision ${state.revision} in ${file}\n` +
          `  ${verdict(choice, report).join('\n  ')}\n` +
          `  ${nextStep(file, choice)}\n`,
      );
      return ExitCode.Ok;
    } finally {
      target.discard();
    }
  },
};

/** Says which acknowledged writes the backup has. */
function verdict({ isComplete }: Choice, report: SkipReport): readonly string[] {
  const { changed, changedCount, leftOut, unknownCount, whyUnknown } = report;
  const lines = isComplete ? [] : [...RISK];
  if (changedCount > 0) {
    const named =
      changed.length < changedCount ? ` The first ${changed.length} are named above.` : '';
    lines.push(
      `The outcome of ${counted(changedCount, 'later command')} differs from what clients were told.${named}`,
    );
  }
  if (unknownCount > 0) {
    lines.push(
      `It can't be known whether the outcome of ${counted(unknownCount, 'later command')} has changed, because`,
      `${whyUnknown}.`,
      'If no node got past the skipped entries, no later command was acknowledged.',
    );
  }
  if (lines.length > 0) return lines;
  return leftOut.length === 0 ? NO_RISK : NO_OTHER_RISK;
}

function skippedIndex(text: string): Index {
  const at = parseIndex(text);
  if (at !== null) return at;
  throw usageError(
    `--skip needs the index of an entry, not "${text}"`,
    'the log of a node names it',
  );
}

async function checkIsFree(directory: string): Promise<void> {
  const pid = await lockHolder(directory);
  if (pid === null) return;
  throw new CliError(ExitCode.Other, `process ${pid} uses ${directory}`, 'stop the node first');
}

const lastOf = ({ log }: MemberData) => ({ index: log.lastIndex, term: log.lastTerm });

/** The command that creates a cluster of one member from the backup. */
function nextStep(file: string, { configuration, member }: Choice): string {
  const { directory, state } = member;
  const place = configuration.members.find(({ name }) => name === state.name);
  if (place === undefined) return `create the new cluster: dkvs restore ${shellWord(file)} --help`;
  const { name } = place;
  const [from, to] = [file, newDirectory(directory)].map(shellWord);
  return (
    'Create the new cluster with one member, start it, and add the others with "dkvs serve --join":\n' +
    `  dkvs restore ${from} --name ${name} --cluster ${name}=${formatEndpoint(place)} --data ${to}`
  );
}
