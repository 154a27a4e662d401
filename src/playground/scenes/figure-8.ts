import type { Scene } from './scene.ts';

export const figure8: Scene = {
  title: 'Figure 8',
  idea: 'A copy on a majority is not always enough: the famous case from the Raft paper.',
  cluster: { nodes: 5, isOneByOne: true },
  rule: 'count-own-term',
  *play(director) {
    yield* director.ready();
    const first = director.leader!;
    const [second, third, fourth, rival] = director.others(first) as [
      string,
      string,
      string,
      string,
    ];
    const at = director.core(first)!.log.lastIndex + 1;
    const holds = (name: string, index: number) =>
      (director.core(name)?.durability.stableIndex ?? 0) >= index;

    for (const name of [third, fourth, rival]) director.do('cut', first, name);
    director.ask('SET x 1');
    yield () => holds(second, at);
    director.say(
      `${first} leads. Its new entry ${at} reaches only ${second}, because the other links are cut. Then ${first} fails.`,
    );
    director.do('kill', first);
    director.hold(second);
    for (const name of [third, fourth, rival]) director.do('join', first, name);
    yield* director.elect(rival, second);
    director.do('cut-off', rival);
    yield () => holds(rival, at);
    const { currentTerm } = director.core(rival)!;
    director.say(
      `${rival} wins the next term, ${currentTerm}, with the votes of ${third} and ${fourth}. It has an entry ${at} of its own, and fails before it can send it.`,
    );
    director.do('kill', rival);
    director.do('connect', rival);
    director.do('start', first);
    yield* director.elect(first, second);
    director.release(second);
    for (const name of [third, fourth]) director.do('cut', first, name);
    const hasHeardOf = (name: string) =>
      (director.core(first)!.peer(director.server(name).id)?.matchIndex ?? 0) >= at;
    yield () => hasHeardOf(second);
    director.say(
      `${first} is back and leads again. It sends its old entry ${at} to ${third}. Then three of five nodes have it. Is it committed?`,
    );
    director.do('join', first, third);
    yield () => hasHeardOf(third);
    director.do('cut-off', first);
    yield* director.wait(5);
    const isCommitted = director.core(first)!.commitIndex >= at;
    director.say(
      isCommitted
        ? `${first} counts three copies, and commits entry ${at}. Then it fails.`
        : `No. ${first} commits nothing by counting copies until an entry of its own term is on a majority. Then it fails.`,
    );
    director.do('kill', first);
    director.hold(second);
    director.do('start', rival);
    yield* director.elect(rival, second);
    director.release(second);
    yield () =>
      director.others(first).every((name) => (director.core(name)?.commitIndex ?? 0) > at);
    director.say(
      isCommitted
        ? `${rival} could win again, because its last entry is of a later term. It has replaced entry ${at} on all nodes. A committed write is gone.`
        : `${rival} could win again, because its last entry is of a later term. It has replaced entry ${at} on all nodes. No harm is done: no client was told that the write is safe.`,
    );
    yield* director.wait(100);
  },
  next: [
    { kind: 'break', text: 'Let leaders count old entries' },
    { kind: 'scene', text: 'Next: a node returns', scene: 'returning' },
  ],
};
