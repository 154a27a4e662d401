import { leaderAmong } from '../../client/members/member-reports.ts';
import { ExitCode } from '../../nodejs/exit.ts';
import { option } from '../../nodejs/settings/options.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, withClient } from '../connect.ts';
import type { Change, View } from '../monitor/observer.ts';
import { changeJson, changeLine, sampleJson, sampleLine } from '../monitor/render.ts';
import { watchMembers } from '../monitor/watch-members.ts';
import { jsonOption } from '../output/reply-format.ts';

const INTERVAL = '1s';
const INTERVAL_MS_MIN = 100;

export const command: CliCommand = {
  name: 'monitor',
  group: 'cluster',
  summary: 'Shows roles, progress, load and leader changes of all members live.',
  usage: '[--interval TIME] [--json]',
  description: [
    'On a terminal, it redraws a table until Ctrl-C, and leaves the last one with a list of changes.',
    'On a pipe, it prints a line for every interval and every change. --json prints objects with time',
    'and kind:',
    '"sample" (leader, term, entriesPerSecond, members), "leader" (name, term, withoutMs), "no-leader"',
    '(previous), "down" and "up" (name).',
    'ENTRIES/S is how fast the commit index grows: writes and reads of level log count, others not.',
    'Two leader changes within one interval look like one.',
  ],
  examples: [
    'dkvs monitor',
    'dkvs monitor --interval 200ms',
    'dkvs monitor --json | grep \'"kind":"leader"\'',
  ],
  options: [
    ...nodeOptions,
    jsonOption,
    option('interval TIME', 'time between two samples', INTERVAL),
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('monitor', positionals);
    const intervalMs = settings.duration('interval', INTERVAL_MS_MIN);
    const linesOf = settings.flag('json')
      ? (view: View, changes: readonly Change[]) => [...changes.map(changeJson), sampleJson(view)]
      : (view: View, changes: readonly Change[]) => [...changes.map(changeLine), sampleLine(view)];
    const reports = await withClient(settings, io, (client) =>
      watchMembers(client, settings, io, intervalMs, linesOf),
    );
    return leaderAmong(reports) === null ? ExitCode.Unavailable : ExitCode.Ok;
  },
};
