import type { Scene } from './scene.ts';

/** A value that spans several disk sectors. */
const LONG = 'z'.repeat(2000);

export const tornLog: Scene = {
  title: 'A torn log',
  idea: 'When the power fails, a disk keeps only what was synced.',
  cluster: { diskMs: 60 },
  rule: 'sync-before-answer',
  *play(director) {
    yield* director.ready();
    yield* director.answer('SET x 1');
    const torn = director.leader!;
    const at = director.core(torn)!.log.lastIndex + 1;
    director.say(
      `These disks are slow. ${torn} gets a long write, and loses power while its disk is at work.`,
    );
    director.ask(`SET y ${LONG}`, 'another client');
    yield () => (director.core(torn)?.log.lastIndex ?? 0) >= at;
    director.do('tear', torn);
    yield () => !director.server(torn).isUp;
    yield* director.wait(100);
    director.do('start', torn);
    yield () => director.core(torn) !== null;
    director.say(
      `${torn} has found half an entry at the end of its log. The checksum is wrong, so ${torn} removes it. No client was told that this entry is safe.`,
    );
    yield* director.ready();
    yield* director.answer('SET x 2');
    director.say('Now a client is told that x is 2. At this moment the power fails everywhere.');
    for (const name of director.names) director.do('power', name);
    yield* director.wait(200);
    for (const name of director.names) director.do('start', name);
    yield* director.ready();
    const { answer } = yield* director.answer('GET x');
    director.say(
      answer === '"2"'
        ? 'x is still 2. The "OK" had to wait until two of three disks had synced the entry.'
        : `x is ${answer}, although the client was told that 2 is safe. The nodes had acknowledged what was only in memory.`,
    );
    yield* director.wait(100);
  },
  next: [
    { kind: 'break', text: 'Let nodes answer before the sync' },
    { kind: 'scene', text: 'Next: Figure 8', scene: 'figure-8' },
  ],
};
