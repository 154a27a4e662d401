import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { openSocket } from '../../load/open-socket.ts';
import { childrenUs } from '../../measure/processes.ts';
import { median } from '../../measure/statistics.ts';
import type { BenchContext } from '../../runner/benchmark.ts';
import { addressAt } from '../../servers/local-cluster.ts';
import { times } from '../commands/case.ts';
import { compare } from '../compare.ts';
import { Inputs } from '../inputs.ts';
import { Link } from '../link.ts';
import type { Plan } from '../rows.ts';
import type { Side } from '../sides.ts';
import { REDIS_WITH_LOG, SERVE, type ToolCase, toolCases } from './cases.ts';
import { costOfLine, costUntil, type Shell } from './programs.ts';

const KEYS = { sample: 20_000, all: 200_000 } as const;
const MESSAGES = 10_000;
const SPARE_OFFSET = 50;
/** Redis looks for ended children ten times a second. */
const REAP_MS = 150;
const DKVS = '"$NODE" "$DKVS"';
/** Succeeds only if the server has so many keys. */
const CHECK_KEYS = "assert(redis.call('DBSIZE') == tonumber(ARGV[1]), 'keys are missing')";

/** One side, with the directory of its files. */
interface Place extends Shell {
  readonly side: Side;
  readonly sparePort: number;
  /** Each creates one key. */
  readonly data: readonly (readonly string[])[];
}

/** Measures each tool. The CPU time includes that of the server, but not the start of Node.js. */
export async function measureTools(
  context: BenchContext,
  sides: readonly Side[],
  plan: Plan,
): Promise<void> {
  const titleOf = ({ ours }: ToolCase): string => `dkvs ${ours.replace(SERVE, 'serve --data')}`;
  const chosen = toolCases.filter((one) => plan.includes('tool', titleOf(one)));
  if (chosen.length === 0) return;
  const data = dataOf(plan);
  const directory = join(context.directory, 'tools');
  const places = sides.map((side, i): Place => {
    const [cwd, { port }] = [join(directory, i === 0 ? 'redis' : `build-${i}`), side.ports.node];
    const sparePort = context.port + SPARE_OFFSET + i;
    const names = { NODE: process.execPath, DKVS: side.checkout?.dkvs, PORT: `${port}` };
    const env = { ...process.env, ...names, SPARE: `${sparePort}`, DKVS_CONNECT: addressAt(port) };
    mkdirSync(join(cwd, 'log'), { recursive: true });
    return { side, cwd, env, sparePort, data };
  });
  writeFileSync(
    join(directory, 'commands.txt'),
    data.map((words) => `${words.join(' ')}\n`).join(''),
  );
  for (const place of places) await makeFiles(place);
  const starts: number[] = [];
  for (let i = 0; i < 5; i++) starts.push(await costOfLine('"$NODE" -e 0', places[0]!));
  // A run takes far longer than a round. The first one fills the cache of compiled code.
  const rounds = plan.isSample ? 1 : plan.effort.rounds;
  const effort = { roundMs: 0, rounds, extraRoundsMax: 0, warmUpMs: 1, runsMax: 1 };
  for (const one of chosen) {
    const costs = await compare(sides, effort, async (side) => {
      const place = places[sides.indexOf(side)]!;
      if (side.checkout === null) return () => run(place, one.theirs, one.theirKind ?? one.kind);
      return async () => (await run(place, `${DKVS} ${one.ours}`, one.kind)) - median(starts);
    });
    plan.add('tool', titleOf(one), costs);
  }
}

/** Mostly strings, and a small collection as every tenth key. */
function dataOf({ seed, isSample }: Plan): string[][] {
  const keys = KEYS[isSample ? 'sample' : 'all'];
  const { elements, value } = new Inputs({ name: 'keys', elements: keys, bytes: 100 }, seed);
  const pairs = times(5, (i) => [`${i}`, `member:${i}`]).flat();
  return times(elements, (i) => {
    const adds = i % 10 === 0 ? ['HSET', 'RPUSH', 'SADD', 'ZADD'][(i / 10) % 4] : undefined;
    return adds === undefined ? ['SET', `key:${i}`, `${i}${value}`] : [adds, `key:${i}`, ...pairs];
  });
}

/** Stores the data in each of the side's formats. */
async function makeFiles(place: Place): Promise<void> {
  const { side, sparePort, data } = place;
  await side.fill(data);
  const isRedis = side.checkout === null;
  const restore = `${DKVS} restore data.backup ${SERVE.replace('serve', '--token $(date -u +%FT%TZ)')} snapshot`;
  const ours = `${DKVS} backup data.backup; ${DKVS} export data.jsonl; ${restore}`;
  await costOfLine(isRedis ? 'redis-cli -p $PORT --rdb dump.rdb' : ours, place);
  await costUntil(isRedis ? REDIS_WITH_LOG : `${DKVS} ${SERVE} log`, place, async () => {
    return (await succeeds(sparePort, [keyCheck(0)])) && (await succeeds(sparePort, data));
  });
}

const keyCheck = (keys: number): string[] => ['EVAL', CHECK_KEYS, '0', `${keys}`];

/** Whether the server at this port runs the commands without an error. */
async function succeeds(port: number, commands: Place['data']): Promise<boolean> {
  const link = await openSocket(port, null).then(
    (socket) => new Link(socket),
    () => null,
  );
  if (link === null) return false;
  return await link
    .ask(commands)
    .then(
      () => true,
      () => false,
    )
    .finally(() => link.close());
}

/** @returns the CPU time of the line and of the side's server, in µs */
async function run(place: Place, line: string, kind: ToolCase['kind']): Promise<number> {
  const { side, sparePort, data } = place;
  const { port, pids } = side.ports.node;
  const hasAllKeys = (at: number): Promise<boolean> => succeeds(at, [keyCheck(data.length)]);
  if (kind === 'serves') return await costUntil(line, place, () => hasAllKeys(sparePort));
  if (kind === 'listens') return await listen(place, line);
  if (kind === 'fills') await side.fill([]);
  else if (!(await hasAllKeys(port))) await side.fill(data);
  rmSync(join(place.cwd, 'new'), { recursive: true, force: true });
  const childrenBeforeUs = childrenUs(pids[0]!);
  let toolUs = 0;
  const serverUs = await side.costOf('node', async () => {
    toolUs = await costOfLine(line, place);
  });
  await sleep(REAP_MS);
  if (!(await hasAllKeys(port))) throw new Error('keys are missing');
  return toolUs + serverUs + childrenUs(pids[0]!) - childrenBeforeUs;
}

/** Publishes and writes until the program has printed many events. Only the program counts. */
async function listen(place: Place, line: string): Promise<number> {
  const link = await place.side.connect('node');
  const batch = times(MESSAGES / 20, (i) => [
    ['PUBLISH', 'news', `${i}`],
    ['SET', 'news', `${i}`],
  ]).flat();
  // redis-cli prints three lines for a message.
  const linesPerEvent = place.side.checkout === null ? 3 : 1;
  return await costUntil(line, place, async (lines) => {
    if (lines >= linesPerEvent * MESSAGES) return true;
    await link.ask(batch);
    return false;
  });
}
