// The chart of docs/reference/replication-cost.md: one row for each step, with its latency in the
// upper panel and its throughput in the lower one. A thin line with ends shows the range of the rounds.
// The panels are stacked, so that the same layout fits a phone.

import * as Plot from '@observablehq/plot';
import { parseHTML } from 'linkedom';

/**
 * @typedef {object} ChartStep
 * @property {string} title
 * @property {'SET' | 'GET'} command
 * @property {boolean} isBaseline whether it is another program than DKVS
 * @property {number} p50Ms
 * @property {number} perSecond
 * @property {number[]} p50MsRange the least and the most of all rounds
 * @property {number[]} perSecondRange
 * @property {string} latency `p50Ms` as the page's table has it
 * @property {string} throughput likewise `perSecond`
 */

const ROW_PX = 22;
const TOP_PX = 36;
const BOTTOM_PX = 30;
const TITLES_PX = 170;
/** A latency above this multiple of the steps' median is off the scale. */
const OFF_SCALE = 8;
const NOTE_LINE_PX = 16;
const HEADINGS = { SET: 'Writes (grey: not DKVS)', GET: 'Reads on three nodes' };

/**
 * An image can see the theme of the system, but not always that of the page around it. So the chart
 * has an opaque background, and is readable on either. The marks' colours suit both backgrounds.
 */
const STYLE = `
svg { color: #1f2328 }
.background { fill: #ffffff; stroke: #d1d9e0 }
@media (prefers-color-scheme: dark) {
  svg { color: #f0f6fc }
  .background { fill: #0d1117; stroke: #3d444d }
}`;
const colourOf = ({ command, isBaseline }) => {
  if (isBaseline) return '#848d97';
  return command === 'SET' ? '#2f81f7' : '#d4710f';
};

/**
 * @param {ChartStep[]} steps
 * @param {{ oneClient: string, manyClients: string, ranges: string, description: string }} words
 * @param {number} width in px
 * @returns {string} an SVG file
 */
export function chartOf(steps, { oneClient, manyClients, ranges, description }, width) {
  const { document } = parseHTML('<html></html>');
  const rows = Object.entries(HEADINGS).flatMap(([command, heading]) => [
    heading,
    ...steps.filter((step) => step.command === command).map(({ title }) => title),
  ]);
  const panelPx = TOP_PX + rows.length * ROW_PX + BOTTOM_PX;
  const frame = {
    document,
    width,
    height: panelPx,
    marginLeft: TITLES_PX,
    marginRight: 68,
    marginTop: TOP_PX,
    marginBottom: BOTTOM_PX,
    style: { fontSize: '13px' },
    x: { ticks: (width - TITLES_PX) / 110, grid: true, label: null },
    y: { type: 'band', domain: rows, axis: null, padding: 0.35 },
  };
  const upper = latencyPanel(steps, frame, `Latency with ${oneClient}`);
  const lower = throughputPanel(steps, frame, `Commands per second with ${manyClients}`);
  lower.setAttribute('y', panelPx);
  const note = ranges.match(new RegExp(`\\S.{0,${Math.floor(width / 7.6)}}(?= |$)`, 'g'));
  const height = 2 * panelPx + (note.length + 1) * NOTE_LINE_PX;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>${description}</title>`,
    `<style>${STYLE}\n</style>`,
    `<rect class="background" x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="6"/>`,
    markupOf(upper),
    markupOf(lower),
    '<g fill="currentColor" font-family="system-ui, sans-serif" font-size="12">',
    ...note.map(
      (line, i) => `<text x="14" y="${2 * panelPx + (i + 1) * NOTE_LINE_PX}">${line}</text>`,
    ),
    '</g>',
    '</svg>\n',
  ].join('\n');
}

/**
 * The scale is linear, so that the bars show the ratio of the page's headline. A step that is far slower
 * than most would flatten the others, so its bar ends in an arrow.
 */
function latencyPanel(steps, frame, heading) {
  const medianMs = steps.map(({ p50Ms }) => p50Ms).toSorted((a, b) => a - b)[steps.length >> 1];
  const fitting = steps.filter(({ p50Ms }) => p50Ms <= OFF_SCALE * medianMs);
  const others = steps.filter((step) => !fitting.includes(step));
  const endMs = Math.max(...fitting.flatMap(({ p50MsRange }) => p50MsRange));
  const beyond = { x: endMs, y: 'title', textAnchor: 'start', dx: 3 };
  return Plot.plot({
    ...frame,
    x: { ...frame.x, domain: [0, endMs], tickFormat: (ms) => `${ms} ms` },
    marks: [
      ...labelsOf(steps, heading),
      Plot.barX(steps, { x: ({ p50Ms }) => Math.min(p50Ms, endMs), y: 'title', fill: colourOf }),
      ...rangeMarks(fitting, 'p50MsRange', 'latency'),
      Plot.text(others, { ...beyond, text: ({ latency }) => `→ ${latency}` }),
    ],
  });
}

function throughputPanel(steps, frame, heading) {
  return Plot.plot({
    ...frame,
    x: { ...frame.x, tickFormat: compact },
    marks: [
      ...labelsOf(steps, heading),
      Plot.barX(steps, { x: 'perSecond', y: 'title', fill: colourOf }),
      ...rangeMarks(steps, 'perSecondRange', 'throughput'),
    ],
  });
}

/** A line from each step's least figure to its greatest, followed by the median as text. */
function rangeMarks(steps, range, label) {
  const [least, most] = [0, 1].map((end) => (step) => step[range][end]);
  const y = 'title';
  return [
    Plot.ruleY(steps, { y, x1: least, x2: most, ariaDescription: 'range' }),
    ...[least, most].map((x) => Plot.tickX(steps, { x, y, inset: 4 })),
    Plot.text(steps, { x: most, y, text: label, textAnchor: 'start', dx: 9 }),
  ];
}

const compact = (count) => count.toLocaleString('en-US', { notation: 'compact' });

function labelsOf(steps, heading) {
  const margin = { frameAnchor: 'left', textAnchor: 'start', dx: 14 - TITLES_PX };
  return [
    Plot.text([heading], { ...margin, frameAnchor: 'top-left', dy: -20, fontWeight: 'bold' }),
    Plot.text(Object.values(HEADINGS), { ...margin, y: (text) => text, fontStyle: 'italic' }),
    Plot.text(steps, { ...margin, y: 'title', text: 'title' }),
  ];
}

/**
 * Leaves out Plot's style sheet, which is for HTML. Coordinates are rounded, to keep the file short.
 */
function markupOf(panel) {
  panel.querySelector('style').remove();
  return panel.outerHTML
    .replaceAll(/\d+\.\d{6,}/g, (number) => Number(number).toFixed(1))
    .replaceAll('<g ', '\n<g ');
}
