import type { Simulation } from './simulation.ts';
import type { Speed } from './worker-messages.ts';

/** The ratios of simulated to real time: slow while a message is in flight or a disk is writing, and
 *  quick otherwise. */
const SLOW = 1 / 25;
const QUICK = 1 / 4;
/** A message that takes longer than this is stuck, and no longer slows time down. */
const STUCK_MS = 100;
/** The pause for reading a caption: this much per word, plus READ_MIN_MS. */
const READ_WORD_MS = 250;
const READ_MIN_MS = 1500;
/** The diagram shows what happened in this much real time. */
const SHOWN_MS = 8000;
const WINDOW_MIN_MS = 240;
const WINDOW_MAX_MS = 20_000;

/** Decides how fast simulated time passes for people who watch. */
export class Pace {
  speed: Speed = 'auto';
  private readingMs = 0;
  private readingLeftMs = 0;
  private current = SLOW;

  /** Holds time still, so that the visitor can read this caption. An empty one ends the pause. */
  read(caption: string): void {
    this.readingMs = caption === '' ? 0 : READ_MIN_MS + READ_WORD_MS * caption.split(' ').length;
    this.readingLeftMs = this.readingMs;
  }

  /** How much of the pause for reading is over, from 0 to 1. */
  get readShare(): number {
    return this.readingLeftMs > 0 ? 1 - this.readingLeftMs / this.readingMs : 1;
  }

  /**
   * Computes the next step of time.
   * @param haste how many times faster than usual the scene plays
   * @returns how much simulated time passes in `elapsedMs`
   */
  next({ atMs, recording }: Simulation, elapsedMs: number, haste: number): number {
    if (this.readingLeftMs > 0) {
      this.readingLeftMs -= elapsedMs;
      return 0;
    }
    if (this.speed !== 'auto') return this.speed * elapsedMs;
    const isRecent = (sinceMs: number) => atMs - sinceMs < STUCK_MS;
    const isBusy =
      recording.messages.some(
        (one) => one.end === null && one.isNotable && isRecent(one.sentAtMs),
      ) || recording.syncs.all.some(({ fromMs, toMs }) => toMs === null && isRecent(fromMs));
    // The speed changes gradually, because jumps are hard to follow.
    const goal = isBusy ? SLOW : QUICK;
    this.current += (goal - this.current) * Math.min(1, elapsedMs / (isBusy ? 60 : 600));
    return this.current * haste * elapsedMs;
  }

  /** How much of the past the diagram shows. */
  get windowMs(): number {
    const speed = this.speed === 'auto' ? SLOW : this.speed;
    return Math.min(Math.max(speed * SHOWN_MS, WINDOW_MIN_MS), WINDOW_MAX_MS);
  }
}
