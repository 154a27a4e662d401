import type { LongCommand } from './status.ts';

/** A command that takes this long is logged, and listed in STATUS. */
export const LONG_COMMAND_MS = 300;

/** The sentence for the log and for `dkvs status`, without its full stop. */
export function longCommandText(node: string, long: Omit<LongCommand, 'agoMs'>): string {
  const { address, client, command, ms, script, user } = long;
  const name = client === null ? '' : `, client ${client}`;
  const place = address === null ? '' : `, at ${address}`;
  const what = (command ?? 'A replicated command') + (script ? ` with the script ${script}` : '');
  const text = `${what} blocked ${node} for ${ms} ms (user ${user}${name}${place})`;
  return inAscii(text);
}

/** The name of a user may have bytes that control a terminal, or that are invalid in JSON. */
export const inAscii = (text: string): string =>
  text.replace(/[^ -~]/g, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`);
