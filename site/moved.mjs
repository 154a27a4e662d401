// Where the pages and headings of released manuals are now. Other sites, and the messages of older
// versions, link to them. The site redirects by this table (theme.mjs), even from its 404 page.
//
// If you rename, move or drop a page or heading, add a line (test/structure/old-links.test.ts).

/** By the old place, as a page below docs/ with an optional anchor: the new place. */
export const MOVED = {
  'from-redis/clients#forwarded-commands': 'from-redis/other-modes#forwarded-commands',
  'from-redis/clients#turn-off-retries-to-avoid-duplicate-writes':
    'from-redis/other-modes#turn-off-retries-to-avoid-duplicate-writes',
  'from-redis/clients#what-clients-see-in-a-failover':
    'from-redis/other-modes#what-clients-see-in-a-failover',
  'from-redis/frameworks#tested-versions': 'from-redis/clients#tested-clients',
  'from-redis/job-queues#tested-and-measured': 'from-redis/job-queues',
  'from-redis/one-address': 'from-redis/gateway',
  'from-redis/one-address#in-production': 'from-redis/gateway#in-production',
  'from-redis/one-address#on-your-machine': 'from-redis/gateway#on-your-machine',
  'from-redis/one-address#what-isnt-covered': 'from-redis/gateway#what-isnt-covered',
  'from-redis/one-address#what-the-mode-changes':
    'from-redis/gateway#commands-that-behave-differently',
  'from-redis/one-address#with-haproxy': 'from-redis/load-balancer#with-haproxy',
  'from-redis/other-modes#cluster-and-sentinel-clients': 'from-redis/other-modes',
  'from-redis/other-modes#what-the-mode-changes':
    'from-redis/other-modes#differences-from-redis-sentinel',
  'from-redis/sentinel': 'from-redis/other-modes#sentinel-clients',
  'internals/client#tests': 'internals/client',
  'internals/exhaustive-search#when-the-core-changes': 'internals/exhaustive-search',
  'internals/memory#resting-hashes': 'internals/memory#off-heap-hashes',
  'internals/simulation#planted-bugs': 'internals/simulation',
  'internals/simulation#speed': 'internals/simulation',
  'operating/archive': 'operating/backup#continuous-backup-and-point-in-time-recovery',
  'operating/archive#alerts': 'operating/backup#alerts-for-the-archive',
  'operating/archive#archiver-errors': 'operating/backup#archiver-errors',
  'operating/archive#copy-it-to-another-site': 'operating/backup#copy-the-archive-to-another-site',
  'operating/archive#retention-how-long-backups-are-kept':
    'operating/backup#retention-how-long-backups-are-kept',
  'operating/archive#verify-the-archive': 'operating/backup#verify-the-archive',
  'operating/backup#leave-out-an-entry': 'operating/undo#rules-of---skip',
  'operating/backup#read-the-data-of-stopped-nodes':
    'operating/undo#read-the-data-of-stopped-nodes',
  'operating/backup#sources': 'operating/undo#sources',
  'operating/beyond-one-cluster#with-twemproxy-and-haproxy':
    'operating/beyond-one-cluster#with-twemproxy',
  'operating/cluster#members-and-upgrades': 'operating/cluster',
  'operating/cluster#upgrade': 'operating/production#upgrade-without-downtime',
  'operating/kubernetes#what-the-manifest-needs': 'operating/kubernetes',
  'operating/kubernetes#without-a-gateway': 'from-redis/load-balancer#limits',
  'operating/production#add-a-node': 'operating/cluster#add-a-member',
  'operating/production#connect-with-a-rediss-url':
    'from-redis/load-balancer#connect-with-a-rediss-url',
  'operating/production#replace-a-machine': 'operating/cluster#replace-a-lost-member',
  'operating/production#restart-or-reload-haproxy':
    'from-redis/load-balancer#restart-or-reload-haproxy',
  'operating/production#start-haproxy': 'from-redis/load-balancer#start-haproxy',
  'operating/recovery#8-restart-haproxy': 'operating/recovery#8-restart-the-gateways',
  'operating/versions#held-keys-in-each-version': 'operating/versions#upgrade-to-012',
  'operating/versions#upgrade-to-06': 'operating/older-versions#upgrade-to-06',
  'operating/versions#upgrade-to-07': 'operating/older-versions#upgrade-to-07',
  'operating/versions#upgrade-to-08': 'operating/older-versions#upgrade-to-08',
  'operating/versions#upgrade-to-09': 'operating/older-versions#upgrade-to-09',
  'operating/versions#upgrade-to-010': 'operating/older-versions#upgrade-to-010',
  'operating/versions#upgrade-to-011': 'operating/older-versions#upgrade-to-011',
  'reference/errors#forwarded-writes-that-fail': 'from-redis/other-modes#forwarded-commands',
  'reference/import-and-restore': 'operating/backup#export-and-import',
  'reference/import-and-restore#ids-and-revisions': 'operating/backup#what-a-restore-does',
  'reference/import-and-restore#import-errors': 'operating/backup#import-errors',
  'reference/import-and-restore#incomplete-sources':
    'operating/undo#read-the-data-of-stopped-nodes',
  'reference/import-and-restore#rdb-files': 'from-redis/migrating#import-an-rdb-file',
  'reference/import-and-restore#skipped-entries': 'operating/undo#rules-of---skip',
  'reference/performance#count-instructions': 'reference/performance#measure-your-own-machine',
  'reference/performance#the-one-address': 'reference/performance#the-gateway',
  'reference/sentinel': 'from-redis/other-modes#differences-from-redis-sentinel',
};

/**
 * A heading without a line of its own follows its page.
 * @param {string} place such as `operating/archive#alerts`
 * @returns {string | null} null if it hasn't moved
 */
export const newPlaceOf = (place) => MOVED[place] ?? MOVED[place.split('#')[0]] ?? null;
