import type { LiveLog } from '../live-cluster.ts';
import { Canvas } from './canvas.ts';

const CELL = 10;
const GAP = 2;
const PITCH = CELL + GAP;
/** The margin at the right end of the tape, where the newest entries appear. */
const MARGIN = 4;

const SLOW_MOTION_MS = { appended: 60, onDisk: 130, committed: 200, applied: 270 };

/** The speed of the tape's animation: after this time, a moving mark has covered two thirds of its
 *  distance. */
const GLIDE_MS = 60;

/**
 * Moves a mark towards its target, fast at first and then slower. A mark that has to move backwards
 * jumps.
 */
export function glide(from: number, to: number, elapsedMs: number, glideMs = GLIDE_MS): number {
  const left = (to - from) * Math.exp(-elapsedMs / glideMs);
  return left < 0.02 ? to : to - left;
}

/**
 * Draws the end of a node's log as a tape of cells. Each cell is one entry, or a round number of
 * entries.
 */
export class Tape {
  readonly canvas: Canvas;
  private shown: LiveLog | null = null;

  constructor(redraw: () => void) {
    this.canvas = new Canvas(redraw);
  }

  /**
   * Animates the tape one step towards the real state of the log.
   * @param elapsedMs the time since the last step; Infinity skips the animation
   * @param isSlowMotion whether the stages of an entry are shown one after the other, so that their order
   *   is visible
   * @returns whether the animation has finished
   */
  approach(log: LiveLog | null, elapsedMs: number, isSlowMotion: boolean): boolean {
    const from = this.shown;
    if (log === null || from === null) {
      this.shown = log;
      return true;
    }
    const step = (mark: keyof typeof SLOW_MOTION_MS) =>
      glide(from[mark], log[mark], elapsedMs, isSlowMotion ? SLOW_MOTION_MS[mark] : GLIDE_MS);
    this.shown = {
      first: log.first,
      appended: step('appended'),
      onDisk: step('onDisk'),
      committed: step('committed'),
      applied: step('applied'),
    };
    return this.shown.appended === log.appended && this.shown.applied === log.applied;
  }

  /** Draws the tape. @param head the newest entry of all nodes, which is at the right end */
  draw(head: number, entriesPerCell: number): void {
    const { canvas, shown } = this;
    const context = canvas.cleared();
    const { width, height } = canvas;
    const xOf = (index: number) => width - MARGIN - ((head - index) / entriesPerCell) * PITCH;
    context.fillStyle = canvas.color('--line');
    context.fillRect(0, height - 1, width, 1);
    if (shown === null) return;
    const cells = Math.ceil(width / PITCH) + 1;
    const newest = Math.ceil(shown.appended / entriesPerCell);
    const rightmost = Math.min(newest, Math.ceil(head / entriesPerCell));
    for (let cell = rightmost; cell > rightmost - cells && cell > 0; cell -= 1) {
      const from = (cell - 1) * entriesPerCell;
      const x = xOf(from);
      if (x + CELL < 0) break;
      const part = (mark: number) =>
        Math.min(Math.max((mark - from) / entriesPerCell, 0), 1) * CELL;
      if (from + entriesPerCell < shown.first) {
        // Entries that are only in the snapshot are drawn as a thin line.
        context.fillStyle = canvas.color('--committed');
        context.fillRect(x, height - 5, CELL, 2);
        continue;
      }
      drawCell(canvas, context, x, {
        appended: part(shown.appended),
        onDisk: part(shown.onDisk),
        committed: part(shown.committed),
        applied: part(shown.applied),
      });
    }
  }
}

/** Draws the stages as the playground does: dashed outline, solid outline, pale and dark. */
function drawCell(
  canvas: Canvas,
  context: CanvasRenderingContext2D,
  x: number,
  widths: Readonly<Record<'appended' | 'onDisk' | 'committed' | 'applied', number>>,
): void {
  const top = 2;
  const height = canvas.height - 5;
  context.fillStyle = canvas.color('--committed');
  context.fillRect(x, top, widths.committed, height);
  context.fillStyle = canvas.color('--applied');
  context.fillRect(x, top, widths.applied, height);
  if (widths.applied >= widths.appended) return;
  const isInMemory = Math.max(widths.onDisk, widths.committed) < widths.appended / 2;
  context.setLineDash(isInMemory ? [3, 2] : []);
  context.strokeStyle = canvas.color('--applied');
  context.strokeRect(x + 0.5, top + 0.5, Math.max(widths.appended - 1, 0), height - 1);
}
