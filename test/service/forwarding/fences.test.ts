import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { Fences } from '../../../src/service/forwarding/fences.ts';
import type { ServiceContext } from '../../../src/service/service-context.ts';

const FOLLOWER = nodeId(2);

/** Runs ten scripts of 2 s at a leader. @returns whether it has fenced its follower */
function fencesInScripts(input: 'heartbeats' | 'commands' | 'nothing'): boolean {
  const fences = new Fences({
    options: { peerAuth: null, raftTiming: defaultTiming, log() {} },
    view: { members: [{ id: FOLLOWER, name: 'n2' }] },
  } as unknown as ServiceContext);
  let isFenced = false;
  const activity = { activeMs: 0 };
  fences.add({
    activity,
    identity: { isMember: true },
    settings: { libraryName: 'dkvs-follower-n2' },
    socket: { isClosed: false },
    fence: () => (isFenced = true),
  });
  for (let nowMs = 0; nowMs < 20_000; nowMs += 2000) {
    if (input === 'heartbeats') fences.heard(FOLLOWER, nowMs + 1);
    if (input === 'commands') activity.activeMs = nowMs + 1;
    fences.check(nowMs + 2000);
  }
  return isFenced;
}

describe('a leader that reads only between long scripts', () => {
  for (const input of ['heartbeats', 'commands'] as const)
    it(`fences no follower that sends ${input}`, () => assert.ok(!fencesInScripts(input)));

  it('fences a silent follower', () => assert.ok(fencesInScripts('nothing')));
});
