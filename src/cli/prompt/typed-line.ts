import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Client } from '../../client/client.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { textOf } from '../../nodejs/quoting.ts';
import type { CommandReply } from '../../page/live-cluster.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { pageHelp } from '../../protocol/commands/help.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { quotingHint } from '../../protocol/resp/typed-line.ts';
import { formatAnswer } from '../output/reply-format.ts';
import { failureText, isDotCommand } from './dot-commands.ts';
import { typedWord, wordsOf } from './quoting.ts';
import { withSuggestion } from './session.ts';

const OUTCOMES: ReadonlyMap<number, CommandReply['outcome']> = new Map([
  [ExitCode.Unavailable, 'unavailable'],
  [ExitCode.Unknown, 'unknown'],
]);

const OF_TRANSACTIONS = /^(multi|exec|discard|watch|unwatch)$/i;

/** Runs a line that was typed in the live page. @param signal ends the command */
export async function runTypedLine(
  client: Client,
  line: string,
  signal?: AbortSignal,
): Promise<CommandReply> {
  const words = wordsOf(line);
  const name = utf8Decode(words?.[0] ?? new Uint8Array(0));
  const typed = { words: words?.map(typedWord) ?? [], isWrite: isWrite(words ?? []), strings: [] };
  const help = pageHelp(line);
  if (help !== null) return { ...typed, outcome: 'ok', text: help };
  try {
    if (words === null) throw usageError('unbalanced quotes', quotingHint(Buffer.from(line)));
    if (words.length === 0) return { ...typed, outcome: 'ok', text: '' };
    if (isDotCommand(name)) {
      throw usageError(
        `${name} is not a command of the cluster`,
        'for more, run `dkvs` in a terminal',
      );
    }
    if (OF_TRANSACTIONS.test(name)) {
      throw usageError(
        `${name.toUpperCase()} needs a connection of its own, which this page doesn't keep`,
        'run `dkvs` in a terminal, or send one TRANSACTION here: `help transaction` shows how',
      );
    }
    const reply = await client.command([name, ...words.slice(1)], signal && { signal });
    const isExplanation = name.toLowerCase() === 'explain' && 'bytes' in reply;
    const json = isExplanation ? textOf(reply.bytes) : null;
    const text = json ?? utf8Decode(formatAnswer(words, reply, 'human')).trimEnd();
    return { ...typed, outcome: 'ok', text, strings: stringsIn(reply) };
  } catch (error) {
    const known = withSuggestion(error, name);
    if (!(known instanceof CliError)) throw known;
    return { ...typed, outcome: OUTCOMES.get(known.exitCode) ?? 'error', text: failureText(known) };
  }
}

function isWrite(words: readonly Uint8Array[]): boolean {
  const command = words.slice(words[0] && /^explain$/i.test(utf8Decode(words[0])) ? 1 : 0);
  if (command.length === 0) return false;
  const spec = resolveCommand(command);
  return !('kind' in spec) && spec.where === 'replicated' && !spec.isRead;
}

function stringsIn(reply: RespValue): readonly string[] {
  if ('items' in reply) return reply.items.flatMap(stringsIn);
  return 'bytes' in reply ? [typedWord(reply.bytes)] : [];
}
