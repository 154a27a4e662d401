// The random tests that the search gives new seeds. Each test that takes its seeds from test/seeds.ts has a
// row here, with as many seeds as take about half a minute. A test that draws everything from `firstSeed`
// gets one.

/**
 * @typedef {object} Subject
 * @property {string} name the path of a test file below test/, without its ending
 * @property {number} seeds how many a turn takes
 * @property {string | null} tests text in the names of the random tests; null: the whole file runs
 * @property {string[]} files the paths that run: only `name`, except for `PROPERTIES`
 */

/** @returns {Subject} */
const row = (name, seeds = 1, tests = null) => ({ name, seeds, tests, files: [name] });

export const SIMULATOR = [row('sim/seeds', 3, 'keep every invariant')];

export const COMMANDS = [
  row('kv/generated/commands', 60, 'for '),
  row('kv/generated/edits', 80),
  row('kv/generated/entry-size'),
  row('kv/generated/layouts', 12),
  row('kv/generated/maxima', 6, 'beside short ones'),
  row('kv/generated/released', 8, 'at feature level'),
  row('kv/generated/restarts', 20, 'on all commands'),
  row('kv/access/hidden-names', 8, 'for a user with'),
  row('kv/collections/bulk', 4),
  row('kv/commands/listings', 30, 'keep the serials'),
  row('kv/memory/key-order', 150),
  row('kv/replicas', 40),
  row('kv/scripts/script-fuzz'),
  row('lua/estimates', 4),
  row('interchange/round-trip', 3),
  row('service/permissions/hidden-names', 1, 'for a user with'),
  row('gateway/generated/fuzz', 24),
  row('gateway/generated/same-replies', 12),
  row('fuzz/codecs'),
  row('real/redis/collections', 1, 'generated'),
  row('real/redis/geo', 1, 'generated'),
  row('real/redis/hyperloglog', 1, 'generated'),
  row('real/redis/key-events'),
  row('real/redis/newer-commands'),
  row('real/redis/replies'),
  row('real/redis/script-commands'),
  row('real/redis/subscriptions', 1, 'generated'),
  row('real/redis/transaction-sessions', 1, 'generated'),
  row('real/redis/transactions', 1, 'generated'),
];

export const PARTS = [
  row('backup/archive/faults', 10, 'restores the states'),
  row('cli/prompt/pipeline', 10),
  row('client/chain', 30),
  row('client/key-order', 40),
  row('client/seeded/held-keys', 6),
  row('client/seeded/seeded', 3),
  row('playground/visitors', 20, 'in random visits'),
  row('protocol/trunk/fuzz', 20, 'seed '),
  row('raft/torture', 200, 'random faults'),
  row('real/health/careless/careless'),
  row('real/health/memory-loads', 1, 'restarts of seed'),
  row('replica/lateness/slow-elections', 20),
  row('replica/space/borrowed-space', 20, 'seed '),
  row('replica/space/outgrown-disks', 40, 'seed '),
  row('replica/space/tight-disks', 15, 'any fault'),
  row('replica/suspect', 40, 'repeated power loss'),
  row('service/forwarding/forwarding', 10, 'seed '),
  row('service/forwarding/forwarding-pressure', 4),
  row('service/messages/recent-messages', 20),
  row('service/unserved/late-answers', 30, 'with seed'),
  row('service/waiting/waiting-faults', 24),
  row('sim/explore/search', 1, 'on random walks'),
  row('sim/little-memory', 6),
  row('storage/crash-images', 6),
  row('storage/crash-images-snapshots', 6),
];

/** The name of the subject that has all files that use fast-check. Most of them take less than a second. */
export const PROPERTIES = 'properties';
