import { counted } from '../../base/texts.ts';
import { harmless } from '../../nodejs/quoting.ts';
import { type ExplainedStep, type Explanation, stepTexts } from '../../protocol/explain.ts';
import { type Io, paint } from '../output/io.ts';
import { table } from '../output/reply-format.ts';
import type { MeasuredExplanation } from './measured-command.ts';

const BAR_MIN = 10;
const BAR_MAX = 60;

/** Draws one line for each step of a command, each with a bar on a common time axis. */
export function waterfallLines(io: Io, explanation: MeasuredExplanation): readonly string[] {
  const { command, leader, reply, steps, totalUs } = explanation;
  const cells = steps.map((step) => [...wordsOf(step), milliseconds(lengthOf(step))]);
  const rows = table(cells, new Set([2]));
  const room = io.stdout.columns - Math.max(...rows.map((row) => row.length)) - 3;
  const width = Math.min(BAR_MAX, Math.max(BAR_MIN, room));
  const lines = steps.map((step, i) => {
    const line = `${rows[i]}  ${barOf(step, totalUs, width)}`;
    return step.counts ? line : paint(io, io.stdout, 'dim', line);
  });
  const title = `${command} took ${milliseconds(totalUs)} on ${leader}: ${harmless(reply ?? '(nil)')}`;
  return [paint(io, io.stdout, 'bold', title), ...lines, ...notes(explanation)];
}

function notes(explanation: MeasuredExplanation): readonly string[] {
  const { batch, bytes, clientUs, fsyncs, messages, steps } = explanation;
  const isBeside = steps.some(({ counts }) => !counts);
  const shared = batch > 1 ? `, shared with ${counted(batch - 1, 'other command')}` : '';
  return [
    ...(isBeside ? [`${BESIDE} in parallel: it added no time`] : []),
    `${counted(bytes, 'byte')} in the log, ${counted(messages, 'message')}, ${counted(fsyncs, 'fsync')}${shared}`,
    `This client waited ${milliseconds(clientUs)}: ${partsOf(explanation)}`,
  ];
}

/** Splits the client's latency into the node's steps, the round trip and the cost of explaining. */
function partsOf({ clientUs, explainUs, leader, pingUs, totalUs }: MeasuredExplanation): string {
  const parts = [
    `${milliseconds(totalUs)} for these steps`,
    ...(pingUs === null ? [] : [`${milliseconds(pingUs)} for the way to ${leader} and back`]),
    `${milliseconds(explainUs)} to explain them`,
  ];
  const knownUs = totalUs + (pingUs ?? 0) + explainUs;
  return `${parts.join(', ')} (together ${percent(knownUs, clientUs)})`;
}

/** A table of recent commands, with the longest step of each. */
export function recentLines(io: Io, commands: readonly Explanation[]): readonly string[] {
  const rows = commands.map(({ arrivedMs, command, steps, totalUs }) => {
    const longest = steps
      .filter(({ counts }) => counts)
      .reduce((a, b) => (lengthOf(b) > lengthOf(a) ? b : a));
    const time = new Date(arrivedMs).toISOString().slice(11, 23);
    const share = percent(lengthOf(longest), totalUs);
    return [time, command, milliseconds(totalUs), share, ...wordsOf(longest)];
  });
  const heads = ['TIME (UTC)', 'COMMAND', 'TOOK', '', 'MOSTLY', ''];
  const [head, ...lines] = table([heads, ...rows], new Set([2, 3]));
  return [paint(io, io.stdout, 'bold', head!), ...lines];
}

const wordsOf = ({ name, node }: ExplainedStep): readonly [string, string] => [
  name === 'network' ? `to ${node}` : node,
  stepTexts[name],
];

const WAITED = '█';
const BESIDE = '░';

function barOf({ fromUs, toUs, counts }: ExplainedStep, totalUs: number, width: number): string {
  const at = (us: number) => Math.round((us / Math.max(1, totalUs)) * width);
  const from = Math.min(at(fromUs), width - 1);
  const length = Math.max(1, at(toUs) - from);
  return ' '.repeat(from) + (counts ? WAITED : BESIDE).repeat(length);
}

const lengthOf = ({ fromUs, toUs }: ExplainedStep): number => toUs - fromUs;
const milliseconds = (us: number): string => `${(us / 1000).toFixed(us < 100_000 ? 3 : 0)} ms`;
const percent = (part: number, whole: number): string =>
  `${Math.round((100 * part) / Math.max(1, whole))} %`;
