import { entryText } from '../../backup/replay/point.ts';
import { replaySelection, type SelectedState } from '../../backup/replay/skip.ts';
import { writeBackup } from '../../backup/replay/state-backup.ts';
import { lastOf } from '../../backup/sources/joined-source.ts';
import type { StoredData } from '../../backup/sources/stored-data.ts';
import { counted, linesText } from '../../base/texts.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { option } from '../../nodejs/settings/options.ts';
import { newDirectory } from '../../server/directory/new-directory.ts';
import { formatEndpoint } from '../../server/settings/member-addresses.ts';
import { isStandardOutput, openTarget } from '../backup/open-target.ts';
import type { CliCommand } from '../command.ts';
import { withMonitor } from '../sources/monitor.ts';
import { withStoredData } from '../sources/paths.ts';
import { needsLog, selectionOf, selectionOptions } from '../sources/point-options.ts';
import { skipDetails, skipVerdict } from '../sources/skip-report.ts';
import { forceOption } from './backup.ts';

const RISK = [
  'Acknowledged writes may be missing, if only lost members had them. Writes that were reported as',
  'not applied may reappear.',
];
const ADD_ARCHIVE =
  'An archive (dkvs backup --follow) may have more. If there is one, run this again with its folder too.';
const GUIDE = 'For a production cluster, follow docs/operating/recovery.md.';
/** A copy of a running node's files looks like a crash, so nothing is known about later times. */
const majorityHas = (writes: string): readonly string[] => [
  `This is a majority, so it has every ${writes} that was acknowledged until then. If the cluster ran`,
  'longer, because its files were copied or moved before it stopped, the later writes are missing.',
];

export const command: CliCommand = {
  name: 'recover',
  group: 'cluster',
  summary: 'Saves the data of a cluster that can never continue by itself.',
  usage: 'SOURCE [SOURCE…] --to FILE [--until POINT] [--skip INDEX] [--force]',
  description: [
    'Use it only if a majority of the data directories is lost, if a log entry stops every node,',
    'or if no node can load its snapshots. Otherwise, "dkvs serve --join --replace" replaces a node.',
    'Stop all nodes, and name all that is left of the cluster: data directories, archives and backups.',
    'The command joins them, and takes the newest data that they have together. It writes a backup,',
    'from which "dkvs restore" creates a new cluster, and changes no source.',
    ...RISK,
    'With --skip, later entries keep their revisions, and the output names those whose outcome changes.',
    GUIDE,
  ],
  examples: [
    'dkvs recover /var/lib/dkvs --to rescued.backup',
    'dkvs recover /var/lib/dkvs ./archive monday.backup --to rescued.backup',
    'dkvs recover n1 n2 n3 --skip 5012 --to rescued.backup',
  ],
  options: [
    { ...option('to FILE', 'the backup to write'), flagOnly: true },
    ...selectionOptions,
    forceOption,
  ],
  async run({ settings, positionals }, io) {
    if (positionals.length === 0) {
      throw usageError(
        'name the data directories that are left, and any archive or backup',
        'usage: dkvs recover DIR --to FILE',
      );
    }
    const file = settings.text('to');
    const selection = selectionOf(settings, io);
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
      const how = { command: 'recover', needsLog: needsLog(settings) } as const;
      const { data, result } = await withStoredData(positionals, how, io, async (data, monitor) => {
        return {
          data,
          result: await replaySelection(data.source, selection, monitor, { maySalvage: true }),
        };
      });
      const { state } = await withMonitor(io, (monitor) => writeBackup(result, target, monitor));
      await target.publish();
      const advice = [...verdict(data, result, settings.has('until')), GUIDE, nextStep(file, data)];
      io.stdout.write(
        linesText([
          ...sourceLines(data),
          ...skipDetails(result.report),
          `saved ${counted(state.count, 'key')} at revision ${state.revision} in ${file}`,
          ...advice.map((line) => `  ${line}`),
        ]),
      );
      return ExitCode.Ok;
    } finally {
      target.discard();
    }
  },
};

function sourceLines({
  archives,
  backups,
  choice,
  members,
  source,
}: StoredData): readonly string[] {
  const isEnough = choice?.last.index === lastOf(source);
  return [
    ...members.map((member) => {
      const { defect, directory, log, state } = member;
      const marks = `${defect === '' ? '' : ', incomplete'}${isEnough && member === choice.member ? ', used' : ''}`;
      return `${state.name} in ${directory}: last entry ${log.lastIndex} of term ${log.lastTerm}${marks}`;
    }),
    ...[...archives, ...backups].map((one) => `${one.name}: last entry ${lastOf(one)}`),
  ];
}

/** Says which acknowledged writes the backup has. */
function verdict(
  { archives, choice }: StoredData,
  { last, machine, report }: SelectedState,
  isEarlier: boolean,
): readonly string[] {
  const changes = skipVerdict(report);
  const point = `This is the data after ${entryText(last.index, machine.clockMs)}.`;
  if (isEarlier) return [`${point} Later writes are left out.`, ...changes];
  if (choice?.isComplete === true) {
    if (changes.length > 0) return [point, ...changes];
    if (report.leftOut.length > 0) return [point, ...majorityHas('other write')];
    return [point, ...majorityHas('write'), 'These nodes could also continue by themselves.'];
  }
  const risk = choice === null ? [`${point} Any later writes are missing.`] : [...RISK, point];
  return [...risk, ...(archives.length === 0 ? [ADD_ARCHIVE] : []), ...changes];
}

/** After a recovery from directories alone, the command that creates a cluster of one member. */
function nextStep(file: string, { archives, backups, choice }: StoredData): string {
  const place = choice?.configuration.members.find(({ name }) => name === choice.member.state.name);
  if (choice === null || place === undefined || archives.length + backups.length > 0)
    return `Otherwise, create the new cluster: dkvs restore ${shellWord(file)} --help`;
  const { directory } = choice.member;
  const { name } = place;
  const [from, to] = [file, newDirectory(directory)].map(shellWord);
  return (
    'Otherwise, create a cluster with one member, start it, and add the others with "dkvs serve --join":\n' +
    `  dkvs restore ${from} --name ${name} --cluster ${name}=${formatEndpoint(place)} --data ${to}`
  );
}
