import { CliError, usageError } from '../../nodejs/exit.ts';
import { commonOptions, resolveSettings, type Settings } from '../../nodejs/settings/settings.ts';
import { unknownSettingHint } from '../../nodejs/settings/suggest.ts';
import { rejoinAfter } from '../../server/joining/join-advice.ts';
import { isBug } from '../../server/run-node.ts';
import type { ServeSettings } from '../../server/serve-contract.ts';
import { formatEndpoint } from '../../server/settings/member-addresses.ts';
import { OpenClusterError } from '../../server/settings/open-network.ts';
import { serveOptions } from '../../server/settings/serve-settings.ts';
import type { NodeSettings } from './messages.ts';

// Converts the options of `startNode` into the settings of `dkvs serve`, and rewrites messages so that
// they name the options instead of the flags.

const SPECS = [...serveOptions, ...commonOptions];
const NAMES = SPECS.map(({ name }) => name);
/** The settings that are top-level options of `startNode`. All others are keys of its option
 *  `settings`. */
const OWN_OPTIONS = ['address', 'cluster', 'data', 'join', 'name', 'replace'];
/** Matches a `dkvs` command in a message, up to the end of its quotation or line, or a flag outside of
 *  one. */
const COMMAND_OR_FLAG = /(?<=^|[\s"`])dkvs [a-z][^"`\n]*|(?<=^|[\s(])--([a-z][a-z-]*)(?:=(\w+))?/g;

/**
 * Converts the options of `startNode` into settings. The result's `replaces` names the lost member that a
 * node without `join` replaces, or is null.
 * @throws CliError
 */
export function settingsOf(given: NodeSettings): { settings: Settings; replaces: string | null } {
  const values = new Map(Object.entries(given).map(([name, text]) => [name, [text]]));
  const unknown = [...values.keys()].find((name) => !NAMES.includes(name));
  if (unknown !== undefined) {
    throw usageError(
      `unknown setting ${JSON.stringify(unknown)}`,
      unknownSettingHint(unknown, NAMES),
    );
  }
  const hasJoin = values.has('join');
  if (!hasJoin) values.delete('replace');
  const settings = resolveSettings(SPECS, SPECS, values, {});
  if (hasJoin && !settings.has('address')) {
    throw usageError('--join needs --address, at which the others can reach this node');
  }
  return { settings, replaces: hasJoin ? null : (given['replace'] ?? null) };
}

/** Replaces the flags in a message of the node with the names of the `startNode` options. */
export function inOptionWords(text: string): string {
  return text.replace(COMMAND_OR_FLAG, (whole, name = '', value?: string) => {
    if (!NAMES.includes(name)) return whole;
    const inSettings = name.includes('-') ? `settings['${name}']` : `settings.${name}`;
    const option = OWN_OPTIONS.includes(name) ? name : inSettings;
    return value === undefined ? `\`${option}\`` : `\`${option} = '${value}'\``;
  });
}

/** Explains a failure, and what to change in the options. @param serve null if the options are invalid */
export function failureText(error: Error, serve: ServeSettings | null): string {
  if (isBug(error)) return error.stack ?? error.message;
  return inOptionWords([error.message, ...adviceOn(error, serve)].join('\n  '));
}

function adviceOn(error: Error, serve: ServeSettings | null): readonly string[] {
  if (error instanceof OpenClusterError) {
    return [
      ...error.steps,
      `  settings: ${JSON.stringify(error.files)}`,
      'If anyone on that network may read and change everything, set --insecure.',
    ];
  }
  if (error instanceof CliError) return error.hint === '' ? [] : [error.hint];
  const node = serve === null ? null : rejoinAfter(error, serve);
  if (serve === null || node === null) return [];
  const isListedAlone = serve.members.length === 1;
  const options = {
    data: node.dataDirectory,
    ...(node.replaces === null ? {} : { replace: node.replaces }),
    ...(isListedAlone ? { join: node.join, address: formatEndpoint(node.self) } : {}),
  };
  return [`To join again, change these options: ${JSON.stringify(options)}`];
}
