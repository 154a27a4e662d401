import { byteString } from '../../base/bytes/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Argument } from './argument.ts';
import { BLOCKING, COUNTED } from './command-lists.ts';

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));
const blocking = words(BLOCKING);
const withTimeoutFirst = words(COUNTED);

const textOf = (arg: Argument): string => (typeof arg === 'string' ? arg : byteString(arg));

/** The wait of a command without a timeout: a hundred years. */
const FOREVER_MS = 100 * 365 * 86_400_000;

/** The longest ONCE WAIT. Its reply shows that the connection still works, and costs no log entry. */
const WAIT_MS_MAX = 5000;
/** Nodes refuse a timeout above this one. */
const TOO_LONG_MS = 2 ** 63;

/** The timeout of a command that waits at its node. */
interface Timeout {
  /** The position of the timeout among the arguments. */
  readonly at: number;
  /** The unit of the timeout, in ms. */
  readonly unitMs: number;
}

/**
 * Finds the timeout of a blocking command.
 * @param name in lower case
 * @returns null if the command doesn't wait
 */
function timeoutOf(name: string, args: readonly Argument[]): Timeout | null {
  if (!blocking.has(name) || args.length < 3) return null;
  if (!name.startsWith('x')) {
    return { at: withTimeoutFirst.has(name) ? 1 : args.length - 1, unitMs: 1000 };
  }
  const at = blockAt(args);
  return at === null ? null : { at, unitMs: 1 };
}

/** The place of the time after BLOCK in XREAD or XREADGROUP; null: there is none. Groups and consumers
 *  can have the names of options. */
function blockAt(args: readonly Argument[]): number | null {
  let at: number | null = null;
  for (let i = 1; i < args.length; i++) {
    const word = textOf(args[i]!).toLowerCase();
    if (word === 'streams') break;
    if (word === 'block') at = i + 1;
    if (word === 'group') i += 2;
    else if (word === 'block' || word === 'count') i++;
  }
  return at;
}

/** A command that waits at its node, and so needs a connection of its own. If it is sent again, it waits
 *  only for the rest of its time. */
export class BlockingRequest {
  readonly args: readonly Argument[];
  /** How long the command may wait, at most FOREVER_MS. */
  readonly waitMs: number;
  private readonly timeout: Timeout;
  private readonly clock: Clock;
  private readonly sinceMs: number;
  /** False if the command is wrapped in ONCE WAIT. */
  private readonly takes: boolean;

  /**
   * Creates the request for a blocking command.
   * @returns null if the command doesn't wait or has no valid timeout, so that its node replies at once
   */
  static of(name: string, args: readonly Argument[], clock: Clock): BlockingRequest | null {
    const timeout = timeoutOf(name, args);
    if (timeout === null) return null;
    const text = textOf(args[timeout.at] ?? '');
    const waitMs = Number(text) * timeout.unitMs;
    const isNumber = timeout.unitMs === 1 ? /^\d+$/.test(text) : /^\S+$/.test(text);
    if (!isNumber || !(waitMs >= 0 && waitMs <= TOO_LONG_MS)) return null;
    return new BlockingRequest(
      args,
      timeout,
      Math.min(waitMs || FOREVER_MS, FOREVER_MS),
      clock,
      true,
    );
  }

  private constructor(
    args: readonly Argument[],
    timeout: Timeout,
    waitMs: number,
    clock: Clock,
    takes: boolean,
  ) {
    this.args = args;
    this.timeout = timeout;
    this.waitMs = waitMs;
    this.clock = clock;
    this.sinceMs = clock.now();
    this.takes = takes;
  }

  /** How much longer the command may wait. */
  get leftMs(): number {
    return this.sinceMs + this.waitMs - this.clock.now();
  }

  /** Whether it may be sent again after its reply was lost. XREAD with `$` would then skip entries. */
  get isRetryable(): boolean {
    const { args, takes } = this;
    const isLastId = (arg: Argument) => arg.length === 1 && textOf(arg) === '$';
    return !takes || (textOf(args[0]!).toLowerCase() === 'xread' && !args.some(isLastId));
  }

  /** The command as one attempt. In a session it doesn't wait at all, and without one for 1 ms. */
  get attempt(): readonly Argument[] {
    return this.withTimeout(1);
  }

  /** A request that waits for the next part of this one's time, and takes nothing. */
  withoutTaking(): BlockingRequest {
    const { args, clock, leftMs, timeout } = this;
    return new BlockingRequest(args, timeout, Math.min(leftMs, WAIT_MS_MAX), clock, false);
  }

  words(): readonly Argument[] {
    const { args, leftMs, takes, waitMs } = this;
    if (!takes) return ['ONCE', 'WAIT', ...this.withTimeout(leftMs)];
    return waitMs === FOREVER_MS || waitMs - leftMs < 1 ? args : this.withTimeout(leftMs);
  }

  private withTimeout(ms: number): readonly Argument[] {
    const { at, unitMs } = this.timeout;
    return this.args.with(at, String(Math.ceil(Math.max(1, ms)) / unitMs));
  }
}
