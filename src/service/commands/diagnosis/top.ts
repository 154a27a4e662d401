import { loopStep } from '../../../base/long-loops.ts';
import { parseDigits } from '../../../base/numbers/digits.ts';
import { bulk, error } from '../../../base/replies/reply.ts';
import {
  type ErrorRow,
  errorId,
  type Load,
  leadingRows,
  type Program,
  programId,
  TOP_MS_MAX,
  TOP_ROWS_MAX,
  type TopReport,
} from '../../../protocol/top.ts';
import type { ConnectionHandler, ListedClient, Services } from '../../caller/client.ts';
import { KeyLoads } from '../../load/key-loads.ts';
import type { MeasuredClient } from '../../load/measured-client.ts';
import type { Measurement, Sample } from '../../load/measurements.ts';
import { Ranking, Tally, weightOf } from '../../load/ranking.ts';
import { AwaitedReply } from '../../requests/awaited-reply.ts';
import { asciiJson } from '../../timing/explanation.ts';
import { programOf } from '../gateway/program-address.ts';

/** Each one costs memory, and some time for every command. */
const MEASUREMENTS_MAX = 8;

const badDuration = error(`ERR the duration must be between 1 and ${TOP_MS_MAX} milliseconds`);
const tooMany = error(
  `ERR this node already runs ${MEASUREMENTS_MAX} measurements; stop a "dkvs top" or HOTKEYS`,
);

type Parts = 'clock' | 'connections' | 'gateways' | 'measurements' | 'slowLog';

/** `TOP milliseconds`. The measurement is the wait for the reply, so it ends with the connection. */
export const top: ConnectionHandler<Parts, ListedClient> = (caller, services, args) => {
  const durationMs = parseDigits(args[1]!);
  if (durationMs === null || durationMs < 1 || durationMs > TOP_MS_MAX) return badDuration;
  if (services.measurements.count >= MEASUREMENTS_MAX) return tooMany;
  const measurement = new TopMeasurement(caller, services);
  return new AwaitedReply(
    // The end of the input ends the wait, also if it has come first.
    measurement.startedMs + (caller.socket.hasInputEnded ? 0 : durationMs),
    (_nowMs, isLate) => (isLate ? bulk(asciiJson(measurement.finish())) : null),
    { isBlocking: true, onAbandon: () => measurement.stop() },
  );
};

class ProgramTally extends Tally {
  /** As the busiest connection describes it, and that connection's weight. */
  program: Program | null = null;
  busiest = -1;
}

class ErrorTally extends Tally {
  first: ErrorRow | null = null;
}

/** What a connection has done during the measurement, unless an earlier row has it. */
interface Account {
  /** Its counters of bytes before that. */
  readonly inBytes: number;
  readonly outBytes: number;
  commands: number;
  /** The time of its commands; null if none has run. */
  ms: number | null;
}

const UNUSED: Readonly<Account> = { inBytes: 0, outBytes: 0, commands: 0, ms: null };

const accountOf = ({ activity, output }: MeasuredClient): Account => ({
  ...UNUSED,
  inBytes: activity.inputBytes,
  outBytes: output.sentBytes,
});

/**
 * The tables of one TOP. A connection joins its program only when it closes, or at the end. By then it
 * has a user and a name, even if it was opened for one command. Its bytes come from the counters of
 * CLIENT LIST, so they include the messages to subscribers.
 */
class TopMeasurement implements Measurement {
  readonly startedMs: number;
  private readonly caller: ListedClient;
  private readonly services: Services<Parts>;
  private readonly total = new Tally();
  private readonly programs = new Ranking(() => new ProgramTally());
  private readonly commands = new Ranking((name) => Object.assign(new Tally(), { name }));
  private readonly keys = new KeyLoads();
  private readonly errors = new Ranking(() => new ErrorTally());
  private errorCount = 0;
  /** Only open connections have one. */
  private readonly accounts = new Map<MeasuredClient, Account>();

  constructor(caller: ListedClient, services: Services<Parts>) {
    this.caller = caller;
    this.services = services;
    for (const client of services.connections) this.accounts.set(client, accountOf(client));
    this.startedMs = services.clock.now();
    services.measurements.begin(this);
  }

  received(client: MeasuredClient, name: string): void {
    if (client === this.caller) return;
    this.total.commands++;
    this.commands.rowOf(name).commands++;
    this.charge(client, 1, null);
  }

  reported(program: Program, name: string, commands: number): void {
    this.total.commands += commands;
    this.commands.rowOf(name).commands += commands;
    const row = this.programs.rowOf(programId(program));
    row.commands += commands;
    row.program ??= program;
  }

  add(sample: Sample): void {
    const { client, isRepeat, keys, ms, name } = sample;
    if (client === this.caller) return;
    this.total.add(sample);
    if (name !== null) this.commands.rowOf(name).add(sample);
    this.keys.add(keys, isRepeat);
    this.charge(client, 0, ms);
  }

  failed(errors: ErrorRow): void {
    const row = this.errors.rowOf(errorId(errors));
    row.first ??= errors;
    row.commands += errors.count;
    this.errorCount += errors.count;
  }

  private charge(client: MeasuredClient, commands: number, ms: number | null): void {
    const known = this.accounts.get(client);
    const { isClosed } = client.socket;
    const account = known ?? (isClosed ? accountOf(client) : { ...UNUSED });
    account.commands += commands;
    if (ms !== null) account.ms = (account.ms ?? 0) + ms;
    if (known !== undefined) return;
    if (isClosed) this.settle(client, account, 0);
    else this.accounts.set(client, account);
  }

  closed(client: MeasuredClient): void {
    this.settle(client, this.accounts.get(client) ?? UNUSED, 0);
    this.accounts.delete(client);
  }

  /** Adds what a connection has done since `account` to its program. */
  private settle(client: MeasuredClient, account: Readonly<Account>, connections: number): void {
    // A member is listed only if it has forwarded commands.
    if (client === this.caller || (client.isInternal && account.ms === null)) return;
    const now = accountOf(client);
    const load: Load = {
      connections,
      commands: account.commands,
      ms: account.ms ?? 0,
      inBytes: now.inBytes - account.inBytes,
      outBytes: now.outBytes - account.outBytes,
    };
    const program = programOf(client, this.services.gateways);
    const row = this.programs.rowOf(programId(program));
    row.add(load);
    this.total.connections += connections;
    if (weightOf(load) <= row.busiest) return;
    row.busiest = weightOf(load);
    row.program = program;
  }

  stop(): void {
    this.services.measurements.end(this);
  }

  finish(): TopReport {
    const { clock, connections, slowLog, view } = this.services;
    const durationMs = clock.now() - this.startedMs;
    this.stop();
    for (const client of connections) {
      loopStep();
      this.settle(client, this.accounts.get(client) ?? UNUSED, 1);
    }
    return {
      isLeader: view.role === 'leader',
      durationMs,
      total: this.total,
      programs: leadingRows(this.programs.rows, TOP_ROWS_MAX).map(
        ({ busiest: _busiest, program, ...load }) => ({ ...program!, ...load }),
      ),
      commands: leadingRows(this.commands.rows, TOP_ROWS_MAX),
      keys: leadingRows(this.keys.visibleTo(this.caller.permissions), TOP_ROWS_MAX),
      errors: leadingRows(this.errors.rows, TOP_ROWS_MAX).map(({ commands, first }) => ({
        ...first!,
        count: commands,
      })),
      errorCount: this.errorCount,
      slowCommands: slowLog.longCommands.recent,
    };
  }
}
