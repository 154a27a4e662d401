import type { Stage } from './stage.ts';
import type { Speed } from './worker-messages.ts';

/** The ratio of simulated to real time while a message is in flight or a disk is writing. */
const SLOW = 1 / 25;
const QUICK = 1 / 2;
/** The pause for reading a caption: this much per word, plus READ_MIN_MS. */
const READ_WORD_MS = 230;
const READ_MIN_MS = 1500;
/** The diagram shows what happened in this much real time. */
const SHOWN_MS = 9000;
const WINDOW_MIN_MS = 240;
const WINDOW_MAX_MS = 20_000;

/** Decides how fast simulated time passes for people who watch. */
export class Pace {
  speed: Speed = 'auto';
  private captions = 0;
  private readingMs = 0;
  private current = SLOW;

  /** Called when the visitor has jumped to another time. It ends the pause for reading. */
  moved({ captions }: Stage): void {
    this.captions = captions.length;
    this.readingMs = 0;
  }

  /** @returns how much simulated time passes in `elapsedMs` */
  next(stage: Stage, elapsedMs: number): number {
    if (this.speed !== 'auto') return this.speed * elapsedMs;
    const { captions, recording } = stage;
    if (captions.length > this.captions) {
      const { text } = captions.at(-1)!;
      this.readingMs = READ_MIN_MS + READ_WORD_MS * text.split(' ').length;
    }
    this.captions = captions.length;
    if (this.readingMs > 0) {
      this.readingMs -= elapsedMs;
      return 0;
    }
    const isBusy =
      recording.messages.some(({ end, isNews }) => end === null && isNews) ||
      recording.syncs.some(({ toMs }) => toMs === null);
    // The speed changes gradually, because jumps are hard to follow.
    const goal = isBusy ? SLOW : QUICK;
    this.current += (goal - this.current) * Math.min(1, elapsedMs / (isBusy ? 60 : 600));
    return this.current * elapsedMs;
  }

  /** How much of the past the diagram shows. */
  get windowMs(): number {
    const speed = this.speed === 'auto' ? SLOW : this.speed;
    return Math.min(Math.max(speed * SHOWN_MS, WINDOW_MIN_MS), WINDOW_MAX_MS);
  }
}
