import { Observer, type SimNode, Violation } from '../sim/observer.ts';

/** A violation that an invariant checker has found. */
export interface Verdict {
  /** The broken invariant's number in SPEC.md, such as "S7"; for a crash, the error's name. */
  readonly invariant: string;
  /** The checker's own description of the violation. */
  readonly text: string;
  readonly atMs: number;
  /** The hash of the run at this moment: what `dkvs sim` prints for a run that fails here. */
  readonly hash: string;
  /** The node at which the violation was seen; null if it concerns no single node. */
  readonly node: string | null;
  /** The index of the log entry that the violation concerns; null if there is none. */
  readonly entry: number | null;
}

/** How many violations are kept. Further ones are mostly consequences of the first. */
const VERDICTS_MAX = 8;

type Event = Exclude<keyof Observer, 'constructor'>;
const events = Object.getOwnPropertyNames(Observer.prototype).filter(
  (name) => name !== 'constructor',
) as readonly Event[];

/**
 * Runs the simulator's invariant checkers, and collects their violations instead of ending the run. A
 * checker that has reported one is switched off, because its own state may be wrong from then on.
 */
export class InvariantMonitor {
  readonly verdicts: Verdict[] = [];
  /** The error with which a checker itself has failed, which isn't the cluster's fault; null if none
   *  has. */
  checkerError: string | null = null;
  readonly members: readonly Observer[];
  private readonly moment: () => Pick<Verdict, 'atMs' | 'hash'>;

  constructor(checkers: readonly Observer[], moment: () => Pick<Verdict, 'atMs' | 'hash'>) {
    this.moment = moment;
    this.members = checkers.map((checker) => this.guarded(checker));
  }

  /** Records what has ended the simulation: a violation that it found itself, or a crash. */
  ended(thrown: unknown): void {
    const { message, name } = thrown instanceof Error ? thrown : new Error(String(thrown));
    const isViolation = thrown instanceof Violation;
    const [invariant, text] = isViolation ? [thrown.invariant, thrown.text] : [name, message];
    this.record(invariant, text, NO_POSITION);
  }

  private record(invariant: string, text: string, place: ViolationPosition): void {
    if (this.verdicts.length >= VERDICTS_MAX) return;
    if (this.verdicts.some((one) => one.invariant === invariant)) return;
    this.verdicts.push({ invariant, text, ...this.moment(), ...place });
  }

  /** Wraps a checker so that it doesn't throw. Events that the checker ignores still cost nothing. */
  private guarded(checker: Observer): Observer {
    let isSilent = false;
    const guarded = new (class extends Observer {})();
    for (const event of events) {
      if (checker[event] === Observer.prototype[event]) continue;
      const ask = (checker[event] as (...eventArgs: unknown[]) => void).bind(checker);
      const told = (...eventArgs: unknown[]) => {
        if (isSilent) return;
        try {
          ask(...eventArgs);
        } catch (thrown) {
          isSilent = true;
          if (thrown instanceof Violation) {
            this.record(thrown.invariant, thrown.text, positionOf(event, eventArgs));
          } else {
            this.checkerError ??= thrown instanceof Error ? thrown.message : String(thrown);
          }
        }
      };
      Object.defineProperty(guarded, event, { value: told });
    }
    return guarded;
  }
}

type ViolationPosition = Pick<Verdict, 'node' | 'entry'>;
const NO_POSITION: ViolationPosition = { node: null, entry: null };

/** Finds the node and log entry of the event at which a checker has reported a violation. */
function positionOf(event: Event, eventArgs: readonly unknown[]): ViolationPosition {
  switch (event) {
    case 'applied': {
      const [{ name }, { index }] = eventArgs as Parameters<Observer['applied']>;
      return { node: name, entry: index };
    }
    case 'traced': {
      const [{ name }, change] = eventArgs as Parameters<Observer['traced']>;
      if (change.kind === 'commit') return { node: name, entry: change.commitIndex };
      if (change.kind === 'append') return { node: name, entry: change.to };
      return { node: name, entry: change.kind === 'truncate' ? change.from : null };
    }
    case 'sent': {
      const [{ name }, message] = eventArgs as Parameters<Observer['sent']>;
      const isAcknowledgement = message.kind === 'AppendEntriesResponse' && message.success;
      return { node: name, entry: isAcknowledgement ? message.matchIndex : null };
    }
    case 'started':
    case 'stepped':
    case 'stopped':
      return { node: (eventArgs[0] as SimNode).name, entry: null };
    default:
      return NO_POSITION;
  }
}
