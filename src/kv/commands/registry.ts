import { assert } from '../../base/assert.ts';
import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { ErrorReply } from '../../base/replies/reply.ts';
import type { CommandInfo } from './command-info.ts';
import type { Operation, Parse } from './definition.ts';
import { isWord, lowerCase } from './keywords.ts';

/** Tables of all replicated commands, which definitions.ts fills. Transactions and scripts find their
 *  commands here, because importing the definitions would be circular. */

export interface AnyCommand {
  readonly kind: string;
}
export type AnyOperation = Operation<string, object>;
export interface AnyDefinition extends CommandInfo {
  readonly where: 'replicated';
  readonly featureLevel: FeatureLevel;
  readonly parse: Parse<AnyCommand>;
}

/** Whether a parser has returned an error. */
export const isError = (parsed: AnyCommand): parsed is ErrorReply => parsed.kind === 'error';

/** The commands by the hashes of their names, so that a search needn't make a string of the name. */
const commandsByHash = new Map<number, AnyDefinition>();

/** The operations by opcode. */
export const operationsByCode: (AnyOperation | undefined)[] = new Array(256).fill(undefined);

/** The operations by the `kind` of a parsed command. */
export const operationsByKind: Map<string, AnyOperation> = new Map();

/** An upper bound on the length of a command's name. */
const NAME_BYTES_MAX = 32;

/** A hash of a name that ignores case. It is small enough for V8 to store it without allocating. */
function hashOf(name: Uint8Array): number {
  let hash = 0;
  for (let i = 0; i < name.length; i++) hash = (Math.imul(hash, 131) + lowerCase(name[i]!)) | 0;
  return hash & 0x3fff_ffff;
}

export function addCommand(command: AnyDefinition): void {
  const hash = hashOf(bytesOf(command.name));
  assert(!commandsByHash.has(hash), () => `another command has the hash of ${command.name}`);
  commandsByHash.set(hash, command);
}

function commandNamed(name: Uint8Array): AnyDefinition | undefined {
  const command = commandsByHash.get(hashOf(name));
  return command !== undefined && isWord(name, command.name) ? command : undefined;
}

/** Finds the definition of the command or subcommand that a request names. */
export function replicatedCommand(args: readonly Uint8Array[]): AnyDefinition | undefined {
  const name = args[0]!;
  if (name.length > NAME_BYTES_MAX) return undefined;
  const command = commandNamed(name);
  if (command !== undefined || args.length < 2 || args[1]!.length > NAME_BYTES_MAX) return command;
  return commandNamed(bytesOf(`${byteString(name)}|${byteString(args[1]!)}`));
}
