import type { Scene } from './scene.ts';

export const twoVotes: Scene = {
  title: 'One vote per term',
  idea: 'A node that forgets its vote can help to elect two leaders.',
  cluster: { diskMs: 60 },
  rule: { name: 'votes-are-stored', offer: 'Let nodes forget their votes' },
  *play(director) {
    yield* director.ready();
    const gone = director.leader!;
    yield* director.say(
      `These disks are slow. ${gone} leads. Now it is killed, and the other two nodes elect a new leader.`,
    );
    yield* director.wait(30);
    director.do('kill', gone);
    const winner = yield* director.firstToBe('leader');
    const [voter] = director.others(gone, winner) as [string];
    const term = director.termOf(winner);
    director.do('cut-off', winner);
    yield* director.say(
      `${voter} has voted for ${winner}, which leads term ${term}. At this moment ${winner} is cut off, and ${voter} loses power.`,
    );
    director.do('power', voter);
    yield* director.wait(100);
    director.do('start', voter);
    director.do('start', gone);
    yield () => director.core(voter) !== null && director.core(gone) !== null;
    const remembers = director.termOf(voter) === term;
    yield* director.say(
      `${voter} and ${gone} are back, and they are a majority. ${
        remembers
          ? `${voter} has found its vote for term ${term} on its disk.`
          : `The vote of ${voter} had not reached its disk, so it is back in term ${director.termOf(voter)}.`
      }`,
    );
    const rival = () => director.all('leader').find((name) => name !== winner);
    yield () => rival() !== undefined;
    yield* director.say(
      remembers
        ? `${voter} can't vote in term ${term} again. So ${rival()} has had to win a later term, ${director.termOf(rival()!)}. No term has two leaders.`
        : `${voter} has voted a second time. Both ${winner} and ${rival()} have won term ${director.termOf(rival()!)}.`,
    );
  },
};
