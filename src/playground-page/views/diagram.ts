import { Canvas } from '../../page/views/canvas.ts';
import type { RecordedMessage } from '../../playground/recording.ts';
import type { View } from '../../playground/view.ts';
import type { PlaybackState } from '../../playground/worker-messages.ts';
import { DiagramLayout, type Segment } from './diagram-layout.ts';
import { colorOf, isLost } from './message-styles.ts';
import { narrow } from './screen.ts';

const LABEL_HEIGHT = 14;
/** How far from a line a click still opens its message. */
const REACH = 12;

/**
 * The timeline, with time from left to right. Each node has a line, and messages go from line to line.
 * Messages in flight end at the present.
 */
export class Diagram {
  readonly canvas = new Canvas(() => this.draw());
  private playback: PlaybackState | null = null;
  private layout: DiagramLayout | null = null;
  private opened: number | null = null;

  constructor(inspect: (message: RecordedMessage) => void) {
    const { element } = this.canvas;
    const under = ({ offsetX, offsetY }: MouseEvent) =>
      this.layout?.messageAt(offsetX, offsetY, REACH) ?? null;
    element.addEventListener('mousemove', (event) => {
      element.classList.toggle('pointing', under(event) !== null);
    });
    element.addEventListener('click', (event) => {
      const message = under(event);
      if (message !== null) inspect(message);
    });
  }

  /** Draws the diagram. @param opened the id of the message that the visitor has opened */
  update(playback: PlaybackState, opened: number | null): void {
    this.playback = playback;
    this.opened = opened;
    this.draw();
  }

  private draw(): void {
    const { canvas, playback } = this;
    if (playback === null || canvas.width === 0) return;
    this.layout = new DiagramLayout(playback, canvas.width, canvas.height, narrow.matches);
    new Drawing(canvas, this.layout, playback.view).draw(this.opened);
  }
}

/** Draws one frame. */
class Drawing {
  private readonly canvas: Canvas;
  private readonly context: CanvasRenderingContext2D;
  private readonly layout: DiagramLayout;
  private readonly view: View;

  constructor(canvas: Canvas, layout: DiagramLayout, view: View) {
    this.canvas = canvas;
    this.context = canvas.cleared();
    this.layout = layout;
    this.view = view;
  }

  draw(opened: number | null): void {
    const { canvas, context, layout } = this;
    context.font = `${narrow.matches ? 10 : 12}px system-ui, sans-serif`;
    context.textBaseline = 'middle';
    this.drawLinks();
    context.save();
    context.beginPath();
    context.rect(layout.left, 0, canvas.width - layout.left, canvas.height);
    context.clip();
    this.drawTimes();
    this.drawLives();
    this.drawCalls();
    // Heartbeats are drawn first, so that the other messages cover them.
    const segments = layout.segments.toSorted(
      (a, b) => +a.message.isNotable - +b.message.isNotable,
    );
    for (const segment of segments) this.drawMessage(segment, segment.message.id === opened);
    this.drawLabels();
    context.restore();
  }

  /** Draws an arc for each pair of nodes. One that is cut is dashed, and has a cross. */
  private drawLinks(): void {
    const { context, layout, view } = this;
    const { lanes, left, linksX } = layout;
    const nodes = view.nodes.filter(({ condition }) => condition !== 'removed');
    for (const [i, one] of nodes.entries()) {
      const fromY = lanes.get(one.id)!;
      if (narrow.matches) this.text(one.name, 2, fromY, '--ink');
      for (const [gap, other] of nodes.slice(i + 1).entries()) {
        const toY = lanes.get(other.id)!;
        const isCut = view.cuts.some(([a, b]) => a === one.name && b === other.name);
        const width = ((left - linksX - 8) * (gap + 1)) / (nodes.length - 1);
        const middleY = (fromY + toY) / 2;
        this.pen(isCut ? '--error' : '--line', isCut ? 1.5 : 1, isCut ? [3, 3] : []);
        context.beginPath();
        context.ellipse(linksX, middleY, width, (toY - fromY) / 2, 0, -Math.PI / 2, Math.PI / 2);
        context.stroke();
        if (isCut) this.cross(linksX + width, middleY);
      }
    }
  }

  /** Draws a scale with round times, and the present. */
  private drawTimes(): void {
    const { canvas, layout, view } = this;
    const stepMs = [50, 100, 200, 500, 1000, 2000, 5000].find((ms) => {
      return ((layout.now - layout.left) * ms) / layout.shownMs >= 90;
    });
    const everyMs = stepMs ?? 10_000;
    const fromMs = Math.max(0, Math.ceil((view.atMs - layout.shownMs) / everyMs) * everyMs);
    for (let ms = fromMs; ms <= view.atMs; ms += everyMs) {
      const x = Math.round(layout.xOf(ms)) + 0.5;
      this.pen('--grid', 1);
      this.line(x, 0, x, canvas.height);
      if (x < layout.now - 40) this.text(`${ms / 1000} s`, x + 3, canvas.height - 7, '--muted');
    }
    this.pen('--line', 1);
    this.line(layout.now + 0.5, 0, layout.now + 0.5, canvas.height);
    this.text('now', layout.now + 4, canvas.height - 7, '--muted');
  }

