import { Canvas } from '../../page/views/canvas.ts';
import type { RecordedMessage } from '../../playground/recording.ts';
import type { PlaybackState } from '../../playground/worker-messages.ts';

/** The assumed travel time between two nodes, until a message between them has arrived. */
const WAY_MS = 14;
const LABELS_MAX = 6;
/** The id of the clients' lane. No node has it. */
const CLIENTS = 0;
/** Room for arrowheads at the right edge. */
const MARGIN = 10;

/** The place of a node in the diagram. */
interface Lane {
  readonly left: number;
  readonly right: number;
  readonly y: number;
}

/**
 * Draws the timeline, with time from left to right. Each node has a line, and messages go from line to
 * line. Messages in flight end at the right edge, which is the present.
 */
export class Board {
  readonly canvas: Canvas;
  private playback: PlaybackState | null = null;
  private readonly laneOf: (node: string | null) => HTMLElement | null;

  /**
   * @param laneOf returns the element through whose middle a node's line runs; for null, the clients'
   * line
   */
  constructor(laneOf: (node: string | null) => HTMLElement | null) {
    this.laneOf = laneOf;
    this.canvas = new Canvas(() => this.draw());
  }

  update(playback: PlaybackState): void {
    this.playback = playback;
    this.draw();
  }

  private draw(): void {
    if (this.playback === null) return;
    const context = this.canvas.cleared();
    const { view, windowMs } = this.playback;
    const lanes = this.lanes();
    const first = lanes.values().next().value;
    if (first === undefined) return;
    const xOf = (ms: number) => {
      const { left, right } = first;
      return right - MARGIN - ((view.atMs - ms) / windowMs) * (right - MARGIN - left);
    };
    context.save();
    context.beginPath();
    context.rect(first.left, 0, first.right - first.left, this.canvas.height);
    context.clip();
    context.font = `12px ${getComputedStyle(this.canvas.element).fontFamily}`;
    this.drawCalls(context, lanes.get(CLIENTS), xOf);
    this.drawLives(context, lanes, xOf);
    this.drawDisks(context, lanes, xOf);
    for (const message of view.messages) this.drawMessage(context, lanes, xOf, message);
    this.drawLabels(context, lanes, xOf);
    context.restore();
  }

  private lanes(): ReadonlyMap<number, Lane> {
    const board = this.canvas.element.getBoundingClientRect();
    const lanes = new Map<number, Lane>();
    const nodes = this.playback!.view.nodes.map(({ id, name }) => ({ id, name }));
    for (const { id, name } of [{ id: CLIENTS, name: null }, ...nodes]) {
      const lane = this.laneOf(name)?.getBoundingClientRect();
      if (lane === undefined) continue;
      const left = lane.left - board.left;
      lanes.set(id, { left, right: left + lane.width, y: lane.top - board.top + lane.height / 2 });
    }
    return lanes;
  }

  /** Draws the line of each node. A leader's line is thick, and a node that is down has none. */
  private drawLives(context: Context, lanes: Lanes, xOf: Scale): void {
    const { atMs, states } = this.playback!.view;
    for (const [node, { left, right, y }] of lanes) {
      if (node === CLIENTS) continue;
      const own = states.filter((state) => state.node === node);
      own.forEach(({ atMs: fromMs, state }, i) => {
        if (state === 'down') return;
        const from = Math.max(left, xOf(fromMs));
        const to = i + 1 < own.length ? xOf(own[i + 1]!.atMs) : xOf(atMs);
        if (to < left) return;
        if (state === 'leader') {
          context.fillStyle = this.canvas.color('--leader');
          context.fillRect(from, y - 5, Math.min(to, right) - from, 10);
        }
        context.strokeStyle = this.canvas.color(state === 'follower' ? '--muted' : '--ink');
        context.lineWidth = 1.5;
        context.setLineDash(state.endsWith('candidate') ? [4, 3] : []);
        line(context, from, y, to, y);
      });
    }
    context.setLineDash([]);
  }

  /** Draws each command of a client, from its request to its reply. */
  private drawCalls(context: Context, lane: Lane | undefined, xOf: Scale): void {
    if (lane === undefined) return;
    const { atMs, calls } = this.playback!.view;
    const { y } = lane;
    /** Where the last label ends. The next one is left out if it has no room. */
    let free = lane.left;
    for (const { answer, answeredAtMs, askedAtMs, line: text, outcome } of calls) {
      const [from, to] = [xOf(askedAtMs), xOf(answeredAtMs ?? atMs)];
      if (to < lane.left) continue;
      const isGood = outcome === null || outcome === 'reply';
      context.fillStyle = this.canvas.color(isGood ? '--applied' : '--trouble');
      context.fillRect(from, y - 1, Math.max(2, to - from), 3);
      context.fillRect(from, y - 5, 2, 11);
      if (answer !== null) context.fillRect(to - 2, y - 5, 2, 11);
      context.fillStyle = this.canvas.color('--ink');
      const label = text.length > 24 ? `${text.slice(0, 23)}…` : text;
      const width = context.measureText(label).width;
      const start = Math.max(lane.left, Math.min(from, lane.right - width - 4));
      if (start < free) continue;
      free = start + width + 6;
      context.textAlign = 'left';
      context.fillText(label, start, y - 9);
    }
  }

