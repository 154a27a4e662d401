import { catchUp, type DemoContext, verify } from './context.ts';
import type { DemoCluster } from './demo-cluster.ts';
import { compareLogs, readLog, tearTail } from './logs.ts';

export async function interruptWrite(context: DemoContext): Promise<void> {
  const { transcript, cluster } = context;
  await transcript.step('Power failure during a write');
  const leader = (await cluster.leader()).name;
  const name = cluster.others(leader)[0]!;
  await cluster.stop(name);
  const { bytes, batch } = tearTail(cluster.dataDirectory(name));
  transcript.tell(`${name} is stopped. The demo adds the first ${bytes} bytes of a batch of`);
  transcript.more(`${batch} to its log, as if the power had failed during the write`);
  const verdict = await cluster.cli('wal', 'verify', name);
  transcript.shell(`dkvs wal verify ${name}`, verdict.stdout + verdict.stderr);
  transcript.check(
    verdict.code === 0 && /half-written tail/.test(verdict.stdout),
    'half-written, but not corrupt',
  );
  await transcript.pause(500);
  await catchUp(context, name);
  const logged = cluster.logMessage(name, 'recovered') ?? '';
  transcript.more(`${name} logged:`);
  for (const part of logged.split('; ')) transcript.more(`  ${part}`);
  transcript.check(
    /truncated \d+ bytes/.test(logged),
    'the half-written tail, which was never acknowledged, is truncated',
  );
  await sameState(context, leader, name);
}

/** Compares the states of the nodes by their revision, which counts every change of a key. */
async function sameState(
  { transcript, cluster }: DemoContext,
  leader: string,
  name: string,
): Promise<void> {
  const of = await cluster.status(leader);
  const here = await cluster.untilApplied(name, of.lastApplied);
  const isSame = here.revision === of.revision && here.keys === of.keys;
  const text = `revision ${here.revision}, ${here.keys} keys`;
  transcript.check(
    isSame,
    `${name} has the same state as ${leader}: entry ${here.lastApplied}, ${text}`,
  );
}

export async function compareAllLogs(context: DemoContext): Promise<void> {
  const { transcript, cluster } = context;
  await transcript.step('Compare the three logs');
  await verify(context);
  const leader = (await cluster.leader()).name;
  const committed = (await cluster.status(leader)).commitIndex;
  for (const name of cluster.names) await cluster.untilApplied(name, committed);
  await Promise.all(cluster.names.map((name) => cluster.stop(name)));
  transcript.tell('all three nodes are stopped, and their logs are read from disk');
  const { common, differsAt } = compareLogs(cluster.names.map((name) => logOf(cluster, name)));
  const isSame = differsAt === null && common >= committed;
  const found = isSame ? `${common} entries, byte for byte the same` : `entry ${differsAt} differs`;
  transcript.check(isSame, `three logs: ${found}`);
}

const logOf = (cluster: DemoCluster, name: string) => readLog(cluster.dataDirectory(name)).entries;
