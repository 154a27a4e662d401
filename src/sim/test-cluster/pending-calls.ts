import type { Answer } from '../../client/calls/answer.ts';
import { Client, type ClientOptions } from '../../client/client.ts';
import { queueOfKey } from '../../client/jobs/queue-layout.ts';
import { RENEW, TAKE } from '../../client/jobs/queue-scripts.ts';
import { SCHEDULE_SCRIPTS } from '../../client/jobs/schedule.ts';
import { keepsHeldKey } from '../../client/lock/revision-key.ts';
import type { Argument } from '../../client/requests/argument.ts';
import { BlockingRequest } from '../../client/requests/blocking.ts';
import type { Transport } from '../../client/transport.ts';

/** A timeout of a year or more counts as an endless wait. */
const ENDLESS_MS = 365 * 86_400_000;
/** Matches the value of a lock, which names the client, the holder and the attempt. */
const LOCK_VALUE = /^client\d+:\d+:\d+( \{|$)/;
/** The scripts that clients send periodically, for as long as simulated time passes. */
const PERIODIC: ReadonlySet<Argument> = new Set(
  [RENEW, ...SCHEDULE_SCRIPTS].map(({ source }) => source),
);

export const isLockValue = (arg: Argument): boolean =>
  typeof arg === 'string' && LOCK_VALUE.test(arg);

/**
 * The calls that wait for a test cluster. They decide whether its time passes:
 *
 * - An ordinary command needs time to get its reply.
 * - A wait for a lock or for a timeout, such as `BLPOP jobs 5`, gets time unless the test forbids it.
 * - An endless wait, such as `BLPOP jobs 0`, gets none. Only another call can end it, and time would
 *   race until then. The same goes for an idle worker, which waits again after each timeout.
 */
export class PendingCalls {
  /** The number of pending calls, whether ordinary, timed or endless. */
  count = 0;
  ordinary = 0;
  endless = 0;
  /** True while a periodic command of a lock, held key, job or schedule begins or ends. Time must stop
   *  after such a command, or the next one would become due while it runs, and so on for ever. */
  isPolling = false;
  /** Whether a client has started a worker or a schedule. */
  hasWorkers = false;
  /** How often a command has begun or ended, apart from the periodic ones. */
  changes = 0;
  /** Called when a blocking command begins. */
  readonly onBlocking: () => void;
  readonly autoAdvance: boolean;

  constructor(autoAdvance: boolean, onBlocking: () => void) {
    this.autoAdvance = autoAdvance;
    this.onBlocking = onBlocking;
  }

  get needTime(): boolean {
    return this.autoAdvance ? this.count > this.endless : this.ordinary > 0;
  }
}

/** A client that counts its ordinary and its endless commands. */
export class CountedClient extends Client {
  private readonly counts: PendingCalls;
  /** The reads of clients that wait for a lock. */
  private readonly polls = new WeakSet<readonly Argument[]>();

  constructor(counts: PendingCalls, transport: Transport, options: ClientOptions) {
    super(transport, options);
    this.counts = counts;
  }

  override ask(...call: Parameters<Client['ask']>): ReturnType<Client['ask']> {
    if (call[1]?.isPoll) this.polls.add(call[0]);
    const answer = this.reporting(call[0], () => super.ask(...call));
    const kind = this.kindOf(call[0]);
    this.counts.hasWorkers ||= call[0].some((arg) => arg === TAKE.source || PERIODIC.has(arg));
    if (kind !== 'ordinary') this.counts.onBlocking();
    if (kind !== 'limited') {
      this.counts[kind]++;
      const ended = () => void this.counts[kind]--;
      answer.then(ended, ended);
    }
    return answer;
  }

  override answered(answer: Answer): void {
    this.reporting(answer.args, () => super.answered(answer));
  }

  /** Runs code that tells the transport that a command has begun or ended, and notes if it is a periodic
   *  one. */
  private reporting<T>(args: readonly Argument[], report: () => T): T {
    this.counts.isPolling =
      keepsHeldKey(args) ||
      args.some((arg) => PERIODIC.has(arg)) ||
      (!this.counts.autoAdvance && (this.polls.has(args) || args.some(isLockValue)));
    if (!this.counts.isPolling) this.counts.changes++;
    try {
      return report();
    } finally {
      this.counts.isPolling = false;
    }
  }

  private kindOf(args: readonly Argument[]): 'ordinary' | 'limited' | 'endless' {
    const name = String(args[0]).toLowerCase();
    const request = BlockingRequest.of(name, args, this.transport.clock);
    if (request === null) return 'ordinary';
    const isWorker = queueOfKey(String(args[1]))?.part === 'wake';
    return isWorker || request.waitMs >= ENDLESS_MS ? 'endless' : 'limited';
  }
}
