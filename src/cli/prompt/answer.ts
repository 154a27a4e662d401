import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { linesText } from '../../base/texts.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { recentLines, waterfallLines } from '../explain/waterfall.ts';
import type { Io } from '../output/io.ts';
import { formatAnswer } from '../output/reply-format.ts';
import { nodeLines } from './dot-commands.ts';
import type { Session } from './session.ts';

/**
 * Runs a command, and formats its reply. STATUS and EXPLAIN reply with JSON, so in the format `human` they
 * look like `dkvs status` and `dkvs explain`.
 * @throws as `Session.run` does
 */
export async function answerTo(
  session: Session,
  words: readonly Uint8Array[],
  io: Io,
  signal: AbortSignal,
): Promise<{ readonly reply: RespValue; readonly printed: string | Uint8Array }> {
  const sentMs = performance.now();
  const reply = await session.run(words, signal);
  const clientUs = Math.round((performance.now() - sentMs) * 1000);
  return { reply, printed: await formatted(session, words, reply, clientUs, io) };
}

async function formatted(
  session: Session,
  words: readonly Uint8Array[],
  reply: RespValue,
  clientUs: number,
  io: Io,
): Promise<string | Uint8Array> {
  if (session.format === 'human' && reply.kind === 'bulk') {
    const name = byteString(words[0]!).toLowerCase();
    if (name === 'status') return linesText(await nodeLines(session, io));
    if (name === 'explain') {
      const explained = JSON.parse(utf8Decode(reply.bytes));
      return linesText(
        Array.isArray(explained)
          ? recentLines(io, explained)
          : waterfallLines(io, { ...explained, clientUs, pingUs: null }),
      );
    }
  }
  return formatAnswer(words, reply, session.format);
}
