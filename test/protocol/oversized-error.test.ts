import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { oversizedError } from '../../src/protocol/resp/oversized-error.ts';
import { RespParser, requestLimits } from '../../src/protocol/resp/request-parser.ts';
import { slow } from '../amount.ts';
import { limitsAt } from '../kv/earlier/limits.ts';
import { bytes, pullAll, request } from './chunks.ts';

/** The lower limits of feature level 7 keep the requests of this test short. */
const nodeLimits = limitsAt(defaultLimits, 7);
const limits = requestLimits(nodeLimits);

/** The errors of all requests on a stream. */
function errorsOf(stream: Uint8Array): string[] {
  const { values } = pullAll(new RespParser(limits), [stream]);
  return values.map((value) => {
    return 'args' in value ? 'taken' : oversizedError(value, nodeLimits).text;
  });
}

const long = new Uint8Array(5_000_000);
const keys = (count: number): string[] => Array(count).fill('k');

test('an error about an oversized request names what is too long, the limit and its setting', {
  skip: slow,
}, () => {
  const value = 'ERR value is 5000000 bytes; the limit is 1048576 (--value-bytes-max)';
  const key = 'ERR key is 5000000 bytes; the limit is 8192 (--key-bytes-max)';
  const cases: readonly (readonly [args: readonly (string | Uint8Array)[], error: string])[] = [
    [['SET', 'k', long], value],
    [['set', 'k', 'v', 'IFEQ', long], value],
    [['MSET', 'a', 'b', 'c', long], value],
    [['MSET', 'a', 'b', long, 'd'], key],
    [['GET', long], key],
    [['DEL', 'a', 'b', long], key],
    [['RENAME', 'a', long], key],
    [['ECHO', long], 'ERR argument 1 is 5000000 bytes; the limit is 3145728'],
    [['NOSUCH', 'a', long], 'ERR argument 2 is 5000000 bytes; the limit is 3145728'],
    [[long], 'ERR command name is 5000000 bytes; the limit is 3145728'],
    [['MSET', ...keys(100_000)], 'ERR too many keys: 50000; the limit is 1024'],
    [['DEL', ...keys(100_000)], 'ERR too many keys: 100000; the limit is 1024'],
    [['CLIENT', ...keys(100_000)], 'ERR too many arguments: 100001; the limit is 65536'],
    [
      [
        'MSET',
        ...Array(9)
          .fill(['k', long.subarray(0, 1_000_000)])
          .flat(),
      ],
      'ERR command is 9000013 bytes; the limit is 3145728',
    ],
  ];
  for (const [args, error] of cases) assert.deepEqual(errorsOf(request(...args)), [error]);
  const line = `SET k ${'v'.repeat(70_000)}\r\nGET k\r\n`;
  assert.deepEqual(errorsOf(bytes(line)), [
    'ERR a typed line has at most 65536 bytes; longer commands need a client such as redis-cli',
    'taken',
  ]);
});
