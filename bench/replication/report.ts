import { median } from '../measure/statistics.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from '../runner/report.ts';
import type { Load, Run } from './measure.ts';
import { FLOOR, ONE_REDIS, type Step, THREE_NODES } from './steps.ts';
import { REGION_LINK } from './systems.ts';

/** The steps under one load, each with its runs by round. */
export interface Heat extends Load {
  readonly runs: ReadonlyMap<Step, Run[]>;
}

export interface Asked {
  readonly rounds: number;
  readonly seconds: number;
  readonly valueBytes: number;
}

export const titleOf = ({ clients, pipeline }: Load): string =>
  `${clients} client${clients === 1 ? '' : 's'}${pipeline === 1 ? '' : `, pipelines of ${pipeline}`}`;

/** scripts/docs/replication-page.mjs makes the page and the chart from the `results`. */
export function reportOf(heats: readonly Heat[], asked: Asked): Report {
  const { rounds, seconds, valueBytes } = asked;
  return {
    lines: [
      `SETs and reads of ${valueBytes} bytes, ${roundsOf(rounds, seconds)}, servers taking turns: median (min-max)`,
      'all processes share this machine; CPU is that of all processes of a server, per command',
      ...heats.flatMap((heat) => ['', ...tableOf(heat)]),
      ...imitationLines(heats[0]!),
      ...shareLines(heats),
    ],
    results: { ...asked, roundTripMs: REGION_LINK.roundTripMs, loads: heats.map(resultsOf) },
    failures: [],
  };
}

/** A step's throughput as a share of another's in the same round; null unless both were measured. */
function sharesOf({ runs }: Heat, step: Step, base: Step): readonly number[] | null {
  const [own, others] = [runs.get(step), runs.get(base)];
  if (own === undefined || others === undefined) return null;
  return own.map((run, round) => run.perSecond / others[round]!.perSecond);
}

function mediansOf(runs: readonly Run[]): Run {
  const of = (field: keyof Run) => median(runs.map((run) => run[field]!));
  return {
    perSecond: of('perSecond'),
    p50Ms: of('p50Ms'),
    p99Ms: of('p99Ms'),
    p999Ms: of('p999Ms'),
    cpuUs: of('cpuUs'),
    syncMs: runs[0]!.syncMs === null ? null : of('syncMs'),
  };
}

const share = (ratio: number): string => ratio.toFixed(2);

function tableOf(heat: Heat): readonly string[] {
  const rows = [...heat.runs].map(([step, runs]) => {
    const { p50Ms, p99Ms, p999Ms, cpuUs } = mediansOf(runs);
    const rates = runs.map((run) => run.perSecond);
    const ofRedis = sharesOf(heat, step, ONE_REDIS);
    return [
      step.title,
      spread(rates, perSecond),
      ...(ofRedis === null ? [] : [share(median(ofRedis))]),
      ...[p50Ms, p99Ms, p999Ms].map(ms),
      cpuUs.toFixed(1),
    ];
  });
  const ofRedis = heat.runs.has(ONE_REDIS) ? ['of one Redis'] : [];
  return table([titleOf(heat), 'per second', ...ofRedis, 'p50 ms', 'p99', 'p99.9', 'CPU µs'], rows);
}

/** What the imitated disks and links were like. */
function imitationLines(heat: Heat): readonly string[] {
  const lines = [...heat.runs].flatMap(([{ name, title }, runs]) => {
    const { syncMs } = mediansOf(runs);
    if (syncMs !== null)
      return `${title}: with ${titleOf(heat)}, a node waits ${ms(syncMs)} ms for a sync`;
    if (name !== 'regions') return [];
    return `${title}: round trips of ${REGION_LINK.roundTripMs} ms; the clients are beside the leader`;
  });
  return lines.length === 0 ? [] : ['', ...lines];
}

function shareLines(heats: readonly Heat[]): readonly string[] {
  const rows = heats.flatMap((heat) => {
    const shares = sharesOf(heat, THREE_NODES, FLOOR);
    return shares === null ? [] : [[titleOf(heat), spread(shares, share)]];
  });
  if (rows.length === 0) return [];
  return ['', ...table(["three nodes' throughput", "share of the floor's, by round"], rows)];
}

function resultsOf(heat: Heat) {
  const shares = sharesOf(heat, THREE_NODES, FLOOR);
  return {
    title: titleOf(heat),
    clients: heat.clients,
    pipeline: heat.pipeline,
    shareOfFloor: shares === null ? null : median(shares),
    steps: [...heat.runs].map(([{ name, title, order }, runs]) => ({
      name,
      title,
      command: order.getPercent === 100 ? 'GET' : 'SET',
      ...mediansOf(runs),
      p50MsByRound: runs.map((run) => run.p50Ms),
      perSecondByRound: runs.map((run) => Math.round(run.perSecond)),
    })),
  };
}
