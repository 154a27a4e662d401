import { counted } from '../../base/texts.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { DemoCluster } from './demo-cluster.ts';
import type { Ledger } from './ledger.ts';
import { readLog } from './logs.ts';
import type { Transcript } from './transcript.ts';
import type { Writers } from './writers.ts';

/** What the steps of the demo share. */
export interface DemoContext {
  readonly transcript: Transcript;
  readonly cluster: DemoCluster;
  readonly ledger: Ledger;
  readonly writers: Writers;
  /** When the writers' commands were acknowledged. */
  readonly acknowledgements: Acknowledgements;
  /** How long clients write before the leader is killed, and after, in ms. */
  readonly loadMs: number;
}

/**
 * Restarts a node, and waits until it has applied every entry that was committed at the restart.
 */
export async function catchUp({ transcript, cluster }: DemoContext, name: string): Promise<void> {
  const had = readLog(cluster.dataDirectory(name)).entries.length;
  const startMs = performance.now();
  const leader = await cluster.leader();
  const target = (await cluster.status(leader.name)).commitIndex;
  await cluster.start(name);
  await cluster.untilApplied(name, target);
  const ms = performance.now() - startMs;
  transcript.measure(`${name} restarted: time until it had caught up`, ms);
  const missed = Math.max(0, target - had);
  transcript.tell(
    `${name} is back, and has received ${counted(missed, 'entry', 'entries')} that it had missed`,
  );
}

/**
 * Reads all keys and compares them with the replies that clients received. No client may be
 * writing, so that these reads settle every unknown outcome.
 */
export async function verify({ transcript, cluster, ledger }: DemoContext): Promise<void> {
  const startMs = performance.now();
  const found = await cluster.read(ledger.keys);
  const { acknowledged, refused, unknownApplied, unknownNotApplied, faults } = ledger.settle(found);
  const unknown = unknownApplied + unknownNotApplied;
  const ms = Math.round(performance.now() - startMs);
  transcript.tell(`all ${ledger.keys.length} keys read in ${ms} ms and compared with the replies:`);
  transcript.more(`${acknowledged} writes acknowledged, ${refused} not applied,`);
  transcript.more(
    `${unknown} with an unknown outcome (${unknownApplied} applied, ${unknownNotApplied} not)`,
  );
  for (const fault of faults.slice(0, 10)) transcript.more(`  ${fault}`);
  transcript.check(faults.length === 0, 'every acknowledged write was applied exactly once');
}
