import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Prng } from '../../../src/base/prng.ts';
import type { CoreNode } from '../../../src/sim/core/core-node.ts';
import { describeBounds } from '../../../src/sim/explore/bounds.ts';
import { Checkpoints } from '../../../src/sim/explore/checkpoint.ts';
import { Fingerprints } from '../../../src/sim/explore/fingerprint.ts';
import { PROFILES } from '../../../src/sim/explore/profiles.ts';
import { explore, open, openingOf } from '../../../src/sim/explore/search.ts';
import { StateSpace } from '../../../src/sim/explore/state-space.ts';
import { replayInputs } from '../../../src/sim/explore/trace.ts';
import { NONE, Visited } from '../../../src/sim/explore/visited.ts';
import { amount, slow } from '../../amount.ts';
import { page } from '../../structure/documents.ts';

const size = amount('DKVS_EXPLORE_DEEP', 0, 0, 1) === 1 ? 'deep' : 'usual';

/** What a profile is for. Bounds that are too narrow would find nothing, and prove nothing. */
const MUST_HAPPEN: Record<string, readonly string[]> = {
  votes: ['persist', 'append'],
  'figure-8': ['truncate', 'commit'],
  logs: ['truncate', 'commit'],
  terms: ['truncate', 'commit'],
  disks: ['persist', 'truncate', 'commit'],
  'pre-votes': ['PreVoteResponse', 'commit'],
  transfers: ['TimeoutNow', 'leader'],
  reads: ['ReadRoundResponse', 'ReadIndexResponse', 'commit'],
  'follower-reads': ['ReadIndexResponse', 'commit'],
  restarts: ['ReadRoundResponse', 'commit'],
  members: ['truncate', 'commit'],
  snapshots: ['compact', 'InstallSnapshotResponse'],
  installs: ['persist', 'InstallSnapshotResponse', 'commit'],
  suspects: ['reinstated'],
  five: ['truncate', 'commit'],
  'five-members': ['truncate', 'commit'],
  'five-reads': ['ReadIndex', 'ReadRound'],
};

describe('every order of events', { skip: slow }, () => {
  for (const [name, { [size]: bounds }] of Object.entries(PROFILES)) {
    it(`keeps the invariants in the profile ${name}`, async () => {
      // A search blocks the process, so the runner first gets the last result.
      await setImmediate();
      const { happened, isComplete, trace } = explore(bounds);
      assert.ok(trace === null, trace?.text);
      assert.ok(
        isComplete,
        'too many states: after a new field, see src/sim/explore/fingerprint.ts',
      );
      const steps = Object.keys(bounds.steps).map((step) => step.split(' ')[0]!);
      for (const what of [...MUST_HAPPEN[name]!, ...steps]) assert.ok(happened.has(what), what);
    });
  }
});

describe('the search', () => {
  it('is not complete if it gives up', { skip: slow }, () => {
    const { isComplete, trace } = explore(PROFILES['votes']!.usual, { statesMax: 10 });
    assert.deepEqual({ isComplete, trace }, { isComplete: false, trace: null });
  });

  // This fails if an ignored field matters on these walks, or a checkpoint misses something.
  it('reaches the same states as fresh cores do, on random walks', { skip: slow }, () => {
    const random = new Prng(1);
    const fingerprints = new Fingerprints();
    for (const [name, { deep }] of Object.entries(PROFILES)) {
      const space = open(deep);
      assert.ok(space instanceof StateSpace);
      for (let walk = 0; walk < (size === 'deep' ? 100 : 10); walk++) {
        let state = space.first();
        const moves: number[] = [];
        for (let tries = 0; tries < 200; tries++) {
          const choices = space.movesOf(state);
          const move = choices[random.below(choices.length)]!;
          const next = space.after(state, move);
          if (next !== null) moves.push(move);
          state = next ?? state;
        }
        const { script, text } = replayInputs(openingOf(deep), space.pathOf(moves))!;
        assert.doesNotMatch(text, /^(violation|never sent|not possible)/m);
        for (const [at, node] of script.model.cluster.nodes.entries()) {
          const { checkpoint } = space.transitions.states[state.key[at]!]!;
          new Checkpoints().restore(checkpoint);
          const searched = fingerprints.ofNode(checkpoint[0]!.object as CoreNode);
          assert.ok(searched === fingerprints.ofNode(node), `${name}, ${node.name}:\n${text}`);
        }
      }
    }
  });

  it('skips a state only if a known one has the same key and all its messages', () => {
    const random = new Prng(2);
    const visited = new Visited(1);
    const known: { key: number[]; messages: number[] }[] = [];
    for (let i = 0; i < 500; i++) {
      const key = [random.below(20)];
      const messages = [0, 1, 2, 3, 4, 5].filter(() => random.chance(0.4));
      const isCovered = known.some(
        (one) => one.key[0] === key[0] && messages.every((id) => one.messages.includes(id)),
      );
      if (!isCovered) known.push({ key, messages });
      visited.add({ key, messages, history: 0 }, i === 0 ? NONE : visited.first, i);
      assert.equal(visited.count, known.length);
    }
    const queued = [];
    for (let at: number = visited.first; at !== NONE; at = visited.after(at))
      queued.push(visited.stateAt(at));
    for (const { key, messages } of known) {
      assert.ok(
        queued.some(
          (one) => one.key[0] === key[0] && messages.every((id) => one.messages.includes(id)),
        ),
      );
    }
  });

  it('has the bounds that the manual states', () => {
    const { text } = page('docs/internals/exhaustive-search.md');
    const rows = Object.entries(PROFILES).map(([name, { usual, deep }]) => {
      const same = describeBounds(usual).split('; ');
      const wider = describeBounds(deep)
        .split('; ')
        .filter((part) => !same.includes(part));
      return `| \`${name}\` | ${same.join('; ')} | ${wider.join('; ')} |\n`;
    });
    assert.ok(text.includes(`--- |\n${rows.join('')}\n`), `the table must be:\n${rows.join('')}`);
  });
});
