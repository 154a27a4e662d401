import type { LiveLog } from '../live-cluster.ts';
import { glide, Tape } from './tape.ts';

const CELLS_PER_SECOND_MAX = 12;

/** The page often shares the computer with the nodes, so it draws only every other frame. */
const FRAME_MS = 25;

/** The tapes of all nodes. They share one scale, so that a lagging node is visibly behind. */
export class Tapes {
  private readonly tapes = new Map<string, Tape>();
  private readonly scale = new TapeScale();
  private readonly stillness = matchMedia('(prefers-reduced-motion: reduce)');
  private logs: ReadonlyMap<string, LiveLog> = new Map();
  private head = 0;
  private isMoving = false;
  private frameMs = 0;

  /** Creates the tape of a node, and returns its canvas. */
  add(name: string): HTMLCanvasElement {
    const tape = new Tape(() => this.draw());
    this.tapes.set(name, tape);
    return tape.canvas.element;
  }

  remove(name: string): void {
    this.tapes.delete(name);
  }

  get entriesPerCell(): number {
    return this.scale.entriesPerCell;
  }

  /** Sets the logs that the tapes show. @param logs the last known log of each node */
  update(logs: ReadonlyMap<string, LiveLog>, nowMs: number): void {
    this.logs = logs;
    const newest = this.newest();
    const isOtherScale = this.scale.update(newest, nowMs);
    const isFar = Math.abs(newest - this.head) > 30 * this.entriesPerCell;
    if (this.stillness.matches || isOtherScale || isFar) this.move(Infinity);
    else if (!this.isMoving) {
      this.isMoving = true;
      this.frameMs = performance.now();
      requestAnimationFrame(this.frame);
    }
  }

  private readonly frame = () => {
    const nowMs = performance.now();
    if (nowMs - this.frameMs >= FRAME_MS) {
      this.isMoving = !this.move(nowMs - this.frameMs);
      this.frameMs = nowMs;
    }
    if (this.isMoving) requestAnimationFrame(this.frame);
  };

  /** Animates all tapes for one frame. @returns whether all animations have finished */
  private move(elapsedMs: number): boolean {
    const newest = this.newest();
    this.head = glide(this.head, newest, elapsedMs);
    let hasArrived = this.head === newest;
    for (const [name, tape] of this.tapes) {
      const log = this.logs.get(name) ?? null;
      if (!tape.approach(log, elapsedMs, this.entriesPerCell === 1)) hasArrived = false;
    }
    this.draw();
    return hasArrived;
  }

  private draw(): void {
    for (const tape of this.tapes.values()) tape.draw(this.head, this.entriesPerCell);
  }

  private newest(): number {
    return Math.max(0, ...[...this.logs.values()].map(({ appended }) => appended));
  }
}

/** Chooses how many log entries one cell of a tape stands for, so that the tape moves slowly enough to
 *  follow. */
class TapeScale {
  entriesPerCell = 1;
  private sinceMs = 0;
  private sinceIndex = 0;

  /** Adapts the scale to the rate of new entries. @returns whether the scale has changed */
  update(lastIndex: number, nowMs: number): boolean {
    const elapsedMs = nowMs - this.sinceMs;
    if (elapsedMs < 1000 && lastIndex >= this.sinceIndex) return false;
    const perSecond = ((lastIndex - this.sinceIndex) * 1000) / elapsedMs;
    const isFirst = this.sinceMs === 0;
    this.sinceMs = nowMs;
    this.sinceIndex = lastIndex;
    if (isFirst || perSecond < 0) return false;
    const before = this.entriesPerCell;
    while (perSecond / this.entriesPerCell > CELLS_PER_SECOND_MAX) this.entriesPerCell *= 10;
    // Zoom in only far below the limit, so that a steady load doesn't change the scale again and again.
    while (this.entriesPerCell > 1 && perSecond / this.entriesPerCell < CELLS_PER_SECOND_MAX / 25) {
      this.entriesPerCell /= 10;
    }
    return this.entriesPerCell !== before;
  }
}
