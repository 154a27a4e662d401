import { formatCount, formatMs } from '../format.ts';
import { MINUTE_MS, type Sample } from '../state/recent-samples.ts';
import { Canvas } from './canvas.ts';
import { byId, element, setText } from './dom.ts';

type Figure = Exclude<keyof Sample, 'atMs' | 'leader'>;

/**
 * A chart of one or two of the leader's stats: their current values, and lines for the last minute.
 */
class Chart {
  private readonly value = element('dd', 'chart-value');
  private readonly more = element('dd', 'chart-more');
  private readonly canvas = new Canvas(() => this.draw());
  private readonly stats: readonly Figure[];
  private samples: readonly Sample[] = [];

  /** @param stats the values that the chart shows, the main one first */
  constructor(title: string, stats: readonly Figure[]) {
    this.stats = stats;
    const line = element('dd', 'chart-line', this.canvas.element);
    byId('charts').append(
      element('dl', 'chart', element('dt', '', title), this.value, this.more, line),
    );
  }

  update(value: string, more: string, samples: readonly Sample[]): void {
    setText(this.value, value);
    setText(this.more, more);
    this.samples = samples;
    this.draw();
  }

  private draw(): void {
    const { canvas, stats, samples } = this;
    const context = canvas.cleared();
    const { width, height } = canvas;
    const bottom = height - 1;
    const max = niceMax(samples.flatMap((sample) => stats.map((figure) => sample[figure] ?? 0)));
    const nowMs = samples.at(-1)?.atMs ?? 0;
    const xOf = ({ atMs }: Sample) => width - ((nowMs - atMs) / MINUTE_MS) * width;
    context.fillStyle = canvas.color('--line');
    context.fillRect(0, bottom, width, 1);
    for (const sample of newLeaders(samples)) drawFlag(canvas, context, xOf(sample));
    stats.forEach((figure, i) => {
      context.strokeStyle = canvas.color(i === 0 ? '--applied' : '--muted');
      context.lineWidth = i === 0 ? 2 : 1;
      context.setLineDash(i === 0 ? [] : [3, 2]);
      context.beginPath();
      let isOpen = false;
      for (const sample of samples) {
        const value = sample[figure];
        const y = bottom - ((value ?? 0) / max) * (bottom - FLAG);
        if (isOpen && value !== null) context.lineTo(xOf(sample), y);
        else context.moveTo(xOf(sample), y);
        isOpen = value !== null;
      }
      context.stroke();
    });
  }
}

const FLAG = 8;

/** Marks a change of leader with a flag in the leader's colour, on a pole down to the axis. */
function drawFlag(canvas: Canvas, context: CanvasRenderingContext2D, x: number): void {
  context.fillStyle = canvas.color('--muted');
  context.fillRect(x, 0, 1, canvas.height);
  context.fillStyle = canvas.color('--leader');
  context.beginPath();
  context.moveTo(x, 0);
  context.lineTo(x + FLAG, FLAG / 2);
  context.lineTo(x, FLAG);
  context.fill();
}

/** The samples at which a new leader took over. */
function newLeaders(samples: readonly Sample[]): readonly Sample[] {
  let last: string | null = null;
  return samples.filter(({ leader }) => {
    const isNew = leader !== null && last !== null && leader !== last;
    last = leader ?? last;
    return isNew;
  });
}

/** Rounds the maximum up to 1, 2, 5, 10, 20, … so that small changes don't rescale the chart. */
function niceMax(values: readonly number[]): number {
  const max = Math.max(...values, 0.001);
  const power = 10 ** Math.floor(Math.log10(max));
  return power * ([1, 2, 5].find((step) => step * power >= max) ?? 10);
}

const commands = new Chart('Commands per second', ['commandsPerSecond']);
const errors = new Chart('Errors per second', ['errorsPerSecond']);
const latency = new Chart('Latency', ['p50Ms', 'p99Ms']);
const disk = new Chart('Time to sync a write', ['fsyncMs']);

/** Shows throughput, errors, latency and disk. */
export function showCharts(samples: readonly Sample[]): void {
  // While no commands arrive, the last measured latency stays on display for a minute.
  const newest = (figure: Figure) =>
    samples.findLast((sample) => sample[figure] !== null)?.[figure];
  const ms = (figure: Figure) => {
    const value = newest(figure);
    return value == null ? '–' : formatMs(value);
  };
  const rate = (figure: Figure) => {
    const value = samples.at(-1)?.[figure];
    return value == null ? '–' : formatCount(value);
  };
  commands.update(rate('commandsPerSecond'), '', samples);
  errors.update(rate('errorsPerSecond'), '', samples);
  const slowest = newest('p99Ms') == null ? '' : `99 % within ${ms('p99Ms')}`;
  latency.update(ms('p50Ms'), slowest, samples);
  disk.update(ms('fsyncMs'), '', samples);
}
