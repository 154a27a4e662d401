import { linesText } from '../../base/texts.ts';
import {
  askAll,
  hasTooFewVotes,
  isCrowded,
  isLoading,
  leaderAmong,
  type MemberReport,
  refusalIn,
  silentLeader,
  whyNoLeader,
} from '../../client/members/member-reports.ts';
import { type RemoteLeader, remoteLeader } from '../../client/members/remote-leader.ts';
import { START_NODES } from '../../client/nodes/findings.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { option } from '../../nodejs/settings/options.ts';
import { DIAL_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import { NO_FIRST_USER } from '../../protocol/errors.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { addressHints } from '../monitor/address-hint.ts';
import { gatewayTable } from '../monitor/gateway-table.ts';
import { joinHints } from '../monitor/join-hint.ts';
import { memoryTable } from '../monitor/memory-table.ts';
import type { View } from '../monitor/observer.ts';
import { preferenceHints } from '../monitor/preference-hints.ts';
import { expiryHint, peerPortHint, problemHints } from '../monitor/problem-hints.ts';
import { statusTable } from '../monitor/status-table.ts';
import { watchMembers } from '../monitor/watch-members.ts';
import { accessProblem } from '../output/access-problem.ts';
import { accessHint, CHECK_NAMES } from '../output/client-errors.ts';
import { jsonOption } from '../output/reply-format.ts';

const WATCH_MS = 1000;

export const command: CliCommand = {
  name: 'status',
  group: 'cluster',
  summary: 'Shows role, term, progress and health of every member.',
  usage: '[--watch[=SECONDS]] [--json]',
  description: [
    'LAG is the number of committed log entries that a member has yet to apply.',
    'A second table lists the gateways. NODES is the number of members that see each one.',
    "The last table shows how much each account of a member's memory uses, and its size.",
    'The exit code is 5 if no reachable member leads or forwards commands to a leader.',
    '--json prints one object per member and line. Unknown values are null. The fields are:',
    '  name, address, version, term, leader, phase, storage, commitIndex, lastApplied, lastIndex',
    '  role             "leader", "follower", "candidate" or "unreachable"',
    '  answersAt        where it has answered, if not at its address; for example at the announced one',
    '  problems         what is wrong with it: a list of code, severity, message and advice',
    '  vote             false until a new member has the data',
    '  suspect          true while its corrupt log is being repaired; it has no vote meanwhile',
    '  differs          true if its data differs from that of the other members',
    '  behind           true if it gets committed entries a second late, or needs much older ones',
    '  snapshotPercent  how much of a snapshot it has received, while it catches up from one',
    '  diskSpeed        "ok", "slow" or "stalled"',
    '  recentFsyncMs    how long an fsync takes at present',
    '  lateCommits      on a leader whose commits are seconds late: ms, cause and members',
    "  snapshotError    why it can't store the snapshot that it needs",
    '  prefersLeader    true if it runs with --prefer-leader',
    '  dataBytes        the size of the data',
    '  dataBytesMax     the limit of that size (dkvs config set maxmemory)',
    '  memory           the accounts of its memory, as in STATUS',
    '  diskCheckedAtMs  when it last verified all of its files, in ms since 1970',
    '  time             on the leader: condition ("ok", "unsettled" or "ahead"), nowMs and clocks',
    '  gateways         those connected to it: a list of id, host, ip, listen, version and clients',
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
          : [
              ...statusTable(io, reports),
              ...gatewayTable(io, reports),
              ...memoryTable(io, reports),
            ];
      const timeoutMs = settings.duration('timeout', 1);
      const reports =
        watchMs === null
          ? await askAll(client, nodesOf(settings), timeoutMs)
          : await watchMembers(client, settings, io, watchMs, linesOf);
      if (watchMs === null) {
        io.stdout.write(linesText(linesOf({ reports })));
      }
      const mayBeRemote = watchMs === null && leaderAmong(reports) === null;
      const remote = mayBeRemote ? await remoteLeader(client, reports, timeoutMs) : null;
      if (remote !== null) {
        const isFull = hasCrowdedLeader(reports);
        const text = whoLeads(remote, isFull);
        if (!remote.isForwarding)
          throw new CliError(ExitCode.Unavailable, text, isFull ? FEWER_CLIENTS : NEEDS_PROXY);
        io.stderr.write(`${text} ${remote.follower.name} forwards commands to it.\n`);
        return ExitCode.Ok;
      }
      if (!settings.flag('json')) {
        const hints = [addressHints, preferenceHints, joinHints, problemHints].flatMap((hintsOf) =>
          hintsOf(reports),
        );
        // Without a leader, the error below gives these hints.
        const causes =
          leaderAmong(reports) === null ? [] : [expiryHint(reports), peerPortHint(reports)];
        io.stderr.write(linesText([...hints, ...causes.filter((hint) => hint !== null)]));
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

const NEEDS_PROXY =
  'Connect to the leader, or start the nodes with "--follower proxy" so that they forward commands.';

const FEWER_CLIENTS =
  'Close some of the connections, or restart the nodes one at a time with a higher --max-clients.';

function whoLeads({ follower }: RemoteLeader, isFull: boolean): string {
  const reason = isFull ? 'has too many clients to answer' : "can't be reached from here";
  return `The cluster works, but its leader, ${follower.leader}, ${reason}.`;
}

function hasCrowdedLeader(reports: readonly MemberReport[]): boolean {
  const named = silentLeader(reports);
  return named !== null && isCrowded(named);
}

function hintFor(reports: readonly MemberReport[]): string {
  const reachable = reports.filter(({ status }) => status.role !== 'unreachable');
  if (reports.some(isLoading)) return 'Wait until the nodes have loaded their data.';
  if (reachable.length === 0 ? reports.some(isCrowded) : hasCrowdedLeader(reports))
    return FEWER_CLIENTS;
  const expiry = expiryHint(reports);
  if (expiry !== null) return expiry;
  if (reachable.length === 0) return hintWithoutStatus(reports.map(({ error }) => error ?? ''));
  if (reachable.some(({ status }) => status.leader !== null)) {
    return 'A node still names a leader. Check the network between here and the leader, and try again.';
  }
  const codes = reports.flatMap(({ status }) => status.problems ?? []).map(({ code }) => code);
  if (codes.includes('files-missing')) {
    const start = 'Start the unreachable nodes that still have their data, or reconnect them.';
    const stop = 'Stop the nodes whose files are missing, and follow the advice above.';
    const recover = 'If a majority is lost for good, follow docs/operating/recovery.md.';
    return reachable.length < reports.length ? `${start} ${stop} ${recover}` : stop;
  }
  if (codes.includes('loopback-only'))
    return 'Give each node an address that the others reach, with --listen.';
  if (codes.includes('certificate-server-only'))
    return 'Replace the certificates that permit no clientAuth. Running nodes load the new files.';
  const ports = peerPortHint(reports);
  if (ports !== null) return ports;
  if (reachable.length < reports.length) {
    return (
      'Start the unreachable nodes, or restore the network between them. If too many are lost for good: ' +
      'follow docs/operating/recovery.md, or see dkvs recover --help'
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

/** @param errors why each node has given no status */
function hintWithoutStatus(errors: readonly string[]): string {
  const newCluster =
    'A new cluster accepts no login until its members reach each other. Start all nodes, and open their ' +
    'peer ports in the firewall. Their logs name the missing connections.';
  if (errors.some((error) => error.includes(NO_FIRST_USER))) return newCluster;
  if (errors.includes(DIAL_ERROR_TEXTS.unresolved)) return CHECK_NAMES;
  // A login waits longer for the first user than this command does by default.
  if (errors.includes(DIAL_ERROR_TEXTS.silent))
    return `A node runs, but hasn't answered: try a longer --timeout. ${newCluster}`;
  // With TLS, a busy node doesn't even finish the handshake.
  if (errors.includes(DIAL_ERROR_TEXTS.unreachable))
    return `A slow command can keep all nodes from answering: try a longer --timeout. ${START_NODES}`;
  return START_NODES;
}
