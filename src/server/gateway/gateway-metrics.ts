import type { GatewayStats } from '../../gateway/gateway.ts';
import { version } from '../../nodejs/build-version.ts';
import { residentSetBytes } from '../../nodejs/memory/resident-set.ts';
import { familyText, type MetricFamily, type Samples, samplesOf } from '../http/prometheus.ts';
import type { OpenGateway } from './open-gateway.ts';

type Read = (stats: GatewayStats, open: OpenGateway) => number | Samples;

interface Metric extends MetricFamily {
  readonly read: Read;
}

const metricOf =
  (type: Metric['type']) =>
  (name: string, help: string, read: Read): Metric => ({ name, type, help, read });
const gauge = metricOf('gauge');
const counter = metricOf('counter');

export const gatewayMetrics: readonly Metric[] = [
  gauge('dkvs_gateway_info', 'The build of the gateway; always 1.', () => [
    [{ version: version() }, 1],
  ]),
  gauge('dkvs_gateway_ready', '1 if /health/ready passes.', (_, { gateway }) =>
    Number(gateway.whyNotReady === null),
  ),
  gauge('dkvs_gateway_leader', '1 for the leader, if the gateway knows one.', ({ leader }) =>
    leader === null ? [] : [[{ member: leader }, 1]],
  ),
  gauge(
    'dkvs_gateway_forwarded',
    "1 while a follower forwards the commands, because the gateway can't reach the leader.",
    (stats) => Number(stats.isForwarded),
  ),
  gauge(
    'dkvs_gateway_node_up',
    '1 if the member answers the gateway, at any of its addresses.',
    ({ reached }) => Array.from(reached, ([member, answers]) => [{ member }, Number(answers)]),
  ),
  gauge('dkvs_gateway_clients', 'Connected clients.', (stats) => stats.connections),
  gauge(
    'dkvs_gateway_clients_limit',
    'The limit of connected clients.',
    (stats) => stats.clientsMax,
  ),
  gauge(
    'dkvs_gateway_relayed_clients',
    'Clients whose bytes are only relayed to one node.',
    (stats) => stats.relayedConnections,
  ),
  gauge('dkvs_gateway_subscribers', 'Clients with a subscription.', (stats) => stats.subscribers),
  counter(
    'dkvs_gateway_lost_subscribers_total',
    'Subscribers that were closed, because no node could continue their messages.',
    (stats) => stats.lostSubscribers,
  ),
  gauge(
    'dkvs_gateway_waiting_commands',
    'Commands that have no reply yet.',
    (stats) => stats.waitingCommands,
  ),
  gauge(
    'dkvs_gateway_sessions',
    'Sessions that the gateway holds in the cluster.',
    (stats) => stats.sessions,
  ),
  gauge(
    'dkvs_gateway_buffered_bytes',
    'Buffered commands and replies.',
    (stats) => stats.bufferedBytes,
  ),
  counter(
    'dkvs_gateway_connections_total',
    'Accepted connections of clients.',
    (stats) => stats.accepted,
  ),
  counter(
    'dkvs_gateway_refused_connections_total',
    'Connections that were refused at the limit of clients.',
    (stats) => stats.refusedConnections,
  ),
  counter('dkvs_gateway_commands_total', 'Commands of clients.', (stats) => stats.commands),
  counter(
    'dkvs_gateway_moves_total',
    'Changes of the node that gets the commands.',
    (stats) => stats.moves,
  ),
  counter(
    'dkvs_gateway_retries_total',
    'How often the gateway has sent commands again.',
    (stats) => stats.retries,
  ),
  counter(
    'dkvs_gateway_refusals_total',
    'Commands that were refused because no node could serve them.',
    (stats) => stats.refusals,
  ),
  gauge('dkvs_gateway_memory_bytes', 'Resident memory of the process.', residentSetBytes),
  counter('dkvs_gateway_cpu_seconds_total', 'CPU time of the process.', () => {
    const { system, user } = process.cpuUsage();
    return (system + user) / 1e6;
  }),
];

export function gatewayMetricsText(open: OpenGateway): string {
  const { stats } = open.gateway;
  return gatewayMetrics
    .map((metric) => familyText(metric, samplesOf(metric.read(stats, open))))
    .join('');
}
