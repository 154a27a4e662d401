import { incarnation, index, nodeId, term } from '../../src/base/log/ids.ts';
import { type Introduction, PROTOCOL_VERSION } from '../../src/protocol/peer/frames.ts';
import type { AppendEntries } from '../../src/raft/messages.ts';

/** A plausible introduction of n1 to n2. */
export const introduction: Introduction = {
  protocolVersion: PROTOCOL_VERSION,
  fromNode: nodeId(1),
  toNode: nodeId(2),
  incarnation: incarnation(3),
  membersCrc: 7,
  admitted: true,
  clusterId: new Uint8Array(16).fill(3),
  directoryId: new Uint8Array(16).fill(4),
  startHistory: new Uint8Array(24).fill(5),
  fromName: 'n1',
  toName: 'n2',
  featureLevel: 1,
  place: { host: 'n1.example', port: 7001, peerPort: 17_001 },
  claimsReceiver: false,
};

/** A message that would depose every leader if a node accepted it from an unauthenticated peer. */
export const coup: AppendEntries = {
  kind: 'AppendEntries',
  from: nodeId(1),
  to: nodeId(2),
  term: term(2 ** 53 - 1),
  prevLogIndex: index(0),
  prevLogTerm: term(0),
  leaderCommit: index(0),
  entries: [],
};
