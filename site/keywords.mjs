// The manual has one name for each thing, but readers search with many. As in the index of a book, these
// keywords lead to a section whose heading doesn't have them.

/** By page below docs/, and by the anchor of the section. */
export const KEYWORDS = {
  'start/concepts': {
    'nodes-and-the-leader': 'master, slave, primary, secondary, roles',
    'the-log-and-the-majority': 'Raft, synchronous replication, consensus, quorum, WAL, commit',
    failover: 'what is Raft, automatic promotion, election, term, duration',
    'partitions-and-split-brain': 'both servers think they are the leader, netsplit',
    'keys-and-revisions': 'data model, supported types, streams',
  },
  'start/questions': {
    'how-many-keys-can-it-hold': 'capacity, maximum number of keys, how big can the database get',
    'is-it-ready-for-production':
      'cost, price, commercial, who uses it, mature, managed or hosted cloud service',
    'how-is-it-tested-has-it-passed-jepsen':
      'correct, trust, verified, proof, TLA+, chaos, fuzzing',
    'what-happens-when-a-node-or-the-leader-crashes': 'how long does a failover take, downtime',
    'which-ports-does-it-use-and-how-do-i-change-them': 'EADDRINUSE, address already in use',
    'can-i-turn-off-fsync': 'in-memory only, disable persistence',
    'which-node-is-the-leader-and-is-the-cluster-healthy': 'tell or find the master',
    'how-do-i-stop-restart-or-reset-the-cluster': 'shut down cleanly',
    'how-many-nodes-do-i-need': 'are two enough',
    'how-do-i-set-a-password': 'default password',
  },
  'start/getting-started': {
    'getting-started': 'system requirements, platform, ARM, Raspberry Pi, Bun, Deno',
    'start-a-cluster': 'local development, laptop, launch, try',
    'read-the-logs': 'see or view logs, output, warnings',
    'type-commands': 'REPL, interactive console, terminal',
    install: 'download, npm package not found, dependency, uninstall',
  },
  'start/playground': {
    playground: 'visualize, animation, learn Raft, demo',
  },
  'start/when-to-use': {
    'when-to-use-dkvs': 'good fit, suitable, purpose, feature flags, pros and cons, limitations',
    'choose-postgresql-if': 'SQL, query, filter, search by value or field, index',
  },
  'building/change-feed': {
    'change-feed': 'watch a prefix, observe, react, trigger, live reload',
    'watch-keys-from-a-program': 'resume, replay, offset, checkpoint',
  },
  'building/client': {
    objects: 'save a record, modify a field, read-modify-write',
    'locks-and-elections': 'distributed lock, acquire, critical section, exclusive',
    'a-time-limit-for-a-task-that-hangs': 'stuck lock, deadlock, held forever',
    'track-which-processes-are-alive': 'presence, heartbeat, ephemeral key, online, local cache',
    'when-a-call-fails': 'error handling, catch exceptions, write timed out',
    'one-reachable-address': 'SSH tunnel, port-forward, behind a proxy',
    'close-the-connection-and-shut-down': 'quit, exit, graceful, program hangs at the end',
  },
  'building/databases': {
    databases: 'multiple apps, share a cluster, separate, DB index out of range',
    'clearing-a-database': 'flush, empty, truncate, disabled',
  },
  'building/pubsub': {
    pubsub: 'messaging, topics, channels, fan-out, event bus',
    'what-is-guaranteed': 'lost or dropped messages, delivery, ordering',
    'key-events': 'keyspace notifications, callback on expiry',
  },
  'building/queues': {
    queues: 'task, worker, producer, consumer, FIFO',
    'add-delay-inspect-or-cancel-a-job':
      'enqueue, send later, defer, minutes, unique, queue length, parallel',
    'retries-of-failed-jobs': 'task throws, poison, stalled, exponential backoff, twice',
    schedules: 'repeat a task, interval, timer, hourly, weekly',
    'rate-limits': 'requests or attempts per user or IP, API abuse, brute force',
  },
  'building/read-consistency': {
    'read-consistency': 'strong, linearizable, stale, faster reads, isolation',
  },
  'building/recipes': {
    'lock-with-a-fencing-token': 'flock, bash, crontab, unlock, lock owner',
    'leader-election-run-only-one-instance': 'singleton, active, passive, standby',
    'chat-between-servers': 'websockets, real time',
  },
  'building/scripts': {
    'lua-scripts': 'EVAL, server-side logic, NOSCRIPT',
    limits: 'script timeout, timed out, infinite loop, kill, steps exceeded',
  },
  'building/testing': {
    'test-your-program': 'mock, fake, stub, integration tests, CI, Jest, Vitest, Mocha',
  },
  'building/transactions': {
    'keys-that-expire': 'temporary, delete automatically, lifetime, TTL',
    transactions: 'MULTI, EXEC, rollback, batch, all or nothing',
    'guards-and-compare-and-set':
      'race condition, concurrent clients overwrite, lost update, conditional write',
    'limit-the-size-of-the-data': 'maxmemory policy, cap, memory full, writes rejected',
  },
  'from-redis/clients': {
    'tested-clients': 'supported or compatible libraries, ioredis, Jedis, Valkey',
    'redis-clients': 'drivers, ioredis, node-redis, redis-py, go-redis',
    'writes-that-are-sent-twice': 'double, repeated, counted twice',
  },
  'from-redis/migrating': {
    'copy-data-from-a-running-redis': 'transfer, sync, live',
    'migrate-with-little-downtime': 'cutover, switch',
    'move-back-to-redis': 'leave, lock-in, return',
  },
  'from-redis/missing-commands': {
    'missing-commands': 'unknown command, not implemented, compatibility, modules',
  },
  'from-redis/gateway': {
    gateway: 'single endpoint, one address, URL, host, proxy, avoid MOVED, gateway, sidecar',
  },
  'from-redis/packages': {
    packages: 'Express, middleware, adapter, third-party libraries',
  },
  'operating/backup': {
    'continuous-backup-and-point-in-time-recovery': 'PITR, incremental, WAL shipping, RPO',
    'retention-how-long-backups-are-kept': 'prune, clean up old backups, archive size',
    backup: 'save to a file, snapshot, BGSAVE, verify, restore',
    'export-and-import': 'download, extract, clone or copy keys to another cluster, staging',
  },
  'operating/beyond-one-cluster': {
    'beyond-one-cluster': 'outgrow a machine, dataset too big to fit, split, scale out',
  },
  'operating/clocks': {
    clocks: 'wrong system time, date jumps, keys expire early or late',
  },
  'operating/cluster': {
    'start-a-cluster': 'bootstrap, multiple machines, hosts, VMs',
    'add-a-member': 'grow, expand, extra node, more nodes',
    'remove-a-member': 'decommission, retire, drop or take out a node, shrink, permanently',
    'replace-a-lost-member': 'rebuild or swap a failed node, disk died, hardware',
    'choose-the-leader':
      'force, promote, pin or switch the leader node, manual failover, step down',
    signals: 'graceful stop, kill, reload',
    'addresses-and-ports': 'listen, interface, localhost, outside, open ports',
    'the-data-directory': 'files, layout, path, locked',
  },
  'operating/containers': {
    'containers-and-nat': 'Docker image, Dockerfile, volume',
    'announce-an-address': 'advertise, public or external IP, port mapping',
  },
  'operating/failures': {
    failures: 'runbook, incident, outage, diagnose, fix',
    'errors-because-no-leader-is-elected':
      "cluster stuck, unavailable, candidate, nodes can't reach each other",
    'full-disks': 'ENOSPC, out of storage space',
    'late-commits': 'high latency, spikes, writes stall or hang',
    'a-node-crashes-on-every-start': 'crash loop, keeps restarting, panic',
    'nodes-have-different-data': 'diverged, inconsistent, mismatch, disagree',
    'corrupt-logs-on-a-majority-of-the-nodes': 'damaged WAL, checksum, CRC, corruption, repair',
  },
  'operating/live-page': {
    'live-page': 'dashboard, view, browse or edit keys, browser',
  },
  'operating/monitoring': {
    'metrics-and-health': 'liveness, readiness probe, endpoint, scrape, statistics',
    problems: 'warnings in status',
    'follower-lag': 'replication delay, behind, catch up, out of sync',
    'find-the-program':
      'who, which client or app causes load, overloading the cluster, busiest, noisy, traffic, ' +
      'hot keys, hotspot, big, biggest or largest keys, bigkeys, what uses my memory, connection leak, ' +
      'too many idle connections, queue length alert, backlog, ' +
      'stop, kill or block a misbehaving client, MONITOR',
    'find-slow-commands-and-queries': 'slowlog, profile, expensive, high CPU',
  },
  'operating/production': {
    production: 'checklist, best practices, go live',
    'upgrade-without-downtime': 'new release, patch, reboot one by one',
    'monitor-it': 'alerts, alarms, on call',
    'schedule-backups': 'automatic, regular, daily, nightly backup',
    'test-a-backup': 'check, validate, usable, restore drill',
  },
  'operating/recovery': {
    'recover-a-cluster':
      'all machines destroyed, majority gone, last survivor, restore from backup',
  },
  'operating/security': {
    'threat-model': 'attacker, internet, untrusted network',
    'users-and-authentication': 'ACL, account, role, grant, revoke, auth',
    'change-the-password-of-admin': 'forgot, lost, reset, locked out, root',
    tls: 'in transit, mutual, mTLS, generate certificates',
    'use-your-own-certificate-authority': 'company CA, PKI',
    'renew-certificates': 'rotate, expired',
  },
  'operating/sizing': {
    members: 'odd or even number of nodes, minimum, CPU cores',
    'the-memory-limit': 'OOMKilled, high memory usage, RSS',
    disk: 'storage, SSD, file system, disk usage',
    'while-a-node-loads': 'startup, boot, long start, not ready',
    'several-regions': 'availability zones, multi-region, countries, continents',
  },
  'operating/undo': {
    'undo-a-mistake': 'rollback, roll back bad writes, human error',
    'bring-back-deleted-keys': 'recover or restore one key, previous or overwritten value, audit',
    'points-in-time': 'time travel, yesterday, an hour ago',
  },
  'operating/versions': {
    'feature-levels': 'check, show or print the version',
    compatibility:
      'breaking changes, downgrade, rollback, older release, stable API, mixed or different versions',
  },
  'reference/errors': {
    'closed-connections': 'broken pipe, socket hang up, idle timeout',
  },
  'reference/limits': {
    'maximum-key-and-value-size': 'too long, too large, length, store files, images, blobs',
  },
  'reference/performance': {
    'measure-your-own-machine': 'load test, stress test',
  },
};

