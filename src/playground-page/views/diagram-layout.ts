import type { RecordedMessage } from '../../playground/recording.ts';
import type { PlaybackState } from '../../playground/worker-messages.ts';

/** The height of the clients' lane, as in board.css. The nodes share the rest. */
const CLIENTS_HEIGHT = 40;
/** Lanes that are close together leave this much room for the times below them. */
const SCALE_HEIGHT = 8;
/** A diagram of this width shows the whole window of time. A narrower one shows proportionally less, but
 *  at least the share `SHARE_MIN`. */
const FULL_WIDTH = 560;
const SHARE_MIN = 0.45;
/** The assumed travel time between two nodes, until a message between them has arrived. */
const WAY_MS = 14;
/** A message that hasn't arrived is drawn at most this far along its way. */
const UNDERWAY_MAX = 0.85;

/** The line of a message, from its sender to as far as it has come. */
export interface Segment {
  readonly message: RecordedMessage;
  readonly fromX: number;
  readonly fromY: number;
  readonly toX: number;
  readonly toY: number;
}

/**
 * Where everything is in the diagram. From left to right: the links between the nodes, the past, the
 * present, and room for the labels of messages in flight.
 */
export class DiagramLayout {
  /** The x coordinates of the oldest moment shown and of the present. */
  readonly left: number;
  readonly now: number;
  /** The x at which the links between nodes begin and end. */
  readonly linksX: number;
  readonly shownMs: number;
  readonly clientsY = CLIENTS_HEIGHT - 12;
  /** The y of each node's line, by id. */
  readonly lanes: ReadonlyMap<number, number>;
  readonly segments: readonly Segment[];
  private readonly atMs: number;

  /** @param hasNames whether the diagram labels the nodes itself, because their rows aren't next to it */
  constructor({ view, windowMs }: PlaybackState, width: number, height: number, hasNames: boolean) {
    this.atMs = view.atMs;
    this.linksX = hasNames ? 22 : 4;
    this.left = hasNames ? 50 : 44;
    this.now = width - (hasNames ? 84 : 144);
    this.shownMs = windowMs * Math.min(1, Math.max(SHARE_MIN, (this.now - this.left) / FULL_WIDTH));
    const laneHeight =
      (height - CLIENTS_HEIGHT - (hasNames ? SCALE_HEIGHT : 0)) / view.nodes.length;
    this.lanes = new Map(
      view.nodes.map(({ id }, i) => [id, Math.round(CLIENTS_HEIGHT + (i + 0.5) * laneHeight)]),
    );
    const waysMs = new Map<string, number>();
    for (const { delivery, end, endedAtMs, from, sentAtMs, to } of view.messages) {
      const isUsual = end === 'arrived' && delivery === 'delivered';
      if (isUsual) waysMs.set(`${from} ${to}`, Math.max(0.1, endedAtMs! - sentAtMs));
    }
    this.segments = view.messages.flatMap((message) => {
      return this.segmentOf(message, waysMs.get(`${message.from} ${message.to}`) ?? WAY_MS);
    });
  }

  /** The x coordinate of a time. @param ms null for the present */
  xOf(ms: number | null): number {
    return this.now - ((this.atMs - (ms ?? this.atMs)) / this.shownMs) * (this.now - this.left);
  }

  /** The message whose line is nearest to a point; null if none is within `reach`. */
  messageAt(x: number, y: number, reach: number): RecordedMessage | null {
    let [nearest, least]: [RecordedMessage | null, number] = [null, reach];
    for (const { fromX, fromY, message, toX, toY } of x < this.left ? [] : this.segments) {
      const [dx, dy] = [toX - fromX, toY - fromY];
      const along = ((x - fromX) * dx + (y - fromY) * dy) / (dx * dx + dy * dy || 1);
      const part = Math.min(1, Math.max(0, along));
      const distance = Math.hypot(x - fromX - part * dx, y - fromY - part * dy);
      if (distance < least) [nearest, least] = [message, distance];
    }
    return nearest;
  }

  private segmentOf(message: RecordedMessage, usualMs: number): readonly Segment[] {
    const { delivery, end, endedAtMs, from, sentAtMs, to } = message;
    const [fromY, goalY] = [this.lanes.get(from), this.lanes.get(to)];
    if (fromY === undefined || goalY === undefined) return [];
    const wayMs = usualMs + (typeof delivery === 'number' ? delivery : 0);
    // A failed message is cut short, so that its cross is near the moment at which it was sent.
    const hasFailed = end === 'lost' || end === 'held up';
    const toMs = hasFailed ? Math.min(endedAtMs!, sentAtMs + wayMs) : (endedAtMs ?? this.atMs);
    const share = Math.min((toMs - sentAtMs) / wayMs, hasFailed ? 0.6 : UNDERWAY_MAX);
    // A message that was just sent is already a little off its sender's line.
    const part = end === 'arrived' ? 1 : Math.max(0.18, share);
    const toY = fromY + (goalY - fromY) * part;
    return [{ message, fromX: this.xOf(sentAtMs), fromY, toX: this.xOf(toMs), toY }];
  }
}
