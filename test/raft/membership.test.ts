import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { hex } from '../../src/base/bytes/bytes.ts';
import { CLUSTER_ID_BYTES } from '../../src/base/log/cluster-id.ts';
import { index, type NodeId, nodeId } from '../../src/base/log/ids.ts';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
  type Member,
} from '../../src/raft/configuration.ts';
import {
  finished,
  joint,
  whole,
  withAddress,
  withLearner,
  withoutMember,
  withVote,
} from '../../src/raft/configuration-change.ts';
import { ConfigurationHistory } from '../../src/raft/membership.ts';
import type { ReadRound } from '../../src/raft/messages.ts';
import { Harness } from './harness.ts';

const ids = (...numbers: number[]): NodeId[] => numbers.map(nodeId);
const memberOf = (id: number): Member => ({
  ...{ id: nodeId(id), name: `n${id}`, host: 'h', port: 7000 + id, peerPort: 17_000 + id },
});
const first = (...numbers: number[]): Configuration => ({
  clusterId: new Uint8Array(CLUSTER_ID_BYTES).fill(7),
  members: numbers.map(memberOf),
});

describe('a configuration', () => {
  it('has the released encoding while all members vote', () => {
    const encoded = encodeConfiguration(first(1));
    assert.equal(hex(encoded), `01${'07'.repeat(16)}010100000002006e31010068591b6942`);
    assert.deepEqual(decodeConfiguration(encoded), first(1));
  });

  it('comes back from its encoding at each step of a change', () => {
    const { id: _, ...four } = memberOf(4);
    const learning = withLearner(first(1, 2, 3), four, nodeId(2));
    const voting = withVote(learning, nodeId(4));
    assert.deepEqual([voting.voters, voting.outgoing], [ids(1, 3, 4), ids(1, 2, 3)]);
    const done = finished(voting);
    assert.deepEqual(
      [done.voters, done.outgoing, done.members.map(({ id }) => id), done.lastId],
      [ids(1, 3, 4), [], ids(1, 3, 4), 4],
    );
    for (const each of [learning, voting, done, withAddress(done, { ...memberOf(3), host: 'x' })]) {
      assert.deepEqual(decodeConfiguration(encodeConfiguration(each)), each);
    }
  });

  it('never gives an id again', () => {
    const { id: _, ...new1 } = memberOf(9);
    const four = withLearner(first(1, 2, 3), new1);
    const three = withoutMember(four, nodeId(4));
    const five = withLearner(three, new1);
    assert.deepEqual(five.members.at(-1)!.id, 5);
  });
});

describe('the configurations in a log', () => {
  it('are only that of the snapshot once it has replaced the log', () => {
    const known = { voters: ids(1), outgoing: [], learners: [] };
    const history = new ConfigurationHistory(known);
    history.append(index(5), encodeConfiguration(first(1, 2, 3)));
    history.append(index(90), encodeConfiguration(first(1, 2, 3, 4)));
    history.restore(index(60), encodeConfiguration(first(1, 2)));
    assert.deepEqual(history.membership.voters, ids(1, 2));
    assert.equal(history.since, 60);
  });
});

/** The first message of the round that is open. */
const roundOf = ({ messages }: Harness): ReadRound =>
  messages.find((message) => message.kind === 'ReadRound')!;

