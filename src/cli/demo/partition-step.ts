import type { DemoContext } from './context.ts';
import { TypedLine } from './inline-connection.ts';
import type { Transcript } from './transcript.ts';

/**
 * Cuts the leader off, writes at its successor, and reads at the old leader, which has the old value.
 * It is frozen meanwhile, because it would otherwise step down long before the read.
 */
export async function cutOffLeader(context: DemoContext): Promise<void> {
  const { transcript, cluster } = context;
  await transcript.step('Partition the network');
  await set(context, 'old', cluster.names);
  const { name: old, term } = await cluster.leader();
  const others = cluster.others(old);
  const line = await TypedLine.open(cluster.member(old));
  // A node that has stepped down refuses any client without a level, which would prove nothing.
  const level = await cluster.readLevel(old);
  transcript.tell(`a client connects to ${old}, the leader, and keeps its default read level:`);
  await ask(transcript, line, `READS ${level.toUpperCase()}`);
  cluster.cutOff(old);
  // The round trip lets the node read that order before it freezes.
  await cluster.status(old);
  cluster.freeze(old);
  transcript.tell(`${old}, the leader, is cut off from ${others.join(' and ')}`);
  transcript.more("and pauses, as in a long garbage collection, so it doesn't notice");
  const next = await cluster.leader(term);
  transcript.tell(`${next.name} is the new leader (term ${next.term})`);
  await set(context, 'new', others);
  transcript.tell(`${old} continues, still cut off and with the old value. Its client reads:`);
  const answer = ask(transcript, line, 'GET owner');
  cluster.thaw(old);
  transcript.check((await answer)?.startsWith('-') === true, 'the old leader serves no stale data');
  if (level === 'stale') transcript.more('The nodes read at level stale: unset DKVS_READS.');
  line.close();
  await transcript.pause(500);
  await endPartition(context, old, next.name);
}

async function endPartition(
  { transcript, cluster }: DemoContext,
  old: string,
  next: string,
): Promise<void> {
  const { commitIndex } = await cluster.status(next);
  cluster.reconnect(old);
  await cluster.untilApplied(old, commitIndex);
  transcript.tell(`the partition has ended. A read of ${old}'s own copy:`);
  const line = await TypedLine.open(cluster.member(old));
  await ask(transcript, line, 'READS STALE');
  const copy = await ask(transcript, line, 'GET owner');
  line.close();
  transcript.check(copy === '$3\r\nnew\r\n', `${old} has caught up`);
}

/** Writes the key through these nodes. @throws if that fails, because the step would prove nothing */
async function set(
  { transcript, cluster }: DemoContext,
  value: string,
  names: readonly string[],
): Promise<void> {
  const addresses = names.map((name) => `127.0.0.1:${cluster.member(name).port}`);
  const { code, stdout, stderr } = await cluster.cli(
    'set',
    'owner',
    value,
    `--connect=${addresses.join()}`,
  );
  transcript.shell(`dkvs set owner ${value}`, stdout + stderr);
  if (code !== 0) throw new Error(`dkvs set exited with ${code}`);
}

/** Sends a command, and shows it with its reply. */
async function ask(
  transcript: Transcript,
  line: TypedLine,
  command: string,
): Promise<string | null> {
  transcript.wire('sent', `${command}\r\n`);
  let answer = await line.ask(command);
  // A value follows its length, so an empty line, which has no reply, reads it.
  if (answer !== null && /^\$\d/.test(answer)) answer += (await line.ask('')) ?? '';
  transcript.wire('came', answer);
  return answer;
}
