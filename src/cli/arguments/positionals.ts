import { usageError } from '../../nodejs/exit.ts';
import { didYouMean } from '../../nodejs/settings/suggest.ts';

/** Checks the arguments of a command that takes only flags. @throws CliError if there is any other. */
export function checkNoArguments(command: string, positionals: readonly string[]): void {
  const [first] = positionals;
  if (first !== undefined) throw usageError(`${command} takes no argument: ${first}`);
}

/** Returns the only argument of a command. @throws CliError with `problem` unless there is exactly one */
export function onlyArgument(
  [first, ...more]: readonly string[],
  problem: string,
  hint: string,
): string {
  if (first !== undefined && more.length === 0) return first;
  throw usageError(problem, hint);
}

/**
 * Splits the arguments of a command with actions, such as `dkvs wal verify DIR`.
 * @throws CliError if the first argument isn't an action.
 */
export function actionOf<Action extends string>(
  command: string,
  actions: readonly Action[],
  [typed = '', ...rest]: readonly string[],
): { readonly action: Action; readonly rest: readonly string[] } {
  const action = actions.find((known) => known === typed);
  if (action !== undefined) return { action, rest };
  throw usageError(
    typed === ''
      ? `${command} needs an action`
      : `${command} has no action ${JSON.stringify(typed)}`,
    didYouMean(typed, actions) || `usage: dkvs ${command} ${actions.join(' | ')} …`,
  );
}
