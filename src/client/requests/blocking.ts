import { byteString } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Argument } from './argument.ts';
import { BLOCKING, COUNTED } from './command-lists.ts';

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));
const blocking = words(BLOCKING);
const withTimeoutFirst = words(COUNTED);

const textOf = (arg: Argument): string => (typeof arg === 'string' ? arg : byteString(arg));

/** The wait of a command without a timeout: a hundred years. */
const FOREVER_MS = 100 * 365 * 86_400_000;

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

  /**
   * Creates the request for a blocking command.
   * @returns null if the command doesn't wait or has no valid timeout, so that its node replies at once
   */
  static of(name: string, args: readonly Argument[], clock: Clock): BlockingRequest | null {
    const timeout = timeoutOf(name, args);
    if (timeout === null) return null;
    const waitMs = Number(textOf(args[timeout.at]!)) * timeout.unitMs;
    if (!(waitMs >= 0)) return null;
    return new BlockingRequest(args, timeout, Math.min(waitMs || FOREVER_MS, FOREVER_MS), clock);
  }

  private constructor(args: readonly Argument[], timeout: Timeout, waitMs: number, clock: Clock) {
    this.args = args;
    this.timeout = timeout;
    this.waitMs = waitMs;
    this.clock = clock;
    this.sinceMs = clock.now();
  }

  words(): readonly Argument[] {
    const { args, clock, sinceMs, timeout, waitMs } = this;
    const passedMs = clock.now() - sinceMs;
    if (waitMs === FOREVER_MS || passedMs < 1) return args;
    const left = Math.ceil(Math.max(1, waitMs - passedMs)) / timeout.unitMs;
    return args.with(timeout.at, String(left));
  }
}
