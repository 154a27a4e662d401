import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { acknowledgementBars, longestSilence } from './acknowledgements.ts';
import { catchUp, type DemoContext, verify } from './context.ts';
import { TypedLine } from './inline-connection.ts';

export async function startNodes({ transcript, cluster }: DemoContext): Promise<void> {
  await transcript.step('Start three nodes');
  const startMs = performance.now();
  await cluster.start(...cluster.names);
  const pids = cluster.names.map((name) => `${name} (pid ${cluster.pid(name)})`).join(', ');
  transcript.tell(`${pids} accept clients`);
  const { name, term } = await cluster.leader();
  transcript.measure(
    'start of three nodes, until a leader was elected',
    performance.now() - startMs,
  );
  transcript.tell(`${name} is the leader (term ${term})`);
  await transcript.pause(500);
  const set = await cluster.cli('set', 'greeting', 'hello');
  transcript.shell('dkvs set greeting hello', set.stdout + set.stderr);
  transcript.check(
    set.code === 0 && set.stdout === 'OK\n',
    'OK means that a majority has fsynced the write',
  );
  transcript.shell('dkvs status', (await cluster.cli('status')).stdout);
}

export async function followRedirect({ transcript, cluster }: DemoContext): Promise<void> {
  await transcript.step('Connect to any node');
  const leader = await cluster.leader();
  const follower = cluster.others(leader.name)[0]!;
  const { port } = cluster.member(follower);
  const line = await TypedLine.open(cluster.member(follower));
  const answer = await line.ask('GET greeting');
  line.close();
  transcript.tell(`a command to ${follower}, typed as with nc 127.0.0.1 ${port}:`);
  transcript.wire('sent', 'GET greeting\r\n');
  transcript.wire('came', answer);
  const expected = `-REDIRECT 127.0.0.1:${cluster.member(leader.name).port}\r\n`;
  transcript.check(
    answer === expected,
    `${follower} is a follower, and redirects to the leader, ${leader.name}`,
  );
  await transcript.pause(500);
  const get = await cluster.cli('get', 'greeting', `--connect=127.0.0.1:${port}`);
  transcript.shell(`dkvs get greeting --connect 127.0.0.1:${port}`, get.stdout + get.stderr);
  transcript.check(get.stdout === 'hello\n', 'dkvs follows the redirect');
}

export async function killLeader(context: DemoContext): Promise<void> {
  const { acknowledgements, transcript, cluster, writers, loadMs } = context;
  await transcript.step('Kill the leader under load');
  writers.start();
  transcript.tell(`${writers.count} clients write: SET of new keys, and INCR of counters`);
  await sleep(loadMs);
  const leader = await cluster.leader();
  const perSecond = Math.round((acknowledgements.atMs.length / loadMs) * 1000);
  transcript.tell(`${acknowledgements.atMs.length} writes acknowledged, ${perSecond} a second`);
  const killMs = await killInFlight(context, leader.name);
  const next = await cluster.leader();
  transcript.tell(`${next.name} is the new leader (term ${next.term})`);
  await sleep(loadMs);
  const acknowledged = acknowledgements.atMs.length;
  await cluster.until('another write', async () => acknowledgements.atMs[acknowledged] ?? null);
  reportGap(context, killMs);
  await catchUp(context, leader.name);
  await writers.stop();
  await verify(context);
}

/** Kills the leader while most writers are waiting for a reply, which puts the most writes at risk. */
async function killInFlight(
  { transcript, cluster, writers }: DemoContext,
  leader: string,
): Promise<number> {
  const patienceMs = performance.now() + 100;
  while (writers.inFlight < writers.count * 0.75 && performance.now() < patienceMs) await turn();
  const { inFlight } = writers;
  const killMs = performance.now();
  await cluster.kill(leader);
  transcript.tell(`kill -9 ${leader}, the leader, with ${inFlight} writes in flight`);
  return killMs;
}

/** Reports how long clients received no acknowledgement. */
function reportGap({ acknowledgements, transcript }: DemoContext, killMs: number): void {
  const { atMs: acknowledgedAtMs, slowestMs } = acknowledgements;
  const nowMs = performance.now();
  const gap = longestSilence(acknowledgedAtMs, killMs - 100, nowMs);
  const hasEnded = gap.fromMs + gap.ms < nowMs;
  transcript.measure('leader killed: longest time without an acknowledged write', gap.ms);
  transcript.measure('leader killed: slowest write', slowestMs);
  transcript.more('acknowledgements, 20 ms per column, starting 200 ms before the kill:');
  transcript.more(acknowledgementBars(acknowledgedAtMs, killMs - 200, killMs + 1000, 20));
  transcript.more(`${' '.repeat(10)}↑ kill -9`);
  transcript.check(
    hasEnded,
    `after ${Math.round(gap.ms)} ms without acknowledgements, writes continue`,
  );
}
