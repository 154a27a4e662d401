import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CopyEvent,
  isInDoubt,
  type RequestState,
  stateAfter,
} from '../../../src/service/requests/request-state.ts';

const EVENTS: readonly CopyEvent[] = ['forwarded', 'appended', 'refused', 'lost'];

test('a request has one live copy at most, and is in doubt exactly if one was lost', () => {
  const visit = (state: RequestState, past: readonly CopyEvent[]) => {
    assert.equal(isInDoubt(state), past.includes('lost'), past.join());
    if (past.length === 6) return;
    const last = past.at(-1);
    for (const event of EVENTS) {
      const endsCopy = event === 'refused' || event === 'lost';
      const isLegal = last !== 'appended' && endsCopy === (last === 'forwarded');
      if (isLegal) visit(stateAfter(state, event), [...past, event]);
      else assert.throws(() => stateAfter(state, event), /can't be/);
    }
  };
  visit('waiting', []);
  for (const event of EVENTS) assert.throws(() => stateAfter('answered', event), /can't be/);
});
