import type { Scene } from './scene.ts';

export const failover: Scene = {
  title: 'The leader fails',
  idea: 'The others elect a new leader that has every committed entry.',
  *play(director) {
    yield* director.ready();
    const old = director.leader!;
    yield* director.answer('SET x 1');
    yield* director.say(`${old} leads, and has committed x = 1. Now its process is killed.`);
    yield* director.wait(60);
    director.do('kill', old);
    const killedAtMs = director.nowMs;
    const first = yield* director.firstToBe('precandidate');
    const tookMs = Math.round(director.nowMs - killedAtMs);
    const call = director.ask('INCR x');
    yield* director.say(
      `${first} sees that its connections to ${old} are closed. So it doesn't wait for its election timer, and campaigns ${tookMs} ms after the kill. Meanwhile a client sends INCR x.`,
    );
    const next = yield* director.firstToBe('leader');
    yield* director.say(
      `${next} leads term ${director.termOf(next)}. A node votes only for a candidate whose log is at least as up-to-date as its own. So the winner has every committed entry.`,
    );
    yield () => call.answer !== null;
    yield* director.say(
      `The client's library has found ${next}, and the answer is right: ${call.answer}. Now ${old} starts again.`,
    );
    yield* director.wait(300);
    director.do('start', old);
    yield* director.ready();
    yield* director.say(
      `${old} is back as a follower. ${next} has sent it the entries that it missed.`,
    );
  },
};