/** The main sections of topics that no page has as its name. They are addressed like the keywords. */
export const TOPICS = {
  'start/concepts': { failover: 'failover' },
  'start/getting-started': { install: 'install' },
  'operating/backup': { 'what-a-restore-does': 'restore' },
  'operating/production': { 'upgrade-without-downtime': 'upgrade, upgrade a cluster' },
  'operating/recovery': { 'recover-a-cluster': 'recover' },
  'operating/undo': { 'undo-a-mistake': 'rollback' },
  'operating/versions': { versions: 'upgrade' },
};

function entryAt(table, address) {
  const [, page, anchor] = /.*\/docs\/(.+)\.html#(.+)/.exec(address) ?? [];
  return table[page]?.[anchor];
}

/** @param {string} address a section's address on the site */
export const keywordsAt = (address) => entryAt(KEYWORDS, address);

/**
 * The topics for which this section is the first to read. The top of a page for users has that page's
 * title and file name as its topics.
 * @param {{ id: string, title: string, titles: string[] }} section
 * @returns {string[]}
 */
export function topicsOf({ id, title, titles }) {
  const [, name] = /\/docs\/(?!internals)[\w-]+\/([\w-]+)\.html/.exec(id) ?? [];
  const ofPage = name !== undefined && titles.length === 0 ? [title, name] : [];
  return [...ofPage, ...(entryAt(TOPICS, id)?.split(', ') ?? [])];
}
