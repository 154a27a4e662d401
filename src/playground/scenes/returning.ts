import type { Scene } from './scene.ts';

export const returning: Scene = {
  title: 'A node returns',
  idea: 'A node that was away must not disturb the others when it comes back.',
  rule: { name: 'pre-vote', offer: 'Let nodes begin elections without asking' },
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [away] = director.others(leader) as [string];
    yield* director.say(
      `${leader} leads term ${director.termOf(leader)}. Now ${away} is cut off for four seconds. Watch its timer and its term.`,
    );
    yield* director.wait(60);
    director.do('cut-off', away);
    yield* director.wait(4000);
    const term = director.termOf(away);
    yield* director.say(
      term === director.termOf(leader)
        ? `${away} hears no leader, so its timer runs out again and again. But no majority says that it would vote for it. So it begins no election, and stays in term ${term}.`
        : `${away} hears no leader, and begins one election after the other. It can't win, but it has reached term ${term}.`,
    );
    director.do('connect', away);
    yield () => director.core(away)!.leaderId !== 0 || director.leader !== leader;
    yield* director.wait(100);
    yield* director.say(
      director.core(leader)!.role === 'leader'
        ? `${away} is back, and follows ${leader} again. The term is still ${term}, and there was no election.`
        : `${away} is back with its later term, and ${leader} has had to step down. Clients would wait for a needless election.`,
    );
  },
};
