import { present } from '../../base/assert.ts';
import { bytesOf, EMPTY_BYTES, hex } from '../../base/bytes/bytes.ts';
import type { Limits } from '../../base/limits.ts';
import { resolveCommand } from '../../protocol/commands/command-table.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { oversizedError } from '../../protocol/resp/oversized-error.ts';
import type { OversizedRequest } from '../../protocol/resp/request-skipper.ts';
import { encodeRequest, type RequestWords } from '../../protocol/resp/request-writer.ts';
import { lineReply, type RawReply } from '../cluster/replies.ts';
import { OBJECT_BYTES } from '../constants.ts';
import { type CommandClass, classOf } from './classes.ts';

/** One command on its way through the gateway. */
export interface Command {
  readonly kind: CommandClass;
  /** Its name in the table of commands; empty if it isn't there. */
  readonly name: string;
  /** What a node gets; if the command is `malformed`, the client's last reply. */
  readonly bytes: Uint8Array;
  /** Empty if the gateway needn't read them. */
  readonly args: readonly Uint8Array[];
  /** A client that types its commands gets DKVS's error codes instead of LOADING. */
  readonly isTyped: boolean;
  /** For an `unknown` command, a node's answer to GATEWAY CLASSIFY if that was asked in advance: the
   *  error, or 'new' if the node knows the command. */
  verdict: RawReply | 'new' | null;
}

const NAME_BYTES_MAX = 32;
/** No error shows more of a word. A whole word of a typed line could be too long for an argument. */
const ASKED_BYTES_MAX = 256;
export const NO_ARGS: readonly Uint8Array[] = [];

export const isPublish = (name: string): boolean => name === 'publish' || name === 'spublish';

/** Whether a node checks later commands differently once this one is applied. */
export const changesChecks = ({ name }: Command): boolean =>
  name.startsWith('acl|') || name === 'config|set';

/** How many elements these commands of a transaction add to the reply of its EXEC. */
export const resultsOf = (commands: readonly Command[]): number =>
  commands.filter(({ name }) => name !== 'multi').length;

/** The command's name. It always exists, because the parser returns no empty command. */
export const nameIn = (args: readonly Uint8Array[]): Uint8Array => present(args[0], 'a name');

export const memoryOf = ({ args, bytes }: Command): number =>
  bytes.length + (1 + args.length) * OBJECT_BYTES;

/** A command that the gateway has made. */
export const ownCommand = (kind: CommandClass, words: RequestWords): Command => ({
  kind,
  name: '',
  bytes: encodeRequest(words),
  args: NO_ARGS,
  isTyped: false,
  verdict: null,
});

/** The command that lets a node reject an `unknown` one, or say how to run it. */
export const questionAbout = ({ args }: Command): Command =>
  ownCommand('setup', [
    'GATEWAY',
    'CLASSIFY',
    ...args.map((word) => word.subarray(0, ASKED_BYTES_MAX)),
  ]);

/** @param encoded the array that the client has sent; null if it has typed a line */
export function commandOf(args: readonly Uint8Array[], encoded: Uint8Array | null): Command {
  const isTyped = encoded === null;
  if (isTyped && isWord(nameIn(args), 'help')) return typedHelp(args);
  const spec = resolveCommand(args);
  const kind = 'kind' in spec ? 'unknown' : classOf(spec, args);
  const name = 'kind' in spec ? '' : spec.name;
  const needsArgs = kind !== 'read' && (kind !== 'write' || isPublish(name));
  const bytes = encoded ?? encodeRequest(args);
  return { kind, name, bytes, args: needsArgs ? args : NO_ARGS, isTyped, verdict: null };
}

/** Nodes answer HELP only if it is typed. No topic has more than two words. */
function typedHelp(args: readonly Uint8Array[]): Command {
  const words = args.slice(0, 3).map((word) => `"${hex(word).replace(/../g, '\\x$&')}"`);
  return { ...ownCommand('setup', []), bytes: bytesOf(`${words.join(' ')}\r\n`), isTyped: true };
}

/** The parser has dropped the request. The node must know that, because it makes EXEC fail. */
export const oversizedCommand = (request: OversizedRequest, limits: Limits): Command =>
  ownCommand('setup', [
    'GATEWAY',
    'REJECT',
    request.name.subarray(0, NAME_BYTES_MAX),
    oversizedError(request, limits).text,
  ]);

/** Bytes that aren't the Redis protocol end the connection. @param text empty if no error is sent */
export const malformedCommand = (text: string): Command => ({
  ...ownCommand('malformed', []),
  bytes: text === '' ? EMPTY_BYTES : lineReply(`-${text}`),
});
