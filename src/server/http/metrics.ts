import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Client } from '../../client/client.ts';
import { problemsIn } from '../../client/members/node-problems.ts';
import { type FieldOf, gatewaysIn, type NodeStatus } from '../../client/nodes/node-status.ts';
import type { TimeCondition } from '../../protocol/cluster-time.ts';
import { LATE_CAUSES } from '../../protocol/late-commits.ts';
import type { FollowerStatus, LatencyStats, Status } from '../../protocol/status.ts';
import { SILENT_AFTER_MS } from '../../replica/member-readings.ts';
import { httpLimits } from './limits.ts';
import { askStatus } from './node-status.ts';
import { familyText, type MetricFamily, type Samples, samplesOf } from './prometheus.ts';
import type { SiteNode } from './site.ts';

/** What one node says about itself. */
export interface NodeMetrics {
  readonly name: string;
  readonly status: NodeStatus;
  /** The fields of INFO. */
  readonly info: ReadonlyMap<string, string>;
}

/**
 * Asks a node for its STATUS and INFO.
 * @throws as `Client.command` does
 */
export async function statsOf(client: Client, node: SiteNode): Promise<NodeMetrics> {
  const options = { deadlineMs: httpLimits.askMs };
  const [status, reply] = await Promise.all([
    askStatus(client, node.address),
    client.commandTo(node.address, ['INFO'], options),
  ]);
  const text = 'bytes' in reply ? utf8Decode(reply.bytes) : '';
  const fields = text.matchAll(/^([^#:\r\n]+):([^\r\n]*)/gm);
  return {
    name: node.name,
    status,
    info: new Map([...fields].map(([, key, value]) => [key!, value!])),
  };
}

interface Metric extends MetricFamily {
  readonly read: (stats: NodeMetrics) => number | null | Samples;
}

const field =
  (name: string) =>
  ({ info }: NodeMetrics): number | null => {
    const text = info.get(name);
    return text === undefined ? null : Number(text);
  };

const count =
  (name: FieldOf<Status, number>) =>
  ({ status }: NodeMetrics): number | null =>
    status.count(name);

const latency =
  (name: keyof LatencyStats) =>
  ({ status }: NodeMetrics): number | null =>
    seconds(status.object('latency')?.count(name) ?? null);

const seconds = (ms: number | null): number | null => (ms === null ? null : ms / 1000);

const followers =
  (read: (follower: NodeStatus<FollowerStatus>, stats: NodeMetrics) => number | null) =>
  (stats: NodeMetrics): Samples =>
    stats.status
      .list('followers')
      .map((follower) => [{ member: follower.text('name') ?? '' }, read(follower, stats)]);

const timeIs =
  (condition: TimeCondition) =>
  ({ status }: NodeMetrics): number =>
    Number(status.object('time')?.text('condition') === condition);

const isSilent = (follower: NodeStatus<FollowerStatus>): boolean =>
  (follower.count('lastHeardMs') ?? Number.POSITIVE_INFINITY) >= SILENT_AFTER_MS;

/** These codes begin at 0, because Prometheus sees no increase in the first sample of a series. */
const USUAL_CODES = ['ERR', 'NOAUTH', 'NOPERM', 'OOM', 'WRONGPASS', 'WRONGTYPE'];

function errorCounts({ info }: NodeMetrics): Samples {
  if (!info.has('total_error_replies')) return [];
  const counts = new Map(USUAL_CODES.map((code) => [code, 0]));
  for (const [name, text] of info) {
    const code = /^errorstat_(.+)/.exec(name)?.[1];
    if (code !== undefined) counts.set(code, Number(text.replace('count=', '')));
  }
  return Array.from(counts, ([code, count]) => [{ code }, count]);
}

const gauge = (name: string, help: string, read: Metric['read']): Metric => {
  return { name, type: 'gauge', help, read };
};
const counter = (name: string, help: string, read: Metric['read']): Metric => {
  return { name, type: 'counter', help, read };
};

/** All metrics, in the order of the page. Counters begin at the start of the process. */
export const metrics: readonly Metric[] = [
  gauge('dkvs_info', 'The build and the cluster of the node; always 1.', ({ info, status }) => [
    [{ version: info.get('dkvs_version') ?? '', cluster: status.text('clusterId') ?? '' }, 1],
  ]),
  gauge(
    'dkvs_problems',
    'The number of problems that the node has.',
    ({ status }) => problemsIn(status).length,
  ),
  gauge(
    'dkvs_problem',
    '1 for each problem that the node has, by code and severity.',
    ({ status }) => problemsIn(status).map(({ code, severity }) => [{ code, severity }, 1]),
  ),
  gauge('dkvs_is_leader', '1 if the node leads the cluster.', ({ status }) =>
    Number(status.text('role') === 'leader'),
  ),
  gauge('dkvs_has_leader', '1 if the node leads or knows the leader.', ({ status }) =>
    Number(status.text('leader') !== null),
  ),
  gauge('dkvs_term', 'The term of the node.', count('term')),
  gauge('dkvs_members', 'Members of the cluster.', ({ status }) => status.list('members').length),
  gauge('dkvs_written_index', 'Last log entry that the node has written.', count('lastIndex')),
  gauge('dkvs_committed_index', 'Last log entry that is committed.', count('commitIndex')),
  gauge('dkvs_applied_index', 'Last log entry that the node has applied.', count('lastApplied')),
  gauge(
    'dkvs_follower_lag_entries',
    'Log entries that the follower lacks on disk, as the leader knows it.',
    followers((follower, { status }) => {
      const [last, match] = [status.count('lastIndex'), follower.count('matchIndex')];
      return last === null || match === null ? null : last - match;
    }),
  ),
  gauge(
    'dkvs_follower_up',
    '1 if the follower answers the leader.',
    followers((follower) => Number(!isSilent(follower))),
  ),
  counter(
    'dkvs_elections_total',
    'Elections in which the node was a candidate.',
    field('raft_campaigns'),
  ),
  counter(
    'dkvs_elections_won_total',
    'Elections that the node has won.',
    field('raft_elections_won'),
  ),
  counter(
    'dkvs_leaders_seen_total',
    'Leaders that the node has known.',
    field('raft_leaders_seen'),
  ),
  gauge(
    'dkvs_time_unsettled',
    '1 on a leader while the clocks disagree, so that keys may expire late.',
    timeIs('unsettled'),
  ),
  gauge(
    'dkvs_time_ahead',
    '1 on a leader whose time is over a minute ahead of the clocks of a majority.',
    timeIs('ahead'),
  ),
  gauge(
    'dkvs_clock_offset_seconds',
    'How far the clock of the member is ahead of the time of the cluster, as the leader knows it.',
    ({ status }) =>
      (status.object('time')?.list('clocks') ?? []).map((clock) => [
        { member: clock.text('name') ?? '' },
        seconds(clock.count('aheadMs')),
      ]),
  ),
  gauge(
    'dkvs_commits_late_seconds',
    'How long commits take at the leader, by likely cause; 0 unless they are seconds late.',
    ({ status }) => {
      const late = status.object('lateCommits');
      return LATE_CAUSES.map((cause) => [
        { cause },
        late?.text('cause') === cause ? seconds(late.count('ms')) : 0,
      ]);
    },
  ),
  gauge(
    'dkvs_snapshot_not_stored',
    "1 while the node can't store the snapshot that it needs.",
    ({ status }) => Number(status.text('snapshotError') !== null),
  ),
  gauge('dkvs_disk_full', '1 while the disk of the node is full.', ({ status }) =>
    Number(status.text('storage') === 'full'),
  ),
  gauge('dkvs_disk_free_bytes', 'Free space on the disk of the node.', count('diskFreeBytes')),
  gauge(
    'dkvs_disk_growth_bytes',
    'By how much the data may grow before the disk is too small. At 0, it stores no more data.',
    count('growthBytes'),
  ),
  gauge(
    'dkvs_log_suspect',
    '1 while the log of the node is corrupt and being repaired.',
    ({ status }) => Number(status.flag('suspect') === true),
  ),
  gauge(
    'dkvs_differing_members',
    'Members whose data differs, as the node found at the last check.',
    ({ status }) => status.texts('differing')?.length ?? null,
  ),
  gauge(
    'dkvs_certificate_expiry_timestamp_seconds',
    'When the TLS certificate of the node expires.',
    ({ status }) => {
      const expires = status.object('certificate')?.text('expires') ?? null;
      return expires === null ? null : seconds(Date.parse(expires));
    },
  ),
  gauge('dkvs_loading', '1 while the node applies its log after a start.', field('loading')),
  counter('dkvs_fsyncs_total', 'Syncs of the log to disk.', field('fsyncs')),
  counter('dkvs_fsync_seconds_total', 'Time of all syncs of the log to disk.', ({ status }) =>
    seconds(status.count('fsyncMs')),
  ),
  counter('dkvs_log_written_bytes_total', 'Bytes written to the log.', field('log_bytes_written')),
  counter('dkvs_commands_total', 'Commands of clients.', field('total_commands_processed')),
  counter(
    'dkvs_errors_total',
    "Errors that the node's clients have got, by code. Includes those that gateways make, and scripts catch.",
    errorCounts,
  ),
  gauge(
    'dkvs_command_p50_seconds',
    'Median time of the commands in the last second.',
    latency('p50Ms'),
  ),
  gauge(
    'dkvs_command_p99_seconds',
    '99th percentile of the time of the commands in the last second.',
    latency('p99Ms'),
  ),
  gauge('dkvs_keys', 'Keys in the data of the node.', count('keys')),
  counter(
    'dkvs_expired_keys_total',
    'Keys that have expired and were removed.',
    field('expired_keys'),
  ),
  gauge('dkvs_data_bytes', 'Size of the data, as its limit counts it.', count('dataBytes')),
  gauge(
    'dkvs_data_limit_bytes',
    'The limit of the size of the data; 0: none.',
    count('dataBytesMax'),
  ),
  gauge('dkvs_clients', 'Connected clients.', count('clients')),
  gauge(
    'dkvs_clients_limit',
    'The limit of connected clients for each gateway or host.',
    field('maxclients'),
  ),
  gauge(
    'dkvs_connected_gateways',
    'Gateways that are connected to the node.',
    ({ status }) => gatewaysIn(status)?.length ?? null,
  ),
  gauge(
    'dkvs_connected_gateway_info',
    'The machine and the build of each connected gateway; always 1.',
    ({ status }) =>
      gatewaysIn(status).map(({ host, id, ip, listen, version }) => [
        { id, host, ip, listen, version },
        1,
      ]),
  ),
  gauge('dkvs_connected_gateway_clients', 'Clients of each connected gateway.', ({ status }) =>
    gatewaysIn(status).map(({ clients, host, id }) => [{ id, host }, clients]),
  ),
  gauge(
    'dkvs_stored_gateway_reply_bytes',
    'Replies that are kept for the retries of gateways. Near 24 MiB, commands with long replies wait.',
    field('gateway_reply_bytes'),
  ),
  counter(
    'dkvs_connections_total',
    'Accepted connections of clients.',
    field('total_connections_received'),
  ),
  counter(
    'dkvs_refused_connections_total',
    'Refused connections of clients.',
    field('rejected_connections'),
  ),
  counter(
    'dkvs_outage_reviews_total',
    'Searches for abandoned commands, after a pause or a time without a leader.',
    field('outage_reviews'),
  ),
  counter(
    'dkvs_fences_total',
    'Connections on which this leader stopped taking forwarded commands, as from a silent follower.',
    field('fences'),
  ),
  counter(
    'dkvs_received_bytes_total',
    'Bytes received from clients.',
    field('total_net_input_bytes'),
  ),
  counter('dkvs_sent_bytes_total', 'Bytes sent to clients.', field('total_net_output_bytes')),
  gauge('dkvs_memory_bytes', 'Resident memory of the process.', count('memoryBytes')),
  gauge(
    'dkvs_memory_limit_bytes',
    'The memory that the node may use.',
    ({ status }) => status.object('memory')?.count('limitBytes') ?? null,
  ),
  gauge(
    'dkvs_memory_data_limit_bytes',
    'The memory that the data may take.',
    ({ status }) => status.object('memory')?.count('dataLimitBytes') ?? null,
  ),
  gauge(
    'dkvs_memory_data_used_bytes',
    'About how much memory the data takes.',
    ({ status }) => status.object('memory')?.count('dataUsedBytes') ?? null,
  ),
  gauge(
    'dkvs_memory_growth_bytes',
    'By how much the data may grow before the memory of the node is full.',
    ({ status }) => status.object('memory')?.count('growthBytes') ?? null,
  ),
  counter('dkvs_cpu_seconds_total', 'CPU time of the process.', ({ info }) => {
    const seconds = Number(info.get('used_cpu_user')) + Number(info.get('used_cpu_sys'));
    return Number.isNaN(seconds) ? null : seconds;
  }),
  gauge('dkvs_uptime_seconds', 'Time since the start of the process.', field('uptime_in_seconds')),
];

/** The stats in the text format of Prometheus. Unknown values are left out. */
export function metricsText(nodes: readonly NodeMetrics[]): string {
  return metrics.map((metric) => metricText(metric, nodes)).join('');
}

function metricText(metric: Metric, nodes: readonly NodeMetrics[]): string {
  const samples = nodes.flatMap(
    (stats): Samples =>
      samplesOf(metric.read(stats)).map(([labels, value]) => [
        { node: stats.name, ...labels },
        value,
      ]),
  );
  return familyText(metric, samples);
}
