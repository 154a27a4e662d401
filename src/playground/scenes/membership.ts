import type { Scene } from './scene.ts';

export const membership: Scene = {
  title: 'One more member',
  idea: 'A cluster can change its members while it works.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    yield* director.answer('SET x 1');
    yield* director.say(
      `A fourth node, n4, is to join. ${leader} will append that to the log, like any change.`,
    );
    yield* director.add('n4');
    const { id } = director.server('n4');
    yield* director.say(
      'n4 has started with an empty log. It is a learner: it gets the entries, but has no vote yet, so no majority has to wait for it.',
    );
    yield () => director.core(leader)!.membership.voters.includes(id);
    yield* director.say(
      'n4 has caught up. For a moment, every decision needs two majorities: two of the three old voters, and three of the four new ones. This is joint consensus: the two groups can never decide different things.',
    );
    yield () => director.core(leader)!.membership.outgoing.length === 0;
    yield* director.ready();
    yield* director.say(
      'Four nodes vote now. A majority is three, so still only one of them may fail.',
    );
  },
  suggestions: [{ kind: 'action', text: 'Remove n4 again', action: ['remove', 'n4'] }],
};
