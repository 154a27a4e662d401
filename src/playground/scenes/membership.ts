import type { Scene } from './scene.ts';

export const membership: Scene = {
  title: 'One more member',
  idea: 'A cluster can change its members while it works.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    yield* director.answer('SET x 1');
    director.say(
      `A fourth node, n4, is to join. ${leader} writes that into the log, like any change.`,
    );
    director.do('add', 'n4');
    yield () => director.names.includes('n4') && director.core('n4') !== null;
    const { id } = director.server('n4');
    director.say(
      'n4 has started with an empty disk. It learns what the others have, but has no vote yet: a node that knows nothing must not decide anything.',
    );
    yield () => director.core(leader)!.membership.voters.includes(id);
    const { outgoing } = director.core(leader)!.membership;
    director.say(
      outgoing.length > 0
        ? 'n4 has caught up. For a moment, a majority of the old members and one of the new members must agree. So the two groups can never decide different things.'
        : 'n4 has caught up, and gets its vote.',
    );
    yield () => director.core(leader)!.membership.outgoing.length === 0;
    yield* director.ready();
    director.say('Four nodes vote now. A majority is three, so still only one of them may fail.');
  },
  next: [
    { kind: 'action', text: 'Remove n4 again', action: ['remove', 'n4'] },
    { kind: 'scene', text: 'Next: what distance costs', scene: 'price-of-distance' },
  ],
};
