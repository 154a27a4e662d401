import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { linesText } from '../../base/texts.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { recentLines, waterfallLines } from '../explain/waterfall.ts';
import type { Io } from '../output/io.ts';
import { formatAnswer } from '../output/reply-format.ts';
import { nodeLines } from './dot-commands.ts';
import type { Session } from './session.ts';

export interface Answered {
  readonly reply: RespValue;
  readonly printed: string | Uint8Array;
  readonly durationMs: number;
}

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
): Promise<Answered> {
  const sentMs = performance.now();
  const reply = await session.run(words, signal);
  const durationMs = performance.now() - sentMs;
  const printed = formatted(session, words, reply, Math.round(durationMs * 1000), io);
  return { reply, printed: printed instanceof Promise ? await printed : printed, durationMs };
}

function formatted(
  session: Session,
  words: readonly Uint8Array[],
  reply: RespValue,
  clientUs: number,
  io: Io,
): string | Uint8Array | Promise<string> {
  if (session.format === 'human' && reply.kind === 'bulk') {
    const name = byteString(words[0]!).toLowerCase();
    if (name === 'status') return nodeLines(session, io).then((lines) => linesText(lines));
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
