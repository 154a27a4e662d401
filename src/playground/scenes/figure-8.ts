import { defaultRequestTiming } from '../../service/options.ts';
import type { Scene } from './scene.ts';

export const figure8: Scene = {
  title: 'Figure 8',
  idea: 'An entry on a majority is not always committed: Figure 8 of the Raft paper, with n1 as S1.',
  cluster: {
    nodes: 5,
    // The leader sends entries one at a time, each after the previous one was acknowledged.
    limits: { appendEntriesBytesMax: 1, inflightMessagesMax: 1 },
    // The client waits through two elections, so that a wrong commit reaches it as OK. For the same
    // reason, the first leader only stalls where the paper lets it crash.
    requestTiming: { ...defaultRequestTiming, outcomeWaitMs: 5000, deposedWaitMs: 5000 },
  },
  rule: { name: 'count-own-term', offer: 'Let leaders count old entries' },
  haste: 1.8,
  *play(director) {
    // The paper's S1 to S5.
    const [first, second, third, fourth, rival] = ['n1', 'n2', 'n3', 'n4', 'n5'] as const;
    yield () => director.names.every((name) => director.core(name) !== null);
    yield* director.elect(first);
    yield* director.ready();
    const at = director.lastIndexOf(first) + 1;
    const holds = (name: string) => (director.core(name)?.stableIndex ?? 0) >= at;

    for (const name of [third, fourth, rival]) director.do('cut', first, name);
    const write = director.ask('SET x 1');
    yield () => holds(second);
    yield* director.say(
      `${first} leads. A client's write, entry ${at}, reaches only ${second}. Then ${first} stalls. (This scene pauses nodes to decide who wins each election.)`,
    );
    director.hold(first);
    director.hold(second);
    yield* director.elect(rival);
    director.do('cut-off', rival);
    yield () => holds(rival);
    yield* director.say(
      `${rival} wins term ${director.termOf(rival)} with the votes of ${third} and ${fourth}. It appends another entry ${at}, which reaches no other node. Then it fails.`,
    );
    director.do('kill', rival);
    for (const name of [third, fourth]) director.do('join', first, name);
    director.release(first);
    yield () => director.termOf(first) === director.termOf(third);
    yield* director.elect(first);
    director.release(second);
    for (const name of [third, fourth]) director.do('cut', first, name);
    const hasHeardOf = (name: string) =>
      (director.core(first)!.progressOf(director.server(name).id)?.matchIndex ?? 0) >= at;
    yield () => hasHeardOf(second);
    yield* director.say(
      `${first} is back, and leads term ${director.termOf(first)}. Next it copies its old entry ${at} to ${third}. May it then tell the waiting client OK?`,
    );
    director.do('join', first, third);
    yield () => hasHeardOf(third);
    director.do('cut-off', first);
    yield* director.wait(5);
    const isCommitted = director.core(first)!.commitIndex >= at;
    if (isCommitted) yield () => write.answer !== null;
    yield* director.say(
      isCommitted
        ? `Three of five nodes have it. ${first} counts the copies, commits entry ${at}, and tells the client OK. Then it fails.`
        : `No. Three of five nodes have it, but ${first} counts copies only for entries of its own term. It fails while the client still waits.`,
    );
    director.do('kill', first);
    director.hold(second);
    director.do('connect', rival);
    director.do('start', rival);
    yield* director.elect(rival);
    director.release(second);
    yield () =>
      director.others(first).every((name) => (director.core(name)?.commitIndex ?? 0) > at);
    yield* director.say(
      `${rival} wins, because its last entry has a later term than those of ${third} and ${fourth}. It replaces entry ${at}. ${
        isCommitted
          ? 'The write is gone, although the client got OK.'
          : 'The write is gone, but no promise is broken: the client never got OK.'
      }`,
    );
  },
};
