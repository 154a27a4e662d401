import { catchUp, type DemoContext, verify } from './context.ts';
import type { DemoNodeStatus } from './demo-cluster.ts';
import { fateOf, TypedLine } from './inline-connection.ts';
import type { Transcript } from './transcript.ts';

/**
 * Kills two of three nodes. The third has appended a write that it can neither commit nor discard.
 * When one of the others returns, the write is committed.
 */
export async function loseMajority(context: DemoContext): Promise<void> {
  const { transcript, cluster, ledger } = context;
  await transcript.step('Lose the majority');
  const leader = (await cluster.leader()).name;
  const [first, second] = cluster.others(leader) as [string, string];
  const appended = await TypedLine.open(cluster.member(leader));
  const refused = await TypedLine.open(cluster.member(leader));
  const { sentMs, answer } = await writeWithoutFollowers(context, leader, appended, 'unknown:1');
  transcript.tell(
    `kill -9 ${first} and ${second}, then a write to ${leader}, which is still the leader`,
  );
  transcript.wire('sent', `SET unknown:1 maybe\r\n`);
  const unknown = answer.then((text) => {
    transcript.measure('two of three nodes down: time until UNKNOWN', performance.now() - sentMs);
    return text;
  });
  await cluster.untilStatus(leader, 'to step down', ({ role }) => role !== 'leader');
  transcript.tell(`${leader} has lost contact with the majority, and steps down`);
  const cli = cluster.cli('set', 'refused:2', 'never', '--timeout=2s');
  const refusedMs = performance.now();
  const refusal = await refused.ask('SET refused:1 never');
  transcript.measure(
    'two of three nodes down: time until CLUSTERDOWN',
    performance.now() - refusedMs,
  );
  transcript.tell('it rejects all further writes, and appends nothing:');
  transcript.wire('sent', 'SET refused:1 never\r\n');
  transcript.wire('came', refusal);
  ledger.wrote('refused:1', 'never', fateOf(refusal));
  transcript.check(
    fateOf(refusal) === 'refused',
    'CLUSTERDOWN means that the write was not applied',
  );
  tellUnknown(transcript, await unknown);
  ledger.wrote('unknown:1', 'maybe', fateOf(await unknown));
  transcript.check(fateOf(await unknown) !== 'acknowledged', 'a minority acknowledges nothing');
  const { code, stderr } = await cli;
  transcript.shell('dkvs set refused:2 never --timeout 2s; echo $?', `${stderr}${code}`);
  ledger.wrote(
    'refused:2',
    'never',
    code === 5 ? 'refused' : code === 0 ? 'acknowledged' : 'unknown',
  );
  transcript.check(code === 5, 'exit code 5 means unavailable, and nothing was applied');
  appended.close();
  refused.close();
  await bringBack(context, leader, first, second);
}

function tellUnknown(transcript: Transcript, answer: string | null): void {
  transcript.tell('the reply to the write that was already appended:');
  transcript.wire('came', answer);
}

async function bringBack(context: DemoContext, leader: string, first: string, second: string) {
  const { transcript, cluster } = context;
  const startMs = performance.now();
  await cluster.start(first);
  const next = await cluster.leader();
  const value = await cluster.get('unknown:1');
  transcript.measure(
    'second node restarted: time until the first read',
    performance.now() - startMs,
  );
  transcript.tell(
    `${first} is back, so there is a majority. ${next.name} is the leader (term ${next.term})`,
  );
  const fate = value === null ? 'was not applied' : 'was applied';
  transcript.tell(`GET unknown:1 returns ${JSON.stringify(value)}: the UNKNOWN write ${fate}`);
  transcript.more(`(it was in the log of ${leader}, and a node without it can't win the election)`);
  await catchUp(context, second);
  await verify(context);
}

/** Shows that a write with an UNKNOWN outcome can also be lost: the only node that has appended it is
 *  killed, and the others continue without it. */
export async function loseUnknownWrite(context: DemoContext): Promise<void> {
  const { transcript, cluster, ledger } = context;
  await transcript.step('The other outcome of UNKNOWN');
  const leader = (await cluster.leader()).name;
  const others = cluster.others(leader) as [string, string];
  const line = await TypedLine.open(cluster.member(leader));
  const before = (await cluster.status(leader)).lastIndex;
  const { answer } = await writeWithoutFollowers(context, leader, line, 'unknown:2');
  const isAppended = (now: DemoNodeStatus) => now.lastIndex > before;
  const status = await cluster.untilStatus(leader, 'to append the write', isAppended);
  transcript.tell(
    `again two nodes are killed, and ${leader} appends SET unknown:2 as entry ${status.lastIndex}`,
  );
  await cluster.kill(leader);
  transcript.wire('came', await answer);
  ledger.wrote('unknown:2', 'maybe', fateOf(await answer));
  transcript.tell(`kill -9 ${leader} too, so its client can't know the outcome`);
  const startMs = performance.now();
  await cluster.start(...others);
  const next = await cluster.leader();
  const value = await cluster.get('unknown:2');
  transcript.measure(
    'all nodes killed, two restarted: time until the first read',
    performance.now() - startMs,
  );
  transcript.tell(
    `${others.join(' and ')} are back without it. ${next.name} is the leader (term ${next.term})`,
  );
  transcript.check(
    value === null,
    'GET unknown:2 finds nothing: the write was not applied, and never will be',
  );
  await catchUp(context, leader);
  await cluster.untilCut(leader, status.lastIndex);
  transcript.tell(`${leader} has replaced its entry ${status.lastIndex} by that of the new leader`);
  await verify(context);
}

/**
 * Kills both followers, and writes to the leader before it can notice. The leader appends the
 * write, but can't replicate it. The second follower gets its signal before the write is sent.
 */
async function writeWithoutFollowers(
  { cluster }: DemoContext,
  leader: string,
  line: TypedLine,
  key: string,
) {
  const [first, second] = cluster.others(leader) as [string, string];
  await cluster.kill(first);
  const gone = cluster.kill(second);
  const sentMs = performance.now();
  const answer = line.ask(`SET ${key} maybe`);
  await gone;
  return { sentMs, answer };
}