  private drawDisks(context: Context, lanes: Lanes, xOf: Scale): void {
    const { atMs, syncs } = this.playback!.view;
    context.fillStyle = this.canvas.color('--applied');
    for (const { fromMs, node, toMs } of syncs) {
      const lane = lanes.get(node);
      if (lane === undefined) continue;
      const from = xOf(fromMs);
      context.fillRect(from, lane.y + 7, Math.max(1, xOf(toMs ?? atMs) - from), 4);
    }
  }

  private drawMessage(context: Context, lanes: Lanes, xOf: Scale, message: RecordedMessage): void {
    const place = this.placeOf(lanes, message);
    if (place === null) return;
    const { from, isThere, toY } = place;
    const { atMs } = this.playback!.view;
    const endX = xOf(message.endedAtMs ?? atMs);
    context.strokeStyle = this.canvas.color(message.isNews ? '--applied' : '--line');
    context.lineWidth = message.isNews ? 1.5 : 1;
    line(context, xOf(message.sentAtMs), from.y, endX, toY);
    if (message.end === 'lost' || message.end === 'held up') {
      context.strokeStyle = this.canvas.color('--trouble');
      context.lineWidth = 2;
      line(context, endX - 4, toY - 4, endX + 4, toY + 4);
      line(context, endX - 4, toY + 4, endX + 4, toY - 4);
    } else if (!isThere) {
      context.fillStyle = this.canvas.color(message.isNews ? '--applied' : '--muted');
      context.beginPath();
      context.arc(endX, toY, message.isNews ? 5 : 2.5, 0, 2 * Math.PI);
      context.fill();
    }
  }

  /** Labels the messages in flight. */
  private drawLabels(context: Context, lanes: Lanes, xOf: Scale): void {
    const { atMs, messages } = this.playback!.view;
    // Labels of messages between the same nodes would overlap, so only the latest is drawn.
    const latest = new Map<string, RecordedMessage>();
    for (const message of messages) {
      const isOnItsWay = message.end === null && message.isNews;
      if (isOnItsWay) latest.set(`${message.from} ${message.to}`, message);
    }
    context.textAlign = 'right';
    context.lineWidth = 4;
    context.strokeStyle = this.canvas.color('--ground');
    context.fillStyle = this.canvas.color('--ink');
    for (const message of [...latest.values()].slice(-LABELS_MAX)) {
      const place = this.placeOf(lanes, message);
      if (place === null) continue;
      context.strokeText(message.text, xOf(atMs) - 10, place.toY + 4);
      context.fillText(message.text, xOf(atMs) - 10, place.toY + 4);
    }
  }

  /** Where a message ends: at its receiver, or as far as it has come. */
  private placeOf(
    lanes: Lanes,
    message: RecordedMessage,
  ): { readonly from: Lane; readonly toY: number; readonly isThere: boolean } | null {
    const [from, to] = [lanes.get(message.from), lanes.get(message.to)];
    if (from === undefined || to === undefined) return null;
    if (message.end === 'arrived') return { from, toY: to.y, isThere: true };
    const { atMs } = this.playback!.view;
    const part = ((message.endedAtMs ?? atMs) - message.sentAtMs) / this.wayMs(message);
    return { from, toY: from.y + (to.y - from.y) * Math.min(part, 0.85), isThere: false };
  }

  /** How long the last message between these two nodes took. */
  private wayMs({ from, to }: RecordedMessage): number {
    const before = this.playback!.view.messages.findLast(
      (one) => one.from === from && one.to === to && one.end === 'arrived',
    );
    return before === undefined ? WAY_MS : Math.max(0.1, before.endedAtMs! - before.sentAtMs);
  }
}

type Context = CanvasRenderingContext2D;
type Lanes = ReadonlyMap<number, Lane>;
type Scale = (ms: number) => number;

function line(context: Context, fromX: number, fromY: number, toX: number, toY: number): void {
  context.beginPath();
  context.moveTo(fromX, fromY);
  context.lineTo(toX, toY);
  context.stroke();
}
