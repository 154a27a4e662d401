import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import { type Command, definitionOf, definitionWithCode } from '../commands/definitions.ts';
import { commandIn, encodeOperation } from '../commands/transaction.ts';

/** Replaces a command that is too new for a level by its `earlierForm`, also within a transaction. */
export function formAt(level: FeatureLevel, command: Command): Command {
  if (level >= FEATURE_LEVEL) return command;
  if (command.kind !== 'transaction') {
    const { earlierForm, featureLevel } = definitionOf(command);
    return featureLevel > level && earlierForm !== undefined ? earlierForm(command) : command;
  }
  const operations = command.operations.map((operation) =>
    definitionWithCode(operation[0]!)!.featureLevel > level
      ? encodeOperation(formAt(level, commandIn(operation) as Command))
      : operation,
  );
  return { ...command, operations };
}
