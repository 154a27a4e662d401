import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { OK, type Reply } from '../../../src/base/replies/reply.ts';
import type { NodeParts } from '../../../src/service/caller/client.ts';
import { Transaction } from '../../../src/service/caller/transaction.ts';
import { list } from '../../../src/service/commands/client-commands.ts';
import type { ClientConnection } from '../../../src/service/connections/client-connection.ts';
import { Gateways } from '../../../src/service/gateway/gateways.ts';
import { Subscribed } from '../../../src/service/messages/subscribed.ts';
import {
  type Deferred,
  DeferredReplies,
  isDeferred,
} from '../../../src/service/requests/deferred-reply.ts';

/** A connection with a deferred reply that comes when it has proceeded so many times. */
class Waiting {
  readonly deferred: Deferred;
  proceeded = 0;

  constructor(isWork: boolean, wakeAtMs: number, times: number) {
    const proceed = (): Reply | null => (++this.proceeded >= times ? OK : null);
    this.deferred = { isWork, wakeAtMs, proceed, endWait: () => {} };
  }

  proceed(nowMs: number): boolean {
    return this.deferred.proceed(nowMs) !== null;
  }
}

test('every wait is checked in every turn, and one slice of long work is done', () => {
  const replies = new DeferredReplies<Waiting>();
  const waits = [new Waiting(false, 70, 2), new Waiting(false, 50, 9)];
  const works = [new Waiting(true, 0, 2), new Waiting(true, 0, 1)];
  for (const each of [waits[0]!, works[0]!, waits[1]!, works[1]!]) replies.add(each);
  const turns: string[] = [];
  for (let turn = 0; turn < 4; turn++) {
    const more = replies.proceed(turn);
    turns.push(`${[...waits, ...works].map(({ proceeded }) => proceeded).join(' ')} ${more}`);
  }
  assert.deepEqual(turns, ['1 1 1 0 true', '2 2 2 0 true', '2 3 2 1 false', '2 4 2 1 false']);
  assert.equal(replies.wakeAtMs, 50);
  assert.equal(replies.length, 1);
});

test('a reply that is deferred during a turn waits for the next one', () => {
  const replies = new DeferredReplies<Waiting>();
  const next = new Waiting(false, 10, 1);
  const first = new Waiting(false, 10, 1);
  first.proceed = () => {
    replies.add(next);
    return true;
  };
  replies.add(first);
  replies.proceed(0);
  assert.deepEqual([next.proceeded, replies.length], [0, 1]);
  replies.proceed(1);
  assert.deepEqual([next.proceeded, replies.length], [1, 0]);
  assert.equal(replies.wakeAtMs, Number.POSITIVE_INFINITY);
});

test('CLIENT LIST makes some hundred lines in each turn', () => {
  const client = {
    settings: {},
    transaction: new Transaction(),
    subscribed: new Subscribed(),
    identity: { name: 'default' },
    output: { sentBytes: 0, unsentBytes: 0, writer: { length: 0 } },
    gateway: null,
    remote: { host: 'h', port: 1 },
    protocol: 2,
    activity: { connectedMs: 0 },
    socket: {},
  };
  const connections = new Set(
    Array.from({ length: 1100 }, (_, id) => ({ ...client, id }) as unknown as ClientConnection),
  );
  const address = { host: 'n1', port: 7001 };
  const clients = {
    connections,
    address,
    now: () => 0,
    limits: defaultLimits,
    gateways: new Gateways(),
  };
  const words = ['CLIENT', 'LIST'].map(bytesOf);
  const [first] = connections;
  const answer = list(first!, clients as unknown as NodeParts, words);
  assert.ok(isDeferred(answer));
  assert.equal(answer.proceed(1), null, 'the first slice was done at once, this is the second');
  connections.delete([...connections][1050]!); // a client that leaves meanwhile isn't listed
  const reply = answer.proceed(2);
  assert.ok(reply?.kind === 'verbatim');
  assert.equal(reply.bytes.split('\n').length - 1, 1099);
});
