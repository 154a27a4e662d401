import type { Scene } from './scene.ts';

export const logRepair: Scene = {
  title: 'A log is repaired',
  idea: "Where logs differ, the leader's log replaces the follower's.",
  *play(director) {
    yield* director.ready();
    const old = director.leader!;
    yield* director.answer('SET x 1');
    yield* director.ready();
    const shared = director.lastIndexOf(old);
    director.do('cut-off', old);
    director.ask('SET a lost');
    director.ask('SET b lost');
    yield () => director.core(old)!.stableIndex === shared + 2;
    yield* director.say(
      `${old} leads, but is cut off. It appends two writes as entries ${shared + 1} and ${shared + 2}, and can't commit them. Then it is killed.`,
    );
    director.do('kill', old);
    const leader = yield* director.firstToBe('leader');
    yield* director.answer('SET y 2', 'another client');
    yield* director.answer('SET z 3', 'another client');
    yield* director.say(
      `${leader} leads term ${director.termOf(leader)}, and has committed other entries at the same indexes. Compare the terms in the logs. Now ${old} starts again.`,
    );
    director.do('connect', old);
    director.do('start', old);
    const refusal = yield* director.message(
      ({ fields, from }) => from === director.server(old).id && fields['success'] === false,
    );
    yield* director.say(
      `Each AppendEntries names the entry before its own, by prevLogIndex and prevLogTerm. ${old} has no entry ${refusal.fields['rejectedIndex']} of that term, so it refuses.`,
    );
    const hasOldEntry = () =>
      director.lastIndexOf(old) > shared &&
      director.entryTermOf(old, shared + 1) !== director.entryTermOf(leader, shared + 1);
    yield () => !hasOldEntry();
    yield* director.say(
      `${leader} has lowered nextIndex, and tried again after entry ${shared}. There the logs agree. ${old} deletes its two conflicting entries, and takes those of the leader.`,
    );
    yield* director.ready();
    yield () => director.core(old)!.stableIndex === director.lastIndexOf(leader);
    yield* director.say(
      'All three logs are equal again. The deleted writes were never committed, and their client was never told "OK".',
    );
  },
  suggestions: [{ kind: 'command', line: 'GET a' }],
};
