import type { Scene } from './scene.ts';

export const replication: Scene = {
  title: 'A write',
  idea: 'The leader answers a write once a majority has it on disk.',
  *play(director) {
    yield* director.ready();
    const leader = director.leader!;
    const followers = director.others(leader);
    const call = director.ask('SET x 1');
    yield* director.say(`A client sends SET x 1. Its library looks for the leader, ${leader}.`);
    const at = director.lastIndexOf(leader) + 1;
    yield () => director.lastIndexOf(leader) >= at;
    yield* director.say(
      `${leader} appends the command to its log as entry ${at}. It sends the entry to ${followers.join(' and ')}, and writes it to its own disk at the same time.`,
    );
    const receiver = () => followers.find((name) => director.lastIndexOf(name) >= at);
    yield () => receiver() !== undefined;
    yield* director.say(
      `${receiver()} has the entry only in memory, so its box is dashed. A power cut would erase it. A follower acknowledges an entry only after it has synced it.`,
    );
    yield () => director.core(leader)!.commitIndex >= at;
    yield* director.say(
      `${leader} now knows that two of three disks have entry ${at}, which is of its own term. So the entry is committed. ${leader} applies it and answers, without waiting for the third node.`,
    );
    yield () => call.answer !== null;
    yield* director.ready();
    yield* director.say(
      `The client has its "OK". The next message from ${leader} has told the followers that entry ${at} is committed, and they have applied it, too.`,
    );
  },
  suggestions: [{ kind: 'command', line: 'INCR visits' }],
};
