import { bytesOf, hex } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { ENTRY_HEADER_BYTES } from '../../../base/log/entry.ts';
import { type Command, encodeCommand } from '../../../kv/commands/command.ts';
import { definitionOf, replicatedCommands } from '../../../kv/commands/definitions.ts';
import { resolveCommand } from '../../../protocol/commands/command-table.ts';
import { normalized, wordsOf } from '../../reference/command-text.ts';
import { ENCODED_READ, ENCODED_WRITE } from './command-interner.ts';

/** The commands that the reference machine implements with all options, as long as keys hold strings. */
const MODELLED: ReadonlySet<Command['kind']> = new Set([
  'get',
  'mget',
  'exists',
  'strlen',
  'set',
  'setex',
  'setlease',
  'mset',
  'incrby',
  'getdel',
  'del',
  'expire',
  'persist',
]);

const READS: ReadonlySet<string> = new Set(
  replicatedCommands.filter(({ isRead }) => isRead).map(({ name }) => name),
);

/** A wrapper such as ONCE or EXPLAIN has at most this many words before its command. */
const WRAPPER_WORDS_MAX = 8;

/**
 * Matches commands that a person has typed with the entries of the log. The clients of `dkvs sim` send
 * only what the reference machine implements, but a visitor of the playground can send anything.
 *
 * A command is parsed as a node would parse it, and its encoding identifies it. So the checkers of
 * replies (R3, R5) work for every command, also for one that was added after this file was written.
 * Exempt are only commands that don't become exactly one entry of a known form: blocking commands,
 * wrappers, changes of settings, and commands whose form depends on the feature level.
 */
export class TypedCommands {
  private readonly limits: CommandLimits;
  /** The commands that clients have sent, and those exempt from the checks, each as one text. */
  private readonly sent = new Set<string>();
  private readonly exempt = new Set<string>();
  /** Whether a client has sent a command whose log entries can't be predicted. */
  private expectsOthers = false;

  constructor(limits: CommandLimits) {
    this.limits = limits;
  }

  /**
   * Notes that a client sends this command.
   * @returns its words for the checkers; null if they can't follow it
   */
  send(args: readonly string[]): readonly string[] | null {
    const spec = resolveCommand(args.map(bytesOf));
    if ('kind' in spec || (spec.where === 'connection' && spec.isRead)) return null;
    // A node may accept words that can't be parsed here, because it changes them first, as with
    // passwords.
    const command = this.parse(args);
    if (spec.where === 'replicated' && command !== null) {
      // A command that clients retry as a read can be followed only if it also counts as a read in the
      // log.
      const isPlain = spec.waiting === null && spec.isRead === READS.has(command.kind);
      const { changesSettings, earlierForm } = definitionOf(command);
      if (isPlain && !changesSettings && earlierForm === undefined) {
        const words = this.wordsOf(command);
        this.sent.add(textOf(words));
        return this.isFollowed(words) ? words : null;
      }
    }
    this.expectsOthers = true;
    for (let at = 0; at < Math.min(args.length, WRAPPER_WORDS_MAX); at++) {
      const inner = this.parse(args.slice(at));
      if (inner !== null) this.exempt.add(textOf(this.wordsOf(inner)));
    }
    return null;
  }

  /** Whether the entries with these words can be matched with what clients have sent. */
  isFollowed(words: readonly string[]): boolean {
    const text = textOf(words);
    return !this.exempt.has(text) && (this.sent.has(text) || !this.expectsOthers);
  }

  /** Identifies a command for the checkers: by its words if the reference machine implements it, and
   *  otherwise by its name and encoding. */
  wordsOf(command: Command): readonly string[] {
    if (
      ['tick', 'statecheck', 'timesettled', 'timestep', 'subscribercounts'].includes(command.kind)
    )
      return wordsOf(command);
    const encoding = encodingOf(command);
    const words = MODELLED.has(command.kind) ? modelWords(command) : null;
    // The words are used only if they parse back to the same command, and so haven't lost an option.
    const again = words === null ? null : this.parse(words);
    if (again !== null && encodingOf(again) === encoding) return words!;
    const kind = READS.has(command.kind) ? ENCODED_READ : ENCODED_WRITE;
    return [kind, command.kind.toUpperCase(), encoding];
  }

  /** Parses a command as a node would. @returns null if the node would append nothing to its log */
  private parse(words: readonly string[]): Command | null {
    const args = words.map(bytesOf);
    const spec = resolveCommand(args);
    if ('kind' in spec || spec.where !== 'replicated') return null;
    const command = spec.parse(args, this.limits);
    return command.kind === 'error' ? null : command;
  }
}

/** Converts a command to the words of the reference machine; null if it has a field that they can't
 *  express. */
function modelWords(command: Command): readonly string[] | null {
  try {
    return normalized(wordsOf(command));
  } catch {
    return null;
  }
}

const encodingOf = (command: Command): string =>
  hex(encodeCommand(command).subarray(ENTRY_HEADER_BYTES));

const textOf = (words: readonly string[]): string => JSON.stringify(words);
