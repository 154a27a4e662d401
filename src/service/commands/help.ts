import { utf8Decode, utf8Encode } from '../../base/bytes/utf8.ts';
import { array, blob, type Reply, simple } from '../../base/replies/reply.ts';
import { helpAnswer } from '../../protocol/commands/help.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import type { ConnectionHandler } from '../caller/client.ts';
import { findEntry } from './command-details.ts';

/** Lists the subcommands of a command, as HELP does in Redis. */
export function help(container: string): ConnectionHandler {
  return () => {
    const word = container.toUpperCase();
    const { spec, subcommands } = findEntry(container)!;
    const lines = [`${word} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
    if (spec !== null) lines.push('(no subcommand)', `    ${spec.summary}`);
    for (const { spec } of subcommands) {
      lines.push(spec!.syntax.slice(word.length + 1), `    ${spec!.summary}`);
    }
    return array(lines.map(simple));
  };
}

const HOW_TO_TYPE = `Type one command per line, as in: SET greeting hello
Quote spaces and JSON: SET name "Ada Lovelace", SET user '{"id":7}'
-REDIRECT names the leader: connect to it, and repeat the command. QUIT leaves.

`;

/**
 * The answer to a typed `HELP`; null for any other line. It isn't in the table of commands, because Redis
 * has no such command. It tells nothing about the cluster, so it needs no login.
 */
export function typedHelp(args: readonly Uint8Array[]): Reply | null {
  if (!isWord(args[0]!, 'help')) return null;
  // No topic or command has more than two words.
  const words = args.slice(1, 3).map((word) => utf8Decode(word));
  const text = (words.length === 0 ? HOW_TO_TYPE : '') + helpAnswer(words);
  return blob(utf8Encode(text.replaceAll('\n', '\r\n')));
}
