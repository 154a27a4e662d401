import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index, type NodeId, nodeId } from '../../src/base/log/ids.ts';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
} from '../../src/raft/configuration.ts';
import {
  finished,
  withAddress,
  withLearner,
  withoutMember,
  withVote,
} from '../../src/raft/configuration-change.ts';
import { ConfigurationHistory, membershipOf } from '../../src/raft/membership.ts';
import type { Progress } from '../../src/raft/progress.ts';
import { acknowledgement } from './say.ts';
import { configurationOf, Solo } from './solo.ts';

const ids = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
const newcomer = { name: 'new', host: 'new', port: 1, peerPort: 2 };
const recoded = (one: Configuration) => decodeConfiguration(encodeConfiguration(one));

/** As the first release has it. */
function withoutRoles(count: number): Configuration {
  const { clusterId, members } = configurationOf(ids(count));
  return { clusterId, members };
}

describe('an encoded configuration', () => {
  test('keeps its learners, and the highest id ever given', () => {
    const { voters, lastId } = recoded(configurationOf([1, 2], [3]))!;
    assert.deepEqual([voters, lastId], [[1, 2], 3]);
    const shrunk = recoded({ ...withoutRoles(2), lastId: nodeId(9) })!;
    assert.deepEqual([shrunk.voters, shrunk.lastId], [[1, 2], 9]);
  });

  test('has 1 to 7 voters, and at most 14 members', () => {
    assert.deepEqual(
      [0, 1, 7, 8].map((count) => recoded(withoutRoles(count)) !== null),
      [false, true, true, false],
    );
    const isValid = (voters: number, members: number) =>
      recoded(configurationOf(ids(voters), ids(members).slice(voters))) !== null;
    assert.deepEqual(
      [isValid(0, 1), isValid(7, 14), isValid(7, 15), isValid(8, 8)],
      [false, true, false, false],
    );
  });

  test('is rejected if it is too short, too long or of an unknown version', () => {
    const bytes = encodeConfiguration(withoutRoles(3));
    for (const bad of [bytes.subarray(0, -2), Uint8Array.of(...bytes, 0), bytes.with(0, 3)]) {
      assert.equal(decodeConfiguration(bad), null);
    }
  });

  test('may be overwritten once it is decoded', () => {
    const bytes = encodeConfiguration(withoutRoles(1));
    const decoded = decodeConfiguration(bytes);
    bytes.fill(9);
    assert.deepEqual(decoded, withoutRoles(1));
  });
});

describe('a change of one member leaves the others as they are:', () => {
  /** Learner 4 is to replace 1, and learner 5 is to replace 2. */
  const replacing = () =>
    withLearner(withLearner(withoutRoles(3), newcomer, nodeId(1)), newcomer, nodeId(2));
  const shown = ({ members, voters, replacements }: Configuration) =>
    `members ${members.map(({ id }) => id)} voters ${voters} replacing ${[...replacements!].join(' ')}`;

  test('a learner that leaves', () => {
    assert.equal(
      shown(withoutMember(replacing(), nodeId(4))),
      'members 1,2,3,5 voters 1,2,3 replacing 5,2',
    );
  });

  test('a learner that gets its vote', () => {
    const next = finished(withVote(replacing(), nodeId(5)));
    assert.equal(shown(next), 'members 1,3,4,5 voters 1,3,5 replacing 4,1');
    assert.deepEqual(withVote(next, nodeId(4)).voters, [3, 4, 5]);
  });

  test('a member that moves', () => {
    const { members } = withAddress(withoutRoles(3), { ...newcomer, id: nodeId(2) });
    assert.deepEqual(
      members.map(({ host }) => host),
      ['n1', 'new', 'n3'],
    );
  });
});

