import { loopStep } from '../../../base/long-loops.ts';
import { parseDigits } from '../../../base/numbers/digits.ts';
import { bulk, error } from '../../../base/replies/reply.ts';
import {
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

type Parts = 'clock' | 'connections' | 'gateways' | 'measurements';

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

/** The counters of a connection that earlier rows have, or that precede the measurement. */
interface Account {
  readonly commands: number;
  readonly inBytes: number;
  readonly outBytes: number;
  /** The time of its commands since then; null if none has run. */
  ms: number | null;
}

const UNUSED: Readonly<Account> = { commands: 0, inBytes: 0, outBytes: 0, ms: null };

const accountOf = ({ activity, output }: MeasuredClient): Account => ({
  commands: activity.commands,
  inBytes: activity.inputBytes,
  outBytes: output.sentBytes,
  ms: null,
});

/**
 * The three tables of one TOP. A connection joins its program only when it closes, or at the end. By then
 * it has a user and a name, even if it was opened for one command. Its commands and bytes come from the
 * counters of CLIENT LIST, so they include forwarded commands and the messages to subscribers.
 */
class TopMeasurement implements Measurement {
  readonly startedMs: number;
  private readonly caller: ListedClient;
  private readonly services: Services<Parts>;
  private readonly total = new Tally();
  private readonly programs = new Ranking(() => new ProgramTally());
  private readonly commands = new Ranking((name) => Object.assign(new Tally(), { name }));
  private readonly keys = new KeyLoads();
  /** Only open connections have one. */
  private readonly accounts = new Map<MeasuredClient, Account>();

  constructor(caller: ListedClient, services: Services<Parts>) {
    this.caller = caller;
    this.services = services;
    for (const client of services.connections) this.accounts.set(client, accountOf(client));
    this.startedMs = services.clock.now();
    services.measurements.begin(this);
  }

  add(sample: Sample): void {
    const { client, keyIds, ms, name } = sample;
    if (client === this.caller) return;
    this.total.add(sample);
    this.commands.rowOf(name).add(sample);
    this.keys.add(keyIds, sample);
    const account = this.accounts.get(client);
    if (account !== undefined) account.ms = (account.ms ?? 0) + ms;
    else if (client.socket.isClosed) this.settle(client, { ...accountOf(client), ms }, 0);
    else this.accounts.set(client, { ...UNUSED, ms });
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
      commands: now.commands - account.commands,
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
    const { clock, connections, view } = this.services;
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
    };
  }
}
