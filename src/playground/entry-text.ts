import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/entry.ts';
import { decodeCommand } from '../kv/commands/command.ts';
import { wordsOf } from '../sim/reference/command-text.ts';

const texts = new WeakMap<Entry, string>();

/** What an entry of the log does, in a few characters: `x=1`. */
export function entryText(entry: Entry): string {
  let text = texts.get(entry);
  if (text === undefined) {
    text = textOf(entry);
    texts.set(entry, text);
  }
  return text;
}

function textOf({ record, type }: Entry): string {
  switch (type) {
    case EntryType.Noop:
      return 'leader';
    case EntryType.Configuration:
      return 'nodes';
    case EntryType.FeatureLevel:
      return 'level';
    default: {
      const command = decodeCommand(record, ENTRY_HEADER_BYTES);
      if (typeof command === 'string') return 'command';
      try {
        return commandText(wordsOf(command));
      } catch {
        // The text comes from the reference machine, which doesn't know every command.
        return command.kind;
      }
    }
  }
}

function commandText([name = '', key = '', value = '', ...rest]: readonly string[]): string {
  if (name === 'SET' && rest.length === 0) return `${key}=${value}`;
  if (name === 'INCRBY') return `${key}+${value}`;
  if (name === 'TICK') return 'clock';
  return [name, key].join(' ').trim();
}
