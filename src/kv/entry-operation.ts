import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/log/entry.ts';
import { isTimeOperation } from './commands/cluster/clock.ts';
import { subscriberCounts } from './commands/cluster/publish.ts';
import { stateCheck, tick } from './commands/cluster/tick.ts';
import { findOperation } from './commands/command.ts';
import { type AnyOperation, definitionWithCode } from './commands/definitions.ts';

/** The command of an entry, without decoding its arguments; undefined if it has none that this build
 *  knows. */
export function operationOf({ type, record }: Entry): AnyOperation | undefined {
  if (type !== EntryType.Command) return undefined;
  const at = findOperation(record, ENTRY_HEADER_BYTES);
  return typeof at === 'number' ? definitionWithCode(record[at]!) : undefined;
}

/** Whether no permissions apply to the operation with this code, because no user sends it. */
export const hasNoUser = (opcode: number): boolean =>
  isTimeOperation(opcode) || opcode === subscriberCounts.opcode;

/** Whether a leader appends this operation by itself, rather than for a client. */
export const isLeadersOwn = ({ opcode }: AnyOperation): boolean =>
  opcode === tick.opcode || opcode === stateCheck.opcode || hasNoUser(opcode);

/** The name of an operation as messages print it, such as `EVAL` or `XGROUP CREATE`. */
export const printedName = (operation: AnyOperation | undefined): string =>
  operation?.name.toUpperCase().replace('|', ' ') ?? 'unknown';
