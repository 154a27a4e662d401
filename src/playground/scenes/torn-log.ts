import type { Scene } from './scene.ts';

/** A value that spans several disk sectors. */
const LONG = 'z'.repeat(2000);

export const tornLog: Scene = {
  title: 'A torn log',
  idea: 'When the power fails, a disk is only certain to keep what was synced.',
  cluster: { diskMs: 60 },
  rule: { name: 'sync-before-answer', offer: 'Let nodes answer before the sync' },
  *play(director) {
    yield* director.ready();
    yield* director.answer('SET x 1');
    const torn = director.leader!;
    const at = director.lastIndexOf(torn) + 1;
    yield* director.say(
      `These disks are slow. ${torn} is about to get a long write, and will lose power while its disk is writing it.`,
    );
    director.ask(`SET y ${LONG}`, 'another client');
    yield () => director.lastIndexOf(torn) >= at;
    director.do('tear', torn);
    yield () => !director.server(torn).isUp;
    yield* director.wait(100);
    director.do('start', torn);
    yield () => director.core(torn) !== null;
    yield* director.say(
      `${torn} has found only parts of entry ${at} on its disk, and has removed them. That breaks no promise: the client was not told "OK".`,
    );
    yield* director.ready();
    yield* director.answer('SET x 2');
    yield* director.say(
      'A client is told "OK" for SET x 2. At this moment the power fails on all nodes.',
    );
    for (const name of director.names) director.do('power', name);
    yield* director.wait(200);
    for (const name of director.names) director.do('start', name);
    yield* director.ready();
    const { answer } = yield* director.answer('GET x');
    yield* director.say(
      answer === '"2"'
        ? 'After the restart, x is still 2. The "OK" had to wait until two of three disks had synced the entry.'
        : `After the restart, x is ${answer}, although the client was told that 2 is safe. Nodes had acknowledged what was only in memory.`,
    );
  },
};
