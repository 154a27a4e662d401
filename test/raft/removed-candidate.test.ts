import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { index, nodeId, term } from '../../src/base/log/ids.ts';
import { encodeConfiguration } from '../../src/raft/configuration.ts';
import { finished, joint, whole } from '../../src/raft/configuration-change.ts';
import { memberOf } from '../../src/sim/core/membership-changes.ts';
import { Harness, imageOf } from './harness.ts';
import { snapshotOf } from './solo.ts';

const first = {
  clusterId: new Uint8Array(16).fill(7),
  members: [1, 2, 3].map(nodeId).map(memberOf),
};
const others = [1, 2].map(nodeId);
const both = joint(whole(first), others);
const payloads = [first, both, finished(both)].map((one) => encodeConfiguration(one));

for (const role of ['precandidate', 'candidate']) {
  test(`a ${role} steps down when a snapshot commits its removal`, () => {
    const harness = new Harness({ nodes: 3 });
    const entries = payloads.map((payload, at) =>
      sealEntry(unsealedRecord(payload), EntryType.Configuration, term(1), index(at + 1)),
    );
    for (const node of harness.nodes)
      node.image = { ...imageOf([], 1), commitIndex: index(2), entries };
    harness.start(3);
    const raft = harness.raft(3);
    let nowMs = 0;
    for (let i = 0; i < 6 && raft.status.role === 'follower'; i++) {
      nowMs = raft.nextTickMs;
      raft.tick(nowMs);
    }
    for (const from of role === 'candidate' ? others : [])
      raft.step(nowMs, {
        kind: 'PreVoteResponse',
        from,
        to: nodeId(3),
        term: term(2),
        voteGranted: true,
      });
    assert.equal(raft.status.role, role);
    assert.equal(raft.snapshotReceived(nowMs, snapshotOf(3), payloads[2]!), 'dropped');
    assert.equal(raft.status.role, 'follower');
  });
}
