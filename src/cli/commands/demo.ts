import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../api/client.ts';
import { CliError, ExitCode, OutputLost } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { flag, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { Acknowledgements } from '../demo/acknowledgements.ts';
import type { DemoContext } from '../demo/context.ts';
import { DemoCluster } from '../demo/demo-cluster.ts';
import { followRedirect, killLeader, startNodes } from '../demo/failover-steps.ts';
import { Ledger } from '../demo/ledger.ts';
import { compareAllLogs, interruptWrite } from '../demo/log-steps.ts';
import { loseMajority, loseUnknownWrite } from '../demo/majority-steps.ts';
import { cutOffLeader } from '../demo/partition-step.ts';
import { Transcript } from '../demo/transcript.ts';
import { Writers } from '../demo/writers.ts';
import { checkPorts, freeMembers, localMembers } from '../local/local-ports.ts';
import type { Io } from '../output/io.ts';

const NODES = 3;
const WRITERS = 8;
/** The pause between two writes of a client. It keeps the load light, as the demo isn't a benchmark. */
const PAUSE_MS = 2;
const LOAD_MS = 1500;
const FAST_LOAD_MS = 400;

export const command: CliCommand = {
  name: 'demo',
  group: 'cluster',
  summary: 'Shows a failover live: kills nodes under load, and verifies every write.',
  usage: '[--fast] [--keep] [--port PORT]',
  description: [
    'Starts three nodes on this machine, as real processes with real files. It kills the leader under',
    'load, cuts the next one off, kills two of three nodes, and simulates a power failure during a write.',
    'It measures what clients see, and compares every reply with the data in the cluster.',
    'The demo takes about half a minute. It exits with 1 if a write was lost or a check failed. Ctrl-C',
    'stops it and all its processes.',
  ],
  examples: ['dkvs demo', 'dkvs demo --fast', 'dkvs demo --port 8001 --keep'],
  options: [
    option('port PORT', 'port of the first node (default: the first free ports from 7101)'),
    flag('fast', 'run with less load and without pauses'),
    flag('keep', 'keep the data directories'),
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('demo', positionals);
    const options = { isFast: settings.flag('fast'), isKept: settings.flag('keep') };
    return await runDemo(await membersOf(settings), options, io);
  },
};

async function membersOf(settings: Settings): Promise<readonly MemberAddress[]> {
  if (!settings.has('port')) return await freeMembers(NODES);
  const members = localMembers(settings.count('port', 1, 65_535), NODES);
  await checkPorts(members, 'dkvs demo');
  return members;
}

interface DemoOptions {
  readonly isFast: boolean;
  readonly isKept: boolean;
}

const steps = [
  startNodes,
  followRedirect,
  killLeader,
  cutOffLeader,
  loseMajority,
  loseUnknownWrite,
  interruptWrite,
  compareAllLogs,
];

/** Runs the demo. @returns the exit code. @throws CliError if the demo couldn't be completed. */
async function runDemo(
  members: readonly MemberAddress[],
  { isFast, isKept }: DemoOptions,
  io: Io,
): Promise<number> {
  installNodeNative();
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-demo-'));
  const transcript = new Transcript(io, isFast);
  const cluster = new DemoCluster(members, directory);
  const ledger = new Ledger();
  const acknowledgements = new Acknowledgements();
  const writers = new Writers(() => connect(cluster.addresses), WRITERS, {
    ledger,
    pauseMs: PAUSE_MS,
    onAcknowledged: (_, begunAtMs) => acknowledgements.add(begunAtMs),
  });
  const context: DemoContext = {
    transcript,
    cluster,
    ledger,
    writers,
    acknowledgements,
    loadMs: isFast ? FAST_LOAD_MS : LOAD_MS,
  };
  transcript.say('DKVS failover demo: three nodes with real processes, files and fsyncs');
  transcript.say(`The data is in ${directory}${isKept ? '' : ' and is deleted at the end'}.`);
  const stopped = Promise.withResolvers<'interrupted'>();
  const release = io.onStop(() => stopped.resolve('interrupted'));
  const ending = await Promise.race([runSteps(context), stopped.promise, cluster.broken]);
  if (ending === 'completed') transcript.summary(ledger.acknowledged);
  transcript.isOver = true;
  writers.close();
  await cluster.close();
  release();
  const isGood = ending === 'completed' && transcript.failures.length === 0;
  // After a failure, the data is kept for analysis.
  const isCutShort = ending === 'interrupted' || ending instanceof OutputLost;
  const stays = isKept || !(isGood || isCutShort);
  if (stays) io.stdout.write(`The data is kept in ${directory}.\n`);
  else rmSync(directory, { recursive: true, force: true });
  if (ending === 'interrupted') throw new CliError(ExitCode.Other, 'interrupted');
  if (ending instanceof OutputLost) throw ending;
  if (ending instanceof Error)
    throw new CliError(ExitCode.Other, `the demo failed: ${ending.message}`);
  return isGood ? ExitCode.Ok : ExitCode.Other;
}

/** Runs all steps. Never rejects, but returns the error that ended the demo. */
async function runSteps(context: DemoContext): Promise<'completed' | Error> {
  try {
    for (const step of steps) await step(context);
    return 'completed';
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
