import { utf8Decode } from '../../base/utf8.ts';
import type { Client } from '../../client/client.ts';
import { CliError, usageError } from '../../host/exit.ts';
import { textOf } from '../../host/quoting.ts';
import { formatAnswer } from '../output/reply-format.ts';
import { failureText, isDotCommand } from './dot-commands.ts';
import { wordsOf } from './quoting.ts';
import { withSuggestion } from './session.ts';

/** Runs a line that was typed in the live page. @returns what the prompt would print, without the line
 *  end. The reply to EXPLAIN is JSON text. */
export async function runTypedLine(client: Client, line: string): Promise<string> {
  const words = wordsOf(line);
  const name = utf8Decode(words?.[0] ?? new Uint8Array(0));
  try {
    if (words === null) throw usageError('unbalanced quotes');
    if (words.length === 0) return '';
    if (isDotCommand(name)) {
      throw usageError(
        `${name} is not a command of the cluster`,
        'for more, run `dkvs` in a terminal',
      );
    }
    const reply = await client.command([name, ...words.slice(1)]);
    const isExplanation = name.toLowerCase() === 'explain' && 'bytes' in reply;
    const text = isExplanation ? textOf(reply.bytes) : null;
    return text ?? utf8Decode(formatAnswer(words, reply, 'human')).trimEnd();
  } catch (error) {
    const known = withSuggestion(error, name);
    if (known instanceof CliError) return failureText(known);
    throw known;
  }
}
