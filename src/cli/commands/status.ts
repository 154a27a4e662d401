import { CliError, ExitCode } from '../../host/exit.ts';
import { option } from '../../host/settings/options.ts';
import { linesText } from '../../host/texts.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import { accessHint, accessProblem, START_NODES } from '../client-errors.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { joinHints } from '../monitor/join-hint.ts';
import {
  askAll,
  hasTooFewVotes,
  leaderAmong,
  type MemberReport,
  refusalIn,
  whyNoLeader,
} from '../monitor/node-status.ts';
import type { View } from '../monitor/observer.ts';
import { slownessHints } from '../monitor/slowness.ts';
import { statusTable } from '../monitor/status-table.ts';
import { watchMembers } from '../monitor/watch-members.ts';
import { jsonOption } from '../output/reply-format.ts';

const WATCH_MS = 1000;

export const command: CliCommand = {
  name: 'status',
  group: 'cluster',
  summary: 'Shows role, term, progress and health of every member.',
  usage: '[--watch[=SECONDS]] [--json]',
  description: [
    '--json prints one JSON object per member and line: name, address, role ("leader", "follower",',
    '"candidate" or "unreachable"), term, commitIndex, lastApplied, lastIndex, leader, phase, storage,',
    'suspect (true: its log was corrupt, and it has no vote until the leader has repaired it),',
    'differs (true: it has other data than the rest),',
    'diskSpeed ("ok", "slow" or "stalled") and recentFsyncMs (how long an fsync takes at present),',
    'dataBytes (the size of the data) and dataBytesMax (its limit, "dkvs config set maxmemory"),',
    'diskCheckedAtMs (when it last finished to verify its files, in ms since 1970),',
    'version (of DKVS).',
    'vote is false for a new member until it has the data. Unknown values are null. The exit code is 5',
    'when no reachable member leads.',
    '--watch repeats this. On a terminal, it is the same as "dkvs monitor".',
  ],
  examples: [
    'dkvs status',
    'dkvs status --watch',
    'dkvs status --watch=5',
    'dkvs status --json --connect 10.0.0.1:7001',
  ],
  options: [
    ...nodeOptions,
    jsonOption,
    {
      ...option('watch SECONDS', 'repeat every second, or at this interval, until Ctrl-C'),
      kind: 'every',
    },
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('status', positionals);
    const watchMs = settings.every('watch', WATCH_MS);
    return await withClient(settings, io, async (client) => {
      const linesOf = ({ reports }: Pick<View, 'reports'>) =>
        settings.flag('json')
          ? reports.map(({ status }) => JSON.stringify(status))
          : statusTable(io, reports);
      const timeoutMs = settings.duration('timeout', 1);
      const reports =
        watchMs === null
          ? await askAll(client, nodesOf(settings), timeoutMs)
          : await watchMembers(client, settings, io, watchMs, linesOf);
      if (watchMs === null) {
        io.stdout.write(linesText(linesOf({ reports })));
      }
      if (!settings.flag('json')) {
        io.stderr.write(linesText([...slownessHints(reports), ...joinHints(reports)]));
      }
      if (leaderAmong(reports) !== null) return ExitCode.Ok;
      const refusal = refusalIn(reports);
      if (refusal !== null) {
        const { message } = refusal;
        throw new CliError(ExitCode.NotAllowed, accessProblem(message), accessHint(message));
      }
      throw new CliError(ExitCode.Unavailable, whyNoLeader(reports), hintFor(reports));
    });
  },
};

function hintFor(reports: readonly MemberReport[]): string {
  const reachable = reports.filter(({ status }) => status.role !== 'unreachable');
  if (reachable.length === 0) return START_NODES;
  if (reachable.length < reports.length) {
    return (
      'Start the unreachable nodes, or restore the network between them. If too many are lost for good: ' +
      'dkvs recover --help'
    );
  }
  if (hasTooFewVotes(reports)) {
    return (
      'If the intact logs are lost for good, "dkvs wal accept" gives a node with a corrupt one its vote back. ' +
      'That can lose data: dkvs wal --help'
    );
  }
  return reachable.some(({ status }) => status.storage === 'full')
    ? "Free disk space: a node whose disk is full can't lead."
    : 'An election takes about a second. If there is still no leader then, see the logs of the nodes.';
}
