import { byteString } from '../../base/bytes/bytes.ts';
import { OK, verbatim } from '../../base/replies/reply.ts';
import { REDIS_VERSION, VERSION } from '../../base/version.ts';
import { accountsOf } from '../../ledger/accounts.ts';
import { formatAddress } from '../../platform/network.ts';
import { refusesWrites } from '../../protocol/problems.ts';
import type { MemoryStatus } from '../../protocol/status.ts';
import { isSilent, type NodeView } from '../../replica/node-view.ts';
import { ASSURED_PART } from '../../replica/space/memory-budget.ts';
import type { Client, ConnectionHandler, Services } from '../caller/client.ts';
import { asAnnounced, asToldTo } from '../members/client-addresses.ts';

type Counters = 'aclLog' | 'fences' | 'outages' | 'stats';
/** The parts of the node whose stats INFO shows. */
type Counted =
  Counters | 'connections' | 'gateways' | 'runId' | 'sentinel' | 'subscriptions' | 'waiting';
/** The "name:value" lines of one section. Unknown values are left out. */
type Fields = readonly (readonly [string, string | number])[];

type Section = readonly [string, (services: Services<Counted>, client: Client) => Fields];

/** The sections in their order. Fields that Redis has, too, have the same names and meanings; a
 *  replication offset is an index of the log. */
const sections: readonly Section[] = [
  ['Server', serverFields],
  ['Clients', clientFields],
  ['Memory', memoryFields],
  ['Persistence', persistenceFields],
  ['Stats', statsFields],
  ['Replication', replicationFields],
  ['CPU', cpuFields],
  ['Commandstats', ({ stats }) => stats.commands.fields],
  ['Errorstats', ({ stats }) => stats.errors.fields],
  [
    'Cluster',
    (_services, { profile }) => [['cluster_enabled', profile.redisMode === 'cluster' ? 1 : 0]],
  ],
  ['Raft', raftFields],
  ['Gateways', gatewayFields],
  ['Keyspace', keyspaceFields],
];

const sentinelSections: readonly Section[] = [
  ['Server', serverFields],
  ['Clients', clientFields],
  ['Stats', statsFields],
  ['CPU', cpuFields],
  ['Sentinel', sentinelFields],
];

/** The INFO section that, as in Redis, is returned only if it is asked for by name, or with `all` or
 *  `everything`. */
const NOT_BY_DEFAULT = 'Commandstats';

/** Fields that tell how much data there is. A user who may not access all keys doesn't get them. */
const ABOUT_ALL_KEYS =
  /^(used_memory|mem_|log_bytes_|snapshot_bytes|total_net_|expired_keys|keyspace_|db\d)/;

/** INFO [section …]: as in Redis, each section appears once, in the standard order. */
export const info: ConnectionHandler<Counted> = (client, services, args) => {
  const { permissions, profile } = client;
  const asked = new Set(args.slice(1).map((arg) => byteString(arg).toLowerCase()));
  const all = asked.has('all') || asked.has('everything');
  const isDefault = asked.size === 0 || asked.has('default');
  const seesAll = permissions?.mayAccessAllKeys(0) === true;
  const isVisible = ([field]: Fields[number]) => seesAll || !ABOUT_ALL_KEYS.test(field);
  const texts = (profile.isOnlySentinel ? sentinelSections : sections)
    .filter(
      ([name]) => all || asked.has(name.toLowerCase()) || (isDefault && name !== NOT_BY_DEFAULT),
    )
    .map(([name, fields]) => {
      const lines = fields(services, client)
        .filter(isVisible)
        .map(([field, value]) => `${field}:${value}\r\n`);
      return `# ${name}\r\n${lines.join('')}`;
    });
  return verbatim(texts.join('\r\n'));
};

