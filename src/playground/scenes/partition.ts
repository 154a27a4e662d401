import type { Scene } from './scene.ts';

export const partition: Scene = {
  title: 'A leader that no longer leads',
  idea: 'A leader that was cut off must not answer with old data.',
  rule: { name: 'majority-before-read', offer: 'Let leaders answer without asking' },
  *play(director) {
    yield* director.ready();
    const old = director.leader!;
    yield* director.answer('SET x old');
    yield* director.say(
      `${old} leads, and x is "old". Now ${old} is cut off from the other nodes, and freezes, like a process that collects garbage.`,
    );
    yield* director.wait(50);
    director.do('freeze', old);
    director.do('cut-off', old);
    const first = yield* director.firstToBe('precandidate');
    yield* director.say(
      `The heartbeats have stopped, so the election timer of ${first} has run out. It can't tell whether ${old} is dead, slow or cut off.`,
    );
    yield () => director.leader !== old;
    const next = director.leader!;
    yield* director.answer('SET x new', 'another client');
    // This client still has its connection to the old leader.
    const read = director.ask('GET x');
    yield* director.wait(30);
    yield* director.say(
      `${next} leads term ${director.termOf(next)}, and has set x to "new". But a client sends GET x to ${old}, which wakes up and believes that it still leads.`,
    );
    director.do('continue', old);
    yield () => read.answer !== null || director.core(old)!.role !== 'leader';
    if (read.answer !== null) {
      yield* director.say(
        `${old} has answered ${read.answer}, although x was "new" before the client asked.`,
      );
      return;
    }
    yield* director.say(
      `Before it answers a read, ${old} asks the others whether it still leads. No message gets through. Without a majority it doesn't answer, and it steps down.`,
    );
    yield () => read.answer !== null;
    yield* director.say(
      `The client's library has turned to ${next}, and got the right answer: ${read.answer}.`,
    );
  },
};
