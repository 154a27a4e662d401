import { errorCode, undoneBy } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, commandError } from '../context/caller.ts';
import { isFenced } from '../context/script.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { type ElementGuard, type Guard, transactionRequest } from '../requests/transaction.ts';

type Command = readonly Argument[];

/** An ATOMIC transaction, in which a failing command undoes the others. */
interface Atomic {
  /** The method of the library that errors name. */
  readonly method: string;
  readonly commands: readonly Command[];
  readonly guards?: readonly Guard[];
  readonly elements?: readonly ElementGuard[];
  /** For each command that checks a lock or job, the error to throw if it fails with FENCED. */
  readonly fences?: ReadonlyMap<Command, () => Error>;
}

/**
 * Sends an ATOMIC transaction.
 * @returns null if nothing was applied, and the caller should try again without the guards on elements
 */
export async function atomic(
  caller: Caller,
  { commands, elements = [], fences, guards, method }: Atomic,
): Promise<RespValue | null> {
  const answer = await caller.ask(
    sentBy(method, [...transactionRequest(commands, guards, elements), 'ATOMIC']),
  );
  try {
    return answer.take().value;
  } catch (error) {
    const { refusal } = answer;
    if (refusal === null) throw error;
    if (elements.length > 0 && mayBeDueToGuards(refusal)) return null;
    const undone = undoneBy(refusal);
    if (undone === null) throw error;
    const command = commands[undone.place - 1]!;
    const failure = commandError(command, undone.text, '; nothing was written');
    throw (isFenced(failure) && fences?.get(command)?.()) || failure;
  }
}

/** Guards on elements count for the limits on a transaction's length and work, and need room on a full
 *  disk. */
const mayBeDueToGuards = (refusal: string): boolean =>
  undoneBy(refusal)?.isLimit ?? ['ERR', 'EXECABORT', 'MISCONF'].includes(errorCode(refusal));
