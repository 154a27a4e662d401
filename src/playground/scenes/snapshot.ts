import type { Scene } from './scene.ts';

const KIB = 1024;
/** Long values fill the log quickly. */
const LONG = 'z'.repeat(3000);
const KEYS = ['a', 'b', 'c'];

export const snapshot: Scene = {
  title: 'A snapshot',
  idea: 'A follower that is too far behind for the log gets the data instead.',
  cluster: {
    limits: {
      segmentBytes: 20 * KIB,
      snapshotLogBytesMin: 16 * KIB,
      snapshotChunkBytesMax: 5 * KIB,
      historyBytesMax: KIB,
    },
  },
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const [away] = director.others(leader) as [string];
    const last = director.lastIndexOf(away);
    yield* director.say(
      `All logs end at entry ${last}. Now ${away} is killed, and a client overwrites three keys again and again.`,
    );
    director.do('kill', away);
    const { log } = director.core(leader)!;
    while (log.base.index <= last) {
      const calls = KEYS.map((key) => director.ask(`SET ${key} ${LONG}`));
      yield () => calls.every(({ answer }) => answer !== null);
    }
    yield* director.say(
      `A log can't grow for ever. ${leader} has saved its data in a snapshot, and has deleted its log up to entry ${log.base.index}. Now ${away} starts again.`,
    );
    director.do('start', away);
    yield* director.message(
      ({ fields }) => fields['data'] !== undefined && fields['data'] !== '0 bytes',
    );
    yield* director.say(
      `${away} needs entry ${last + 1}, which ${leader} no longer has. So ${leader} sends its snapshot with InstallSnapshot, one chunk at a time.`,
    );
    yield () => director.core(away)!.appliedIndex > last;
    const { index } = director.core(away)!.snapshot!;
    yield* director.say(
      `${away} has replaced its data and its log with the snapshot. It has the three keys as they were after entry ${index}.`,
    );
    yield* director.answer('SET x 1');
    yield* director.ready();
    yield* director.say(
      `From there on, ${away} gets entries as usual. It has caught up, without ever seeing entries ${last + 1} to ${index}.`,
    );
  },
};
