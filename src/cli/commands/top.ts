import { linesText } from '../../base/texts.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { option } from '../../nodejs/settings/options.ts';
import { realTimers } from '../../nodejs/time/real-timers.ts';
import { TOP_MS_MAX, TOP_ROWS_MAX } from '../../protocol/top.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { jsonOption } from '../output/reply-format.ts';
import { Screen } from '../output/screen.ts';
import type { ClusterLoad } from '../top/cluster-load.ts';
import { LATE, LoadMeter } from '../top/load-meter.ts';
import { missingNodes, rowsThatFit, topJson, topLines } from '../top/render.ts';

const DURATION_MS = 2000;
const ROWS = 10;
/** After this delay, the screen says that its tables are old. */
const LATE_MS = 1000;
const OUTDATED = 'All members are busy or hang. Any tables below are outdated.';
/** Without --timeout, a leader gets this long to finish a slow command. */
const PATIENCE_MS = 120_000;
/** After this delay, a single measurement says why it takes longer. */
const NOTICE_MS = 3000;
const WAITING =
  'Waiting for members that are busy or hang. A slow command or script blocks them all.\n';

export const command: CliCommand = {
  name: 'top',
  group: 'cluster',
  summary: 'Shows which programs, commands and keys cause the load, and who gets errors.',
  usage: '[--seconds N] [--rows N] [--json]',
  description: [
    'It measures at all members. On a terminal, it refreshes every two seconds until Ctrl-C. With',
    '--seconds or --json, or on a pipe, it measures once. To catch a rare command, measure longer.',
    'Each table has the rows that lead in any column, sorted by TIME:',
    '  CMD/S        commands per second, as programs send them. Those within a script count as one',
    '  TIME         the share of the time that all commands ran, without waits for disks and the network',
    "  IN/S, OUT/S  bytes per second. A program's bytes include those that its gateway adds",
    '  CONNS        open connections with the same user, name, host and gateway',
    "  NAME         from CLIENT SETNAME, or else the client's library in parentheses",
    '  ADDRESS      of the busiest of these connections',
    'If programs get errors, a fourth table has them. REDIS.PCALL stands for those that scripts catch.',
    'Below the tables are the commands that have blocked a node in the last ten minutes.',
    'If a follower forwards commands, their time appears in an extra row with its name.',
    'The user needs +top and +status, and sees only the keys that it may read.',
    '--json prints one object with nodes (name, isLeader, error), total (connections), programs (user,',
    'name, address, gateway, connections), commands (name) and keys (database, key). All but nodes also',
    'have count, commandsPerSecond, msPerSecond, timeShare, inBytesPerSecond and outBytesPerSecond. Then',
    'come errors (user, name, address, gateway, command, code, reason, count, errorsPerSecond) and',
    'slowCommands (node, and the fields in STATUS). total also has errors and errorsPerSecond.',
    'Without --timeout, it waits up to two minutes for a leader that is busy.',
    'The exit code is 5 if members are missing, and no leader could measure.',
  ],
  examples: ['dkvs top', 'dkvs top --seconds 2 --json', 'dkvs top --seconds 10 --rows 30'],
  options: [
    // A node with slow commands answers late, and is the one that matters.
    ...nodeOptions.map((spec) =>
      spec.name === 'timeout'
        ? option('timeout TIME', 'how late a member may answer', '10s')
        : spec,
    ),
    jsonOption,
    option('seconds N', 'measure once, for this long'),
    option('rows N', `the most rows of each table; by default ${ROWS}, or what fits on the screen`),
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('top', positionals);
    const isJson = settings.flag('json');
    const seconds = settings.has('seconds')
      ? settings.count('seconds', 1, TOP_MS_MAX / 1000)
      : null;
    const rows = settings.has('rows') ? settings.count('rows', 1, TOP_ROWS_MAX) : null;
    return await withClient(settings, io, async (client) => {
      const timeoutMs = settings.duration('timeout', 1);
      const meter = new LoadMeter(client, nodesOf(settings), timeoutMs);
      if (io.stdout.isTty && !isJson && seconds === null) return await refresh(io, meter, rows);
      const durationMs = seconds === null ? DURATION_MS : 1000 * seconds;
      const notice = realTimers().setTimeout(
        () => io.stderr.write(WAITING),
        durationMs + NOTICE_MS,
      );
      const load = await meter
        .measure(durationMs, settings.isDefault('timeout') ? PATIENCE_MS : timeoutMs)
        .finally(() => realTimers().clearTimeout(notice));
      checkAnyMember(load);
      const lines = isJson ? [topJson(load, rows ?? ROWS)] : topLines(io, load, rows ?? ROWS);
      io.stdout.write(linesText(lines));
      checkLeader(load);
      return ExitCode.Ok;
    });
  },
};

const isAnyLate = ({ nodes }: ClusterLoad): boolean => nodes.some(({ error }) => error === LATE);

const adviceFor = (load: ClusterLoad): string =>
  isAnyLate(load)
    ? 'A slow command or script may be running. Give a longer --timeout to see it when it ends.'
    : '"dkvs status" has advice.';

/** @throws CliError if no member has measured */
function checkAnyMember(load: ClusterLoad): void {
  if (load.nodes.some(({ error }) => error === null)) return;
  const text = `No member could measure its load. ${missingNodes(load).join('. ')}.`;
  throw new CliError(ExitCode.Unavailable, text, adviceFor(load));
}

/** The leader does most of the work, so the tables mislead without it. @throws CliError */
function checkLeader(load: ClusterLoad): void {
  const { nodes } = load;
  if (nodes.some(({ isLeader }) => isLeader) || nodes.every(({ error }) => error === null)) return;
  const text = 'No leader has measured its load, so the figures may be far too low.';
  throw new CliError(ExitCode.Unavailable, text, adviceFor(load));
}

/** Redraws the screen until Ctrl-C, and leaves the last tables. It fails only if the first round
 *  reaches no member. */
async function refresh(io: Io, meter: LoadMeter, rows: number | null): Promise<number> {
  const interruption = new Interruption(io);
  const screen = new Screen(io);
  let lines: readonly string[] = [];
  screen.show(['Measuring…']);
  try {
    for (;;) {
      const startedMs = performance.now();
      const measuring = meter.measureNext(DURATION_MS);
      const late = realTimers().setTimeout(
        () => screen.show([OUTDATED, ...lines.slice(1)]),
        DURATION_MS + LATE_MS,
      );
      const load = await interruption
        .before(measuring)
        .finally(() => realTimers().clearTimeout(late));
      if (load === null) return ExitCode.Ok;
      if (lines.length === 0 && !isAnyLate(load)) checkAnyMember(load);
      lines = topLines(io, load, rows ?? rowsThatFit(load, io.stdout.rows, io.stdout.columns));
      screen.show(lines);
      await interruption.before(io.stdout.flushed());
      await interruption.pause(startedMs + DURATION_MS - performance.now());
      if (interruption.signal.aborted) return ExitCode.Ok;
    }
  } finally {
    interruption.release();
    screen.close(lines);
  }
}
