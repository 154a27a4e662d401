import { defaultLimits } from '../../../../src/base/limits.ts';
import type { Prng } from '../../../../src/base/prng.ts';
import { replicatedCommands } from '../../../../src/kv/commands/definitions.ts';
import { TYPES } from '../../../kv/generated/data.ts';
import { drawRequest, inScript } from '../../../kv/generated/requests.ts';
import { pick } from '../../../kv/generated/syntax.ts';
import type { Words } from '../limited-node.ts';
import { BACKLOG, BACKLOG_ENTRIES, GROUPS, JOBS, LONG_LIST, LONG_VALUE, times } from './data.ts';

/** What a careless program does. Its connections stay open afterwards, until the round ends. */
export interface Act {
  readonly connections: number;
  /** Whether it never reads a reply. */
  readonly isDeaf?: boolean;
  requests(connection: number, random: Prng): Iterable<Words>;
}

function* repeated(count: number, request: (at: number) => Words): Iterable<Words> {
  for (let at = 0; at < count; at++) yield request(at);
}

function* inOpenMulti(requests: Iterable<Words>): Iterable<Words> {
  yield ['MULTI'];
  yield* requests;
}

function* inMulti(requests: Iterable<Words>): Iterable<Words> {
  yield* inOpenMulti(requests);
  yield ['EXEC'];
}

/** Requests of one command of the table, mostly for its longest keys. */
function drawn(count: number, random: Prng): Iterable<Words> {
  const command = pick(random, replicatedCommands);
  const keys = { type: pick(random, TYPES), shapes: ['fat', 'huge'] } as const;
  return repeated(count, () => drawRequest(command, keys, random));
}

const namesFor = (connection: number, request: number): string[] =>
  times(500, (at) => `name:${connection}:${request}:${at}`);

const MEGABYTE = 'v'.repeat(1_000_000);

const ENDLESS_SCRIPTS = [
  "local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1000) .. i end",
  'local t = {} for i = 1, 1e9 do t[i] = {i} end',
  "local s = 'x' while true do s = s .. s end",
  `local t = {} for i = 1, 1e9 do t[i] = redis.call('GET', '${LONG_VALUE}') end`,
  "#!lua flags=allow-oom\nfor i = 1, 1e9 do redis.call('SET', 'k' .. i, ('x'):rep(10000)) end",
];

const LONG_READS: readonly Words[] = [
  ['MGET', ...times(15, () => LONG_VALUE)],
  ['MGET', ...times(200, () => LONG_VALUE)],
  ['LRANGE', LONG_LIST, '0', '-1'],
  ['XRANGE', BACKLOG, '-', '+'],
  ['SRANDMEMBER', 'set:fat', '-3000'],
];

const names = (count: number): string[] => times(count, (at) => `n${at}`);

/** Commands with as many words or bytes as the limits permit, and with fewer, which more nodes take. */
function* longest(share: number): Iterable<Words> {
  const keys = names(share * defaultLimits.commandKeysMax - 10);
  const members = names(share * defaultLimits.argumentsMax - 10);
  const value = 'v'.repeat(share * defaultLimits.valueBytesMax - 1000);
  yield ['MGET', ...keys];
  yield ['MSET', 'upload', value, 'upload', value, 'upload', value];
  yield ['SREM', 'set:fat', ...members];
  yield ['EVAL', 'return #ARGV', '0', ...members];
  yield* inMulti(repeated(members.length / 4, () => ['GET', 'a']));
  yield* inMulti(repeated(3, () => ['SET', 'upload', value]));
  yield ['WATCH', ...keys];
  yield ['UNWATCH'];
  yield ['BLPOP', ...keys, '0.01'];
  yield ['SUBSCRIBE', ...members];
  yield ['UNSUBSCRIBE'];
}

export const ACTS: Readonly<Record<string, Act>> = {
  'endless-scripts': {
    connections: ENDLESS_SCRIPTS.length,
    requests: (connection) => [['EVAL', ENDLESS_SCRIPTS[connection]!, '0']],
  },
  'new-scripts': {
    connections: 4,
    requests: (connection) =>
      repeated(500, (at) => [
        'EVAL',
        `return {${times(150, (item) => `{'${connection}:${at}:${item}'}`)}}`,
        '0',
      ]),
  },
  'forgotten-unwatch': {
    connections: 20,
    requests: (connection) => repeated(100, (at) => ['WATCH', ...namesFor(connection, at)]),
  },
  'new-subscriptions': {
    connections: 1,
    requests: (connection) => repeated(2000, (at) => ['SUBSCRIBE', ...namesFor(connection, at)]),
  },
  'open-transactions': {
    connections: 12,
    requests: (connection) =>
      inOpenMulti(repeated(150, (at) => ['DEL', ...namesFor(connection, at)])),
  },
  'blocked-pops': {
    connections: 300,
    requests: (connection) => [
      ['BLPOP', ...times(4, (at) => namesFor(connection, at)).flat(), '0'],
    ],
  },
  uploads: {
    connections: 200,
    requests: () => [['SET', 'upload', MEGABYTE]],
  },
  'deep-pipelines': {
    connections: 100,
    requests: (connection) => repeated(2000, () => ['GET', `missing:${connection}`]),
  },
  'longest-requests': {
    connections: 1,
    requests: () => [1, 1 / 2, 1 / 4, 1 / 8].values().flatMap(longest),
  },
  'wrong-passwords': {
    connections: 1,
    requests: () => repeated(3, (at) => ['AUTH', 'app', `outdated${at}`]),
  },
  'deaf-readers': {
    connections: 100,
    isDeaf: true,
    requests: () => repeated(20, () => ['GET', LONG_VALUE]),
  },
  'deaf-subscribers': {
    connections: 30,
    isDeaf: true,
    requests: (connection) =>
      connection < 20
        ? [['SUBSCRIBE', `news${connection % 10}`]]
        : repeated(100, () => ['PUBLISH', `news${connection % 10}`, MEGABYTE.slice(0, 100_000)]),
  },
  'groups-without-xack': {
    connections: GROUPS,
    requests: (connection) =>
      repeated(BACKLOG_ENTRIES / 2000, () => [
        ...['XREADGROUP', 'GROUP', `group${connection}`, 'worker'],
        ...['COUNT', '2000', 'STREAMS', BACKLOG, '>'],
      ]),
  },
  'leaking-workers': {
    connections: 10,
    requests: (connection) =>
      repeated(JOBS / 10, (at) => [
        ...['EVAL', "redis.call('LPOP', KEYS[1]) redis.call('SET', KEYS[2], ('x'):rep(3500))"],
        ...['2', 'jobs', `result:${connection}:${at}`],
      ]),
  },
  'huge-replies': {
    connections: 2 * LONG_READS.length,
    requests: (connection) => [LONG_READS[connection % LONG_READS.length]!],
  },
  'drawn-commands': {
    connections: 40,
    requests: (_, random) => drawn(10, random),
  },
  'drawn-unread': {
    connections: 40,
    isDeaf: true,
    requests: (_, random) => drawn(20, random),
  },
  'drawn-in-transactions': {
    connections: 20,
    requests: (_, random) => inMulti(drawn(50, random)),
  },
  'drawn-in-scripts': {
    connections: 20,
    requests: (_, random) => [...drawn(5, random)].map((request) => inScript(request, random)),
  },
};
