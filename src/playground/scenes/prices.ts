import { FAR_MS } from '../actions.ts';
import { usualCluster } from '../cluster-plan.ts';
import type { Acting, Director } from './director.ts';
import type { Scene } from './scene.ts';

/** Sends a write. @returns its latency as the client sees it, in whole milliseconds */
function* writeMs(director: Director): Acting<number> {
  // A read comes first, so that the time for finding the leader isn't measured.
  yield* director.answer('GET x');
  const { answeredAtMs, askedAtMs } = yield* director.answer('EXPLAIN SET x 1');
  return Math.round(answeredAtMs! - askedAtMs);
}

const SLOWED = `So that you can watch, each message takes at least ${usualCluster.networkMs} ms here: far longer than in a real data center.`;

export const priceOfDistance: Scene = {
  title: 'What distance costs',
  idea: 'A write waits for the nearest majority.',
  haste: 1.5,
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [near, far] = director.others(leader) as [string, string];
    yield* director.say(
      `The three nodes are close together. ${SLOWED} How long does a write take?`,
    );
    const nearMs = yield* writeMs(director);
    director.do('far', far);
    yield* director.say(
      `${nearMs} ms: four messages and a sync. Now ${far} moves far away, which adds ${FAR_MS} ms to its messages.`,
    );
    yield* director.wait(300);
    const oneMs = yield* writeMs(director);
    yield* director.say(
      `${oneMs} ms. The distance costs nothing: ${leader} and ${near} are a majority, and need not wait for ${far}. A fourth node joins, also far away.`,
    );
    yield* director.add('n4');
    director.do('far', 'n4');
    const { id } = director.server('n4');
    yield () => director.core(leader)!.membership.voters.includes(id);
    yield* director.ready();
    const fourMs = yield* writeMs(director);
    yield* director.say(
      `${fourMs} ms. A majority of four is three, so every write waits for a distant node. The cluster is slower, and still survives only one failure.`,
    );
  },
  suggestions: [
    { kind: 'command', line: 'EXPLAIN SET x 2' },
    { kind: 'action', text: 'Remove n4', action: ['remove', 'n4'] },
  ],
};

export const priceOfDisks: Scene = {
  title: 'What a disk costs',
  idea: 'A write waits until a majority has synced it.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [first, second] = director.others(leader) as [string, string];
    yield* director.say(
      `Each node syncs each entry to its disk. ${SLOWED} How long does a write take?`,
    );
    const fastMs = yield* writeMs(director);
    director.do('slow', first);
    yield* director.say(`${fastMs} ms. Now the disk of ${first} becomes ten times as slow.`);
    const oneMs = yield* writeMs(director);
    director.do('slow', second);
    yield* director.say(
      `${oneMs} ms: ${second} is fast enough for a majority. Now its disk becomes slow, too.`,
    );
    const twoMs = yield* writeMs(director);
    yield* director.say(
      `${twoMs} ms. The fast disk of ${leader} doesn't help any more: one of the slow ones has to sync the entry first.`,
    );
  },
  suggestions: [{ kind: 'command', line: 'EXPLAIN SET x 2' }],
};