test('the history of configurations tells which one was in force at each index', () => {
  const first = membershipOf(withoutRoles(7));
  const history = new ConfigurationHistory(first);
  assert.deepEqual([history.previous, history.configurationBefore], [first, null]);
  for (const count of ids(3))
    history.append(index(10 * count), encodeConfiguration(withoutRoles(count)));
  const sizeAt = (at: number) => decodeConfiguration(history.payloadAt(index(at)))?.members.length;
  assert.deepEqual([9, 10, 19, 20].map(sizeAt), [undefined, 1, 1, 2]);
  assert.deepEqual(
    [19, 20].map((at) => history.countAfter(index(at))),
    [2, 1],
  );
  assert.deepEqual(
    [history.previous.voters, history.configurationBefore],
    [[1, 2], withoutRoles(2)],
  );
});

const leading = (first: Configuration) =>
  Solo.leader({ firstConfiguration: encodeConfiguration(first) });

describe('a learner', () => {
  function isPromoted(node: Solo): boolean {
    node.timeout();
    return node.raft.status.membership.learners.length === 0;
  }

  const obstacles: Record<string, Partial<Progress>> = {
    'is a suspect': { standing: 'suspect', wholeIndex: index(2) },
    'has not answered for an election timeout': { lastAnswerMs: 50 },
    'is being probed': { state: 'probe' },
    'is catching up': { isCatchingUp: true },
    'has acknowledged nothing': { matchIndex: index(0) },
  };
  for (const [what, fields] of Object.entries(obstacles)) {
    test(`gets no vote while it ${what}`, () => {
      const node = leading(configurationOf([1, 2, 3], [4]));
      Object.assign(node.progress(4), fields);
      assert.equal(isPromoted(node), false);
      node.acknowledge(4);
      assert.equal(isPromoted(node), true);
    });
  }

  test('may lack 1000 committed entries when it gets its vote', () => {
    const node = leading(configurationOf([1, 2, 3], [4]));
    node.propose(...Array(1001).fill(30));
    node.acknowledge(2, 3);
    assert.equal(isPromoted(node), false);
    node.hear(acknowledgement(4, 1, 1, 3));
    assert.equal(isPromoted(node), true);
  });

  test('joins seven voters only if it replaces one of them', () => {
    const replaces = (id: NodeId | null) =>
      isPromoted(leading(withLearner(withoutRoles(7), newcomer, id)));
    assert.deepEqual([null, nodeId(7), nodeId(99)].map(replaces), [false, true, false]);
  });

  test('gets neither the leadership, nor a vote during a transfer', () => {
    const node = leading(configurationOf([1, 2, 3], [4]));
    assert.deepEqual(
      [4, 2].map((to) => node.raft.transferLeadership(node.nowMs, nodeId(to))),
      [false, true],
    );
    assert.equal(isPromoted(node), false);
  });
});

test('only a leader that has committed an entry of its term changes the members', () => {
  const nodes = [Solo.follower(), new Solo().elect(), Solo.leader()];
  assert.deepEqual(
    nodes.map(({ raft }) => raft.changeRefusal),
    ['not-leader', 'starting', null],
  );
});

test('§6: a change ends when the joint configuration is committed, not an entry before it', () => {
  const node = leading(withoutRoles(3));
  const { raft } = node;
  node.propose(50);
  node.turn(() => raft.changeMembers(withoutMember(withoutRoles(3), nodeId(3))));
  node.sync();
  node.hear(acknowledgement(2, 1, 1, 3));
  assert.deepEqual([raft.status.commitIndex, raft.status.membership.outgoing], [3, [1, 2, 3]]);
  node.acknowledge(2);
  assert.deepEqual([raft.status.membership.outgoing, raft.changeRefusal], [[], 'changing']);
});

test('a leader that leaves hands over once that is committed, and begins no other change', () => {
  const node = leading(withoutRoles(3));
  node.turn((raft) => raft.changeMembers(withoutMember(withoutRoles(3), nodeId(1))));
  node.timeout();
  node.acknowledge(2, 3);
  assert.equal(node.raft.changeRefusal, 'changing');
  assert.ok(node.timeout().includes('2 TimeoutNow term=1'));
});
