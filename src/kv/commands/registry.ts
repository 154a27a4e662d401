import { byteString } from '../../base/bytes.ts';
import type { FeatureLevel } from '../../base/feature-level.ts';
import type { ErrorReply } from '../../base/reply.ts';
import type { CommandInfo } from './command-info.ts';
import type { Operation, Parse } from './definition.ts';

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

/** The commands by name, in lower case. */
export const commandsByName: Map<string, AnyDefinition> = new Map();

/** The operations by opcode. */
export const operationsByCode: (AnyOperation | undefined)[] = new Array(256).fill(undefined);

/** The operations by the `kind` of a parsed command. */
export const operationsByKind: Map<string, AnyOperation> = new Map();

/** An upper bound on the length of a command's name. */
const NAME_BYTES_MAX = 32;

/** Finds the definition of the command or subcommand that a request names. */
export function replicatedCommand(args: readonly Uint8Array[]): AnyDefinition | undefined {
  const [name, subcommand] = args as [Uint8Array, Uint8Array?];
  if (name.length > NAME_BYTES_MAX) return undefined;
  const word = byteString(name).toLowerCase();
  const spec = commandsByName.get(word);
  if (spec !== undefined || subcommand === undefined) return spec;
  if (subcommand.length > NAME_BYTES_MAX) return undefined;
  return commandsByName.get(`${word}|${byteString(subcommand).toLowerCase()}`);
}
