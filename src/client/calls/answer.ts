import { assert, unreachable } from '../../base/assert.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { errorCode, withoutPromise } from '../../protocol/errors.ts';
import { type Address, formatAddress } from '../address.ts';
import {
  type DkvsError,
  ReplyError,
  UnavailableError,
  UnknownOutcomeError,
  type WriteOutcome,
  withOutcome,
} from '../errors.ts';
import type { Outcome, Recipient } from '../outcome.ts';
import type { Argument } from '../requests/argument.ts';
import { firstKey } from '../requests/known-commands.ts';
import { methodOf } from '../requests/method-names.ts';
import type { CancelSignal, Transport } from '../transport.ts';

type Reply = Extract<Outcome, { kind: 'reply' }>;
type Failure = Exclude<Outcome, { kind: 'reply' }>;

const OUTCOMES = {
  reply: 'OK',
  refused: 'REPLY',
  unavailable: 'UNAVAILABLE',
  unknown: 'UNKNOWN',
} as const;

/** A command that has begun. */
export interface PendingCall {
  /** Shortens the deadline of a command that waits for earlier ones, from its next start on. */
  endBy?(atMs: number): void;
  /** The node that has decided the outcome, if one has. */
  readonly node: Address | null;
  /** False if giving up now means that nothing is applied; undefined if the call can't tell. */
  readonly mayBeApplied?: boolean | undefined;
  /** Ends the call at once. Its outcome is unknown if a write may have been sent. */
  giveUp(reason: string): void;
  /** Gives the command priority from now on, if the order of its keys allows that. */
  hurry?(): void;
}

/** An `Answer` waits for the outcome of one command. It needs this from the client that sent it. */
export interface AnswerHost {
  readonly transport: Transport;
  /** Whether errors name the command, its key and the node in their message. */
  readonly detailedErrors: boolean;
  /** Called once for each answer, when its command has ended. */
  answered(answer: Answer): void;
}

/** Waits for the outcome of one command, and turns it into the program's result or error. */
export class Answer implements Recipient {
  readonly args: readonly Argument[];
  readonly signal: CancelSignal | undefined;
  /** The call that carries the command; null until it has begun, and if it never will. */
  call: PendingCall | null = null;
  private readonly host: AnswerHost;
  /** When the call was made; null if no listener wants its duration. */
  private readonly startMs: number | null;
  private outcome: Outcome | null = null;
  private readonly resolve: (answer: Answer) => void;

  constructor(
    host: AnswerHost,
    args: readonly Argument[],
    signal: CancelSignal | undefined,
    resolve: (answer: Answer) => void,
  ) {
    const { clock, reports } = host.transport;
    this.host = host;
    this.args = args;
    this.signal = signal;
    this.startMs = reports?.command.hasSubscribers ? clock.now() : null;
    this.resolve = resolve;
  }

  ended(outcome: Outcome): void {
    assert(this.outcome === null, () => 'a command has two outcomes');
    this.outcome = outcome;
    this.host.answered(this);
    this.resolve(this);
  }

  /** The reply; null if the command has failed. Unlike `take`, it reports nothing. */
  get reply(): Reply['value'] | null {
    return this.outcome?.kind === 'reply' ? this.outcome.value : null;
  }

  /** Whether the command has ended with an unknown outcome. */
  get isInDoubt(): boolean {
    return this.outcome?.kind === 'unknown';
  }

  /** The error reply as the node has sent it; null if the command has ended in another way. */
  get refusal(): string | null {
    return this.outcome?.kind === 'refused' ? this.outcome.text : null;
  }

  /**
   * The reply of the command. Async functions take it after their `await`, so that an error has the
   * stack of the program, and listeners run in its context.
   * @throws ReplyError, UnavailableError, UnknownOutcomeError, the reason of the signal
   */
  take(): Reply {
    const { args, host, signal, startMs } = this;
    const outcome = this.outcome!;
    if (startMs !== null) this.report(startMs, outcome);
    if (outcome.kind === 'reply') return outcome;
    // The signal has ended the command before it could be applied.
    if (outcome.kind === 'unavailable' && signal?.aborted) throw signal.reason;
    const place = errorSourceOf(args, this.call?.node ?? null);
    const named = { ...place, command: methodOf(args) ?? place.command };
    const error = errorOf(outcome, host.detailedErrors ? named : null);
    throw Object.assign(withOutcome(writeOutcomeOf(outcome, place.command), error), place);
  }

  private report(startMs: number, outcome: Outcome): void {
    const { transport } = this.host;
    const node = this.call?.node ?? null;
    transport.reports?.command.publish({
      name: String(this.args[0]).toUpperCase(),
      node: node === null ? null : formatAddress(node),
      durationMs: transport.clock.now() - startMs,
      outcome: OUTCOMES[outcome.kind],
    });
  }
}

type ErrorSource = Required<Pick<DkvsError, 'command'>> & Pick<DkvsError, 'key' | 'node'>;

/** Error messages cut longer keys, because a key may be a whole document. */
const KEY_SHOWN_MAX = 200;

/** The command, its first key and the node, as the fields of an error. */
export function errorSourceOf(args: readonly Argument[], node: Address | null): ErrorSource {
  const command = String(args[0]).toUpperCase();
  const key = firstKey(command.toLowerCase(), args);
  return {
    command,
    ...(key === null ? {} : { key: typeof key === 'string' ? key : utf8Decode(key) }),
    ...(node === null ? {} : { node: formatAddress(node) }),
  };
}

/**
 * Turns a failed outcome into the program's error.
 * @param place the command, key and node for the message; null leaves them out
 */
function errorOf(outcome: Failure, place: ErrorSource | null): DkvsError {
  const { command = '', key = '', node } = place ?? {};
  const subject = `${command} ${shortened(key)}`.trim();
  switch (outcome.kind) {
    case 'refused': {
      // The location is appended, because the message must begin with the error code.
      const where = node === undefined ? subject : `${subject} at ${node}`;
      return new ReplyError(place === null ? outcome.text : `${outcome.text} (${where})`);
    }
    case 'unavailable': {
      const why = outcome.summary ?? outcome.reason;
      const error = new UnavailableError(place === null ? why : `${subject}: ${why}`);
      // The property `nodes` isn't enumerable, because the message already has the same information.
      return Object.defineProperty(error, 'nodes', { value: outcome.nodes });
    }
    case 'unknown': {
      const reason = withoutPromise(outcome.reason);
      const isNamed = node === undefined || reason.includes(node);
      const why = isNamed ? reason : `${node}: ${reason}`;
      return new UnknownOutcomeError(place === null ? reason : `${subject}: ${why}`);
    }
    default:
      return unreachable(outcome);
  }
}

/** A script that fails keeps what it has written before. */
const WRITING_SCRIPTS: ReadonlySet<string> = new Set(['EVAL', 'EVALSHA']);

function writeOutcomeOf(outcome: Failure, command: string): WriteOutcome {
  if (outcome.kind === 'unknown') return outcome.tookNothing ? 'not-applied' : 'unknown';
  const mayHaveRun = outcome.kind === 'refused' && errorCode(outcome.text) !== 'NOSCRIPT';
  return mayHaveRun && WRITING_SCRIPTS.has(command) ? 'unknown' : 'not-applied';
}

export const shortened = (key: string): string =>
  key.length > KEY_SHOWN_MAX ? `${key.slice(0, KEY_SHOWN_MAX)}…` : key;