function serverFields({ runId, sentinel, view }: Services<Counted>, { profile }: Client): Fields {
  const seconds = Math.floor(view.stats.uptimeMs / 1000);
  const { host } = view.stats;
  return [
    ['redis_version', REDIS_VERSION],
    ['server_name', 'dkvs'],
    ['dkvs_version', VERSION],
    ['redis_mode', profile.redisMode],
    // Clients take this for the width of integers and offsets, which is the same on every host.
    ['arch_bits', 64],
    ...(host === null
      ? []
      : ([
          ['os', host.system],
          ['runtime', host.runtime],
          ['process_id', host.processId],
        ] as const)),
    ['run_id', runId],
    ['tcp_port', profile.isOnlySentinel ? sentinel!.port : view.self.port],
    ['server_time_usec', Math.floor(view.wallMs * 1000)],
    ['uptime_in_seconds', seconds],
    ['uptime_in_days', Math.floor(seconds / 86_400)],
  ];
}

function clientFields({
  view,
  limits,
  connections,
  waiting,
}: Services<'connections' | 'waiting'>): Fields {
  let blocked = 0;
  for (const connection of connections) if (connection.socket.isWaiting) blocked++;
  return [
    ['connected_clients', view.stats.clients],
    ['maxclients', limits.clientsMax],
    ['blocked_clients', blocked],
    ['total_blocking_keys', waiting.keyCount],
  ];
}

/** The Memory section of INFO. Dashboards divide `used_memory` by `maxmemory`, so these are the size
 *  of the data, and the size from which writes can fail. The process's memory has other fields. */
function memoryFields({ view, stats }: Services<'stats'>): Fields {
  const { dataBytes, host, memory } = view.stats;
  const peakBytes = Math.max(stats.dataBytesPeak, dataBytes);
  const peakPercent = peakBytes === 0 ? 100 : (100 * dataBytes) / peakBytes;
  const data: Fields = [
    ...sizeFields('used_memory', dataBytes),
    ...sizeFields('used_memory_peak', peakBytes),
    ['used_memory_peak_perc', `${peakPercent.toFixed(2)}%`],
    ['used_memory_dataset', dataBytes],
    ...sizeFields('maxmemory', lowestLimit(view)),
    ['maxmemory_policy', 'noeviction'],
    ['memory_refuses_writes', refusesWrites(view.stats) ? 1 : 0],
  ];
  if (host === null) return data;
  const { usedBytes, residentBytes, residentPeakBytes, systemBytes } = host.memory();
  return [
    ...data,
    ...sizeFields('used_memory_process', usedBytes),
    ...sizeFields('used_memory_rss', residentBytes),
    ['used_memory_rss_peak', residentPeakBytes],
    ['mem_fragmentation_ratio', (residentBytes / usedBytes).toFixed(2)],
    ...sizeFields('total_system_memory', systemBytes),
    ...sizeFields('memory_limit', memory?.limitBytes ?? 0),
    ...sizeFields('memory_data_limit', memory?.dataLimitBytes ?? 0),
    ...sizeFields('memory_data_used', memory?.dataUsedBytes ?? 0),
    ...(memory === null ? [] : otherAccounts(memory)),
  ];
}

/** No command runs while a node answers, so the account for work has no use to show. */
const otherAccounts = (memory: MemoryStatus): Fields => [
  ...sizeFields('memory_work_limit', memory.workLimitBytes),
  ...sizeFields('memory_clients_limit', memory.clientsLimitBytes),
  ...sizeFields('memory_clients_used', memory.clientsUsedBytes),
  ...sizeFields('memory_node_limit', memory.nodeLimitBytes),
  ...sizeFields('memory_node_used', memory.nodeUsedBytes),
];

/**
 * The setting `maxmemory`, or the size of data that this node's memory is sure to hold, if that is lower.
 * Fragmentation can lower the budget, so an alert at 90 % of the whole would be late.
 */
function lowestLimit({ stats: { dataBytes, dataBytesMax, memory } }: NodeView): number {
  if (memory === null) return dataBytesMax;
  const assuredBytes = ASSURED_PART * accountsOf(memory.limitBytes).data;
  const share = assuredBytes < memory.dataLimitBytes ? assuredBytes / memory.dataLimitBytes : 1;
  const fittingBytes = Math.floor(share * (dataBytes + memory.growthBytes));
  return Math.min(fittingBytes, dataBytesMax || Number.POSITIVE_INFINITY);
}

const sizeFields = (name: string, bytes: number | null): Fields =>
  bytes === null
    ? []
    : [
        [name, bytes],
        [`${name}_human`, humanBytes(bytes)],
      ];

