import { concatBytes } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { Argument } from '../../client/client.ts';
import { type Listener, MessageHub } from '../../client/messages/message-hub.ts';
import type { Message } from '../../client/messages/message-stream.ts';
import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { quote } from '../../nodejs/quoting.ts';
import { flag } from '../../nodejs/settings/options.ts';
import type { CliCommand } from '../command.ts';
import { connectOptions, withClient } from '../connect.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { csvReply, formatOf, jsonText, type OutputFormat } from '../output/reply-format.ts';

export const command: CliCommand = {
  name: 'subscribe',
  group: 'tools',
  summary: 'Prints the messages that PUBLISH sends to channels.',
  usage: 'CHANNEL … [--pattern] [--json]',
  description: [
    'Runs until Ctrl-C and prints one message per line: on a terminal with its channel, on a pipe only',
    'the text. --json prints objects with channel and text, and with pattern if there is one.',
    'If its node fails, it continues at another node of --connect, and says on standard error that',
    'messages may have been missed.',
  ],
  examples: [
    'dkvs subscribe news',
    "dkvs subscribe --pattern 'news.*' --json",
    "dkvs subscribe --pattern '__keyevent@0__:expired'",
  ],
  options: [...connectOptions, flag('pattern', 'CHANNEL is a pattern: news.*')],
  takesBytes: true,
  async run({ settings, words }, io) {
    if (words.length === 0) throw usageError('subscribe needs a channel', 'dkvs subscribe news');
    const format = formatOf(settings, io.stdout);
    const options = {
      isPattern: settings.flag('pattern'),
      timeoutMs: settings.duration('timeout', 1),
      print: (message: Message) => io.stdout.write(formatMessage(message, format)),
    };
    const interruption = new Interruption(io);
    try {
      await withClient(settings, io, async (client) => {
        const hub = new MessageHub(client.transport, client.nodes);
        try {
          await interruption.before(printMessages(hub, words, options, io));
        } finally {
          hub.close();
        }
      });
    } finally {
      interruption.release();
    }
    return ExitCode.Ok;
  },
};

interface PrintOptions {
  readonly isPattern: boolean;
  /** The time limit for the first subscription. */
  readonly timeoutMs: number;
  readonly print: (message: Message) => void;
}

/** Prints messages until the subscription ends. Throws as `MessageHub.add` does. @throws OutputLost */
function printMessages(
  hub: MessageHub,
  names: readonly Argument[],
  { isPattern, print, timeoutMs }: PrintOptions,
  io: Io,
): Promise<void> {
  const different = new Map(names.map((name) => [quote(Buffer.from(name as string)), name]));
  return new Promise((resolve, reject) => {
    let isWriting = false;
    const listeners = [...different.values()].map((name, i) => {
      // All subscriptions share one connection, so only the first one reports its state.
      const say = (text: string) => i === 0 && io.stderr.write(text);
      const listener: Listener = {
        name,
        isPattern,
        message(message) {
          print(message);
          if (isWriting) return;
          // Receiving pauses until the output is written. The node disconnects a subscriber that is too
          // slow.
          isWriting = true;
          hub.pause(listener);
          io.stdout.flushed().then(() => {
            isWriting = false;
            hub.resume(listener);
          }, reject);
        },
        lost: (node, reason) => say(`Lost ${node}: ${reason}. Messages may have been missed.\n`),
        gap: (node) => say(`Subscribed again, at ${node}.\n`),
        ended: (error) => (error === null ? resolve() : reject(error)),
      };
      return listener;
    });
    Promise.all(listeners.map((listener) => hub.add(listener, timeoutMs))).catch(reject);
  });
}

function formatMessage({ channel, pattern, text }: Message, format: OutputFormat): Uint8Array {
  if (format === 'raw') return concatBytes([text, utf8Encode('\n')]);
  if (format === 'csv') {
    const items = [channel, text].map((bytes) => ({ kind: 'bulk', bytes }) as const);
    return csvReply({ kind: 'array', items });
  }
  if (format === 'human') return utf8Encode(`${quote(channel)} ${quote(text)}\n`);
  return utf8Encode(`${jsonText({ pattern: pattern ?? undefined, channel, text })}\n`);
}
