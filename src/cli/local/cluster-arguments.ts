import { utf8Encode } from '../../base/bytes/utf8.ts';
import { type CliError, usageError } from '../../nodejs/exit.ts';
import { shellQuoted } from '../../nodejs/quoting.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { didYouMean } from '../../nodejs/settings/suggest.ts';
import { commands } from '../../protocol/commands/command-table.ts';
import { typedWord } from '../prompt/quoting.ts';
import { ACTIONS, type ControlRequest } from './running-cluster.ts';

export const CLUSTER_ACTIONS: readonly string[] = ['start', ...ACTIONS];

/** Words that users try, and what they mean. By its spelling, `unfreeze` would suggest `freeze`. */
const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['status', 'dkvs status'],
  ['unfreeze', 'continue'],
  ['thaw', 'continue'],
  ['resume', 'continue'],
  ['disconnect', 'cut-off'],
  ['partition', 'cut-off'],
  ['heal', 'reconnect'],
]);

/** The flags that mean something to a command that only controls a running cluster. */
const CONTROL_FLAGS = ['data', 'user', 'password-file'];

/**
 * Reads the arguments of `dkvs cluster`.
 * @returns the request for a running cluster; null to start a cluster
 * @throws CliError
 */
export function requestOf(
  positionals: readonly string[],
  settings: Settings,
): Omit<ControlRequest, 'login'> | null {
  const [first, name = null, extra] = positionals;
  if (first === undefined) return null;
  if (!CLUSTER_ACTIONS.includes(first)) throw unknownAction(positionals);
  const action = ACTIONS.find((known) => known === first);
  if (action === undefined) {
    if (name === null) return null;
    const hint = portHint(name) || `to start a node that is down: dkvs cluster restart ${name}`;
    throw usageError(`cluster start takes no argument: ${name}`, hint);
  }
  if (extra !== undefined) throw usageError(`cluster ${action} takes one node, not also ${extra}`);
  if (name === null && action !== 'stop') {
    throw usageError(
      `cluster ${action} needs the name of a node`,
      `for example: dkvs cluster ${action} n1`,
    );
  }
  // `stop --port 8001` must not stop another cluster than the one that the user means.
  const stray = settings
    .flagsWithout(CONTROL_FLAGS)
    .map((flag) => /^--([^=]+)/.exec(flag)?.[1] ?? '')
    .find((flag) => settings.isTyped(flag));
  if (stray !== undefined && !settings.isTyped('data')) {
    throw usageError(
      `--${stray} has no effect on cluster ${action}`,
      'leave it out; only --data selects the cluster',
    );
  }
  return { action, name };
}

const portHint = (word: string): string =>
  /^\d+$/.test(word) ? `a port follows an equals sign: --http=${word}` : '';

function unknownAction([first = '', ...rest]: readonly string[]): CliError {
  const isCommand = commands.some(({ name }) => name === `cluster|${first.toLowerCase()}`);
  const hint = isCommand
    ? `to send it to a node: ${pipedCommand(['CLUSTER', first.toUpperCase(), ...rest])}`
    : MEANINGS.has(first)
      ? `did you mean \`${MEANINGS.get(first)}\`?`
      : portHint(first) ||
        didYouMean(first, CLUSTER_ACTIONS) ||
        `its actions are ${CLUSTER_ACTIONS.join(', ')}`;
  return usageError(`cluster has no action ${JSON.stringify(first)}`, hint);
}

/** A shell command that sends these words to a node. They are quoted for the prompt, then the shell. */
function pipedCommand(words: readonly string[]): string {
  const line = words.map((word) => typedWord(utf8Encode(word))).join(' ');
  // The `echo` of some shells interprets backslashes.
  return `${line.includes('\\') ? "printf '%s\\n'" : 'echo'} ${shellQuoted(line)} | dkvs`;
}
