import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf, EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { nodeId } from '../../../src/base/log/ids.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Network, Stream } from '../../../src/platform/network.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import type { NodeView } from '../../../src/replica/node-view.ts';
import type { ClientRequester } from '../../../src/service/connections/client-requester.ts';
import type { Forwarder } from '../../../src/service/forwarding/forwarder.ts';
import { LeaderConnection } from '../../../src/service/forwarding/leader-connection.ts';
import type { NodeOptions } from '../../../src/service/options.ts';
import { Request } from '../../../src/service/requests/request.ts';

const CLUSTER_ID = 'a'.repeat(32);
const NODE_ID = `$40\r\n${CLUSTER_ID}00000001\r\n`;
/** The replies of a leader to the greeting. */
const GREETED = `%1\r\n+proto\r\n:3\r\n+OK\r\n${NODE_ID}+OK\r\n`;

/** A connection on a network and a clock that do nothing by themselves. */
function connect(): {
  connection: LeaderConnection;
  /** One text for each write. */
  written: string[];
  events: string[];
  endTurn(): void;
  says(text: string): void;
} {
  const written: string[] = [];
  const events: string[] = [];
  const soon: (() => void)[] = [];
  const clock = {
    now: () => 0,
    soon: (callback) => soon.push(callback),
  } as Partial<Clock> as Clock;
  const stream: Stream = {
    bufferedBytes: 0,
    write: (bytes) => written.push(Buffer.from(bytes).toString('latin1')),
    flush() {},
    end() {},
    destroy: () => events.push('destroyed'),
    pause() {},
    resume() {},
  };
  const network: Network = { connect: () => stream, listen: () => assert.fail() };
  const leader = { id: nodeId(1), name: 'n1', host: 'n1', port: 7001, peerPort: 17001 };
  const forwarder: Partial<Forwarder> = {
    outages: { connected() {} } as unknown as Forwarder['outages'],
    progress: () => events.push('progress'),
    replied: (request, reply) => events.push(`${nameOf(request)}: ${JSON.stringify(reply)}`),
    lost: (requests) => {
      const names = (isSent: boolean) =>
        requests
          .filter((request) => request.isSent === isSent)
          .map(nameOf)
          .join(' ');
      events.push(`lost ${names(true)}/${names(false)}`);
    },
  };
  const some: Partial<NodeOptions> = { network, clock, name: 'n2', raftTiming: defaultTiming };
  const options = some as NodeOptions;
  const view = {
    clusterId: CLUSTER_ID,
    reachedAt: () => null,
  } as unknown as NodeView;
  const errors = { opened() {}, failed() {} };
  const owner = { ...forwarder, errors } as unknown as Forwarder;
  const connection = new LeaderConnection({ options, view }, leader, owner);
  return {
    connection,
    written,
    events,
    endTurn: () => {
      for (const callback of soon.splice(0)) callback();
    },
    says: (text) => connection.onBytes(bytesOf(text)),
  };
}

function request(name: string): Request {
  const forwarded = encodeRequest(['GET', name]);
  return new Request({} as ClientRequester, EMPTY_BYTES, true, 'moved', 0, {
    route: 'proxy',
    forwarded,
  });
}

const nameOf = ({ forwardedBytes }: Request): string =>
  Buffer.from(forwardedBytes!).toString().split('\r\n')[4]!;

describe('the connection of a follower to the leader', () => {
  test('takes commands once the leader has agreed to redirect', () => {
    const { connection, written, events, says } = connect();
    connection.onOpen();
    assert.deepEqual(written.join('').match(/CAPA\r\n\$8\r\nredirect/)?.length, 1);
    says(`-NOPROTO unsupported protocol version\r\n+OK\r\n${NODE_ID}`);
    assert.equal(connection.isOpen, false);
    says('+OK\r\n');
    assert.equal(connection.isOpen, true);
    assert.deepEqual(events, ['progress']);
  });

  test('ends if the other node would not redirect', () => {
    const { connection, events, says } = connect();
    connection.onOpen();
    says(`%1\r\n+proto\r\n:3\r\n+OK\r\n${NODE_ID}-ERR unknown command\r\n`);
    assert.deepEqual(events, ['destroyed', 'lost /']);
  });

  test("ends if the leader's address leads to another cluster", () => {
    const { connection, events, says } = connect();
    connection.onOpen();
    says(GREETED.replace(CLUSTER_ID, 'b'.repeat(32)));
    assert.deepEqual(events, ['destroyed', 'lost /']);
  });

  test('sends the commands of a turn in one write, and matches the replies in their order', () => {
    const { connection, written, events, endTurn, says } = connect();
    connection.onOpen();
    says(GREETED);
    connection.send(request('a'));
    connection.send(request('b'));
    assert.equal(connection.unanswered, 2);
    assert.equal(written.length, 1);
    endTurn();
    assert.equal(written[1], '*2\r\n$3\r\nGET\r\n$1\r\na\r\n*2\r\n$3\r\nGET\r\n$1\r\nb\r\n');
    says('$-1\r\n*2\r\n:1\r\n$1');
    says('\r\nx\r\n');
    const array =
      '{"kind":"array","items":[{"kind":"integer","value":1},{"kind":"bulk","bytes":"x"}]}';
    assert.deepEqual(events.slice(1), [
      'a: {"kind":"null"}',
      'progress',
      `b: ${array}`,
      'progress',
    ]);
    assert.deepEqual([connection.unanswered, connection.unansweredBytes], [0, 0]);
  });

  test('reports which commands were sent when it is lost', () => {
    const { connection, events, endTurn, says } = connect();
    connection.onOpen();
    says(GREETED);
    for (const name of ['a', 'b']) connection.send(request(name));
    endTurn();
    for (const name of ['c', 'd']) connection.send(request(name));
    says('$1\r\nx\r\n');
    connection.onClose('reset');
    connection.onClose('reset');
    endTurn();
    assert.deepEqual(events.slice(2), ['progress', 'lost b/c d']);
  });

  test('ends after a reply without a command, and after a malformed one', () => {
    for (const nonsense of ['+OK\r\n', 'nonsense\r\n']) {
      const { connection, events, says } = connect();
      connection.onOpen();
      says(GREETED);
      says(nonsense);
      assert.deepEqual(events, ['progress', 'destroyed', 'lost /']);
    }
  });
});
