import type { Scene } from './scene.ts';

export const election: Scene = {
  title: 'An election',
  idea: 'The nodes choose one of them to decide the order of all writes.',
  *play(director) {
    yield () => director.names.every((name) => director.core(name) !== null);
    yield* director.say(
      'Three nodes have just started as followers. None leads, so none may accept a write. The ring around each node is its election timer, set to a random time.',
    );
    const candidate = yield* director.firstToBe('precandidate');
    const others = director.others(candidate).join(' and ');
    yield* director.say(
      `The timer of ${candidate} has run out first. It asks ${others} whether they would vote for it. This is called a pre-vote.`,
    );
    yield* director.firstToBe('candidate');
    yield* director.say(
      `A majority would. So ${candidate} begins term ${director.termOf(candidate)}, votes for itself, and asks for real votes. Each node has one vote per term, and syncs it to its disk before it answers.`,
    );
    const leader = yield* director.firstToBe('leader');
    yield* director.say(
      `${leader} has two of three votes: a majority. Two majorities always share a node, so no other node can win this term.`,
    );
    yield* director.ready();
    yield* director.wait(300);
    yield* director.say(
      `${leader} sends heartbeats. Each one restarts the timer of a follower, so no other election begins.`,
    );
  },
};
