import type { Prng } from '../../../../src/base/prng.ts';
import { replicatedCommands } from '../../../../src/kv/commands/definitions.ts';
import { TYPES } from '../../../kv/generated/data.ts';
import { drawRequest, inScript } from '../../../kv/generated/requests.ts';
import { pick } from '../../../kv/generated/syntax.ts';
import type { Words } from '../limited-node.ts';
import { BACKLOG, BACKLOG_ENTRIES, GROUPS, LONG_LIST, LONG_VALUE, times } from './data.ts';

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

export const ACTS: Readonly<Record<string, Act>> = {
  'endless-scripts': {
    connections: ENDLESS_SCRIPTS.length,
    requests: (connection) => [['EVAL', ENDLESS_SCRIPTS[connection]!, '0']],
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
