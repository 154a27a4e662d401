import { byteString } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import type { Publication } from '../changes/publications.ts';
import { publish } from './cluster/publish.ts';
import { type Command, decodeCommand, findOperation } from './command.ts';
import { ifreply } from './guards.ts';
import { evaluate, evaluateSha } from './scripts.ts';
import { commandIn, hasOperation, transaction } from './transaction.ts';

/** A message of PUBLISH or SPUBLISH, and the position of that command's reply in its transaction. */
export interface PlacedMessage extends Publication {
  readonly place: number;
}

/** Whether the record has a PUBLISH or SPUBLISH: `alone`, or `within` a transaction. Scripts don't count. */
export function publishIn(record: Uint8Array): 'alone' | 'within' | null {
  const at = findOperation(record, ENTRY_HEADER_BYTES);
  if (typeof at !== 'number') return null;
  if (record[at] === publish.opcode) return 'alone';
  return record[at] === transaction.opcode && hasOperation(record, at + 1, publish.opcode)
    ? 'within'
    : null;
}

/** Whether the record runs a script, which may publish. */
export function hasScript(record: Uint8Array): boolean {
  const at = findOperation(record, ENTRY_HEADER_BYTES);
  if (typeof at !== 'number') return false;
  const has = ({ opcode }: { readonly opcode: number }) =>
    record[at] === transaction.opcode
      ? hasOperation(record, at + 1, opcode)
      : record[at] === opcode;
  return has(evaluate) || has(evaluateSha);
}

/** The messages of the commands that `publishIn` finds. */
export function messagesIn(record: Uint8Array): readonly PlacedMessage[] {
  const outer = decodeCommand(record, ENTRY_HEADER_BYTES);
  if (typeof outer === 'string') return [];
  const commands =
    outer.kind === 'transaction'
      ? outer.operations
          .filter(([opcode]) => opcode !== ifreply.opcode)
          .map((bytes) => (bytes[0] === publish.opcode ? (commandIn(bytes) as Command) : null))
      : [outer];
  return commands.flatMap((command, place) => {
    if (command?.kind !== 'publish') return [];
    const { channel, isSharded, message } = command;
    return { place, isSharded, channel: byteString(channel), text: byteString(message) };
  });
}
