import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { runSeed } from '../../src/sim/run.ts';
import { amount, slow } from '../amount.ts';

prepareForRuns();

// Seeds that once failed, some because a judge was wrong, in their smaller form. liveness.test.ts
// has more.
// Those of many nodes take most of the time.
const NODES_MAX = amount('DKVS_SIM_NODES', 3, 7);
const pinned = [
  {
    what: 'D1: a snapshot replaces a log that ends at the same index, with another term',
    seed: 10_003_937,
    smaller: { nodes: 7, onlyFaults: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16] },
  },
  {
    what: 'D2: power fails when a snapshot has replaced entries in memory, but not yet on disk',
    seed: 10_004_466,
    smaller: { nodes: 5, onlyFaults: [0, 2, 5, 6, 9, 10, 11, 15] },
  },
  {
    what: 'L8: a leader appends but can’t commit, so no snapshot is due',
    seed: 10_003_204,
    smaller: { seconds: 44, nodes: 2, onlyFaults: [6] },
  },
  {
    what: 'L2: a node stops, its disk fails during the last writes, and the process never ends',
    seed: 10_013_301,
    smaller: { nodes: 1, onlyFaults: [26, 27, 34, 36, 38, 39] },
  },
  {
    what: 'D3: a disk fails between the decision to truncate a log and its record on disk',
    seed: 11_003_810,
    smaller: { nodes: 3, onlyFaults: [0, 2, 3, 4] },
  },
  {
    what: 'L11: there are four suspects, and two of them are asked for the reason',
    seed: 11_016_043,
    smaller: { nodes: 5, onlyFaults: [19, 20, 21, 23, 26, 31, 32, 34, 38, 39] },
  },
  {
    what: 'S6: a leader of term 1 counts its votes after term 2 has committed',
    seed: 13_001_148,
    smaller: { nodes: 3, onlyFaults: [0] },
  },
  {
    what: 'L10: a leader’s disk hangs while it stops',
    seed: 12_002_827,
    smaller: { nodes: 1, onlyFaults: [20, 27, 28, 30] },
  },
  {
    what: 'L8: a leader accepts commands while it replays its log',
    seed: 12_005_967,
    smaller: { seconds: 30, nodes: 1, onlyFaults: [3, 4, 5] },
  },
  {
    what: 'L8: a node keeps uncommitted entries of several leaders',
    seed: 80_661,
    smaller: { nodes: 7, onlyFaults: [5, 6, 23, 24, 30, 31] },
  },
  {
    what: 'LIN: a DEL without a reply is confused with a later identical one',
    seed: 10_013_709,
    smaller: { nodes: 4, onlyFaults: [0, 3, 4, 6, 12, 14, 15] },
  },
];

describe('seeds that once failed', () => {
  for (const { what, seed, smaller } of pinned.filter(
    ({ smaller }) => smaller.nodes <= NODES_MAX,
  )) {
    test(`seed ${seed}: ${what}`, { skip: slow }, () => {
      assert.equal(runSeed({ ...defaultSettings, seed, ...smaller }).failure, null);
    });
  }
});
