import type { Scene } from './scene.ts';

export const free: Scene = {
  title: 'Play freely',
  idea: 'Three nodes keep the same data with Raft. Do to them what you like.',
  *play(director) {
    yield* director.ready();
    const { leader } = director;
    yield* director.say(
      `${leader} leads. Send a command, or kill ${leader}, and see what the others do. Click a node or a message to look inside.`,
    );
  },
  suggestions: [{ kind: 'command', line: 'SET greeting hello' }],
};