/**
 * The Persistence section of INFO. Some clients send nothing while `loading` is 1. So `loading` is 0 on a
 * follower that knows the leader, because it redirects or forwards commands even while it replays its
 * log.
 */
function persistenceFields({ view }: Services): Fields {
  const canPassOn = view.leader !== null && view.role !== 'leader';
  const { batches, bytes, syncs, segments, lastSyncMs } = view.stats.storageStats;
  return [
    ['loading', view.isLoading && !canPassOn ? 1 : 0],
    ['rdb_bgsave_in_progress', view.stats.log.snapshots.isTaking ? 1 : 0],
    ['aof_enabled', 1],
    ['aof_rewrite_in_progress', 0],
    ['aof_last_write_status', view.storageSpace === 'ok' ? 'ok' : 'err'],
    ['log_segments', segments],
    ['log_first_index', view.stats.firstIndex],
    ['snapshot_index', view.stats.snapshot?.index ?? 0],
    ['snapshot_bytes', view.stats.snapshot?.bytes ?? 0],
    ['log_batches_written', batches],
    ['log_bytes_written', bytes],
    ['fsyncs', syncs],
    ...(syncs === 0 ? [] : [['last_fsync_ms', lastSyncMs.toFixed(3)] as const]),
  ];
}

/** The counters since the start of the node, by their names in INFO. */
function counters(services: Services<Counters>): ReadonlyMap<string, number> {
  const { aclLog, fences, machine, outages, stats, view } = services;
  return new Map([
    ['total_connections_received', stats.accepted],
    ['total_commands_processed', stats.rate.total()],
    ['total_net_input_bytes', stats.inputBytes],
    ['total_net_output_bytes', stats.outputBytes],
    ['rejected_connections', stats.refused],
    ['expired_keys', view.stats.expiry.expiredKeys],
    ['keyspace_hits', machine.lookups.hits],
    ['keyspace_misses', machine.lookups.misses],
    ['acl_access_denied_auth', aclLog.totals.auth],
    ['acl_access_denied_cmd', aclLog.totals.command],
    ['acl_access_denied_key', aclLog.totals.key],
    ['acl_access_denied_channel', aclLog.totals.channel],
    ['outage_reviews', outages.reviews],
    ['fences', fences.count],
  ]);
}

export const resetStatistics: ConnectionHandler<Counters> = (_client, services) => {
  services.stats.atReset = counters(services);
  services.stats.commands.reset();
  services.stats.errors.reset();
  return OK;
};

function statsFields(services: Services<Counted>): Fields {
  const { stats, subscriptions } = services;
  return [
    ...Array.from(
      counters(services),
      ([name, count]) => [name, count - (stats.atReset.get(name) ?? 0)] as const,
    ),
    ['instantaneous_ops_per_sec', stats.rate.perSecond(services.now())],
    ['total_error_replies', stats.errors.total],
    ['evicted_keys', 0],
    ['pubsub_channels', subscriptions.audiences.count('channel')],
    ['pubsub_patterns', subscriptions.audiences.count('pattern')],
    ['pubsubshard_channels', subscriptions.audiences.count('shard')],
  ];
}

function replicationFields({ sentinel, view }: Services<'sentinel'>, client: Client): Fields {
  sentinel?.toldRole(client);
  const leader = view.leader && asToldTo(client, view, view.leader);
  const { isAlwaysMaster } = client.profile;
  if (isAlwaysMaster || view.role === 'leader') {
    const heard = isAlwaysMaster ? [] : view.followers.filter((follower) => !isSilent(follower));
    const followers = heard.map(({ id, matchIndex, lastHeardMs }, i) => {
      const member = view.members.find((other) => other.id === id)!;
      const { host, port } = asToldTo(client, view, member);
      const lag = Math.floor((lastHeardMs ?? 0) / 1000);
      // As in Redis, `send_bulk` is a replica that is still getting the data.
      const state = view.voters.some((voter) => voter.id === id) ? 'online' : 'send_bulk';
      const text = `ip=${host},port=${port},state=${state},offset=${matchIndex},lag=${lag}`;
      return [`slave${i}`, text] as const;
    });
    return [
      ['role', 'master'],
      ['connected_slaves', followers.length],
      ...followers,
      ['master_repl_offset', view.lastIndex],
    ];
  }
  const known: Fields =
    leader === null
      ? []
      : [
          ['master_host', leader.host],
          ['master_port', leader.port],
        ];
  return [
    ['role', 'slave'],
    ...known,
    ['master_link_status', leader === null ? 'down' : 'up'],
    ['master_sync_in_progress', view.stats.log.snapshots.transfers.isReceiving ? 1 : 0],
    ['slave_repl_offset', view.lastApplied],
    ['slave_read_only', 1],
    ['connected_slaves', 0],
    ['master_repl_offset', view.lastIndex],
  ];
}

