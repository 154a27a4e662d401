import type { Acting, Director } from './director.ts';
import type { Scene } from './scene.ts';

/** Sends a write and measures it, as its client sees it. @returns in whole milliseconds */
function* writeMs(director: Director): Acting<number> {
  // The first command of a client also has to find the leader.
  yield* director.answer('GET x');
  const { answeredAtMs, askedAtMs } = yield* director.answer('EXPLAIN SET x 1');
  return Math.round(answeredAtMs! - askedAtMs);
}

export const priceOfDistance: Scene = {
  title: 'What distance costs',
  idea: 'A write waits for the nearest majority.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [near, far] = director.others(leader) as [string, string];
    director.say('All three nodes are in one city. How long does a write take?');
    const nearMs = yield* writeMs(director);
    director.do('far', far);
    director.say(`${nearMs} ms. Now ${far} moves to another continent.`);
    yield* director.wait(300);
    const oneMs = yield* writeMs(director);
    director.say(
      `${oneMs} ms. The distance costs nothing: ${leader} and ${near} are a majority, and need not wait for ${far}. A fourth node joins, also far away.`,
    );
    director.do('add', 'n4');
    yield () => director.names.includes('n4') && director.core('n4') !== null;
    director.do('far', 'n4');
    const { id } = director.server('n4');
    yield () => director.core(leader)!.membership.voters.includes(id);
    yield* director.ready();
    const fourMs = yield* writeMs(director);
    director.say(
      `${fourMs} ms. A majority of four is three, so every write waits for another continent. One more node made the cluster slower, and no safer.`,
    );
  },
  next: [
    { kind: 'command', line: 'EXPLAIN SET x 2' },
    { kind: 'action', text: 'Remove n4', action: ['remove', 'n4'] },
    { kind: 'scene', text: 'Next: what a disk costs', scene: 'price-of-disks' },
  ],
};

export const priceOfDisks: Scene = {
  title: 'What a disk costs',
  idea: 'A write waits until a majority has synced it.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [first, second] = director.others(leader) as [string, string];
    director.say('Each node writes an entry to its disk and syncs it. How long does a write take?');
    const fastMs = yield* writeMs(director);
    director.do('slow', first);
    director.say(`${fastMs} ms. Now the disk of ${first} becomes ten times as slow.`);
    const oneMs = yield* writeMs(director);
    director.do('slow', second);
    director.say(
      `${oneMs} ms: ${second} is fast enough for a majority. Now its disk becomes slow, too.`,
    );
    const twoMs = yield* writeMs(director);
    director.say(
      `${twoMs} ms. The fast disk of ${leader} doesn't help any more: one of the slow ones has to sync the entry first.`,
    );
  },
  next: [
    { kind: 'command', line: 'EXPLAIN SET x 2' },
    { kind: 'scene', text: 'Play freely', scene: 'free' },
  ],
};
