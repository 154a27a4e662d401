import { linesText } from '../../base/texts.ts';
import type { Client } from '../../client/client.ts';
import { type MemberReport, refusalIn } from '../../client/members/member-reports.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { nodesOf } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { Screen } from '../output/screen.ts';
import { FollowedNodes } from './followed-nodes.ts';
import { type Change, Observer, type View } from './observer.ts';
import { changeLine, screenLines } from './render.ts';
import { statusTable } from './status-table.ts';

/** How many changes are kept for the screen: more than any terminal has rows. */
const CHANGES_MAX = 200;

/**
 * Shows the members and what changes, at every interval until Ctrl-C: for `dkvs monitor` and `dkvs status
 * --watch`. On a terminal the screen is redrawn, and the last table and the changes stay visible at the
 * end.
 * @param linesOf what to print on a pipe, and for `--json`
 * @returns the last reports
 * @throws ReplyError if the user may not see the status of any node
 */
export async function watchMembers(
  client: Client,
  settings: Settings,
  io: Io,
  intervalMs: number,
  linesOf: (view: View, changes: readonly Change[]) => readonly string[],
): Promise<readonly MemberReport[]> {
  const timeoutMs = settings.duration('timeout', 1);
  const nodes = new FollowedNodes(nodesOf(settings));
  const observer = new Observer();
  const screen = io.stdout.isTty && !settings.flag('json') ? new Screen(io) : null;
  const seen: Change[] = [];
  let reports: readonly MemberReport[] = [];
  try {
    await every(io, intervalMs, async () => {
      reports = await nodes.ask(client, timeoutMs);
      const refusal = refusalIn(reports);
      if (refusal !== null) throw refusal;
      const sample = { at: new Date(), atMs: performance.now(), reports };
      const { view, changes } = observer.take(sample);
      seen.push(...changes);
      seen.splice(0, Math.max(0, seen.length - CHANGES_MAX));
      if (screen !== null) screen.show(screenLines(io, view, seen));
      else io.stdout.write(linesText(linesOf(view, changes)));
    });
  } finally {
    screen?.close([...statusTable(io, reports), ...seen.map(changeLine)]);
  }
  return reports;
}

/**
 * Runs a task now and at every interval, until Ctrl-C or SIGTERM. A run starts only when the
 * previous one has finished and its output is written, so a slow reader causes fewer runs.
 * @throws OutputLost if standard output can't be written any more.
 */
async function every(io: Io, intervalMs: number, task: () => Promise<void>): Promise<void> {
  const interruption = new Interruption(io);
  try {
    while (!interruption.signal.aborted) {
      const startedMs = performance.now();
      await task();
      await interruption.before(io.stdout.flushed());
      if (interruption.signal.aborted) break;
      await interruption.pause(startedMs + intervalMs - performance.now());
    }
  } finally {
    interruption.release();
  }
}
