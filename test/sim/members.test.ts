import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../src/base/log/feature-level.ts';
import { index, nodeId, term } from '../../src/base/log/ids.ts';
import { encodeConfiguration } from '../../src/raft/configuration.ts';
import { withLearner } from '../../src/raft/configuration-change.ts';
import type { TraceEvent } from '../../src/raft/trace.ts';
import { Fleet, type FleetWorld } from '../../src/sim/members/fleet.ts';
import { Roster } from '../../src/sim/members/roster.ts';
import type { SimNode } from '../../src/sim/observer.ts';

test('a machine that joins has a build for the cluster, also while all nodes are down', () => {
  const joined: number[] = [];
  const raised = unsealedRecord(encodeFeatureLevel(7));
  const entry = sealEntry(raised, EntryType.FeatureLevel, term(1), index(1));
  const member = { id: nodeId(1), name: 'n1', host: 'n1', port: 1, peerPort: 2 };
  const server = {
    id: 1,
    raftState: null,
    joins: (_: Uint8Array, level: number) => joined.push(level),
  };
  const world = { servers: [server], addresses: [], restartLater: () => {} };
  const fleet = new Fleet(world as unknown as FleetWorld);
  const node = { raftState: { log: { entryAt: () => entry } } } as unknown as SimNode;
  fleet.traced(node, { kind: 'append', from: index(1), to: index(1) } as TraceEvent);
  fleet.join(nodeId(1), encodeConfiguration({ clusterId: new Uint8Array(16), members: [member] }));
  assert.deepEqual(joined, [7]);
});

test('a configuration that was overwritten is not committed once a snapshot covers its index', () => {
  const member = { id: nodeId(1), name: 'n1', host: 'n1', port: 1, peerPort: 2 };
  const first = { clusterId: new Uint8Array(16), members: [member] };
  const roster = new Roster([member.id]);
  roster.appended(5, 1, encodeConfiguration(withLearner(first, { ...member, name: 'n2' })));
  roster.committedUpTo(6, () => false);
  // A log says of every entry before its start that it matches.
  roster.committedUpTo(9, () => true);
  assert.equal(roster.has(nodeId(2)), false);
});
