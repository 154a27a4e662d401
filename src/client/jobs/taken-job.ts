import { describe, errorFrom } from '../context/caller.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import type { Claim, Ending } from './attempt.ts';
import { isPermanent } from './handler-errors.ts';
import type { JobState } from './queue-layout.ts';
import { FINISH, PUT_BACK, RENEW } from './queue-scripts.ts';
import type { QueueSettings } from './queue-settings.ts';

const ERROR_CHARS_MAX = 1000;
const STACK_CHARS_MAX = 4000;

type Command = readonly Argument[];

/** A job that a worker has taken. It builds the commands that change the job's state. */
export class TakenJob<T> {
  readonly id: string;
  readonly attempt: number;
  private readonly queue: QueueSettings<T>;
  private readonly state: JobState;
  /** The holder as JSON. */
  private readonly holder: string;

  /** @param state as TAKE has stored it */
  constructor(queue: QueueSettings<T>, id: string, state: string) {
    this.queue = queue;
    this.id = id;
    this.state = JSON.parse(state);
    this.holder = JSON.stringify(this.state.holder);
    this.attempt = this.state.attempts + (this.state.reserved ? 1 : 0);
  }

  /**
   * Whether this job, or one that ran beside it, may be killing its workers. One death usually has
   * another cause, so it is enough only if the job can't afford a second one.
   */
  get isSuspect(): boolean {
    return (this.state.deaths ?? 0) >= (this.attempt < this.queue.attempts ? 2 : 1);
  }

  claim(atMs: number, onLastCommit: () => void): Claim {
    const { attempt, holder, id, state } = this;
    const { key, leaseMs, name, timeoutMs } = this.queue;
    const renew = (...next: string[]) => RENEW.command(key, [id, holder, leaseMs, ...next]);
    return {
      name: `job ${id}`,
      subject: { kind: 'queue', name, id },
      attempt,
      transientFailures: state.setbacks ?? 0,
      leaseMs,
      atMs,
      timeoutMs,
      renew,
      start:
        state.reserved &&
        renew(JSON.stringify({ ...state, attempts: attempt, reserved: undefined })),
      finish: FINISH.command(key, [id, holder]),
      onLastCommit,
    };
  }

  /** The command that returns the job as it was. @param place `first`, or a delay in ms */
  giveBack(place: 'first' | number): Command {
    return this.putBack({}, place);
  }

  /** The command that records how the attempt has ended; null if there is nothing to record. */
  after(ending: Ending): Command | null {
    const { attempt, queue, state } = this;
    switch (ending.outcome) {
      case 'finished':
      case 'lost':
        return null;
      case 'interrupted':
        return this.giveBack('first');
      case 'postponed':
        // The handler has worked as it should, so earlier errors are over.
        return this.putBack({ deaths: undefined, setbacks: undefined }, ending.delayMs);
      case 'setback': {
        const setbacks = (state.setbacks ?? 0) + 1;
        return this.putBack({ setbacks, lastError: messageOf(ending.error) }, ending.delayMs);
      }
      case 'failed': {
        const [error, stack] = [messageOf(ending.error), stackOf(ending.error)];
        return attempt >= queue.attempts || isPermanent(ending.error)
          ? this.putBack({ attempts: attempt, error, stack }, 'failed')
          : this.putBack(
              { attempts: attempt, lastError: error, stack },
              queue.backoffAfter(attempt),
            );
      }
    }
  }

  /** @param changes to the state that the job had before it was taken */
  private putBack(changes: Partial<JobState>, place: 'first' | 'failed' | number): Command {
    const { deaths, setbacks } = this.state;
    const next: JobState = { attempts: this.attempt - 1, deaths, setbacks, ...changes };
    return sentBy(
      'queue.work',
      PUT_BACK.command(this.queue.key, [this.id, this.holder, JSON.stringify(next), place]),
    );
  }
}

const messageOf = (error: Error): string => describe(error).slice(0, ERROR_CHARS_MAX);

/** The stack of an error, followed by those of its causes. */
function stackOf(error: Error): string | undefined {
  if (typeof error.stack !== 'string') return undefined;
  // A long message would leave no room for the frames.
  let text = error.stack.replace(error.message, (message) => message.slice(0, ERROR_CHARS_MAX));
  for (let { cause } = error; cause !== undefined && text.length < STACK_CHARS_MAX;) {
    const inner = errorFrom(cause);
    const hasStack = inner === cause && typeof inner.stack === 'string';
    text += `\nCaused by: ${hasStack ? inner.stack : inner.message}`;
    if (describe(inner) !== inner.message) text += `\n${messageOf(inner)}`;
    cause = inner.cause;
  }
  return text.slice(0, STACK_CHARS_MAX);
}
