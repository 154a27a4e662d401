import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/entry.ts';
import { findOperation } from './commands/command.ts';
import { type AnyOperation, definitionWithCode } from './commands/definitions.ts';

/** The command of an entry, without decoding its arguments; undefined if it has none that this build
 *  knows. */
export function operationOf({ type, record }: Entry): AnyOperation | undefined {
  if (type !== EntryType.Command) return undefined;
  const at = findOperation(record, ENTRY_HEADER_BYTES);
  return typeof at === 'number' ? definitionWithCode(record[at]!) : undefined;
}

/** The name of an operation as messages print it, such as `EVAL` or `XGROUP CREATE`. */
export const printedName = (operation: AnyOperation | undefined): string =>
  operation?.name.toUpperCase().replace('|', ' ') ?? 'unknown';
