import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  type CheckedNode,
  FROZEN_CHECKS,
  GRACE_CHECKS,
  NodeChoice,
  START_CHECKS,
} from '../../../src/cli/local/node-choice.ts';

/** The states of the nodes with the ports 1, 2, …, and how many checks find them. */
type Step = readonly [states: string, checks?: number];

function choiceAfter(steps: readonly Step[], hasConnections = true): NodeChoice {
  const choice = new NodeChoice();
  for (const [states, checks = 1] of steps) {
    const nodes = states
      .split(' ')
      .flatMap((state, i) => (state === 'dead' ? [] : ({ port: i + 1, state } as CheckedNode)));
    for (let i = 0; i < checks; i++) choice.update(nodes, hasConnections);
  }
  return choice;
}

const WHOLE: Step = ['leader follower follower'];

describe('the node behind the address of a local cluster', () => {
  const cases: Record<string, readonly [number | null, ...Step[]]> = {
    'is a follower': [2, WHOLE],
    'is not chosen before the first election': [null, ['unready unready unready']],
    'is any if the first election fails': [1, ['unready unready unready', START_CHECKS]],
    'is the only node': [1, ['leader']],
    'is not a leader that was ready first': [
      3,
      ['leader unready unready'],
      ['leader unready follower'],
    ],
    'is the leader if no follower gets ready': [1, ['leader unready unready', GRACE_CHECKS]],
    'stays when it becomes the leader': [2, WHOLE, ['follower leader follower', 100]],
    'stays while no node is ready': [2, WHOLE, ['unready unready unready', 100]],
    'stays if it hears of a new leader last': [
      2,
      WHOLE,
      ['follower unready leader'],
      ['follower follower leader'],
    ],
    'gets no new clients while only others are ready': [null, WHOLE, ['leader unready follower']],
    'is replaced if it stays unready': [3, WHOLE, ['leader unready follower', GRACE_CHECKS], WHOLE],
    'is replaced immediately if it dies': [3, WHOLE, ['leader dead follower']],
    'is any that answers if no majority does': [3, WHOLE, ['dead silent unready']],
  };
  for (const [name, [target, ...steps]] of Object.entries(cases)) {
    it(name, () => assert.equal(choiceAfter(steps).target, target));
  }

  it('is a follower again once a leader has no connections', () => {
    assert.equal(choiceAfter([WHOLE, ['follower leader follower']], false).target, 1);
  });

  it('loses its connections only if it stays silent while another node is ready', () => {
    const stall: Step = ['leader silent follower', FROZEN_CHECKS - 1];
    assert.deepEqual(choiceAfter([WHOLE, stall, stall]).frozen, [2]);
    assert.deepEqual(choiceAfter([WHOLE, stall, WHOLE, stall]).frozen, []);
    assert.deepEqual(choiceAfter([WHOLE, ['unready silent silent', 1000], stall]).frozen, []);
    assert.deepEqual(choiceAfter([WHOLE, ['leader unready follower', 1000]]).frozen, []);
  });
});