describe('the members', () => {
  /** Three members, and nodes 4 and 5 that aren't yet. */
  function cluster(featureLevel = 1): Harness {
    const firstConfiguration = encodeConfiguration(first(1, 2, 3));
    const harness = new Harness({ nodes: 5, members: 3, firstConfiguration });
    for (const node of harness.nodes) {
      node.featureLevel = featureLevel;
      harness.start(node.id);
    }
    harness.elect(1);
    return harness;
  }
  const current = (harness: Harness, id = 1) => whole(harness.raft(id).status.configuration!);
  const change = (harness: Harness, next: Configuration, leader = 1) => {
    let outcome: unknown;
    harness.act(leader, (raft) => {
      outcome = raft.changeMembers(next);
    });
    return outcome;
  };
  const membership = (harness: Harness, id: number) => {
    const { voters, outgoing, learners } = harness.raft(id).status.membership;
    return [voters.join(), outgoing.join(), learners.join()].join('|');
  };

  it('include a new one that learns first, and votes once it has caught up', () => {
    const harness = cluster();
    const { id: _, ...four } = memberOf(4);
    change(harness, withLearner(current(harness), four));
    assert.equal(membership(harness, 1), '1,2,3||4');
    harness.isolate(4);
    harness.run(500);
    assert.equal(membership(harness, 1), '1,2,3||4', 'it is not there');
    harness.heal();
    harness.run(500);
    for (const id of [1, 2, 3, 4]) assert.equal(membership(harness, id), '1,2,3,4||');
  });

  it('keep the feature level down with an old build, even without a vote', () => {
    const harness = cluster(7);
    const { id: _, ...four } = memberOf(4);
    harness.isolate(4);
    change(harness, withLearner(current(harness), four));
    for (const id of ids(2, 3)) harness.act(1, (raft) => raft.peerSupports(id, 7));
    for (const level of [6, 7]) {
      harness.act(1, (raft) => raft.peerSupports(nodeId(4), level));
      harness.run(500);
      assert.equal(membership(harness, 1), '1,2,3||4');
      assert.equal(harness.raft(1).status.log.clusterLevel, level);
    }
  });

  it('confirm reads only if they have a vote', () => {
    const harness = cluster();
    const { id: _, ...four } = memberOf(4);
    harness.isolate(4);
    change(harness, withLearner(current(harness), four));
    harness.settle();
    harness.heal();
    const isConfirmed = () => harness.raft(1).status.reads.confirmed > 0;
    harness.act(1, (raft) => raft.beginRead());
    harness.deliver({
      ...roundOf(harness),
      kind: 'ReadRoundResponse',
      from: nodeId(4),
      to: nodeId(1),
    });
    assert.equal(isConfirmed(), false, 'a learner');
    assert.ok(harness.messages.every(({ kind, to }) => kind !== 'ReadRound' || to !== 4));
    harness.settle();
    assert.equal(isConfirmed(), true);
  });

  it('change only with a majority of the old and of the new ones', () => {
    for (const away of [
      [2, 3],
      [4, 5],
    ]) {
      const harness = cluster();
      const members = first(1, 2, 3, 4, 5).members;
      for (const id of away) harness.isolate(id);
      const commitIndex = harness.raft(1).status.commitIndex;
      change(harness, joint({ ...current(harness), members }, ids(1, 4, 5)));
      harness.settle();
      assert.equal(harness.raft(1).status.commitIndex, commitIndex, `without ${away}`);
      harness.heal();
      harness.run(1000);
      const [leader] = harness.leaders();
      assert.equal(membership(harness, leader!), '1,4,5||');
    }
  });

  it('change one after the other', () => {
    const harness = cluster();
    const now = current(harness);
    harness.isolate(1);
    assert.equal(typeof change(harness, withoutMember(now, nodeId(3))), 'number');
    assert.equal(change(harness, withoutMember(now, nodeId(2))), 'changing');
    assert.equal(change(harness, withoutMember(now, nodeId(2)), 2), 'not-leader');
  });

  it('do not change while the leadership is handed over', () => {
    const harness = cluster();
    const now = current(harness);
    harness.isolate(1);
    harness.act(1, (raft) => raft.transferLeadership(harness.nowMs, nodeId(2)));
    assert.equal(change(harness, withoutMember(now, nodeId(3))), 'transferring');
  });

  it('are again those before, if the change is truncated', () => {
    const harness = cluster();
    harness.isolate(1);
    change(harness, withoutMember(current(harness), nodeId(2)));
    assert.equal(membership(harness, 1), '1,3|1,2,3|');
    harness.forgetLeaders();
    harness.until(
      () => harness.leaders().some((id) => id > 1),
      () => harness.run(100),
    );
    harness.heal();
    harness.run(500);
    assert.equal(membership(harness, 1), '1,2,3||');
  });

  it('get another leader when it leaves, and it never campaigns again', () => {
    const harness = cluster();
    change(harness, withoutMember(current(harness), nodeId(1)));
    harness.run(1000);
    const [leader, ...others] = harness.leaders();
    assert.ok(leader === 2 || leader === 3);
    assert.deepEqual(others, []);
    const term = harness.raft(leader).status.currentTerm;
    harness.run(3000);
    assert.equal(harness.raft(leader).status.currentTerm, term, 'it disturbs nobody');
  });

  it('keep one that has left as a candidate while they may need it', () => {
    const harness = Harness.started({
      nodes: 2,
      firstConfiguration: encodeConfiguration(first(1, 2)),
    });
    harness.elect(1);
    change(harness, withoutMember(current(harness), nodeId(1)));
    // The leader appends the second configuration, and nobody hears of it.
    harness.deliverAll();
    for (const id of [1, 2]) harness.persist(id);
    harness.isolate(1);
    harness.settle();
    harness.crash(1);
    harness.heal();
    harness.start(1);
    harness.run(3000);
    assert.deepEqual(harness.leaders(), [2]);
    assert.equal(membership(harness, 2), '2||');
  });
});
