import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import { bytesOf, EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { INDEX_ZERO, nodeId } from '../../../src/base/log/ids.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { encodeCommand, sessionOf } from '../../../src/kv/commands/command.ts';
import { newSessionId } from '../../../src/kv/sessions/session-id.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { Network, Stream, StreamHandlers } from '../../../src/platform/network.ts';
import { clusterDown, droppedReply } from '../../../src/protocol/errors.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import type { Member } from '../../../src/raft/configuration.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import type { NodeView } from '../../../src/replica/node-view.ts';
import type { Turns } from '../../../src/replica/turns.ts';
import type { ClientRequester } from '../../../src/service/connections/client-requester.ts';
import { Forwarder } from '../../../src/service/forwarding/forwarder.ts';
import { OwnSession, PendingWrites } from '../../../src/service/forwarding/pending-writes.ts';
import { SessionSlot } from '../../../src/service/forwarding/session-slot.ts';
import type { FollowerMode, NodeOptions } from '../../../src/service/options.ts';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { LocalReads } from '../../../src/service/requests/local-reads.ts';
import type { Proposals } from '../../../src/service/requests/proposals.ts';
import { Request } from '../../../src/service/requests/request.ts';
import type { ServiceContext } from '../../../src/service/service-context.ts';
import { Outages } from '../../../src/service/unserved/outages.ts';

const CLUSTER_ID = 'a'.repeat(32);
const GREETED = `%1\r\n+proto\r\n:3\r\n+OK\r\n$40\r\n${CLUSTER_ID}00000001\r\n+OK\r\n`;
const member = (id: number): Member => {
  const name = `n${id}`;
  return { id: nodeId(id), name, host: name, port: 7001, peerPort: 17001 };
};

/** A forwarder whose leader, network and clock do what the test says, and nothing else. */
class ForwarderHarness {
  nowMs = 0;
  leader: Member | null = member(1);
  hopefulUntilMs = Number.POSITIVE_INFINITY;
  /** What became of the requests, in its order: `a: UNKNOWN`, `b: appended`. */
  readonly outcomes: string[] = [];
  /** The address of the last connection, and the commands sent on it. */
  dialed = '';
  sent: string[] = [];
  handlers: StreamHandlers | null = null;
  readonly forwarder: Forwarder;
  private readonly turn: (() => void)[] = [];

  constructor(follower: FollowerMode = 'proxy') {
    const self = this;
    const view = {
      reachedAt: () => null,
      self: member(2),
      clusterId: CLUSTER_ID,
      announcedBy: () => null,
      elections: { campaigns: 0, won: 0, leaders: 1 },
      get leader() {
        return self.leader;
      },
      clusterLevel: FEATURE_LEVEL,
      progressAtMs: Number.NEGATIVE_INFINITY,
      ownWorkAtMs: Number.NEGATIVE_INFINITY,
      get hopefulUntilMs() {
        return self.hopefulUntilMs;
      },
    } as unknown as NodeView;
    const clock: Clock = {
      now: () => this.nowMs,
      wallMs: () => assert.fail(),
      soon: (callback) => this.turn.push(callback),
      timer: () => assert.fail('it has no timer of its own'),
    };
    const network: Network = {
      listen: () => assert.fail(),
      connect: ({ host }, handlers) => this.dial(host, handlers),
    };
    const options: Partial<NodeOptions> = {
      network,
      clock,
      limits: defaultLimits,
      requestTiming: defaultRequestTiming,
      name: 'n2',
      raftTiming: defaultTiming,
      follower,
    };
    const turns: Partial<Turns> = { soon() {} };
    const proposals: Partial<Proposals> = {
      propose: (request) => this.outcomes.push(`${nameOf(request)}: appended`) > 0,
      refusal: () => clusterDown('no node leads'),
    };
    const context = { options, turns, view } as Partial<ServiceContext> as ServiceContext;
    this.forwarder = new Forwarder(
      context,
      proposals as Proposals,
      new LocalReads(context, () => assert.fail()),
      new Outages(context),
    );
  }

  submit(...requests: Request[]): void {
    for (const request of requests) {
      if (request.sessionSlot === null) request.leaveSession();
      this.forwarder.submit(request);
    }
  }

  /** The leader takes the connection, and what waits for it is sent. */
  open(): void {
    this.handlers!.onOpen();
    this.says(GREETED);
    this.endTurn();
  }

  endTurn(): void {
    for (const callback of this.turn.splice(0)) callback();
  }

  says(text: string): void {
    this.handlers!.onBytes(bytesOf(text));
  }

  pass(ms: number): void {
    this.nowMs += ms;
    if (this.forwarder.nextDeadlineMs <= this.nowMs) this.forwarder.run();
  }

  private dial(host: string, handlers: StreamHandlers): Stream {
    this.dialed = host;
    this.sent = [];
    this.handlers = handlers;
    const { sent } = this;
    return {
      bufferedBytes: 0,
      write: (bytes) =>
        sent.push(
          ...(Buffer.from(bytes)
            .toString()
            .match(/(?<=#)\w/g) ?? []),
        ),
      flush() {},
      end() {},
      destroy() {},
      pause() {},
      resume() {},
    };
  }
}

/** The harness of the running test, which notes the replies. */
let harness: ForwarderHarness;
beforeEach(() => {
  harness = new ForwarderHarness();
});

/** Two connections of clients. */
const CLIENTS = [1, 2].map(() => {
  const answered = (request: Request) => {
    harness.outcomes.push(`${nameOf(request)}: ${shown(request.reply!)}`);
  };
  const fallbackOf: ClientRequester['fallbackOf'] = (_request, refusal) => refusal;
  return { answered, fallbackOf } as Partial<ClientRequester> as ClientRequester;
});

function request(name: string, kind: 'read' | 'write', client = CLIENTS[0]!, arrivedMs = 0) {
  const forwarded = encodeRequest(['X', `#${name}`]);
  return new Request(client, EMPTY_BYTES, kind === 'read', 'moved', arrivedMs, {
    route: 'proxy',
    forwarded,
  });
}

const nameOf = ({ forwardedBytes }: Request): string =>
  /#(\w)/.exec(Buffer.from(forwardedBytes!).toString())![1]!;
const shown = (reply: Reply): string =>
  'text' in reply ? reply.text.split(' ')[0]! : JSON.stringify(reply);

describe('a forwarder', () => {
  test('without an answer from the leader refuses a command', () => {
    harness.submit(request('a', 'write'));
    harness.pass(799);
    assert.deepEqual(harness.outcomes, []);
    harness.pass(1);
    assert.deepEqual(harness.outcomes, ['a: CLUSTERDOWN']);
  });

  test('distinguishes lost commands that were sent from those that were not', () => {
    harness.submit(request('a', 'write'), request('b', 'read'));
    harness.open();
    assert.deepEqual(harness.sent, ['a', 'b']);
    harness.submit(request('c', 'write'), request('d', 'read'));
    harness.handlers!.onClose('reset');
    assert.deepEqual(harness.outcomes, ['a: UNKNOWN']);
    harness.pass(20);
    harness.open();
    assert.deepEqual(harness.sent, ['b', 'c', 'd'], 'again, in their order');
  });

  test('sends a redirected command again, unless a later one of its client was applied', () => {
    const [one, two] = CLIENTS;
    harness.submit(
      request('a', 'write', one),
      request('b', 'write', two),
      request('c', 'write', one),
    );
    harness.open();
    harness.says('-REDIRECT n3:7001\r\n-REDIRECT n3:7001\r\n');
    assert.deepEqual(harness.outcomes, []);
    harness.says('+OK\r\n');
    assert.deepEqual(harness.outcomes, ['a: TRYAGAIN', 'c: OK']);
    harness.leader = member(3);
    harness.forwarder.leaderMayHaveChanged();
    assert.equal(harness.dialed, 'n3');
    harness.open();
    assert.deepEqual(harness.sent, ['b']);
  });

  test('sends a read again that has overtaken a refused command of its client', () => {
    harness.submit(request('a', 'write'), request('b', 'read'));
    harness.open();
    harness.says('-REDIRECT n3:7001\r\n+before\r\n');
    harness.pass(20);
    harness.endTurn();
    harness.says('+OK\r\n+after\r\n');
    assert.deepEqual(harness.outcomes, ['a: OK', 'b: after']);
  });

  test('asks again for dropped replies, however long the leader took to compute them', () => {
    harness.submit(request('a', 'read'), request('b', 'read', CLIENTS[1]));
    harness.open();
    for (let i = 0; i < 2; i++) {
      harness.pass(700);
      harness.says(`-${droppedReply.text}\r\n`);
    }
    harness.pass(20);
    harness.endTurn();
    assert.deepEqual([harness.outcomes, harness.sent], [[], ['a', 'b', 'a', 'b']]);
  });

  test('waits for a long reply while its bytes arrive, and no longer', () => {
    harness.submit(request('a', 'write'), request('b', 'write'));
    harness.open();
    for (const part of ['+a', 'b', 'c', '\r\n+d']) {
      harness.pass(1500);
      harness.says(part);
    }
    assert.deepEqual(harness.outcomes, ['a: abc']);
    harness.pass(2000);
    assert.deepEqual(harness.outcomes, ['a: abc', 'b: UNKNOWN']);
  });

  test('waits for the last of many slow commands while the earlier ones are answered', () => {
    harness.submit(request('a', 'write'), request('b', 'write'), request('c', 'write'));
    harness.open();
    for (const reply of ['+1\r\n', '+2\r\n', '+3\r\n']) {
      harness.pass(1000);
      harness.says(reply);
    }
    assert.deepEqual(harness.outcomes, ['a: 1', 'b: 2', 'c: 3']);
  });

  test('begins its wait again after this node has run a long script itself', () => {
    harness.submit(request('a', 'write'), request('b', 'write'));
    harness.open();
    harness.nowMs += 5000;
    harness.forwarder.stalled(harness.nowMs);
    harness.pass(1000);
    harness.says('+done\r\n');
    harness.pass(2000);
    assert.deepEqual(harness.outcomes, ['a: done', 'b: UNKNOWN']);
  });

  test('pauses after a redirect, and gives up after a second', () => {
    harness.submit(request('a', 'write'));
    harness.open();
    for (let times = 1; harness.outcomes.length === 0; times++) {
      assert.equal(harness.sent.length, times);
      harness.says('-REDIRECT n3:7001\r\n');
      harness.pass(10);
      harness.endTurn();
      assert.equal(harness.sent.length, times);
      harness.pass(10);
      harness.endTurn();
    }
    assert.equal(harness.nowMs, defaultRequestTiming.electionWaitMs);
    assert.deepEqual(harness.outcomes, ['a: CLUSTERDOWN']);
  });

  test('keeps the order of commands when it has to send one again', () => {
    harness.submit(request('a', 'write'), request('b', 'write', CLIENTS[1]));
    harness.open();
    harness.says('-REDIRECT n2:7001\r\n');
    // This node leads now, but the other may still have b in its log, before c.
    harness.leader = member(2);
    harness.forwarder.leaderMayHaveChanged();
    harness.submit(request('c', 'write', CLIENTS[1]));
    assert.deepEqual(harness.outcomes, []);
    harness.says(':1\r\n');
    assert.deepEqual(harness.outcomes, [
      'b: {"kind":"integer","value":1}',
      'a: appended',
      'c: appended',
    ]);
  });

  test('gives up a deposed leader after 200 ms, and connects to the next one at once', () => {
    harness.submit(request('a', 'write'));
    harness.open();
    harness.leader = member(3);
    harness.forwarder.leaderMayHaveChanged();
    harness.submit(request('b', 'write'));
    harness.pass(199);
    assert.deepEqual([harness.outcomes, harness.dialed], [[], 'n1']);
    harness.pass(1);
    assert.deepEqual([harness.outcomes, harness.dialed], [['a: UNKNOWN'], 'n3']);
  });

  test('which leads now keeps the place of a write only if another copy may have an effect', () => {
    const id = newSessionId(0, INDEX_ZERO, [1, 2]);
    const writes = (['a', 'b'] as const).map((name) => {
      const write = request(name, 'write');
      write.replaceRecord(
        encodeCommand({ kind: 'incrby', key: bytesOf('n'), delta: 1 }, undefined, 7),
      );
      write.joinSession(new SessionSlot(new OwnSession(id, 0), new PendingWrites(), () => {}));
      write.copyWas('forwarded');
      write.copyWas(name === 'b' ? 'lost' : 'refused');
      return write;
    });
    harness.leader = member(2);
    harness.submit(...writes);
    assert.deepEqual(harness.outcomes, ['a: appended', 'b: appended']);
    const isInSession = writes.map(({ record }) => sessionOf(record, ENTRY_HEADER_BYTES) !== null);
    assert.deepEqual(isInSession, [false, true]);
  });
});
