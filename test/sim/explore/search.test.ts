import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import type { CoreNode } from '../../../src/sim/core/core-node.ts';
import { describeBounds, lineOf } from '../../../src/sim/explore/bounds.ts';
import { Checkpoints } from '../../../src/sim/explore/checkpoint.ts';
import { Fingerprints } from '../../../src/sim/explore/fingerprint.ts';
import { type Pair, reportPairs } from '../../../src/sim/explore/pairs.ts';
import { PROFILES } from '../../../src/sim/explore/profiles.ts';
import { explore, open, openingOf } from '../../../src/sim/explore/search.ts';
import { StateSpace } from '../../../src/sim/explore/state-space.ts';
import { replayInputs } from '../../../src/sim/explore/trace.ts';
import { NONE, Visited } from '../../../src/sim/explore/visited.ts';
import { slow } from '../../amount.ts';
import { firstSeed } from '../../seeds.ts';
import { page } from '../../structure/documents.ts';

/**
 * What a profile is for, as parts of lines of a transcript that must occur after its opening. Bounds
 * that are too narrow would find nothing, and prove nothing.
 */
const MUST_HAPPEN: Record<string, readonly string[]> = {
  votes: ['persist', 'RequestVoteResponse term=1 refused'],
  // A majority has the old entry in term 3, and loses it in term 4.
  'figure-8': ['2->1 AppendEntriesResponse term=3 match=2', '2 cuts from 2', '3 commits up to 3'],
  logs: ['cuts from 2', 'AppendEntriesResponse term=2 refused=2', '2 commits up to 3'],
  terms: ['1 cuts from 2', '2 cuts from 2', '3 commits up to 4'],
  disks: ['persist 1', 'persist 2', '1 cuts from 2', '3 commits up to 3'],
  'pre-votes': ['PreVoteResponse term=1 refused', 'won the pre-vote'],
  transfers: ['2 becomes leader in term 2', '3 becomes leader in term 2'],
  reads: [
    'ReadRoundResponse term=1 round=2',
    'ReadRoundResponse term=2',
    'ReadIndexResponse term=2',
  ],
  'follower-reads': ['life=1 round=2 index=2', 'life=2 round=1 index=2'],
  restarts: ['ReadRoundResponse term=1 round=1', 'ReadRound term=2 round=1', '2 commits up to 3'],
  // Entry 3 is the joint configuration, and 4 the final one. Only `five-members` can lose one of them.
  members: ['1 commits up to 4', '1 commits up to 6', '3 becomes leader'],
  nominees: ['1->4 TimeoutNow', '4 commits up to 5'],
  snapshots: ['3 resets its log to 2/1', 'InstallSnapshot term=2'],
  installs: ['persist 1', '1 resets its log to 2/2', '1 appends 3..3'],
  suspects: ['2 is reinstated in term 1', '2 is reinstated in term 2'],
  'late-transfers': ['TimeoutNow', 'PreVote term=2'],
  'late-reads': ['ReadIndexResponse term=1', 'PreVote term=2'],
  'late-snapshots': ['3 resets its log to 2/1', 'PreVote term=2'],
  'late-suspects': ['2 is reinstated in term 1', 'PreVote term=2'],
  rivals: ['3 resets its log to 2/2', '1->3 ReadRound term=2'],
  five: ['1 commits up to 2', 'cuts from 2', '5 commits up to 3'],
  'five-votes': ['2->1 RequestVoteResponse term=1', 'won the pre-vote', 'leader in term 1'],
  'five-members': ['cuts from 3', '1 commits up to 4', '2 commits up to 4'],
  'five-reads': ['2->1 ReadIndex term=1', 'ReadRound term=1 round=2'],
};

// `npm run search` explores the deep bounds.
describe('every order of events', { skip: slow }, () => {
  const reached = new Map<string, ReadonlySet<Pair>>();

  for (const [name, { usual: bounds }] of Object.entries(PROFILES)) {
    it(`keeps the invariants in the profile ${name}`, () => {
      const { happened, isComplete, pairs, trace } = explore(bounds);
      reached.set(name, pairs);
      assert.ok(trace === null, trace?.text);
      assert.ok(
        isComplete,
        'too many states: after a new field, see src/sim/explore/fingerprint.ts',
      );
      const lines = [...happened].join('\n');
      const occurs = (text: string | null) => text !== null && lines.includes(text);
      const leaders = Object.keys(bounds.candidates).map(
        (term) => `becomes leader in term ${term}`,
      );
      const missing = [...MUST_HAPPEN[name]!, ...leaders].filter((text) => !occurs(text));
      const unused = Object.keys(bounds.steps).filter(
        (step) => ![1, 2, 3, 4, 5].some((id) => occurs(lineOf(step, id))),
      );
      assert.deepEqual([...missing, ...unused], []);
    });
  }

  it('brings each message to each role, or the table says why not', () => {
    const pairs = Object.entries(PROFILES).flatMap(([name, { usual }]) => [
      ...(reached.get(name) ?? explore(usual).pairs),
    ]);
    assert.deepEqual(reportPairs(new Set(pairs)).faults, []);
  });
});

describe('the search', () => {
  it('reports a pair of role and message that is missing, or listed without need', () => {
    const { faults, lines } = reportPairs(new Set(['follower ReadRound', 'leader ReadRound']));
    assert.deepEqual(
      faults.filter((fault) => fault.startsWith('ReadRound ')),
      [
        'ReadRound never reaches a precandidate',
        'ReadRound never reaches a candidate',
        'ReadRound is listed, but reaches a leader',
      ],
    );
    assert.match(lines.join('\n'), /^ReadRound: follower, leader; no leader \(only the leader/m);
  });

  it('is not complete if it gives up', { skip: slow }, () => {
    const { isComplete, trace } = explore(PROFILES['votes']!.usual, { statesMax: 10 });
    assert.deepEqual({ isComplete, trace }, { isComplete: false, trace: null });
  });

  // This fails if an ignored field matters on these walks, or a checkpoint misses something.
  it('reaches the same states as fresh cores do, on random walks', { skip: slow }, () => {
    const random = new Prng(firstSeed);
    const fingerprints = new Fingerprints();
    for (const [name, { deep }] of Object.entries(PROFILES)) {
      const space = open(deep);
      assert.ok(space instanceof StateSpace);
      for (let walk = 0; walk < 10; walk++) {
        let state = space.first();
        const moves: number[] = [];
        for (let tries = 0; tries < 200; tries++) {
          const choices = space.movesOf(state);
          const move = choices[random.below(choices.length)]!;
          const next = space.after(state, move);
          if (next !== null) moves.push(move);
          state = next ?? state;
        }
        const { script, text }: NonNullable<ReturnType<typeof replayInputs>> = replayInputs(
          openingOf(deep),
          space.pathOf(moves),
        )!;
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

  it('has the bounds that bounds.md states', () => {
    const { text } = page('test/sim/explore/bounds.md');
    const rows = Object.entries(PROFILES).map(([name, { usual, deep }]) => {
      const same = describeBounds(usual).split('; ');
      const wider = describeBounds(deep)
        .split('; ')
        .filter((part) => !same.includes(part));
      return `| \`${name}\` | ${same.join('; ')} | ${wider.join('; ')} |\n`;
    });
    assert.ok(text.endsWith(`--- |\n${rows.join('')}`), `the table must be:\n${rows.join('')}`);
  });
});
