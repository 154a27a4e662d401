import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { mayMiss, missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { production } from '../profile.ts';
import { RawLink } from '../raw-link.ts';
import { NEWEST_REDIS, RedisServer } from './redis-server.ts';

function missingHotKeys(): string | false {
  const version = /v=([\d.]+)/.exec(
    execFileSync(NEWEST_REDIS, ['--version'], { encoding: 'utf8' }),
  )![1]!;
  const isOlder = version.localeCompare('8.6', 'en', { numeric: true }) < 0;
  return isOlder && mayMiss('current-redis', `Redis ${version} has no HOTKEYS`);
}

const WRONG_STARTS = [
  ...['', 'METRICS', 'FOO 1 CPU', 'METRICS 1', 'METRICS x CPU', 'METRICS 0 CPU', 'METRICS 2 CPU'],
  ...['METRICS 3 CPU NET CPU', 'METRICS 2 CPU cpu', 'METRICS 2 NET NET', 'METRICS 2 FOO BAR'],
  ...[
    ...[
      'FOO',
      'FOO 1',
      'COUNT',
      'COUNT 0',
      'COUNT 65',
      'COUNT x',
      'DURATION 0',
      'DURATION 1000001',
    ],
    ...[
      'SAMPLE 0',
      'SAMPLE 2147483648',
      'SAMPLE 1.5',
      'SLOTS',
      'SLOTS 0',
      'SLOTS x 1',
      'SLOTS 2 1',
    ],
    ...[
      'SLOTS 16385 1',
      'SLOTS 1 16384',
      'SLOTS 1 -1',
      'SLOTS 2 7 7',
      'SLOTS 1 1 SLOTS 1 2',
      'SLOTS 1 1 2',
    ],
  ].map((options) => `METRICS 1 CPU ${options}`),
];
/** The key `a` has the slot 15495. */
const STARTS = [
  ...[
    'METRICS 1 cpu',
    'METRICS 1 NET',
    'METRICS 2 NET FOO',
    'METRICS 2 NET CPU COUNT 5 COUNT 1 DURATION 600',
  ],
  ...['METRICS 1 NET SAMPLE 2147483647', 'METRICS 2 CPU NET SLOTS 5 15495 3 1 2 7'],
  'METRICS 2 CPU NET SLOTS 1 1 SAMPLE 3',
];
const LINES = [
  ...['HOTKEYS', 'HOTKEYS FOO', 'HOTKEYS GET', 'HOTKEYS GET 1', 'HOTKEYS STOP', 'HOTKEYS RESET'],
  ...WRONG_STARTS.map((options) => `HOTKEYS START ${options}`.trim()),
  ...STARTS.flatMap((options) => [
    ...[
      `HOTKEYS START ${options}`,
      'HOTKEYS START FOO 1 CPU',
      'HOTKEYS RESET',
      `SET a ${'v'.repeat(999)}`,
    ],
    ...['HOTKEYS GET', 'HOTKEYS STOP', 'HOTKEYS STOP', 'GET a', 'HOTKEYS GET'],
  ]),
  ...['HOTKEYS RESET', 'HOTKEYS GET'],
];

/** Hides the numbers that are measured: those of times and bytes, and the one after a key. */
const shapeOf = (reply: string): string =>
  reply.replaceAll(/((?:-us|-ms|bytes[\w-]*|\na)\r\n:)\d+/g, '$1N');

async function compare(redis: RawLink, dkvs: RawLink): Promise<void> {
  for (const protocol of ['2', '3']) {
    for (const connection of [redis, dkvs]) await connection.askText(['HELLO', protocol]);
    for (const line of LINES) {
      const request = line.split(' ');
      assert.equal(
        shapeOf(await dkvs.askText(request)),
        shapeOf(await redis.askText(request)),
        line,
      );
    }
  }
  for (const connection of [redis, dkvs]) connection.close();
}

describe('HOTKEYS has the syntax, errors and replies of Redis', {
  skip: missingTool('redis-server') || missingHotKeys(),
}, () => {
  it('through a gateway, as a single server', (t) =>
    withCluster({ size: 1, profile: production() }, async (cluster) => {
      const redis = await RedisServer.startNewest();
      t.after(() => redis.stop());
      await cluster.startGateway();
      const dkvs = new RawLink(await cluster.atGateway('admin').dial());
      await compare(new RawLink(await redis.socket()), dkvs);
    }));

  it('at a node, as in a Redis Cluster', (t) =>
    withCluster({ size: 1, profile: production() }, async (cluster) => {
      const ports = await reservePorts();
      const redis = await RedisServer.startNewest({
        port: `${ports.first}`,
        bind: '127.0.0.1',
        'cluster-enabled': 'yes',
      });
      t.after(() => redis.stop().finally(() => ports.release()));
      await redis.ask([['CLUSTER', 'ADDSLOTSRANGE', '0', '16383']]);
      const serves = async () => `${await redis.ask([['CLUSTER', 'INFO']])}`.includes('state:ok');
      await until(serves, () => 'the slots of Redis');
      const dkvs = new RawLink(await cluster.atNode('n1', 'admin').dial());
      await compare(new RawLink(await redis.socket()), dkvs);
    }));
});
