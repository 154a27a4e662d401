import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { commandsMaxOf, guardsMaxOf } from '../../../src/kv/commands/transaction.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { USUAL_TIMING, withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { DKVS } from '../program.ts';

const { argumentsMax, commandKeysMax } = defaultLimits;
const commandsMax = commandsMaxOf(defaultLimits);
const names = (count: number) => Array.from({ length: count }, (_, i) => `key:${i}`);

/** The requests at each limit, and how their replies end. */
function largestRequests(): readonly (readonly [requests: string[][], end: string])[] {
  const keys = names(commandKeysMax);
  // The name, the key and the count of its words are arguments too.
  const members = names(argumentsMax / commandsMax - 3);
  const transaction = [
    ['WATCH', ...names(guardsMaxOf(defaultLimits))],
    ['MULTI'],
    ...names(commandsMax).map((key) => ['SREM', key, ...members]),
    ['EXEC'],
  ];
  return [
    [[['MSET', ...keys.flatMap((key) => [key, 'v'])]], '+OK\r\n'],
    [[['MGET', ...keys]], '$1\r\nv\r\n'.repeat(commandKeysMax)],
    [[['DEL', ...keys]], `:${commandKeysMax}\r\n`],
    [transaction, ':0\r\n'.repeat(commandsMax)],
    [[['EVAL', 'return #ARGV', '0', ...names(argumentsMax - 3)]], `:${argumentsMax - 3}\r\n`],
  ];
}

async function repliesTo(node: Endpoint, requests: readonly string[][]): Promise<string> {
  const socket = (await node.dial()).setEncoding('latin1');
  socket.end(Buffer.concat(requests.map(encodeRequest)));
  return (await socket.toArray()).join('');
}

const options = {
  ...USUAL_TIMING,
  program: () => DKVS,
  flags: () => ['--follower', 'standalone'],
};

for (const role of ['leader', 'follower']) {
  test(`the largest legal commands at a ${role} cause no election`, async () => {
    await withCluster(options, async (cluster) => {
      const leader = await cluster.leader();
      const { term } = await cluster.runningStatus(leader);
      const node = cluster.atNode(role === 'leader' ? leader : cluster.others(leader)[0]!);
      for (const [requests, end] of largestRequests()) {
        const name = requests.at(-1)![0];
        const replies = await repliesTo(node, requests);
        await cluster.caughtUp();
        const now = await cluster.runningStatus(leader);
        assert.deepEqual([now.role, now.term], ['leader', term], `an election during ${name}`);
        assert.ok(replies.endsWith(end), `${name}: ${replies.slice(-200)}`);
      }
    });
  });
}