  /** Draws the line of each node. A leader's line is broad, and a node that is down has none. */
  private drawLives(): void {
    const { layout, view } = this;
    const band = narrow.matches ? 8 : 12;
    for (const [node, y] of layout.lanes) {
      const own = view.states.filter((state) => state.node === node);
      for (const [i, { atMs, state }] of own.entries()) {
        const [from, to] = [Math.max(0, layout.xOf(atMs)), layout.xOf(own[i + 1]?.atMs ?? null)];
        if (state === 'down') {
          this.pen('--error', 2);
          this.line(from, y - 7, from, y + 7);
          const start = Math.max(from, layout.left);
          this.pen('--line', 1, [2, 4]);
          this.line(start, y, to, y);
          if (to - start > 44) this.text('down', start + 6, y - 8, '--error');
          continue;
        }
        if (state === 'leader')
          this.bar('--leader', from, Math.max(to, from + 3), y - band / 2, band);
        const isCampaigning = state.endsWith('candidate');
        this.pen(
          isCampaigning ? '--vote' : '--muted',
          isCampaigning ? 3 : 1.5,
          isCampaigning ? [5, 3] : [],
        );
        this.line(from, y, to, y);
      }
      for (const { fromMs, toMs } of view.pauses.filter((pause) => pause.node === node)) {
        this.bar('--frozen', layout.xOf(fromMs), layout.xOf(toMs), y - band / 2 - 3, band + 6);
      }
      for (const { fromMs, toMs } of view.syncs.filter((sync) => sync.node === node)) {
        this.bar('--ink', layout.xOf(fromMs), layout.xOf(toMs), y + band / 2 + 2, 4);
      }
    }
  }

  /** Draws each command of a client, from its request to its reply. */
  private drawCalls(): void {
    const { context, layout } = this;
    const y = layout.clientsY;
    /** Where the last label begins. An earlier command gets no label if it has no room. */
    let taken = Number.POSITIVE_INFINITY;
    for (const { answeredAtMs, askedAtMs, line, outcome } of this.view.calls.toReversed()) {
      const [from, to] = [layout.xOf(askedAtMs), layout.xOf(answeredAtMs)];
      if (to < layout.left) continue;
      const color = outcome === null || outcome === 'reply' ? '--ink' : '--error';
      this.bar(color, from, to, y - 1, 2);
      this.bar(color, from, from + 2, y - 5, 10);
      if (answeredAtMs !== null) this.bar(color, to - 2, to, y - 5, 10);
      const label = line.length > 16 ? `${line.slice(0, 15)}…` : line;
      const start = Math.max(layout.left, from);
      if (start + context.measureText(label).width + 4 > taken) continue;
      taken = start;
      this.text(label, start, y - 13, '--ink');
    }
  }

  private drawMessage({ fromX, fromY, message, toX, toY }: Segment, isOpen: boolean): void {
    const { context } = this;
    const { end, isNotable } = message;
    const color = colorOf(message);
    const isPreVote = message.kind.startsWith('PreVote');
    this.pen(color, isOpen ? 4 : isNotable && !isPreVote ? 1.5 : 1, isPreVote ? [2, 3] : []);
    this.line(fromX, fromY, toX, toY);
    if (isLost(message)) {
      this.cross(toX, toY, isNotable ? 4 : 2.5);
      return;
    }
    context.fillStyle = this.canvas.color(color);
    context.beginPath();
    if (end === null) context.arc(toX, toY, isNotable ? 5 : 3, 0, 2 * Math.PI);
    else {
      const angle = Math.atan2(toY - fromY, toX - fromX);
      const length = isNotable && !isPreVote ? 9 : 6;
      context.moveTo(toX, toY);
      for (const side of [angle - 0.38, angle + 0.38]) {
        context.lineTo(toX - length * Math.cos(side), toY - length * Math.sin(side));
      }
    }
    context.fill();
  }

  /** Labels the messages in flight, the latest first, as far as there is room. */
  private drawLabels(): void {
    const { canvas, context, layout } = this;
    const taken: number[] = [];
    const x = layout.now + 9;
    for (const { message, toY } of layout.segments.toReversed()) {
      if (message.end !== null || !message.isNotable) continue;
      if (taken.some((y) => Math.abs(y - toY) < LABEL_HEIGHT)) continue;
      taken.push(toY);
      context.fillStyle = canvas.color(colorOf(message));
      context.fillText(message.text, x, toY, canvas.width - x);
    }
  }

  private pen(color: string, width: number, dashes: readonly number[] = []): void {
    this.context.strokeStyle = this.canvas.color(color);
    this.context.lineWidth = width;
    this.context.setLineDash(dashes);
  }

  private line(fromX: number, fromY: number, toX: number, toY: number): void {
    const { context } = this;
    context.beginPath();
    context.moveTo(fromX, fromY);
    context.lineTo(toX, toY);
    context.stroke();
  }

  private cross(x: number, y: number, size = 4): void {
    this.pen('--error', size / 2);
    this.line(x - size, y - size, x + size, y + size);
    this.line(x - size, y + size, x + size, y - size);
  }

  private bar(color: string, fromX: number, toX: number, y: number, height: number): void {
    this.context.fillStyle = this.canvas.color(color);
    this.context.fillRect(fromX, y, Math.max(1, toX - fromX), height);
  }

  private text(text: string, x: number, y: number, color: string): void {
    this.context.fillStyle = this.canvas.color(color);
    this.context.fillText(text, x, y);
  }
}
