import { ANY, type Bounds } from './bounds.ts';

// One search of everything would never end, so each profile allows only what one part of Raft needs.
// Where nodes are interchangeable, only one of them is a candidate. A table lists these bounds
// (test/sim/explore/bounds.md), and a test compares them.

export interface Profile {
  /** For CI, which demands a complete search. */
  readonly usual: Bounds;
  /** For a release. The search may reach its limit of states first. */
  readonly deep: Bounds;
}

const ALL = [1, 2, 3];
/** Node 1 leads term 1, and all nodes have its no-op. */
const LED = ['campaign 1', 'settle'];
/** Node 3 lacks a committed entry. */
const ONE_BEHIND = [...LED, 'propose 1', 'settle without=(3)'];

/** @param deeper what differs from the usual bounds; its steps and candidates are added to those */
function profile(bounds: Partial<Bounds>, deeper: Partial<Bounds>): Profile {
  const usual = { model: 'nodes=3', opening: LED, candidates: {}, steps: {}, ...bounds };
  const candidates = { ...usual.candidates, ...deeper.candidates };
  return {
    usual,
    deep: { ...usual, ...deeper, candidates, steps: { ...usual.steps, ...deeper.steps } },
  };
}

export const PROFILES: Readonly<Record<string, Profile>> = {
  votes: profile(
    {
      model: 'nodes=3 slow=(1,2,3)',
      opening: [],
      candidates: { 1: ALL },
      steps: { campaign: ANY, restart: 2 },
      lost: 'AppendEntries',
    },
    { candidates: { 2: [1] } },
  ),
  // It is lenient and comes early, so that a missing commit rule shows as the paper's lost entry.
  'figure-8': profile(
    {
      model: 'nodes=3 batch=1 lenient',
      opening: [...LED, 'propose 1', 'settle without=(2,3)', 'restart 1'],
      candidates: { 2: [3], 3: [1], 4: [3] },
      steps: { campaign: ANY },
    },
    { candidates: { 3: ALL, 4: ALL } },
  ),
  logs: profile(
    { candidates: { 2: [1, 2] }, steps: { campaign: ANY, propose: 1, heartbeat: 1 } },
    { steps: { 'reconnect 2 to=1': 1 } },
  ),
  terms: profile(
    { opening: [...LED, 'propose 1'], candidates: { 2: [2], 3: ALL }, steps: { campaign: ANY } },
    { candidates: { 2: [1, 2] }, steps: { resign: 1, 'restart 3': 1 } },
  ),
  disks: profile(
    {
      model: 'nodes=3 slow=(1,2)',
      candidates: { 2: [3] },
      steps: { campaign: ANY, 'propose 1': 1, restart: 1 },
    },
    { model: 'nodes=3 slow=(1,2,3)', steps: { 'propose 1': 2 } },
  ),
  'pre-votes': profile(
    { candidates: { 2: ALL }, steps: { timeout: 3, resign: 1 } },
    { candidates: { 3: [1] }, steps: { 'propose 1': 1 } },
  ),
  transfers: profile(
    {
      candidates: { 2: ALL },
      steps: { 'transfer 1 to=2': 1, 'transfer 1 to=3': 1, abandon: ANY, propose: 1 },
    },
    { steps: { restart: 1, timeout: 1 } },
  ),
  reads: profile(
    { candidates: { 2: [2] }, steps: { campaign: ANY, get: 2, hurry: ANY } },
    { steps: { propose: 1 } },
  ),
  'follower-reads': profile(
    { steps: { 'get 2': 2, hurry: ANY, propose: 1, 'restart 2': 1, heartbeat: ANY } },
    { steps: { 'get 2': 3, 'get 1': 1 } },
  ),
  restarts: profile(
    {
      opening: [...LED, 'get 1', 'restart 1'],
      candidates: { 2: [1], 3: [2] },
      steps: { campaign: ANY, 'get 1': 1, 'timeout 1': 1 },
    },
    { opening: LED, steps: { 'get 1': 2, 'restart 1': 1 } },
  ),
  members: profile(
    {
      model: 'nodes=3 members=2',
      candidates: { 2: ALL },
      steps: { campaign: ANY, 'change voters=(1,3)': 1, 'change 1 voters=(3)': 1 },
    },
    { steps: { 'heartbeat 1': 1 } },
  ),
  // Node 4 is nominated with or without the entry that gives it a vote.
  nominees: profile(
    {
      model: 'nodes=4 members=3 batch=1',
      opening: [...LED, 'change 1 voters=(1,2,4)'],
      candidates: { 2: [4] },
      steps: { 'nominate 1 to=4': 1 },
    },
    { steps: { 'restart 4': 1 } },
  ),
  snapshots: profile(
    {
      opening: [...LED, 'propose 1'],
      candidates: { 2: [2] },
      steps: { campaign: ANY, snapshot: 1, 'reconnect 1 to=3': 1 },
    },
    { steps: { snapshot: 3 } },
  ),
  // Node 1 has a longer log of an earlier term, and gets a snapshot that conflicts with it.
  installs: profile(
    {
      model: 'nodes=3 slow=(1)',
      opening: [
        ...LED,
        'propose 1',
        'propose 1',
        'settle without=(2,3)',
        'campaign 2',
        'settle without=(1)',
        'snapshot 2',
        'reconnect 2 to=1',
      ],
      steps: { 'propose 2': 1, 'snapshot 1': 1, 'heartbeat 2': 1 },
    },
    { steps: { 'restart 1': 1, 'snapshot 2': 1 } },
  ),
  suspects: profile(
    {
      opening: ONE_BEHIND,
      candidates: { 2: [1, 3] },
      steps: { campaign: ANY, 'corrupt 2 keep=1': 1, 'propose 1': 1 },
    },
    { steps: { 'heartbeat 1': 1 } },
  ),
  // In the next four, `timeout` makes pre-candidates, which `campaign` skips, while messages are in
  // flight.
  'late-transfers': profile(
    { candidates: { 2: [2] }, steps: { 'transfer 1 to=2': 1, 'timeout 2': 1 } },
    { steps: { propose: 1, 'timeout 3': 1 } },
  ),
  'late-reads': profile(
    { steps: { 'get 1,2': 1, resign: 1, 'timeout 1,2': 1, propose: 1 } },
    { candidates: { 2: [2] } },
  ),
  'late-snapshots': profile(
    {
      opening: [...ONE_BEHIND, 'snapshot 1', 'reconnect 1 to=3'],
      candidates: { 2: [1] },
      steps: { resign: 1, 'timeout 1,3': 1 },
    },
    { steps: { 'timeout 1,3': 2 } },
  ),
  'late-suspects': profile(
    {
      opening: [...LED, 'corrupt 2 keep=0'],
      candidates: { 2: [3] },
      steps: { 'heartbeat 1': 1, 'timeout 2,3': 1 },
    },
    { steps: { 'timeout 2,3': 2 } },
  ),
  // Node 3 is a candidate in the term that node 1 has won.
  rivals: profile(
    {
      opening: [...LED, 'campaign 1', 'settle without=(3)', 'campaign 3', 'snapshot 1'],
      steps: { 'reconnect 1 to=3': 1, 'get 1': 1 },
    },
    { steps: { propose: 1 } },
  ),
  five: profile(
    {
      model: 'nodes=5',
      opening: [...LED, 'propose 1'],
      candidates: { 2: [5] },
      steps: { campaign: ANY },
    },
    { candidates: { 2: [4, 5] } },
  ),
  // Among five, a candidate can get a vote and still fail. Its next election must not count that vote.
  'five-votes': profile(
    {
      model: 'nodes=5',
      opening: ['campaign 1'],
      candidates: { 2: [1] },
      steps: { 'timeout 1': 2 },
      lost: 'AppendEntries',
    },
    { candidates: { 2: [1, 2] }, steps: { 'campaign 2': 1 } },
  ),
  'five-members': profile(
    {
      model: 'nodes=5 members=3',
      candidates: { 2: [2] },
      steps: { campaign: ANY, 'change 1 voters=(1,4,5)': 1 },
    },
    { steps: { 'restart 2': 1 } },
  ),
  // Among five, a leader and one follower are not a majority, so the follower's read needs a round.
  'five-reads': profile(
    {
      model: 'nodes=5',
      opening: [
        ...LED,
        'get 1',
        'receive 1->3 ReadRound term=1 round=1',
        'receive 1->4 ReadRound term=1 round=1',
        'campaign 5',
        'settle without=(1,2) keep',
      ],
      steps: { 'get 1,2': 2, hurry: ANY },
    },
    { steps: { 'get 3': 1, 'restart 2': 1 } },
  ),
};