function sentinelFields({ sentinel, view }: Services<'sentinel'>): Fields {
  const { leader, members, voters } = view;
  const { masterNames } = sentinel!;
  const status =
    leader === null ? 'sdown' : `ok,address=${formatAddress(asAnnounced(view, leader))}`;
  const text = `status=${status},slaves=${voters.length - 1},sentinels=${members.length}`;
  return [
    ['sentinel_masters', masterNames.length],
    ['sentinel_tilt', 0],
    ...masterNames.map((name, i) => [`master${i}`, `name=${name},${text}`] as const),
  ];
}

function cpuFields({ view }: Services): Fields {
  if (view.stats.host === null) return [];
  const { userSeconds, systemSeconds } = view.stats.host.cpu();
  return [
    ['used_cpu_sys', systemSeconds.toFixed(6)],
    ['used_cpu_user', userSeconds.toFixed(6)],
  ];
}

function raftFields({ view }: Services): Fields {
  const { leader, elections } = view;
  const known: Fields =
    leader === null
      ? []
      : [
          ['raft_leader', leader.name],
          ['raft_leader_address', formatAddress(leader)],
        ];
  return [
    ['raft_name', view.self.name],
    ['raft_cluster_id', view.clusterId],
    ['raft_phase', view.phase],
    ['raft_role', view.role],
    ['raft_term', view.term],
    ...known,
    ['raft_members', view.members.length],
    ['raft_commit_index', view.commitIndex],
    ['raft_last_applied', view.lastApplied],
    ['raft_last_index', view.lastIndex],
    ['raft_revision', view.stats.revision],
    ['raft_feature_level', view.featureLevel],
    ['raft_cluster_level', view.levelInLog],
    ['raft_campaigns', elections.campaigns],
    ['raft_elections_won', elections.won],
    ['raft_leaders_seen', elections.leaders],
    ...peerFields(view),
  ];
}

/** The INFO fields about the other members, which only a leader knows. `lag` is the number of entries
 *  that a peer is not known to have. */
function peerFields(view: NodeView): Fields {
  return view.followers.map(({ id, matchIndex, lastHeardMs, state }, i) => {
    const member = view.members.find((other) => other.id === id)!;
    const heard = lastHeardMs === null ? '' : `,last_heard_ms=${lastHeardMs}`;
    const text =
      `name=${member.name},address=${formatAddress(member)},state=${state},` +
      `match_index=${matchIndex},lag=${view.lastIndex - matchIndex}${heard}`;
    return [`raft_peer${i}`, text] as const;
  });
}

function gatewayFields(services: Services<'gateways'>): Fields {
  const gateways = services.gateways.list(services.now()).map((gateway, i) => {
    const known = Object.entries(gateway).filter(([, value]) => value !== null);
    return [`gateway${i}`, known.map((pair) => pair.join('=')).join()] as const;
  });
  return [
    ['gateway_reply_bytes', services.machine.gatewayReplyBytes],
    ['connected_gateways', gateways.length],
    ...gateways,
  ];
}

function keyspaceFields({ machine, view }: Services): Fields {
  return machine.databases.map(({ averageExpiryMs, database, expiringSize: expires, size }) => {
    const ttlMs = expires === 0 ? 0 : Math.max(0, Math.round(averageExpiryMs - view.wallMs));
    return [`db${database}`, `keys=${size},expires=${expires},avg_ttl=${ttlMs}`];
  });
}

const UNITS = ['B', 'K', 'M', 'G', 'T'];

/** Formats a size as Redis does, such as 2.16M. */
function humanBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return unit === 0 ? `${value}B` : `${value.toFixed(2)}${UNITS[unit]}`;
}
