import { normalized } from '../../reference/command-text.ts';
import { isRead } from '../../reference/commands.ts';

/**
 * A distinct command. Operations and log entries with the same words share one object, because
 * nothing in the log tells which client sent them.
 */
export interface InternedCommand {
  /** The command's sequential number, from 0. Checkers use it as an index into arrays. */
  readonly number: number;
  /** The command's words in the form of the log: INCR becomes INCRBY, for example. */
  readonly words: readonly string[];
  readonly isRead: boolean;
}

/** The first word of a command that is identified by its encoding (typed-commands.ts). */
export const ENCODED_READ = '(READ)';
export const ENCODED_WRITE = '(WRITE)';

export const isEncoded = ([first]: readonly string[]): boolean =>
  first === ENCODED_READ || first === ENCODED_WRITE;

/** The character that separates words when a command is joined into one text. Words are byte strings, so
 *  none contains it, and different commands have different texts. */
const SEPARATOR = '\u0100';

/**
 * Gives each distinct command of a run one shared object. The text of an entry or an operation is
 * built once, however many checkers ask for it.
 */
export class CommandInterner {
  private readonly byText = new Map<string, InternedCommand>();
  /** A cache by the identity of the word list, so that a second lookup needn't build the text again. */
  private readonly byWords = new Map<readonly string[], InternedCommand>();

  /**
   * Returns the shared object for a command.
   * @param words the command in the form that the log stores.
   */
  intern(words: readonly string[]): InternedCommand {
    let text = words[0]!;
    for (let at = 1; at < words.length; at++) text += SEPARATOR + words[at];
    let command = this.byText.get(text);
    if (command === undefined) {
      command = {
        number: this.byText.size,
        words,
        isRead: words[0] === ENCODED_READ || isRead(words),
      };
      this.byText.set(text, command);
      this.byWords.set(words, command);
    }
    return command;
  }

  /**
   * Returns the shared object for a client's command.
   * @param args the words as the client sent them, or those of an interned command.
   */
  internOperation(args: readonly string[]): InternedCommand {
    let command = this.byWords.get(args);
    if (command === undefined) {
      command = this.intern(normalized(args));
      this.byWords.set(args, command);
    }
    return command;
  }
}
