import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../../../base/log/entry.ts';
import { type Index, index } from '../../../base/log/ids.ts';
import { encodeCommand, findOperation } from '../command.ts';
import { stateCheck } from './tick.ts';

/** The hashes that the nodes reported for one state check. */
export interface CheckResults {
  /** The log index of the state check that the hashes belong to; 0 if there has been no check yet. */
  readonly checked: Index;
  /** Each node's hash of its state after that state check, by the name of the node. */
  readonly hashes: ReadonlyMap<string, number>;
}

/** Encodes the entry of the next state check. It stores the hashes as text, so that `dkvs wal dump` shows
 *  them. */
export function encodeCheck({ checked, hashes }: CheckResults): Uint8Array {
  const pairs = [...hashes].map(([name, hash]) => ({
    key: bytesOf(name),
    value: bytesOf((hash >>> 0).toString(16).padStart(8, '0')),
  }));
  const command = { kind: 'statecheck', checked, hashes: pairs } as const;
  return encodeCommand(command, undefined, stateCheck.featureLevel);
}

/** Decodes the hashes in a state check's record. @returns null for any other record */
export function checkOf(record: Uint8Array): CheckResults | null {
  const at = findOperation(record, ENTRY_HEADER_BYTES);
  if (typeof at === 'string' || record[at] !== stateCheck.opcode) return null;
  const command = stateCheck.encoding.read(stateCheck.name, record, at + 1);
  if (command === null) return null;
  const hashes = command.hashes.map(({ key, value }): [string, number] => [
    byteString(key),
    Number.parseInt(byteString(value), 16) | 0,
  ]);
  return { checked: index(command.checked), hashes: new Map(hashes) };
}
