import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SCENE_NAMES } from '../../src/playground/scenes/scenes.ts';
import { Session } from '../../src/playground/session.ts';
import { amount, slow } from '../amount.ts';
import { seeds } from '../seeds.ts';
import { BARE_LINES, EXAMPLES, problemsOf, visit } from './visitor.ts';

const SCENE_COUNT = SCENE_NAMES.length;
const SEEDS = seeds(amount(1, 4) * SCENE_COUNT, 0);

function wait(session: Session, ms: number): void {
  session.receive({ kind: 'go', atMs: session.playback.view.atMs + ms });
}

describe('with all rules on, there is no verdict and no exception', () => {
  it(`in random visits`, { skip: slow }, () => {
    for (const seed of SEEDS) {
      assert.deepEqual(problemsOf(visit(seed)), [], `seed ${seed}`);
    }
  });

  for (const [what, lines] of Object.entries({ example: EXAMPLES, 'bare name': BARE_LINES })) {
    it(`for the ${what} of every command`, { skip: slow }, () => {
      const session = new Session('scene=free');
      for (const line of lines) {
        session.receive({ kind: 'do', action: ['ask', 'you', line] });
        wait(session, 40);
      }
      wait(session, 5100);
      assert.deepEqual(problemsOf(session), []);
      assert.ok(session.playback.view.calls.every(({ answer }) => answer !== null));
    });
  }

  it('in links of released builds', { skip: slow }, () => {
    const links = [
      'scene=replication&do=1207~kill~n2&at=4207',
      'scene=free&do=1500~ask~you~KEYS%20*&at=2000',
      'scene=figure-8&do=2000~cut~n1~n3&do=2100~add~n6&at=3700',
      'sim=1&seconds=6&do=2000~kill~n1&at=6500',
    ];
    for (const link of links) {
      const session = new Session(link);
      assert.deepEqual(problemsOf(session), []);
      assert.equal(session.playback.story, link);
    }
  });
});
