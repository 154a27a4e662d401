import { present } from '../../base/assert.ts';
import { concatBytes, shortLivedCopy } from '../../base/bytes/bytes.ts';
import { Queue } from '../../base/queue.ts';
import type { LeaderTracker } from '../cluster/leader-tracker.ts';
import { NEVER_WRITING } from '../commands/classes.ts';
import { type Command, malformedCommand, memoryOf, oversizedCommand } from '../commands/command.ts';
import { CommandParser } from '../commands/command-parser.ts';
import { OBJECT_BYTES } from '../constants.ts';

/** What the parser keeps for each argument of an incomplete command. */
const OFFSETS_BYTES = 16;
/** In a backlog of so many chunks, short ones are joined up to this length, so that it takes little more
 *  memory than its length. */
const LOOSE_CHUNKS_MAX = 64;
const JOINED_BYTES_MAX = 2048;

/** The bytes of one client. They are parsed only when their commands are about to be sent. */
export class Input {
  /** The parsed commands that haven't been taken. */
  readonly commands: Queue<Command> = new Queue();
  /** The memory of the chunks that the parser hasn't got yet. */
  backlogBytes = 0;
  private readonly tracker: Pick<LeaderTracker, 'limits' | 'requestLimits'>;
  private readonly chunks = new Queue<Uint8Array>();
  private parser: CommandParser;
  private needsChunk = true;
  /** Whether the client has ever sent MULTI, after which more commands lead to relaying. */
  private mayQueue = false;
  private commandsBytes = 0;
  /** The memory of the commands that were taken since the last `parse`. */
  private takenBytes = 0;

  constructor(tracker: Pick<LeaderTracker, 'limits' | 'requestLimits'>) {
    this.tracker = tracker;
    this.parser = new CommandParser(tracker.requestLimits);
  }

  get heldBytes(): number {
    const { argumentsRead, unread } = this.parser;
    const parsedBytes = this.commandsBytes + this.takenBytes + argumentsRead * OFFSETS_BYTES;
    return this.backlogBytes + unread + parsedBytes;
  }

  /** The total length of the chunks that the parser hasn't got yet. */
  get backlogLength(): number {
    return this.backlogBytes - this.chunks.length * OBJECT_BYTES;
  }

  /** Whether no further command can come without more bytes. */
  get isExhausted(): boolean {
    return this.commands.length === 0 && this.needsChunk && this.chunks.length === 0;
  }

  /** Whether any of the remaining input may change data. */
  get mayWrite(): boolean {
    for (let at = 0; at < this.commands.length; at++)
      if (!NEVER_WRITING.has(this.commands.at(at).kind)) return true;
    return !this.needsChunk || this.chunks.length > 0;
  }

  /** All input that hasn't been taken; null if much of it is unparsed, or the parser has dropped some. */
  peekAll(backlogBytesMax: number): readonly Uint8Array[] | null {
    const { chunks, commands } = this;
    const { rest } = this.parser;
    if (rest === null || this.backlogBytes > backlogBytesMax) return null;
    return [
      ...Array.from({ length: commands.length }, (_, at) => commands.at(at).bytes),
      rest,
      ...Array.from({ length: chunks.length }, (_, at) => chunks.at(at)),
    ];
  }

  get beginsWithLogin(): boolean {
    return this.commands.peek()?.kind === 'login';
  }

  /** The command that `take` will return. There must be one. */
  get next(): Command {
    return present(this.commands.peek(), 'the next command');
  }

  /** The parsed command that has arrived last. */
  get newest(): Command | null {
    return this.commands.length === 0 ? null : this.commands.at(this.commands.length - 1);
  }

  push(chunk: Uint8Array): void {
    const { chunks } = this;
    const last = chunks.length < LOOSE_CHUNKS_MAX ? null : chunks.at(chunks.length - 1);
    this.backlogBytes += chunk.length;
    if (last !== null && last.length + chunk.length <= JOINED_BYTES_MAX) {
      chunks.pop();
      chunks.push(concatBytes([last, chunk]));
    } else {
      chunks.push(chunks.length === 0 ? shortLivedCopy(chunk, 0, chunk.length) : chunk.slice());
      this.backlogBytes += OBJECT_BYTES;
    }
  }

  /** Parses the commands of the next batch. The earlier ones must have their replies. */
  parse(commandsMax: number): void {
    const { commands, parser } = this;
    const { limits } = this.tracker;
    this.takenBytes = 0;
    for (let left = commandsMax - commands.length; left > 0 && this.mayParse; left--) {
      if (this.needsChunk) {
        const chunk = this.takeChunk();
        if (chunk === null) return;
        parser.feed(chunk);
      }
      const item = parser.next();
      this.needsChunk = item === 'more';
      if (item === 'more') parser.keep();
      else if (item === 'again') continue;
      else if ('args' in item) this.add(parser.commandOf(item));
      else if ('protocolError' in item) this.add(malformedCommand(item.protocolError));
      else this.add(oversizedCommand(item, limits));
    }
  }

  /** The bytes after some commands may have to be relayed as they are. */
  private get mayParse(): boolean {
    const kind = this.newest?.kind;
    if (kind === 'relay' || kind === 'malformed') return false;
    if (this.mayQueue && (kind === 'login' || kind === 'subscription' || kind === 'capa'))
      return false;
    return this.commandsBytes < this.tracker.limits.clientPipelineBytesMax;
  }

  private add(command: Command): void {
    this.mayQueue ||= command.kind === 'multi';
    this.commands.push(command);
    this.commandsBytes += memoryOf(command);
  }

  take(): Command {
    const command = this.next;
    this.commands.shift();
    this.commandsBytes -= memoryOf(command);
    this.takenBytes += memoryOf(command);
    return command;
  }

  /** Takes the next command, and those after it that fit. */
  takeWhile(fits: (command: Command) => boolean): readonly Command[] {
    const taken = [this.take()];
    while (this.commands.length > 0 && fits(this.next)) taken.push(this.take());
    return taken;
  }

  takeChunk(): Uint8Array | null {
    const chunk = this.chunks.shift() ?? null;
    if (chunk !== null) this.backlogBytes -= chunk.length + OBJECT_BYTES;
    return chunk;
  }

  /** Takes back all bytes that the parser has got. @returns null if it has dropped some of them */
  unparse(): readonly Uint8Array[] | null {
    const { rest } = this.parser;
    const parts: Uint8Array[] = [];
    while (this.commands.length > 0) parts.push(this.take().bytes);
    this.parser = new CommandParser(this.tracker.requestLimits);
    this.needsChunk = true;
    this.takenBytes = 0;
    return rest && [...parts, rest];
  }

  clear(): void {
    this.unparse();
    this.chunks.clear();
    this.backlogBytes = 0;
  }
}
