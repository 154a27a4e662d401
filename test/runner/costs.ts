import { mkdirSync, writeFileSync } from 'node:fs';
import { seconds } from './seconds.ts';

/** Each run leaves its `MeasuredRun` here. */
export const COSTS_FILE = new URL('../../test-costs.json', import.meta.url);

/** The CPU time of `npm test` on the reference machine, without the build. */
const BUDGET_MS = 150_000;
/** Machines differ in more than the calibration measures. */
const SHARE_MAX = 1.5;
const LISTED = 25;

interface Cost {
  readonly what: string;
  readonly cpuMs: number;
  readonly ms: number;
}

/** What the tests and the files of a run have cost. */
export interface Costs {
  readonly tests: Cost[];
  readonly files: Cost[];
}

export interface MeasuredRun extends Costs {
  /** Of the machine during the run (calibration.ts). */
  readonly slowness: number;
}

const totalMs = ({ files }: Costs) => files.reduce((sum, { cpuMs }) => sum + cpuMs, 0);

/** The costliest files and tests, and the sum. */
export function costsText(costs: Costs): string {
  const sum = `${seconds(totalMs(costs))} of CPU time in all\n`;
  return table('file', costs.files) + table('test', costs.tests) + sum;
}

/** Writes build/ci/STAGE.tsv: for each file of a second or more, its CPU time and its time in seconds. */
export function saveTimes(stage: string, { files }: Costs): void {
  const rows = files
    .filter(({ ms }) => ms >= 1000)
    .toSorted((a, b) => b.ms - a.ms)
    .map(({ what, cpuMs, ms }) => [stage, (cpuMs / 1000).toFixed(1), (ms / 1000).toFixed(1), what]);
  const folder = new URL('ci/', COSTS_FILE);
  mkdirSync(folder, { recursive: true });
  writeFileSync(new URL(`${stage}.tsv`, folder), rows.map((row) => `${row.join('\t')}\n`).join(''));
}

/** Compares a run of plain `npm test` with its budget. */
export function checkBudget(run: MeasuredRun): { readonly isKept: boolean; readonly text: string } {
  const budgetMs = BUDGET_MS * run.slowness;
  const share = totalMs(run) / budgetMs;
  const isKept = share < SHARE_MAX;
  const used = `npm test used ${share.toFixed(2)} times its budget, ${seconds(budgetMs)} on this machine`;
  const verdict = isKept
    ? `✔ ${used}`
    : `✖ ${used}. Make tests cheaper, or mark them: { skip: slow }`;
  return { isKept, text: `${costsText(run)}${verdict}\n` };
}

function table(title: string, costs: readonly Cost[]): string {
  const row = (cpu: string, time: string, what: string) =>
    `${cpu.padStart(11)} ${time.padStart(11)}  ${what}\n`;
  const costliest = costs.toSorted((a, b) => b.cpuMs - a.cpuMs).slice(0, LISTED);
  const rows = costliest.map(({ what, cpuMs, ms }) => row(seconds(cpuMs), seconds(ms), what));
  return row('CPU time', 'time', title) + rows.join('');
}
