import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Duty, type ServingNode, whyCantServe } from '../../../src/service/unserved/causes.ts';

const [n1, n2, n3] = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const heard = (id: number, lastHeardMs: number | null) => ({ id, lastHeardMs });

const leader = {
  self: n1,
  voters: [n1, n2, n3],
  suspects: [],
  suspect: false,
  phase: 'running',
  role: 'leader',
  leader: n1,
  term: 7,
  storageSpace: 'ok',
  missingFile: null,
  reachableMembers: null,
  followers: [heard(2, 30), heard(3, null)],
};

function why(duty: Duty, view: object) {
  const node = {
    view,
    router: { forwarder: { whyUnusable: null, isStarting: false } },
  } as ServingNode;
  return whyCantServe(node, duty)?.text.concat('.') ?? null;
}

const cases: readonly (readonly [string, object, string | null])[] = [
  ['leads with a majority', {}, null],
  [
    'leads without a majority',
    { followers: [heard(2, 5000), heard(3, null)] },
    'n1 leads, but reaches 1 of 3 members, 2 needed.',
  ],
  ['leads with a full disk', { storageSpace: 'full' }, 'The disk of n1 is full.'],
  ['follows a leader', { role: 'follower', leader: n2, followers: [] }, null],
  [
    'knows no leader',
    { role: 'candidate', leader: null, followers: [], reachableMembers: 1 },
    'n1 knows of no leader in term 7 and reaches 1 of 3 members, 2 needed.',
  ],
  [
    'has lost its log',
    { role: 'follower', leader: null, missingFile: 'wal-1' },
    'n1 knows of no leader in term 7; wal-1 is no longer in the data directory of n1.',
  ],
  ['is new', { phase: 'joining' }, 'n1 is new and waits for the other members.'],
  ['stops', { phase: 'stopping' }, 'n1 is stopping.'],
];

describe('whether a client of a node can write, if the node', () => {
  for (const [name, changes, reason] of cases) {
    it(name, () => {
      assert.equal(why('writes', { ...leader, ...changes }), reason);
    });
  }
});

describe('whether a rolling update can go on, if the node', () => {
  const follower = { ...leader, role: 'follower', leader: n2, followers: [], isCurrent: true };
  for (const [name, changes, reason] of [
    ['has the data and a vote', {}, null],
    ['is a learner', { voters: [n2, n3] }, 'n1 has no vote until it has the data.'],
    ['is a suspect', { suspect: true }, 'n1 has no vote until the leader has repaired its log.'],
    ['has a full disk', { storageSpace: 'full' }, 'The disk of n1 is full.'],
    ['lags', { isCurrent: false }, 'n1 is catching up.'],
  ] as const) {
    it(name, () => {
      const view = { ...follower, ...changes };
      assert.equal(why('writes', view), null);
      assert.equal(why('votes', view), reason);
    });
  }
});
