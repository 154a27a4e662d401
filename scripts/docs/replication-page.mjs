// The figures and the chart of docs/reference/replication-cost.md, from the saved run of
// `npm run bench -- replication`. The page's words are written in the page itself: this fills its
// marked sections, and the cells after a step's or a load's title.

import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { checkout } from '../checkout.mjs';
import { chartOf } from './replication-chart.mjs';

const RUN = 'bench/results/replication.json';
const OUTPUT = 'bench/results/replication.txt';
const PAGE = 'docs/reference/replication-cost.md';
const CHART = { path: 'docs/reference/replication-cost.svg', widthPx: 688 };
const PHONE_CHART = { path: 'docs/reference/replication-cost-phone.svg', widthPx: 400 };
/** The steps that aren't DKVS. */
const BASELINES = ['answer', 'floor'];

const read = (path) => readFileSync(join(checkout, path), 'utf8');
const rounded = (value, digits) =>
  value.toLocaleString('en-US', {
    minimumSignificantDigits: digits,
    maximumSignificantDigits: digits,
  });
const milliseconds = (value) => `${rounded(value, 2)} ms`;

/**
 * @param {object} run what `--save` has written as JSON
 * @param {string} page
 * @returns {Map<string, string>} the current page and charts, by their paths
 * @throws if the run and the page have different steps or loads
 */
export function replicationFiles(run = JSON.parse(read(RUN)), page = read(PAGE)) {
  const [one, many] = run.results.loads;
  const steps = stepsOf(one, many);
  const cells = new Map([
    ...steps.map(({ title, latency, throughput }) => [title, [latency, throughput]]),
    ...run.results.loads.map((load) => [load.title, sharesOf(load)]),
  ]);
  let text = withCells(page, cells);
  text = withSection(text, 'answer', answerOf(steps));
  text = withSection(text, 'chart', pictureOf(steps));
  text = withSection(text, 'conditions', conditionsOf(run));
  const words = {
    oneClient: one.title,
    manyClients: many.title,
    ranges: `Bars and numbers are medians. Each line spans the lowest to the highest of ${run.results.rounds} rounds. An arrow marks a bar that is cut off.`,
    description: altTextOf(steps),
  };
  return new Map([
    [PAGE, text],
    ...[CHART, PHONE_CHART].map(({ path, widthPx }) => [path, chartOf(steps, words, widthPx)]),
  ]);
}

/** @returns {import('./replication-chart.mjs').ChartStep[]} */
function stepsOf(one, many) {
  return one.steps.map(({ name, title, command, p50Ms, p50MsByRound }, i) => {
    const { perSecond, perSecondByRound } = many.steps[i];
    const [latency, throughput] = [milliseconds(p50Ms), rounded(perSecond, 2)];
    return {
      name,
      title,
      command,
      isBaseline: BASELINES.includes(name),
      p50Ms,
      perSecond,
      p50MsRange: rangeOf(p50MsByRound),
      perSecondRange: rangeOf(perSecondByRound),
      latency,
      throughput,
    };
  });
}

const rangeOf = (values) => [Math.min(...values), Math.max(...values)];

/** The cells with three nodes' share of the floor's throughput: the rounds' median, and their range. */
function sharesOf({ shareOfFloor, steps }) {
  const [floor, three] = ['floor', '3'].map((wanted) => steps.find(({ name }) => name === wanted));
  if (shareOfFloor === null) throw mismatch(`${RUN} lacks the floor or three nodes`);
  const shares = three.perSecondByRound.map((rate, round) => rate / floor.perSecondByRound[round]);
  const range = rangeOf(shares).map((share) => share.toFixed(2));
  return [shareOfFloor.toFixed(2), range.join(' to ')];
}

function answerOf(steps) {
  const [one, three] = ['1', '3'].map((wanted) => steps.find(({ name }) => name === wanted));
  const latency = rounded(three.p50Ms / one.p50Ms, 2);
  const throughput = Math.round((100 * three.perSecond) / one.perSecond);
  return (
    `**On three nodes, a write takes ${latency} times as long as on one, and the cluster reaches ` +
    `${throughput} % of one node's throughput.**`
  );
}

const pictureOf = (steps) =>
  [
    '<picture>',
    `<source media="(max-width: 600px)" srcset="${basename(PHONE_CHART.path)}">`,
    `<img src="${basename(CHART.path)}" alt='${altTextOf(steps)}'>`,
    '</picture>',
  ].join('\n');

function altTextOf(steps) {
  const range = (command) => {
    const own = steps.filter((step) => step.command === command);
    return `from "${own[0].title}" to "${own.at(-1).title}"`;
  };
  return (
    `Chart of the latency and throughput of each step, with their ranges: writes ${range('SET')}, ` +
    `and reads ${range('GET')}. The tables of the page have the same medians.`
  );
}

function conditionsOf({ environment, results }) {
  const { cores, processor, node, syncP50Ms } = environment;
  const { valueBytes, rounds, seconds, roundTripMs, loads } = results;
  const { syncMs } = loads[0].steps.find(({ name }) => name === 'slow-disk');
  return [
    `- **Load:** values of ${valueBytes} bytes, and ${loads[1].title} for the throughput. Figures are medians of ` +
      `${rounds} round${rounds === 1 ? '' : 's'} of ${seconds} s ([run](../../${OUTPUT})).`,
    `- **Regions:** a relay adds a round trip of ${roundTripMs} ms between any two nodes, as within one continent. ` +
      'The clients are beside the leader.',
    `- **Disk:** a small write and its sync take ${milliseconds(syncP50Ms)}. The slower disk is imitated by a sleep ` +
      `after each sync; a node then waits ${milliseconds(syncMs)} for it, with the time to wake its threads.`,
    `- **Machine:** ${cores} cores (${processor}), Node.js ${node}.`,
    ...(read(OUTPUT).match(/^.*: the leader changed .*$/gm) ?? []).map(
      (note) => `- **Disturbed:** ${note}.`,
    ),
  ].join('\n');
}

/** Replaces the first cells after each row's title. */
function withCells(page, cellsByTitle) {
  const unused = new Set(cellsByTitle.keys());
  const text = page.replaceAll(/(?<=^\|(?: --- \|)+\n)(?:\|.*\n)+/gm, (rows) =>
    rows.replaceAll(/^\|(.*)\|$/gm, (_, row) => {
      const [title, ...old] = row.split('|').map((cell) => cell.trim());
      const cells = cellsByTitle.get(title);
      if (cells === undefined) throw mismatch(`${RUN} has no figures for "${title}"`);
      unused.delete(title);
      return `| ${[title, ...cells, ...old.slice(cells.length)].join(' | ')} |`;
    }),
  );
  if (unused.size > 0) throw mismatch(`${PAGE} has no row for "${[...unused][0]}"`);
  return text;
}

const mismatch = (problem) =>
  new Error(`${problem}: save a run with the default steps and clients, or edit the page's tables`);

function withSection(page, name, content) {
  const section = new RegExp(`(<!-- ${name} -->\n)[\\s\\S]*(<!-- /${name} -->)`);
  return page.replace(section, (_, open, close) => `${open}\n${content}\n\n${close}`);
}
