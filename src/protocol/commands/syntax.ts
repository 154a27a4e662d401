import type { CommandInfo } from '../../kv/commands/command-info.ts';

/**
 * The `syntax` of a command as a tree, for COMMAND DOCS. The notation is that of Redis's
 * documentation: capitals are literal, lower case stands for a value, `[]` is optional, `|` separates
 * alternatives, `<>` groups, and `x [x ...]` can be repeated.
 */
export interface Argument {
  readonly name: string;
  readonly type: ArgumentType;
  /** The literal word in front of the value, or the argument itself; empty if there is none. */
  readonly token: string;
  readonly optional: boolean;
  readonly multiple: boolean;
  /** The nested arguments. A `block` consists of all of them in this order, and a `oneof` of any one of
   *  them. */
  readonly parts: readonly Argument[];
}

export type ArgumentType =
  'key' | 'string' | 'integer' | 'pattern' | 'pure-token' | 'oneof' | 'block';

const KEYS = words('key key1 key2 newkey source destination');
const INTEGERS = words(
  'client-id count cursor decrement end increment index milliseconds numreplicas offset protover revision ' +
    'seconds slot snapshot-id start timeout version',
);

function words(line: string): ReadonlySet<string> {
  return new Set(line.split(' '));
}

function typeOf(name: string): ArgumentType {
  if (KEYS.has(name)) return 'key';
  if (INTEGERS.has(name)) return 'integer';
  return name === 'pattern' ? 'pattern' : 'string';
}

/** The arguments after the name of a command or subcommand. */
export function argumentsOf({ name, syntax }: CommandInfo): readonly Argument[] {
  const words = syntax.match(/[[\]<>|]|\.\.\.|[^\s[\]<>|]+/g) ?? [];
  return new SyntaxReader(words.slice(name.split('|').length)).readAll();
}

/** A recursive descent parser. */
class SyntaxReader {
  private readonly words: readonly string[];
  private at = 0;

  constructor(words: readonly string[]) {
    this.words = words;
  }

  readAll(): readonly Argument[] {
    return this.readSequence();
  }

  /** Reads up to a closing bracket, a `|` or the end. */
  private readSequence(): Argument[] {
    const items: Argument[] = [];
    for (let word = this.words[this.at]; word !== undefined; word = this.words[this.at]) {
      if (word === ']' || word === '>' || word === '|' || word === '...') break;
      this.at++;
      if (word === '[') this.readOptional(items);
      else if (word === '<') items.push(this.readGroup());
      else items.push(this.readWord(word));
    }
    return items;
  }

  private readWord(word: string): Argument {
    if (!isToken(word)) {
      const type = typeOf(word);
      return { name: word, type, token: '', optional: false, multiple: false, parts: [] };
    }
    const next = this.words[this.at];
    if (next === '<') {
      this.at++;
      return { ...this.readGroup(), token: word };
    }
    if (next !== undefined && /^[a-z]/.test(next)) {
      this.at++;
      return { ...this.readWord(next), token: word };
    }
    const name = word.toLowerCase();
    return {
      name,
      type: 'pure-token',
      token: word,
      optional: false,
      multiple: false,
      parts: [],
    };
  }

  /** Reads from after "<" up to and including ">". */
  private readGroup(): Argument {
    const group = this.readAlternatives();
    this.at++;
    return group;
  }

  /** Reads from after "[" up to and including "]". `[x ...]` after x means that x can be repeated. */
  private readOptional(before: Argument[]): void {
    const group = this.readAlternatives();
    const repeats = this.words[this.at] === '...';
    this.at += repeats ? 2 : 1;
    const repeated = repeats ? partsOf(group) : [];
    const from = before.length - repeated.length;
    const same = (part: Argument, i: number) => before[from + i]?.name === part.name;
    if (repeats && from >= 0 && repeated.every(same)) {
      const block = asOne(before.splice(from), 'block');
      before.push({ ...block, multiple: true });
    } else {
      before.push({ ...group, optional: true, multiple: group.multiple || repeats });
    }
  }

  private readAlternatives(): Argument {
    const alternatives = [asOne(this.readSequence(), 'block')];
    while (this.words[this.at] === '|') {
      this.at++;
      alternatives.push(asOne(this.readSequence(), 'block'));
    }
    return asOne(alternatives, 'oneof');
  }
}

const isToken = (word: string): boolean => /^[A-Z][A-Z0-9-]*$/.test(word);

const partsOf = (argument: Argument): readonly Argument[] =>
  argument.type === 'block' ? argument.parts : [argument];

/** Wraps several arguments in one. A single argument stays as it is. */
function asOne(parts: readonly Argument[], type: 'block' | 'oneof'): Argument {
  const [first] = parts;
  if (first !== undefined && parts.length === 1) return first;
  const name = first?.name ?? '';
  return { name, type, token: '', optional: false, multiple: false, parts };
}
